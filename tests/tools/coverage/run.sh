#!/bin/sh
# Lists the conditions and lines of crates that their own unit tests never reach: `tests/tools/coverage/run.sh redlock engine`.
set -eu
cd "$(dirname "$0")/../../.."

# LLVM's tools must have the major version that `rustc --version --verbose` prints.
version=0.8.5
tools=${CABLOY_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}}/cabloy/coverage-$version
if ! command -v cargo-llvm-cov >/dev/null; then
    command -v micromamba >/dev/null || { echo "cargo-llvm-cov is missing: install it, or micromamba" >&2; exit 1; }
    [ -x "$tools/bin/cargo-llvm-cov" ] || micromamba create --quiet --yes --prefix "$tools" \
        --override-channels --channel conda-forge "cargo-llvm-cov=$version" llvm-tools=22
    export PATH="$PATH:$tools/bin" LLVM_COV="$tools/bin/llvm-cov" LLVM_PROFDATA="$tools/bin/llvm-profdata"
fi

# The compiler counts branches only with an unstable option.
export RUSTC_BOOTSTRAP=1
mkdir -p target/coverage
# LLVM reads each test program that it finds, also that of an earlier version of a file.
cargo llvm-cov clean --workspace
for crate; do
    cargo llvm-cov --locked --package "cabloy-$crate" --lib --branch --json \
        --output-path "target/coverage/$crate.json" -- --quiet
done
node tests/tools/coverage/report.mjs "$@"
