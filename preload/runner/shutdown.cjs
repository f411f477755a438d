// Keeps the container alive while its pod ends and a command still runs. The command would die with it.
//
// The app gets its stop signal and shuts down as usual. Only the last step waits, in the process that has started the
// runner. A startup task may call the app, so for that the signal itself waits.
// An app that does not exit at the signal, or never gets it from a wrapper such as `yarn start`, keeps working until
// the commands have ended.
'use strict';

const {
  STOP_SIGNALS,
  block,
  findRunner,
  hasOpenCommand,
  hasRunner,
  isDraining,
  isGateOpen,
} = require('./container.cjs');

const POLL_MS = 250;

/** Without a pause, the stop signal can come this long before the agent's notice that the pod ends. */
const NOTICE_DELAY_MS = 2000;

/**
 * @typedef {'idle' | 'listening' | 'ended'} State A listener changes how a signal ends the app, so it is mostly absent.
 */

/** When the pod ends, the runner stays only while a command runs. */
const drainsCommands = () => isDraining() && hasRunner();

/** Other processes of the app, such as a script that a job has started, end at once. */
function keepsContainer() {
  const runner = findRunner();
  return runner !== undefined && (runner.starter === process.pid || runner.parent !== runner.starter);
}

/** A process that only waits must not keep its clients waiting, or the locks of an open transaction. */
function closeSockets() {
  const { Server, Socket } = require('net');
  for (const handle of /** @type {any} */ (process)._getActiveHandles()) {
    const isLog = handle.fd !== undefined;
    // One that the app is closing has no native handle any more.
    const native = handle._handle;
    if ((handle instanceof Socket || handle instanceof Server) && !isLog && native) native.close();
  }
}

/** @param {import('./container.cjs').Commands} file */
function delayShutdown({ commands, beforeBoot, pauseSeconds }) {
  const hasLaterTask = Object.keys(commands).some(name => name.startsWith('startup/') && !beforeBoot.includes(name));
  const emit = /** @type {(...args: any[]) => boolean} */ (process.emit);
  const keepAlive = () => {};
  /** @type {State} */
  let state = 'idle';
  let signalledAt = 0;

  function mustWait() {
    const mayEnd = Date.now() - signalledAt < NOTICE_DELAY_MS;
    return (drainsCommands() || (mayEnd && hasOpenCommand())) && keepsContainer();
  }

  /** @param {State} next */
  function enter(next) {
    if (state === next || state === 'ended') return;
    state = next;
    for (const signal of STOP_SIGNALS) {
      if (state === 'listening') process.on(signal, keepAlive);
      else process.removeListener(signal, keepAlive);
    }
  }

  function update() {
    const mayRunTask = hasLaterTask && !isGateOpen();
    const mayGetSignal = drainsCommands() || (pauseSeconds === 0 && hasOpenCommand());
    const needsListeners = mayRunTask || (mayGetSignal && (state === 'listening' || keepsContainer()));
    enter(needsListeners ? 'listening' : 'idle');
  }

  /**
   * @param {NodeJS.Signals} signal It has no handler. The app runs on meanwhile, as the first process of a container
   *   does.
   */
  function endBy(signal) {
    if (mustWait()) {
      setTimeout(endBy, POLL_MS, signal);
    } else {
      enter('ended');
      process.kill(process.pid, signal);
    }
  }

  /** @type {(signal: NodeJS.Signals, args: unknown[]) => boolean} */
  function deliver(signal, args) {
    if (!isGateOpen() && drainsCommands()) {
      setTimeout(deliver, POLL_MS, signal, args);
      return true;
    }
    signalledAt = Date.now();
    // Some handlers count the listeners, remove their own, and raise the signal again.
    const { kill } = process;
    let isRaised = false;
    process.removeListener(signal, keepAlive);
    process.kill = (pid, other) => {
      const isFatal = pid === process.pid && other === signal && process.listenerCount(signal) === 0;
      isRaised = isRaised || isFatal;
      return isFatal || kill.call(process, pid, other);
    };
    const isHandled = emit.call(process, signal, ...args);
    process.kill = kill;
    if (state === 'listening') process.on(signal, keepAlive);
    if (isRaised || !isHandled) endBy(signal);
    return true;
  }

  /** @type {(this: unknown, event: any, ...args: unknown[]) => boolean} */
  function delayingEmit(event, ...args) {
    const isOurs = state === 'listening' && STOP_SIGNALS.includes(event);
    return isOurs ? deliver(event, args) : emit.call(this, event, ...args);
  }

  // Node.js binds `emit` at the first listener of a signal. So it is patched now, and the first listener waits for the
  // patch of a framework's preload.
  /** @type {any} */ (process).emit = delayingEmit;
  process.nextTick(update);
  setInterval(update, POLL_MS).unref();
  process.on('exit', () => {
    if (mustWait()) closeSockets();
    while (mustWait()) block(POLL_MS);
  });
}

module.exports = { delayShutdown, drainsCommands };
