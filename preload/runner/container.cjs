// What the hold and the runner know about their container: its files, its processes, and whether a runner exists.
'use strict';

const fs = require('fs');
const path = require('path');

const STATE_DIR = process.env.CABLOY_STATE_DIR || '/etc/cabloy/state';

/** Variable that each process of a command inherits. Its value tells the pods of one test machine apart. */
const MARKER = 'CABLOY_RUNNER';

/** Name of the abstract socket that a runner holds. Linux frees it when that process ends, however it ends. */
const LOCK = `cabloy-runner${STATE_DIR.slice(-80)}`;

/** Name of the one with which it asks the waiting app to exit. The container may have no writable folder. */
const RESTART = `cabloy-restart${STATE_DIR.slice(-80)}`;

/** Name of the one that it holds while a command runs. */
const BUSY = `cabloy-busy${STATE_DIR.slice(-80)}`;

/** @type {NodeJS.Signals[]} An image chooses one as its STOPSIGNAL. Under an init, each would end the container. */
const STOP_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR2', 'SIGALRM', 'SIGPWR', 'SIGABRT'];

/** Unit of the start times in /proc. */
const TICKS_PER_SECOND = 100;

/**
 * @typedef {object} Commands `commands.json`, which the operator writes.
 * @property {Record<string, string[]>} commands Program and arguments, by the name of a schedule or `startup/<name>`.
 * @property {string[]} beforeBoot Those for which the app waits.
 * @property {number} pauseSeconds Time between the start of the pod's shutdown and the app's SIGTERM.
 * @property {number} graceSeconds Time between that start and SIGKILL.
 * @property {number} [startupSeconds] Time after which the user's startup probe restarts the container.
 */

/** @typedef {{pid: number, parent: number, group: number, startedAt: number}} Process */

/** @returns {Commands} */
function readCommands() {
  return JSON.parse(fs.readFileSync(path.join(process.env.CABLOY_BOOT_DIR || __dirname, 'commands.json'), 'utf8'));
}

/** @param {string} text It goes to the standard error, because a script may read the output of this process. */
function log(text) {
  try {
    fs.writeSync(2, `cabloy: ${text}\n`);
  } catch {
    /* Nobody reads the log, or it is full. */
  }
}

/** @type {(error: any) => string} */
function describeStartError(error) {
  if (error.code !== 'ERR_ACCESS_DENIED') return `${error.message} (Node.js ${process.versions.node})`;
  return 'Node.js runs with --permission, which keeps the app from starting the runner: remove that flag';
}

/**
 * Sends a fact about the container to the agent. That needs no event loop, because the hold blocks it.
 * @param {object} report See `agent/src/pod/command_runner/reports.rs`.
 */
function sendReport(report) {
  try {
    /** @type {any} A connection to a Unix socket is open as soon as this call returns. */
    const socket = require('net')
      .connect(path.join(STATE_DIR, 'runner-reports.sock'))
      .on('error', () => {});
    try {
      fs.writeSync(socket._handle.fd, `${JSON.stringify(report)}\n`);
    } finally {
      socket.destroy();
    }
  } catch {
    /* The agent is down. Each report is repeated when that ends. */
  }
}

/** @param {unknown} error Why there is no runner. */
function reportStartError(error) {
  const startError = describeStartError(error).replace(/\s+/g, ' ');
  log(`warning: commands cannot run: ${startError}`);
  sendReport({ startError });
}

/** @type {(ms: number) => Promise<void>} */
const sleep = ms =>
  new Promise(resolve => {
    setTimeout(resolve, ms);
  });

/** @type {(ms: number) => unknown} */
const block = ms => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

/** @type {(name: string) => boolean} */
const hasStateFile = name => fs.existsSync(path.join(STATE_DIR, name));

const isDraining = () => hasStateFile('draining');

/** Until then, the pod serves nobody, and each of its commands is a startup task. */
const isGateOpen = () => hasStateFile('ready');

const mayBoot = () => hasStateFile('boot');

/** @type {(read: () => string) => string} A process may end at any time, or belong to another user. */
function orEmpty(read) {
  try {
    return read();
  } catch {
    return '';
  }
}

