#!/bin/sh
# Compiles a crate of this workspace with the counters that guide libFuzzer. These flags need no nightly Rust.
exec "$@" -C opt-level=1 -C debug-assertions -C passes=sancov-module \
    -C llvm-args=-sanitizer-coverage-level=4 \
    -C llvm-args=-sanitizer-coverage-inline-8bit-counters \
    -C llvm-args=-sanitizer-coverage-pc-table \
    -C llvm-args=-sanitizer-coverage-trace-compares
