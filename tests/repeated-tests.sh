# shellcheck shell=sh
# Lists the tests that tests/repeat-after-clock-step.sh has run again. Runs can be nested, and the outermost one lists them.

own_repeated=
if [ -z "${CABLOY_REPEATED:-}" ]; then
    own_repeated=$(mktemp)
    export CABLOY_REPEATED="$own_repeated"
fi

list_repeated_tests() {
    [ -n "$own_repeated" ] || return 0
    if [ -s "$own_repeated" ]; then
        echo "$(($(wc -l <"$own_repeated"))) tests ran again after a step of the clock:"
        cat "$own_repeated"
    fi
    rm -f "$own_repeated"
}
