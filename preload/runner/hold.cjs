// Starts the runner of commands, and holds the app before its first line until the migrations are done. In a pod with
// commands, NODE_OPTIONS loads this file in each Node.js process.
'use strict';

const fs = require('fs');
const path = require('path');
const {
  LOCK,
  MARKER,
  STOP_SIGNALS,
  block,
  hasRunner,
  isDraining,
  log,
  mainAncestorOfSelf,
  mayBoot,
  readCommands,
  reportStartError,
  wantsRestart,
} = require('./container.cjs');
const { reportMismatch } = require('./environment.cjs');
const { delayShutdown, drainsCommands } = require('./shutdown.cjs');

const POLL_MS = 100;

/** Interval between two checks whether the runner still exists. */
const SUPERVISE_MS = 5000;

/** Interval between two checks whether it asks for a restart. */
const RESTART_POLL_MS = 1000;

/** The operator knows from this code that the app has not crashed. `crates/plan/src/pod_fault.rs` has it too. */
const RESTART_EXIT_CODE = 119;

/** Interval between two lines about the wait. */
const REMIND_MS = 60000;

/** Commands inherit from this process, so messages name it. */
const program = path.basename(process.argv[1] || 'node');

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
  // `findRunner` reads the last three.
  const args = [path.join(__dirname, 'runner.cjs'), String(main), String(process.pid), program, LOCK];
  try {
    // In a session of its own, the runner outlives a short script, and gets no signal that is meant for the app.
    require('child_process')
      .spawn(process.execPath, args, { env, cwd, detached: true, stdio: ['ignore', ...streams] })
      .on('error', reportStartError)
      .unref();
  } catch (error) {
    // Node.js throws some errors, such as a lack of memory. They must neither crash nor release the app.
    reportStartError(error);
  }
  streams.filter(stream => stream !== 2).forEach(stream => fs.closeSync(stream));
}

/** @type {(main: number, tasks: string[]) => void} */
function waitForMigrations(main, tasks) {
  const ignore = () => {};
  for (const signal of STOP_SIGNALS) process.on(signal, ignore);
  for (let waited = 0; !mayBoot(); waited += POLL_MS) {
    while (drainsCommands()) block(POLL_MS);
    if (isDraining()) {
      log('the pod ends, so the app does not start');
      process.exit(0);
    }
    if (waited % RESTART_POLL_MS === 0 && wantsRestart()) {
      log('the container restarts, so that its startup probe cannot end the next attempt at a startup task');
      process.exit(RESTART_EXIT_CODE);
    }
    if (waited % REMIND_MS === 0)
      log(`the app waits for ${tasks.join(', ')}, before ${program} starts; cabloy status shows how far that is`);
    if (waited > 0 && waited % SUPERVISE_MS === 0) ensureRunner(main);
    block(POLL_MS);
  }
  for (const signal of STOP_SIGNALS) process.removeListener(signal, ignore);
}

function start() {
  if (process.env[MARKER] || !require('worker_threads').isMainThread) return;
  // A runner that gets this file from somewhere must not start runners, which would do the same without end.
  if (process.argv.includes(LOCK)) return;
  const main = mainAncestorOfSelf();
  if (!main) return;

  cwd = process.cwd();
  ensureRunner(main);
  const file = readCommands();
  const hasMigrations = file.beforeBoot.length > 0;
  reportMismatch(hasMigrations);
  if (hasMigrations) waitForMigrations(main, file.beforeBoot);
  setInterval(ensureRunner, SUPERVISE_MS, main).unref();
  // A child of the app, such as a worker process, must end when the app tells it to.
  if (!process.send) delayShutdown(file);
}

try {
  start();
} catch (error) {
  // A migration then keeps the pod unready.
  reportStartError(error);
}
