// Runs the commands of the resource in the app's container, when the agent of the pod asks for one by its name.
//
// The runner connects to the agent's socket, and accepts nothing itself. A command outlives that connection, because
// killing a migration does harm. So the runner enforces the deadline, and a restarted agent asks for the result.
'use strict';

const fs = require('fs');
const net = require('net');
const path = require('path');
const { Command, GRACE_MS } = require('./command.cjs');
const {
  BUSY,
  LOCK,
  MARKER,
  RESTART,
  STATE_DIR,
  commandProcesses,
  hasRunner,
  headStartOf,
  isDraining,
  isGateOpen,
  log,
  mayBoot,
  readCommands,
  reportStartError,
  sendReport,
  sendSignal,
  sleep,
} = require('./container.cjs');
const { MemoryGuard } = require('./memory.cjs');

const POLL_MS = 250;

/** Time before a limit at which the runner has acted. */
const MARGIN_MS = 1000;

/** Interval between two counts of the slots, while commands run and while none does. */
const COUNT_MS = { busy: 1000, idle: 5000 };

/** Time in which a process of the app notices that there is no runner, and starts one. */
const HANDOVER_MS = 7000;

/** Number of ended attempts whose results a restarted agent can still get. */
const MAX_REMEMBERED = 100;

/** Variables of a command, by the field of the call that has the value. A call can set no other one. */
const VARIABLES = {
  name: 'CABLOY_NAME',
  id: 'CABLOY_IDEMPOTENCY_KEY',
  time: 'CABLOY_TICK',
  attempt: 'CABLOY_ATTEMPT',
  deadline: 'CABLOY_DEADLINE',
  token: 'CABLOY_FENCING_TOKEN',
  shard: 'CABLOY_SHARD',
  shards: 'CABLOY_SHARDS',
  traceparent: 'TRACEPARENT',
};

/**
 * @typedef {object} Call One attempt, as `agent/src/pod/command_runner/messages.rs` describes it.
 * @property {string} command Key in `commands.json`.
 * @property {string} name Schedule, shard or startup task.
 * @property {string} id All attempts of a run share it.
 * @property {string} deadline
 * @property {number} leftMs Time until that deadline.
 * @property {number} [minLeftMs] Part of that time which the attempt must get. A startup probe may cut the rest.
 * @property {string[]} fifos Files in the state folder for its output.
 */

/**
 * @typedef {import('./command.cjs').Ending | {end: 'unknownRun' | 'unknownCommand'} | {end: 'deferred', why: string}}
 *   Reply
 */

/** @typedef {{call: Call, command?: Command, isCancelled?: boolean, reply?: Promise<Reply>}} Attempt */

/** @type {Set<Attempt>} */
const open = new Set();

/** @type {Attempt[]} */
const remembered = [];

/** @type {(call: Call) => NodeJS.ProcessEnv} */
function environmentOf(call) {
  /** @type {NodeJS.ProcessEnv} */
  const { CABLOY_NODE_OPTIONS, ...env } = { ...process.env, [MARKER]: STATE_DIR };
  // A tool may hide the marker from its children. Then the hold would make a migration wait for itself.
  if (CABLOY_NODE_OPTIONS) env.NODE_OPTIONS = CABLOY_NODE_OPTIONS.replace(/--require \S+\/hold\.cjs/, '').trim();
  for (const [field, value] of Object.entries(call)) {
    const variable = VARIABLES[/** @type {keyof typeof VARIABLES} */ (field)];
    if (typeof variable === 'string') env[variable] = String(value);
  }
  return env;
}

/** @type {(name: string) => Promise<net.Server | undefined>} It returns nothing if another process has that name. */
const takeLock = name =>
  new Promise((resolve, reject) => {
    const server = net.createServer(client => client.destroy());
    server.on('error', (/** @type {NodeJS.ErrnoException} */ error) => {
      if (error.code === 'EADDRINUSE') resolve(undefined);
      else
        reject(new Error(`no abstract socket (${error.code}), which Node.js 20.4 to 20.7 lack: use another version`));
    });
    server.listen(`\0${name}`, () => resolve(server));
  });

/** `cabloy dev` ends the runner by closing its input. */
const isOnLaptop = process.argv[2] === '--dev';

/** The hold names the container's first process, and its own. */
const [mainProcess, starter] = process.argv.slice(2).map(Number);

const headStart = mainProcess ? headStartOf(mainProcess) : 0;

const running = () => [...open].flatMap(({ command }) => command || []);

const memory = new MemoryGuard(running, error => log(`warning: the memory of commands is not watched: ${error}`));

/** @type {net.Server | undefined} */
let lock;

/** @type {Promise<net.Server | undefined> | undefined} */
let busyLock;

