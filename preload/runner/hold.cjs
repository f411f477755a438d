// Starts the runner of commands, and holds the app before its first line until the migrations are done. In a pod with
// commands, NODE_OPTIONS loads this file in each Node.js process.
'use strict';

const fs = require('fs');
const path = require('path');
const {
  MARKER, hasRunner, isDraining, isGateOpen, log, mainAncestorOfSelf, mayBoot, readCommands, reportStartError, wantsRestart,
} = require('./container.cjs');

/** @type {NodeJS.Signals[]} An image chooses one as its STOPSIGNAL. Under an init, each would end the container. */
const STOP_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR2', 'SIGALRM', 'SIGPWR', 'SIGABRT'];

const POLL_MS = 100;

/** Interval between two checks whether the runner still exists. */
const SUPERVISE_MS = 5000;

/** Interval between two checks whether it asks for a restart. */
const RESTART_POLL_MS = 1000;

/** Interval between two lines about the wait. */
const REMIND_MS = 60000;

const sleep = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);

/** The app may change both before a runner must be replaced. */
const env = { ...process.env, NODE_OPTIONS: '', CABLOY_NODE_OPTIONS: process.env.NODE_OPTIONS };
let cwd = '';

/**
 * Opens the container's log. The output of this process may be a pipe, whose reader would wait for the runner's end.
 * @type {(main: number, stream: number) => number}
 */
function openLog(main, stream) {
  try {
    return fs.openSync(`/proc/${main}/fd/${stream}`, fs.constants.O_WRONLY | fs.constants.O_APPEND);
  } catch {
    // The first process runs as another user.
    return 2;
  }
}

/** @param {number} main The container's first process. */
function ensureRunner(main) {
  if (hasRunner() || isDraining()) return;
  const streams = [openLog(main, 1), openLog(main, 2)];
  try {
    // In a session of its own, the runner outlives a short script, and gets no signal that is meant for the app.
    require('child_process')
      .spawn(process.execPath, [path.join(__dirname, 'runner.cjs'), String(main)], { env, cwd, detached: true, stdio: ['ignore', ...streams] })
      .on('error', reportStartError)
      .unref();
  } catch (error) {
    // Node.js throws some errors, such as a lack of memory. They must neither crash nor release the app.
    reportStartError(error);
  }
  streams.filter(stream => stream !== 2).forEach(stream => fs.closeSync(stream));
}

/** When the pod ends, the runner stays only while a command runs. The end of the container would kill that. */
function waitForCommands() {
  while (isDraining() && hasRunner()) sleep();
}

/** @type {(main: number, tasks: string[]) => void} */
function waitForMigrations(main, tasks) {
  const ignore = () => {};
  for (const signal of STOP_SIGNALS) process.on(signal, ignore);
  for (let waited = 0; !mayBoot(); waited += POLL_MS) {
    waitForCommands();
    if (isDraining()) {
      log('the pod ends, so the app does not start');
      process.exit(0);
    }
    if (waited % RESTART_POLL_MS === 0 && wantsRestart()) {
      log('the container restarts, so that its startup probe cannot end the next attempt at a startup task');
      process.exit(1);
    }
    if (waited % REMIND_MS === 0) log(`the app waits for ${tasks.join(', ')}; cabloy status shows how far that is`);
    if (waited > 0 && waited % SUPERVISE_MS === 0) ensureRunner(main);
    sleep();
  }
  for (const signal of STOP_SIGNALS) process.removeListener(signal, ignore);
}

/** Delays a stop signal while a startup task runs beside the app, which it may call. The signal then has its usual effect. */
function delayStopSignals() {
  const emit = /** @type {(...args: any[]) => boolean} */ (process.emit);
  const keepAlive = () => {};
  /** @type {(signal: NodeJS.Signals, args: unknown[]) => boolean} */
  function deliver(signal, args) {
    if (!isGateOpen() && isDraining() && hasRunner()) {
      setTimeout(deliver, POLL_MS, signal, args);
      return true;
    }
    process.removeListener(signal, keepAlive);
    return emit.call(process, signal, ...args) || process.kill(process.pid, signal);
  }
  let isDelaying = true;
  /** @type {(this: unknown, event: any, ...args: unknown[]) => boolean} */
  function delayingEmit(event, ...args) {
    return isDelaying && STOP_SIGNALS.includes(event) ? deliver(event, args) : emit.call(this, event, ...args);
  }
  /** @type {any} */ (process).emit = delayingEmit;
  // Node.js binds `emit` at the first listener of a signal, and the preload of a framework has yet to patch it.
  process.nextTick(() => STOP_SIGNALS.forEach(signal => process.on(signal, keepAlive)));
  const timer = setInterval(() => {
    if (!isGateOpen()) return;
    clearInterval(timer);
    isDelaying = false;
    for (const signal of STOP_SIGNALS) process.removeListener(signal, keepAlive);
  }, POLL_MS).unref();
}

function start() {
  if (process.env[MARKER] || !require('worker_threads').isMainThread) return;
  const main = mainAncestorOfSelf();
  if (!main) return;

  cwd = process.cwd();
  ensureRunner(main);
  const { commands, beforeBoot } = readCommands();
  if (beforeBoot.length > 0) waitForMigrations(main, beforeBoot);
  setInterval(ensureRunner, SUPERVISE_MS, main).unref();
  // A child of the app, such as a worker process, must end when the app tells it to.
  if (process.send) return;
  process.on('exit', waitForCommands);
  const hasLaterTask = Object.keys(commands).some(name => name.startsWith('startup/') && !beforeBoot.includes(name));
  if (hasLaterTask && !isGateOpen()) delayStopSignals();
}

try {
  start();
} catch (error) {
  // A migration then keeps the pod unready.
  reportStartError(error);
}
