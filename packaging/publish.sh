#!/bin/sh
# Pushes the images and the chart in target/dist to REGISTRY, and signs them. Adds an SBOM and a signature to the folder.
# Needs buildah, helm, node and cosign, and a login to the registry. COSIGN_OPTIONS can name a key.
set -eu
cd "$(dirname "$0")/.."
# shellcheck source=packaging/release.sh
. packaging/release.sh
[ "$registry" != localhost ] || fail "name the registry: make publish REGISTRY=registry.example.com/team"
[ "${TAG:-v$version}" = "v$version" ] || fail "the tag is $TAG, but the version is $version"
grep -q "image: $registry/cabloy-operator:" "$dist/install.yaml" || fail "run make dist with the same REGISTRY first"
digest=$work/digest
# The files may come from several machines.
write_sbom

cosign() {
    # shellcheck disable=SC2086 # a list of options
    command cosign "$@" --yes ${COSIGN_OPTIONS:-}
}

for target in $targets; do
    name=$registry/cabloy-$target
    list=$(buildah manifest create "localhost/cabloy-$target-list:$$")
    for image in "$dist/cabloy-$target-$version-"*.image.tar; do
        buildah manifest add "$list" "docker-archive:$image"
    done
    : >"$digest"
    buildah manifest push --all --rm --format oci --digestfile "$digest" "$list" "docker://$name:$version"
    # Buildah 1.28 exits with 0 after a failed push.
    [ -s "$digest" ] || fail "$name was not pushed: check the address of the registry, and your login"
    cosign sign --recursive "$name@$(cat "$digest")"
done

helm push "$dist/cabloy-operator-$version.tgz" "oci://$registry/charts" >"$digest" 2>&1 || fail "$(cat "$digest")"
cosign sign "$registry/charts/cabloy-operator@$(sed -n 's/^Digest: //p' "$digest")"

write_checksums
cosign sign-blob --bundle "$dist/SHA256SUMS.sigstore.json" "$dist/SHA256SUMS"
