# shellcheck shell=sh disable=SC2034 # dist.sh and publish.sh use these
# What the scripts of a release share. They run in the root of the checkout.

version=$(sed -n 's/^appVersion: "\(.*\)"$/\1/p' charts/cabloy-operator/Chart.yaml)
# Names of images have no capital letters, but those of their owners may.
registry=$(echo "${REGISTRY:?}" | tr '[:upper:]' '[:lower:]')
dist=$PWD/target/dist
targets='agent operator cli'

write_checksums() {
    (cd "$dist" && rm -f SHA256SUMS* && sums=$(shasum -a 256 -- *) && echo "$sums" >SHA256SUMS)
}
