// Runs the commands of the resource in the app's container, when the agent of the pod asks for one by its name.
//
// The runner connects to the agent's socket, and accepts nothing itself. A command outlives that connection, because
// killing a migration does harm. So the runner enforces the deadline, and a restarted agent asks for the result.
'use strict';

const fs = require('fs');
const net = require('net');
const path = require('path');
const { Command, GRACE_MS, sleep } = require('./command.cjs');
const {
  LOCK, MARKER, RESTART, STATE_DIR, commandProcesses, headStartOf, isDraining, isGateOpen, mayBoot, readCommands,
  reportStartError, sendSignal,
} = require('./container.cjs');

const POLL_MS = 250;

/** Time before a limit at which the runner has acted. */
const MARGIN_MS = 1000;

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
 */

/** @typedef {import('./command.cjs').Ending | {end: 'unknownRun' | 'unknownCommand'} | {end: 'deferred', why: string}} Reply */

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
    const variable = VARIABLES[/** @type {keyof VARIABLES} */ (field)];
    if (typeof variable === 'string') env[variable] = String(value);
  }
  return env;
}

/** @type {(name: string) => Promise<boolean>} Whether no other process has that name. */
const takeLock = name => new Promise((resolve, reject) => {
  const server = net.createServer(client => client.destroy());
  server.on('error', (/** @type {NodeJS.ErrnoException} */ error) => {
    if (error.code === 'EADDRINUSE') resolve(false);
    else reject(new Error(`no abstract socket (${error.code}), which Node.js 20.4 to 20.7 lack: use another version`));
  });
  server.listen(`\0${name}`, () => resolve(true));
});

/** The hold names the container's first process. */
const headStart = Number(process.argv[2]) ? headStartOf(Number(process.argv[2])) : 0;

let isRestarting = false;

/**
 * Keeps the user's startup probe from ending a migration. A restart of the container gives it the probe's whole time.
 * @param {number} latestStart Age of the container, in seconds, up to which the attempt fits.
 * @returns {Reply | undefined} Why it does not start now.
 */
function makeRoom(latestStart) {
  if (!isRestarting && headStart + process.uptime() <= latestStart) return undefined;
  if (headStart + MARGIN_MS / 1000 > latestStart) {
    const error = `Node.js starts ${Math.ceil(headStart)} s after its container, so the startup probe could end this task: raise its failureThreshold`;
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
  const stopAt = Date.now() + call.leftMs - GRACE_MS - MARGIN_MS;
  // A cancelled run has ended for the ledger, but its processes have some seconds left.
  const ending = [...open].filter(other => other.call.name === call.name && other.command && other.command.stopCause);
  await Promise.all(ending.map(other => other.reply));

  const { commands, beforeBoot, startupSeconds = Infinity } = readCommands();
  if (!Object.keys(commands).includes(call.command)) return { end: 'unknownCommand' };
  if (isDraining()) return { end: 'deferred', why: 'the pod shuts down' };
  if (attempt.isCancelled || Date.now() >= stopAt) return { end: 'deferred', why: 'an earlier run was still ending' };
  const obstacle = beforeBoot.includes(call.command) && !mayBoot() && makeRoom(startupSeconds - call.leftMs / 1000);
  if (obstacle) return obstacle;

  const command = new Command(commands[call.command], environmentOf(call));
  attempt.command = command;
  const timer = setTimeout(() => command.stop('timeout'), stopAt - Date.now());
  return command.ended.finally(() => clearTimeout(timer));
}

/** @type {(call: Call) => Attempt} An agent that has restarted may start a task of its pod again, and then shares the open attempt. */
function start(call) {
  const running = [...open].find(other => other.call.id === call.id && other.command && !other.command.stopCause);
  if (running) return running;
  /** @type {Attempt} */
  const attempt = { call };
  attempt.reply = run(attempt).catch(error => /** @type {Reply} */ ({ end: 'cannotStart', error: error.message })).finally(() => {
    open.delete(attempt);
    remembered.push(attempt);
    remembered.splice(0, remembered.length - MAX_REMEMBERED);
  });
  open.add(attempt);
  return attempt;
}

/** @type {(call: Call) => Attempt | undefined} */
const find = call => [...open, ...remembered].find(other => other.call.id === call.id && other.call.deadline === call.deadline);

/** @type {net.Socket | undefined} */
let socket;

function connect() {
  const link = net.connect(path.join(STATE_DIR, 'commands.sock')).setEncoding('utf8');
  socket = link;
  // Each error also closes the socket. The agent says that no runner is connected.
  link.on('error', () => {}).on('close', () => { socket = undefined; });
  /** @type {Map<number, Attempt>} */
  const awaited = new Map();
  let rest = '';
  link.on('data', text => {
    const lines = (rest + text).split('\n');
    rest = lines.pop() || '';
    lines.map(line => JSON.parse(line)).forEach(async ({ order, number, call }) => {
      if (order === 'cancel') {
        const cancelled = awaited.get(number);
        if (cancelled) cancelled.isCancelled = true;
        if (cancelled && cancelled.command) cancelled.command.stop('cancel');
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

/** Commands may finish until shortly before the container could end. Before the gate opens, the hold delays that end. */
function shutdownDelayMs() {
  const { pauseSeconds, graceSeconds } = readCommands();
  const pauseMs = pauseSeconds * 1000;
  return (isGateOpen() ? pauseMs : Math.max(pauseMs, graceSeconds * 1000 - GRACE_MS)) - MARGIN_MS;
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
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => stream.emit('drain'));
  // `cabloy dev` ends the runner by closing its input.
  const isOnLaptop = process.argv[2] === '--dev';
  let isEnding = false;
  const end = () => { isEnding = true; };
  process.on('SIGTERM', end).on('SIGINT', end);
  if (isOnLaptop) process.stdin.on('end', end).resume();
  // Several processes of the app may start a runner at once.
  else if (!await takeLock(LOCK)) return;
  if (fs.existsSync('/proc/self')) await endLeftovers();

  /** @type {number | undefined} */
  let stopAt;
  while (open.size > 0 || !(isEnding || isDraining())) {
    if (!socket) connect();
    if (isEnding) stopAt = 0;
    // Kubelet also drains an agent that it only restarts.
    else if (!isDraining()) stopAt = undefined;
    else if (stopAt === undefined) stopAt = Date.now() + shutdownDelayMs();
    if (stopAt !== undefined && Date.now() >= stopAt) open.forEach(({ command }) => command && command.stop('shutdown'));
    await sleep(POLL_MS);
  }
}

main().catch(reportStartError).then(() => process.exit());