/** @type {(file: string) => string} */
const readProc = file => orEmpty(() => fs.readFileSync(`/proc/${file}`, 'latin1'));

const hasRunner = () => readProc('net/unix').includes(`@${LOCK}`);

const wantsRestart = () => readProc('net/unix').includes(`@${RESTART}`);

const hasOpenCommand = () => readProc('net/unix').includes(`@${BUSY}`);

/** @returns {Process[]} Those that run. Process 1 is often no init, so ended ones may stay for ever. */
function processes() {
  const pids = fs.readdirSync('/proc').filter(name => /^\d+$/.test(name));
  return pids.flatMap(pid => {
    const stat = readProc(`${pid}/stat`);
    // The name before these fields may have spaces and brackets.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    if (!stat || fields[0] === 'Z') return [];
    return [{ pid: Number(pid), parent: Number(fields[1]), group: Number(fields[2]), startedAt: Number(fields[19]) }];
  });
}

/**
 * Returns the container's first process, if `pid` descends from it. One of `kubectl exec`, of a probe or of a hook does
 * not.
 * @type {(pid: number, all: Process[], isInContainer: (pid: number) => boolean) => number | undefined}
 */
function mainAncestor(pid, all, isInContainer) {
  let root = all.find(other => other.pid === pid);
  for (let next = root; next; next = all.find(other => root && other.pid === root.parent)) root = next;
  if (!root) return undefined;
  if (root.pid === 1) return 1;
  // With `shareProcessNamespace`, process 1 belongs to the pod, and the container's first process has no parent either.
  const { startedAt } = root;
  return all.some(other => other.startedAt < startedAt && isInContainer(other.pid)) ? undefined : root.pid;
}

/** @returns {number | undefined} */
function mainAncestorOfSelf() {
  /** @type {(pid: number | string) => string} */
  const mounts = pid => orEmpty(() => fs.readlinkSync(`/proc/${pid}/ns/mnt`));
  // Process 1 may run as another user, and then hides its mounts. That of a pod is `pause`, or `pod` on OpenShift.
  const isShared = ['pause\n', 'pod\n'].includes(readProc('1/comm'));
  return mainAncestor(process.pid, processes(), pid => (pid === 1 ? !isShared : mounts(pid) === mounts('self')));
}

/** @type {(pid: number) => number} Seconds by which a process is older than this one. */
function headStartOf(pid) {
  const all = processes();
  const [other, own] = [pid, process.pid].map(wanted => all.find(found => found.pid === wanted));
  return other && own ? (own.startedAt - other.startedAt) / TICKS_PER_SECOND : 0;
}

/**
 * @typedef {Process & {starter: number, program: string}} Runner It has the ID and the script of the process that
 *   started it.
 */

/** @returns {Runner | undefined} */
function findRunner() {
  for (const other of processes()) {
    const [, , , starter, program, lock] = readProc(`${other.pid}/cmdline`).split('\0');
    if (lock === LOCK) return { ...other, starter: Number(starter), program };
  }
  return undefined;
}

/**
 * Returns the processes of the commands that any runner of this container has started.
 * @param {...string} variables Each must also have these, written as `NAME=value`.
 * @returns {Process[]}
 */
function commandProcesses(...variables) {
  return processes().filter(({ pid }) => {
    const own = readProc(`${pid}/environ`).split('\0');
    return [`${MARKER}=${STATE_DIR}`, ...variables].every(variable => own.includes(variable));
  });
}

/** @type {(pid: number, signal: NodeJS.Signals | 0) => boolean} Whether it exists. A negative ID stands for a group. */
function sendSignal(pid, signal) {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}

module.exports = {
  BUSY,
  LOCK,
  MARKER,
  RESTART,
  STATE_DIR,
  STOP_SIGNALS,
  block,
  commandProcesses,
  findRunner,
  hasOpenCommand,
  hasRunner,
  headStartOf,
  isDraining,
  isGateOpen,
  log,
  mainAncestor,
  mainAncestorOfSelf,
  mayBoot,
  processes,
  readCommands,
  readProc,
  reportStartError,
  sendReport,
  sendSignal,
  sleep,
  wantsRestart,
};
