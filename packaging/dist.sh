#!/bin/sh
# Builds the files of a release into target/dist. `make dist` calls it with the parts to build, and with REGISTRY.
# ARCH=amd64 or ARCH=arm64 builds the images for Kubernetes nodes of that architecture. The command is for this machine.
set -eu
cd "$(dirname "$0")/.."
# shellcheck source=packaging/release.sh
. packaging/release.sh
# Otherwise the tar of macOS adds a hidden file for each file.
export COPYFILE_DISABLE=1

architecture() {
    case $1 in
    x86_64 | amd64) echo amd64 ;;
    aarch64 | arm64) echo arm64 ;;
    *) fail "the architecture is $1: write ARCH=amd64 or ARCH=arm64" ;;
    esac
}
system=$(uname -s | tr '[:upper:]' '[:lower:]')
arch=$(architecture "$(uname -m)")
image_arch=$(architecture "${ARCH:-$arch}")

has() { command -v "$1" >/dev/null; }
has_docker() { docker info >/dev/null 2>&1; }
need() { has "$1" || fail "the part $part needs $2: install it, or name the other parts in PARTS"; }

# Fails if a part lacks a tool, so that nobody waits for the images first. On Linux, the tools of the tests can replace
# Docker and Helm.
check_tools() {
    has_native_command=false
    for part; do
        case $part in
        images | cluster-images)
            need node Node.js
            if [ "$system/$arch" = "linux/$image_arch" ]; then
                [ "$part" != images ] || has_native_command=true
                has cargo && continue
            fi
            has_docker || fail "the part $part needs Docker: install and start it"
            docker buildx version >/dev/null 2>&1 || fail "the part $part needs Docker's plugin Buildx: install it"
            ;;
        cli)
            need node Node.js
            $has_native_command || need cargo Rust
            ;;
        chart) { [ "$system" = linux ] && has cargo; } || need helm Helm ;;
        packages) need npm Node.js ;;
        *) fail "PARTS has $part: write images, cluster-images, cli, chart or packages" ;;
        esac
    done
}

# Takes a list of targets. The files have the names localhost/cabloy-*, whatever the registry: `make publish` renames them.
images() {
    if has_docker; then
        for target in $1; do
            docker build --platform "linux/$image_arch" --target "$target" --build-arg "VERSION=$version" \
                --tag "localhost/cabloy-$target:$version" .
            docker save --output "$dist/cabloy-$target-$version-$image_arch.image.tar" "localhost/cabloy-$target:$version"
        done
    else
        # This builds all targets.
        make --no-print-directory --silent image >"$work/paths"
        while read -r path; do
            cp "$path" "$dist/$(basename "$path" .tar)-$arch.image.tar"
        done <"$work/paths"
    fi
}

cli() {
    image=$dist/cabloy-cli-$version-$arch.image.tar
    mkdir "$work/cli"
    if [ "$system" = linux ] && [ -e "$image" ]; then
        # This program is static, so it runs on each distribution.
        unpack_image "$image" "$work/cli"
    else
        # Other distributions do not install a static C library with their compiler.
        if [ "$system" = linux ] && [ -e /etc/debian_version ]; then
            agent/release.sh cabloy
        else
            cargo build --release --locked -p cabloy-cli
        fi
        cp target/release/cabloy "$work/cli"
        packaging/notices.sh cabloy "$work/cli/licenses"
    fi
    cp LICENSE "$work/cli"
    tar -czf "$dist/cabloy-$version-$system-$arch.tar.gz" -C "$work/cli" cabloy LICENSE licenses
}

chart() {
    if ! has helm; then
        cargo build --workspace --locked --bins
        PATH=$(target/debug/cabloy-test-cluster build):$PATH
    fi
    cp -R charts/cabloy-operator "$work/chart"
    cp LICENSE "$work/chart"
    sed "s|repository: localhost/|repository: $registry/|" charts/cabloy-operator/values.yaml >"$work/chart/values.yaml"
    helm package "$work/chart" --destination "$dist"
    {
        sed -e 's/^/# /' -e 's/ $//' LICENSE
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

check_tools "$@"
rm -rf "$dist"
mkdir -p "$dist"
for part; do
    case $part in
    images) images "$targets" ;;
    cluster-images) images 'agent operator' ;;
    cli) cli ;;
    chart) chart ;;
    packages) packages ;;
    esac
done
write_sbom
write_checksums
ls -lh "$dist"
