#!/bin/sh
# Builds programs for Linux as their images have them, into target/release: agent/release.sh cabloy-operator cabloy
# The default is cabloy-agent. CARGO_BUILD_TARGET names another architecture.
#
# With a static C library, a program starts on each distribution, and maps only the functions that it calls.
set -eu
programs=${*:-cabloy-agent}
# With a target, Cargo keeps the flags away from macros, which cannot be static.
export CARGO_BUILD_TARGET="${CARGO_BUILD_TARGET:-$(uname -m)-unknown-linux-gnu}"
export RUSTFLAGS="${RUSTFLAGS:-} -C target-feature=+crt-static -C link-arg=packaging/nss.c"
# A panic aborts, and a program without symbols has no backtrace, so nothing reads these tables.
RUSTFLAGS="$RUSTFLAGS -C force-unwind-tables=no"
# Rust brings a linker with these options only for this architecture.
if [ "$CARGO_BUILD_TARGET" = x86_64-unknown-linux-gnu ]; then
    RUSTFLAGS="$RUSTFLAGS -C link-arg=-Wl,--icf=all,-z,pack-relative-relocs"
fi
# Naming all three packages gives each dependency the same features for each program, so it is compiled once.
set -- -p cabloy-agent -p cabloy-operator -p cabloy-cli
for program in $programs; do set -- "$@" --bin "$program"; done
cargo build --release --locked "$@"

cd "${CARGO_TARGET_DIR:-target}"
for program in $programs; do install -D "$CARGO_BUILD_TARGET/release/$program" "release/$program"; done
