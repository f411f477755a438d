#!/bin/sh
# Runs tests with cargo-nextest, and takes its arguments: `tests/run.sh a_killed`. .config/nextest.toml has the settings.
set -eu
cd "$(dirname "$0")/.."

# shellcheck source=tests/install-nextest.sh
. tests/install-nextest.sh
# shellcheck source=tests/repeated-tests.sh
. tests/repeated-tests.sh

# Tests start their shared clusters in this folder. Those end when the pipe closes, also if this script is killed.
# The path is short, because it has sockets.
run=$(mktemp -d /tmp/cabloy-XXXXXX)
mkfifo "$run/alive"
exec 9<>"$run/alive"
# shellcheck disable=SC2317 # The trap calls it.
finish() {
    for cluster in "$run"/*/; do
        [ ! -d "$cluster" ] || target/debug/cabloy-test-cluster down --dir "${cluster%/}"
    done
    rm -rf "$run"
    list_repeated_tests
}
trap finish EXIT
trap 'exit 130' INT TERM

case " $* " in
    *" --package "*) ;;
    *) set -- --workspace "$@" ;;
esac
status=0
CABLOY_TEST_RUN=$run CABLOY_NOT_RUN=$run/not-run cargo nextest run --locked "$@" 9>&- || status=$?

if [ -s "$run/not-run" ]; then
    echo "$(sort -u "$run/not-run" | wc -l) tests did not run:"
    sort -u "$run/not-run"
    # A missing program can be installed, but another system cannot.
    if [ "${MUST_RUN:-${CI:-}}" = true ] && [ "$status" = 0 ] && grep -qv ': it needs Linux$' "$run/not-run"; then
        status=1
    fi
else
    echo "0 tests did not run"
fi
exit "$status"