/** @type {number | undefined} Time at which the process that started this runner was first seen to have ended. */
let orphanedAt;

/** @type {number | undefined} Time at which the pod was first seen to end. */
let drainingSince;

let lastReport = { text: '', at: 0 };

/** Tells the agent and the app's processes what has changed. */
function publishState() {
  const { CABLOY_REPLACED_NODE_OPTIONS: replaced, CABLOY_NODE_OPTIONS: current } = process.env;
  const runner = { slots: memory.slots(), nodeOptions: replaced && current ? { replaced, current } : undefined };
  const text = JSON.stringify(runner);
  if (text !== lastReport.text) sendReport({ runner });
  lastReport = { text, at: Date.now() };

  if (isOnLaptop) return;
  if (running().length > 0) {
    busyLock = busyLock || takeLock(BUSY);
  } else if (busyLock) {
    busyLock.then(server => server && server.close());
    busyLock = undefined;
  }
}

/**
 * A helper of the start script may have started this runner, and the app may have another user or other variables. So
 * after the helper's end, the runner has the lock only while it runs a command.
 * @returns {boolean} Whether another runner has taken over.
 */
function offerLock() {
  if (!starter || process.ppid === starter) return false;
  orphanedAt = orphanedAt || Date.now();
  if (open.size > 0) return false;
  if (lock) lock.close();
  lock = undefined;
  return hasRunner();
}

/** @returns {Promise<boolean>} Whether this runner may start a command. */
async function reclaimLock() {
  offerLock();
  if (orphanedAt === undefined) return true;
  if (Date.now() < orphanedAt + HANDOVER_MS) return false;
  const taken = lock ? undefined : await takeLock(LOCK);
  // Another attempt may have taken it meanwhile.
  lock = lock || taken;
  return lock !== undefined;
}

let isRestarting = false;

/**
 * Keeps the user's startup probe from ending a migration. A restart of the container gives it the probe's whole time.
 * @param {number} latestStart Age of the container, in seconds, up to which the attempt fits.
 * @returns {Reply | undefined} Why it does not start now.
 */
function makeRoom(latestStart) {
  if (!isRestarting && headStart + process.uptime() <= latestStart) return undefined;
  if (headStart + MARGIN_MS / 1000 > latestStart) {
    const cause = `Node.js starts ${Math.ceil(headStart)} s after its container`;
    const error = `${cause}, so the startup probe could end this task: raise its failureThreshold`;
    return { end: 'cannotStart', error };
  }
  if (!isRestarting && ![...open].some(other => other.command)) {
    isRestarting = true;
    takeLock(RESTART).catch(reportStartError);
  }
  return { end: 'deferred', why: 'the startup probe could end this attempt, so the container restarts first' };
}

/** @type {(attempt: Attempt) => Promise<Reply>} */
async function run(attempt) {
  const { call } = attempt;
  let stopAt = Date.now() + call.leftMs - GRACE_MS - MARGIN_MS;
  // A cancelled run has ended for the ledger, but its processes have some seconds left.
  const ending = [...open].filter(other => other.call.name === call.name && other.command && other.command.stopCause);
  await Promise.all(ending.map(other => other.reply));
  const hasLock = await reclaimLock();
  if (!hasLock) return { end: 'deferred', why: "the app's own runner takes over" };

  const { commands, beforeBoot, pauseSeconds, startupSeconds = Infinity } = readCommands();
  if (!Object.keys(commands).includes(call.command)) return { end: 'unknownCommand' };
  if (isDraining()) return { end: 'deferred', why: 'the pod shuts down' };
  if (attempt.isCancelled || Date.now() >= stopAt) return { end: 'deferred', why: 'an earlier run was still ending' };
  if (beforeBoot.includes(call.command) && !mayBoot()) {
    const obstacle = makeRoom(startupSeconds - Math.min(call.leftMs, call.minLeftMs || Infinity) / 1000);
    if (obstacle) return obstacle;
    const probeLeftMs = (startupSeconds - headStart - process.uptime()) * 1000;
    stopAt = Math.min(stopAt, Date.now() + probeLeftMs - GRACE_MS - MARGIN_MS);
  }
  const slots = memory.slots();
  if (slots && slots.used >= slots.total) {
    return { end: 'deferred', why: "the container's memory limit has no room for another command" };
  }

  const command = new Command(commands[call.command], environmentOf(call), call.fifos);
  attempt.command = command;
  memory.watch();
  publishState();
  const timer = setTimeout(() => command.stop('timeout'), stopAt - Date.now());
  const ended = await command.ended.finally(() => clearTimeout(timer));

  // A command may need the app, so its failure after the app's stop signal counts as an interruption.
  const isAppStopped = drainingSince !== undefined && Date.now() >= drainingSince + pauseSeconds * 1000 - MARGIN_MS;
  if (ended.end === 'exited' && ended.code !== 0 && isAppStopped && isGateOpen()) {
    return { ...ended, end: 'stopped', cause: 'shutdown' };
  }
  return ended;
}

