#!/bin/sh
# Runs make targets one after another, also after a failure, and ends with a table of their results.
set -u
# shellcheck source=tests/repeated-tests.sh
. "$(dirname "$0")/repeated-tests.sh"
table=
trap 'echo "$table"; list_repeated_tests' EXIT
status=0
trap 'exit 130' INT TERM
for target; do
    start=$(date +%s)
    result=passed
    "${MAKE:-make}" --no-print-directory "$target" || { result=FAILED; status=1; }
    table=$(printf '%s\n%-24s %s %5d s' "$table" "$target" "$result" $(($(date +%s) - start)))
done
exit $status
