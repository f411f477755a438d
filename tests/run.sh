#!/bin/sh
# Runs tests with cargo-nextest, and takes its arguments: `tests/run.sh a_killed`. .config/nextest.toml has the settings.
set -eu
cd "$(dirname "$0")/.."

version=0.9.132
tools=${CABLOY_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}}/cabloy/nextest-$version
PATH=$PATH:$tools/bin
if command -v cargo-nextest >/dev/null; then
    :
elif command -v micromamba >/dev/null; then
    micromamba create --quiet --yes --prefix "$tools" --override-channels --channel conda-forge "cargo-nextest=$version"
else
    cargo install --locked --debug --root "$tools" "cargo-nextest@$version"
fi

# Tests start their shared clusters in this folder. Those end when the pipe closes, also if this script is killed.
# The path is short, because it has sockets.
run=$(mktemp -d /tmp/cabloy-XXXXXX)
mkfifo "$run/alive"
exec 9<>"$run/alive"
finish() {
    for cluster in "$run"/*/; do
        [ ! -d "$cluster" ] || target/debug/cabloy-test-cluster down --dir "${cluster%/}"
    done
    rm -rf "$run"
}
trap finish EXIT
trap 'exit 130' INT TERM

CABLOY_TEST_RUN=$run CABLOY_NOT_RUN=$run/not-run cargo nextest run --workspace --locked "$@" 9>&-

if [ -s "$run/not-run" ]; then
    echo "$(sort -u "$run/not-run" | wc -l) tests did not run:"
    sort -u "$run/not-run"
    [ "${CI:-}" != true ]
else
    echo "0 tests did not run"
fi
