#!/bin/sh
# Runs cargo-mutants on the lines of the crates without I/O that differ from a commit: `tests/mutants.sh HEAD~3`. Further
# arguments go to cargo-mutants. It fails if a mutant survives, and lists those in target/mutants.out/missed.txt.
set -eu
cd "$(dirname "$0")/.."
since=$1
shift

version=27.1.0
tools=${CABLOY_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}}/cabloy/mutants-$version
PATH=$PATH:$tools/bin
command -v cargo-mutants >/dev/null || cargo install --locked --debug --root "$tools" "cargo-mutants@$version"
# shellcheck source=tests/install-nextest.sh
. tests/install-nextest.sh

export CARGO_MUTANTS_JOBS="${CARGO_MUTANTS_JOBS:-2}"
mkdir -p target
git diff --src-prefix=a/ --dst-prefix=b/ "$since" -- crates crds >target/mutants.diff
# The options of cargo-mutants are in .cargo/mutants.toml. A random order makes an interrupted run a fair sample.
exec cargo mutants --workspace --in-diff target/mutants.diff --output target --shuffle "$@"
