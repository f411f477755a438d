#!/bin/sh
# Runs the unit tests of one crate, and ends them after ten minutes. Cargo has no timeout, and macOS has no such command.
# Cargo then reports SIGALRM. The lines before that name each test that "has been running for over 60 seconds".
exec perl -e 'alarm shift; exec { $ARGV[0] } @ARGV or die "$ARGV[0]: $!\n"' "${CABLOY_UNIT_TIMEOUT_SECONDS:-600}" "$@"
