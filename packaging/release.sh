# shellcheck shell=sh disable=SC2034 # dist.sh and publish.sh use these
# What the scripts of a release share. They run in the root of the checkout.

version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
# Names of images have no capital letters, but those of their owners may.
registry=$(echo "${REGISTRY:?}" | tr '[:upper:]' '[:lower:]')
dist=$PWD/target/dist
targets='agent operator cli'
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() { echo "$1" >&2 && exit 2; }

# Unpacks the files of an image into a folder. Docker and Buildah name the layers differently, so it tries each file.
unpack_image() {
    mkdir -p "$work/layers" "$2"
    tar -xf "$1" -C "$work/layers"
    find "$work/layers" -type f -exec sh -c 'tar -xf "$1" -C "$2" 2>/dev/null || true' sh {} "$2" \;
    rm -rf "$work/layers"
}

# Joins the lists of components in the images and archives. A scanner would find neither crates nor a static glibc.
write_sbom() {
    for file in "$dist"/*; do
        contents=$work/sbom/${file##*/}
        case $file in
        *.image.tar) unpack_image "$file" "$contents" ;;
        *.tar.gz) mkdir -p "$contents" && tar -xzf "$file" -C "$contents" ;;
        esac
    done
    [ ! -d "$work/sbom" ] || node packaging/sbom.mjs "$version" "$work/sbom" >"$dist/sbom.spdx.json"
}

write_checksums() {
    (cd "$dist" && rm -f SHA256SUMS* && sums=$(shasum -a 256 -- *) && echo "$sums" >SHA256SUMS)
}
