#!/bin/sh
# Usage: tests/fuzz/run.sh MINUTES [TARGET...]. Runs each target with libFuzzer, two at a time. Needs a C++ compiler.
# Inputs and logs stay in target/fuzz/<target>/, and the next run continues with them.
set -eu
cd "$(dirname "$0")/../.."

if [ "$1" = --one ]; then
    dir=target/fuzz/$3
    mkdir -p "$dir/corpus"
    split -l 1 "tests/fuzz/seeds/$3.txt" "$dir/corpus/seed-"
    if FUZZ_TARGET=$3 target/debug/cabloy-fuzz -max_total_time=$(($2 * 60)) -timeout=10 -max_len=8192 \
        -artifact_prefix="$dir/" "$dir/corpus" > "$dir/log" 2>&1; then
        echo "$3: $(tail -n 1 "$dir/log")"
        exit
    fi
    echo "$3: FAILED, see $dir/log"
    grep -A 3 -E 'panicked|ERROR|Test unit written' "$dir/log"
    exit 1
fi

minutes=$1
shift
# shellcheck disable=SC2046 # The names have no spaces.
[ $# -gt 0 ] || set -- $(basename -s .txt tests/fuzz/seeds/*.txt)
RUSTC_WORKSPACE_WRAPPER=$PWD/tests/fuzz/instrument.sh \
    cargo build --workspace --locked --bin cabloy-fuzz --features cabloy-fuzz/libfuzzer
printf '%s\n' "$@" | xargs -n 1 -P 2 tests/fuzz/run.sh --one "$minutes"
