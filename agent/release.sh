#!/bin/sh
# Builds the optimised agent for Linux, as its image has it.
#
# Most of an agent's memory is its code. With a static C library, it maps only the functions that it calls. The flags
# concern only the last link, so Cargo's profiles cannot have them.
set -eu
set -- -C target-feature=+crt-static
# Rust brings a linker with these options only for this architecture.
if [ "$(uname -m)" = x86_64 ]; then
    set -- "$@" -C link-arg=-Wl,--icf=all,--sort-section=name,-z,pack-relative-relocs
fi
cargo rustc --release --locked -p cabloy-agent --bin cabloy-agent -- "$@"