/**
 * An agent that has restarted may start a task of its pod again, and then shares the open attempt.
 * @type {(call: Call) => Attempt}
 */
function start(call) {
  const shared = [...open].find(other => other.call.id === call.id && other.command && !other.command.stopCause);
  if (shared) return shared;
  /** @type {Attempt} */
  const attempt = { call };
  attempt.reply = run(attempt)
    .catch(error => /** @type {Reply} */ ({ end: 'cannotStart', error: error.message }))
    .finally(() => {
      open.delete(attempt);
      remembered.push(attempt);
      remembered.splice(0, remembered.length - MAX_REMEMBERED);
      publishState();
    });
  open.add(attempt);
  return attempt;
}

/** @type {(call: Call) => Attempt | undefined} */
const find = call =>
  [...open, ...remembered].find(other => other.call.id === call.id && other.call.deadline === call.deadline);

/** @type {net.Socket | undefined} */
let socket;

function connect() {
  const link = net.connect(path.join(STATE_DIR, 'commands.sock')).setEncoding('utf8');
  socket = link;
  // Each error also closes the socket. The agent says that no runner is connected.
  link
    .on('error', () => {})
    .on('close', () => {
      socket = undefined;
    });
  link.on('connect', () => {
    lastReport.text = '';
    publishState();
  });
  /** @type {Map<number, Attempt>} */
  const awaited = new Map();
  let rest = '';
  link.on('data', text => {
    const lines = (rest + text).split('\n');
    rest = lines.pop() || '';
    lines
      .map(line => JSON.parse(line))
      .forEach(async ({ order, number, call }) => {
        if (order === 'cancel') {
          const cancelled = awaited.get(number);
          if (cancelled) cancelled.isCancelled = true;
          if (cancelled && cancelled.command) cancelled.command.stop('cancel');
          return;
        }
        if (order !== 'start' && order !== 'query') {
          const error = `the runner does not know the request "${order}"`;
          link.write(`${JSON.stringify({ number, end: 'cannotStart', error })}\n`);
          return;
        }
        const attempt = order === 'start' ? start(call) : find(call);
        if (attempt) awaited.set(number, attempt);
        const reply = attempt ? await attempt.reply : { end: 'unknownRun' };
        awaited.delete(number);
        link.write(`${JSON.stringify({ number, ...reply })}\n`);
      });
  });
}

/** Commands may finish until shortly before the grace period ends. `shutdown.cjs` keeps the container alive. */
function shutdownDelayMs() {
  const { pauseSeconds, graceSeconds } = readCommands();
  return Math.max(pauseSeconds * 1000, graceSeconds * 1000 - GRACE_MS) - MARGIN_MS;
}

/** Ends what a runner that was killed has left. The agent takes a new connection as proof of that. */
async function endLeftovers() {
  const killAt = Date.now() + GRACE_MS;
  const signalled = new Set();
  for (let left = commandProcesses(); left.length > 0; left = commandProcesses()) {
    const isLate = Date.now() >= killAt;
    for (const { pid } of left.filter(other => isLate || !signalled.has(other.pid))) {
      signalled.add(pid);
      sendSignal(pid, isLate ? 'SIGKILL' : 'SIGTERM');
    }
    await sleep(POLL_MS);
  }
}

async function main() {
  // Without a reader of the log, the commands must still end in order.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
  let isEnding = false;
  const end = () => {
    isEnding = true;
  };
  process.on('SIGTERM', end).on('SIGINT', end);
  if (isOnLaptop) {
    process.stdin.on('end', end).resume();
  } else {
    // Several processes of the app may start a runner at once.
    lock = await takeLock(LOCK);
    if (!lock) return;
  }
  if (fs.existsSync('/proc/self')) await endLeftovers();

  while (open.size > 0 || !(isEnding || isDraining())) {
    if (offerLock()) return;
    if (!socket) connect();
    if (Date.now() - lastReport.at >= (open.size > 0 ? COUNT_MS.busy : COUNT_MS.idle)) publishState();
    // Kubelet also drains an agent that it only restarts.
    drainingSince = isDraining() ? drainingSince || Date.now() : undefined;
    const isTimeUp = drainingSince !== undefined && Date.now() >= drainingSince + shutdownDelayMs();
    if (isEnding || isTimeUp) running().forEach(command => command.stop('shutdown'));
    await sleep(POLL_MS);
  }
}

main()
  .catch(reportStartError)
  .then(() => process.exit());
