// The signal of a run. The agent cancels a run by closing the connection, and sends no other message.
'use strict';

const { EventEmitter } = require('events');

/**
 * Delay between the deadline and the abort, if the connection is still open. The agent must close it first. Otherwise
 * it would read the handler's error as a failure to retry, and `onTimeout` would not decide.
 */
const DEADLINE_GRACE_MS = 250;

/** Maximum delay of `setTimeout`. A longer one fires at once. */
const MAX_DELAY_MS = 2 ** 31 - 1;

/** Maximum number of errors to follow through `cause`, which can form a circle. */
const MAX_CAUSES = 10;

/**
 * Returns an `AbortController`, or a substitute before Node.js 16.17.
 * @returns {{signal: object, abort(reason: Error): void}}
 */
function createController() {
  if (typeof AbortSignal === 'function' && 'throwIfAborted' in AbortSignal.prototype) return new AbortController();
  const events = new EventEmitter().setMaxListeners(0);
  const signal = {
    aborted: false,
    /** @type {Error | undefined} */
    reason: undefined,
    addEventListener: events.on.bind(events),
    removeEventListener: events.off.bind(events),
    throwIfAborted() {
      if (signal.aborted) throw signal.reason;
    },
  };
  return {
    signal,
    abort(reason) {
      Object.assign(signal, { aborted: true, reason });
      events.emit('abort', { type: 'abort', target: signal });
    },
  };
}

/**
 * Adds `signal` to a run. Returns a function to call when the handler has finished.
 * @param {import('../index').Run} run
 * @param {import('http').ServerResponse} [response] without it, only the deadline aborts
 * @returns {() => void}
 */
function attachSignal(run, response) {
  // Tests of apps may pass a plain object as the response.
  const res = response && typeof response.once === 'function' ? response : undefined;
  const controller = createController();
  // It is not enumerable, so apps can still serialize a run.
  Object.defineProperty(run, 'signal', { value: controller.signal, writable: true, configurable: true });

  const deadline = run.deadline.getTime();
  /** @type {NodeJS.Timeout | undefined} */
  let timer;
  const abortUnlessEnded = () => {
    clearTimeout(timer);
    if (res) res.off('close', abortUnlessEnded);
    if (res && res.writableEnded) return;
    const message =
      Date.now() >= deadline ? 'the deadline of the attempt has passed' : 'the agent closed the connection';
    controller.abort(Object.assign(new Error(message), { name: 'AbortError', code: 'ABORT_ERR' }));
  };
  const waitForDeadline = () => {
    const leftMs = deadline + DEADLINE_GRACE_MS - Date.now();
    if (leftMs > 0) timer = setTimeout(waitForDeadline, Math.min(leftMs, MAX_DELAY_MS)).unref();
    else abortUnlessEnded();
  };

  if (res && (res.writableEnded || res.destroyed || (res.socket && res.socket.destroyed))) {
    abortUnlessEnded();
  } else {
    // A response also emits `close` after a normal end. Its socket may serve further calls, so it gets no listener.
    if (res) res.once('close', abortUnlessEnded);
    waitForDeadline();
  }
  // A response can outlast the handler if its body is a stream.
  return () => {
    if (!res) clearTimeout(timer);
  };
}

/**
 * Returns whether code threw this error because the signal of its run has aborted.
 * @param {any} error
 * @param {import('../index').Run} run
 * @returns {boolean}
 */
function isAbortOf(error, { signal }) {
  if (!signal || !signal.aborted) return false;
  for (let depth = 0, cause = error; cause && depth < MAX_CAUSES; depth += 1, cause = cause.cause) {
    if (cause === signal.reason) return true;
  }
  return false;
}

module.exports = { attachSignal, isAbortOf };
