#!/bin/sh
# Runs each kind of simulated world in turn, for some minutes: `tests/sim/new-seeds.sh MINUTES SEED`.
set -eu
cd "$(dirname "$0")/../.."
end=$(($(date +%s) + $1 * 60))
from=${2}000000
echo "new-seeds: SEED=$2"

worlds=0
# Takes the number of worlds, and their flags. It prints only a violation, with the flags that give its trace.
simulate() {
    output=$(target/optimized/cabloy-sim --from "$from" --seeds "$@") || { echo "$output"; exit 1; }
    from=$((from + $1))
    worlds=$((worlds + $1))
}

# The engine gets most of the time, because nearly all faults that new seeds have found were there.
while [ "$(date +%s)" -lt "$end" ]; do
    simulate 2000
    simulate 500 --full
    simulate 300 --engine
    simulate 100 --engine --full
    simulate 200 --engine --spread
    simulate 100 --engine --nights
    simulate 100 --engine --releases
    simulate 50 --engine --cut-nodes
    echo "$worlds worlds, and no violation"
done
