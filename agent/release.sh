#!/bin/sh
# Builds the optimised agent for Linux, as its image has it. `agent/release.sh cabloy-operator` builds the operator.
#
# Most of an agent's memory is its code. With a static C library, it maps only the functions that it calls. The flags
# concern only the last link, so Cargo's profiles cannot have them.
set -eu
program=${1:-cabloy-agent}
set -- -C target-feature=+crt-static
# Rust brings a linker with these options only for this architecture.
if [ "$(uname -m)" = x86_64 ]; then
    set -- "$@" -C link-arg=-Wl,--icf=all,-z,pack-relative-relocs,--script=agent/rare_code.ld
fi
cargo rustc --release --locked -p "$program" --bin "$program" -- "$@"
