// Lets each signal with which an image may stop its container end the app in order.
//
// An image chooses its STOPSIGNAL, but each framework handles only some. Under an init, any other one would end the
// process at once, in the middle of a migration or a job. Both frameworks handle SIGINT.
'use strict';

const { isPodDraining } = require('./drain.cjs');

/** @type {NodeJS.Signals[]} */
const STOP_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR2'];

const POLL_MS = 250;

/** @type {NodeJS.Timeout | undefined} */
let timer;

/** @param {NodeJS.Signals} signal The hold removes its own listener only when the signal arrives. */
function interruptUnlessHandled(signal) {
  if (process.listenerCount(signal) === 0) process.kill(process.pid, 'SIGINT');
}

/** Until the pod shuts down, each signal keeps its meaning. */
function forwardStopSignals() {
  if (timer) return;
  timer = setInterval(() => {
    if (!isPodDraining() || process.listenerCount('SIGINT') === 0) return;
    clearInterval(timer);
    for (const signal of STOP_SIGNALS) process.prependOnceListener(signal, interruptUnlessHandled);
  }, POLL_MS).unref();
}

module.exports = { STOP_SIGNALS, forwardStopSignals };
