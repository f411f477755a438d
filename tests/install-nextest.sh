# shellcheck shell=sh
# Puts cargo-nextest into PATH, and installs it first if necessary. Other scripts include this one.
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
