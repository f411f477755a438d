#!/bin/sh
# Builds the files of a release into target/dist. `make dist` calls it with the parts to build, and with REGISTRY.
set -eu
cd "$(dirname "$0")/.."
# shellcheck source=packaging/release.sh
. packaging/release.sh
case $(uname -m) in
x86_64) arch=amd64 ;;
*) arch=arm64 ;;
esac
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The files have the names localhost/cabloy-*, whatever the registry. `make publish` renames them.
images() {
    if docker info >/dev/null 2>&1; then
        for target in $targets; do
            docker build --target "$target" --build-arg "VERSION=$version" --tag "localhost/cabloy-$target:$version" .
            docker save --output "$dist/cabloy-$target-$version-$arch.image.tar" "localhost/cabloy-$target:$version"
        done
    else
        make --no-print-directory --silent image >"$work/paths"
        while read -r path; do
            cp "$path" "$dist/$(basename "$path" .tar)-$arch.image.tar"
        done <"$work/paths"
    fi
}

cli() {
    system=$(uname -s | tr '[:upper:]' '[:lower:]')
    image=$dist/cabloy-cli-$version-$arch.image.tar
    mkdir "$work/cli" "$work/image"
    if [ "$system" = linux ] && [ -e "$image" ]; then
        # This program runs on Debian 12, whatever the C library of this machine is. One of the layers has it.
        tar -xf "$image" -C "$work/image"
        find "$work/image" -type f -exec sh -c 'tar -xf "$1" -C "$2" cabloy 2>/dev/null || true' sh {} "$work/cli" \;
    else
        cargo build --release --locked -p cabloy-cli
        cp target/release/cabloy "$work/cli"
    fi
    cp LICENSE "$work/cli"
    tar -czf "$dist/cabloy-$version-$system-$arch.tar.gz" -C "$work/cli" cabloy LICENSE
}

chart() {
    if ! command -v helm >/dev/null; then
        cargo build --workspace --locked --bins
        PATH=$(target/debug/cabloy-test-cluster build):$PATH
    fi
    cp -R charts/cabloy-operator "$work/chart"
    sed "s|repository: localhost/|repository: $registry/|" charts/cabloy-operator/values.yaml >"$work/chart/values.yaml"
    helm package "$work/chart" --destination "$dist"
    {
        printf 'apiVersion: v1\nkind: Namespace\nmetadata:\n  name: cabloy-system\n'
        helm template cabloy-operator "$work/chart" --namespace cabloy-system --kube-version 1.30.0 --skip-tests
    } >"$dist/install.yaml"
}

# Each module contains the client, as it does in a project.
packages() {
    cp -R examples/cabloy-v4-module examples/vona-module "$work"
    tar -xzf "$dist/$(npm pack --silent ./client --pack-destination "$dist")" -C "$work"
    cp -R "$work/package" "$work/cabloy-v4-module/backend/client"
    cp -R "$work/package" "$work/vona-module/client"
    for module in cabloy-v4-module vona-module; do
        cp LICENSE "$work/$module"
        npm pack --silent "$work/$module" --pack-destination "$dist"
    done
}

rm -rf "$dist"
mkdir -p "$dist"
for part; do
    case $part in
    images) images ;;
    cli) cli ;;
    chart) chart ;;
    packages) packages ;;
    *) echo "PARTS has $part: write images, cli, chart or packages" >&2 && exit 2 ;;
    esac
done
write_checksums
ls -lh "$dist"
