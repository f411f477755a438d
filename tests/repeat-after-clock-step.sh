#!/bin/sh
# Runs a test. If it fails, and the time of day has jumped meanwhile, it runs once more.
#
# A virtual machine that its host has paused sets its clock forward afterwards. Then all keys in Redis expire at once,
# also the locks that were held, and ticks are due early. A test that counts on either says nothing about the product.
# Each other failure is final.
set -u
[ -r /proc/uptime ] || exec "$@"

# Prints the time of the boot by the present clock. Only a step of that clock changes it.
boot_time() {
    IFS=. read -r uptime _ </proc/uptime
    echo $(($(date +%s) - uptime))
}

before=$(boot_time)
"$@" && exit
status=$?
step=$(($(boot_time) - before))
# Both clocks are read in whole seconds.
[ "${step#-}" -gt 2 ] || exit $status
echo "The clock of this machine jumped by $step s during the failed test, so it runs once more: $*" >&2
# nextest hides the output of a test that passes, so the run lists this line at its end.
[ -z "${CABLOY_REPEATED:-}" ] || echo "RAN AGAIN: ${NEXTEST_TEST_NAME:-$*}: the clock jumped by $step s" >>"$CABLOY_REPEATED"
exec "$@"
