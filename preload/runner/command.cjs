// One attempt at a command: a process group, from its start until its last process has ended.
'use strict';

const { spawn } = require('child_process');
const fs = require('fs');
const { commandProcesses, processes, sendSignal } = require('./container.cjs');

/** Time between SIGTERM and SIGKILL. The deadline of an attempt is one second more after its timeout. */
const GRACE_MS = 9000;

const POLL_MS = 50;

/** Time for which output may arrive after the end. A process that has left the group can keep the pipes open. */
const OUTPUT_MS = 500;

/** Number of characters of the output that are kept, to find its last line. */
const MAX_TAIL = 4096;

/** Lines that follow the error of Node.js or npm, and say nothing about it. */
const FILLER = /^\s+at |^[\s}\]]*$|^Node\.js v\d|^Emitted 'error' event|^npm (notice|(error|ERR!)\s*($|A complete log|\/.*\.log$))/;

/** An error of npm that names a cause. */
const NPM_ERROR = /^npm (error|ERR!) (?!code|Lifecycle)/;

/** Properties of an error, which Node.js prints in braces after its stack. */
const PROPERTIES = /^ +at .* \{\n[^]*?^\}/gm;

// eslint-disable-next-line no-control-regex
const COLOURS = /\x1b\[[0-9;]*[A-Za-z]/g;

/** @typedef {'timeout' | 'cancel' | 'shutdown'} StopCause */

/**
 * @typedef {{end: 'exited', code: number, line: string} | {end: 'killed', signal: string, line: string}
 *   | {end: 'stopped', cause: StopCause, line: string} | {end: 'cannotStart', error: string}} Ending
 */

/** @type {(ms: number) => Promise<void>} */
const sleep = ms => new Promise(resolve => { setTimeout(resolve, ms); });

/** @type {(output: string) => string} */
function lastLine(output) {
  const lines = output.replace(COLOURS, '').replace(PROPERTIES, '').split(/[\r\n]/);
  const meaningful = lines.filter(line => !FILLER.test(line));
  let last = meaningful[meaningful.length - 1] || '';
  // The first error of npm is the cause, and the others are advice.
  if (last.startsWith('npm ')) last = meaningful.find(line => NPM_ERROR.test(line)) || last;
  // The conversion replaces half a surrogate pair, which the agent would refuse.
  return Buffer.from(last.trim()).toString();
}

/** macOS has no /proc. Its init removes ended processes, so there a signal shows whether a group is alive. */
const HAS_PROC = fs.existsSync('/proc/self');

/** @type {(group: number) => boolean} */
const isAlive = group => sendSignal(-group, 0) && (!HAS_PROC || processes().some(other => other.group === group));

class Command {
  /**
   * @param {string[]} argv
   * @param {NodeJS.ProcessEnv} env
   */
  constructor(argv, env) {
    /** @type {StopCause | undefined} */
    this.stopCause = undefined;
    /** @type {number | undefined} */
    this.group = undefined;
    /** @type {Promise<void> | undefined} */
    this.ending = undefined;
    this.tail = '';
    this.key = env.CABLOY_IDEMPOTENCY_KEY;
    /** @type {Promise<Ending>} It resolves when no process of the group is left. */
    this.ended = this.run(argv, env).catch(error => ({ end: 'cannotStart', error: error.message }));
  }

  /** @type {(argv: string[], env: NodeJS.ProcessEnv) => Promise<Ending>} */
  async run([program, ...args], env) {
    const child = spawn(program, args, { env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    this.group = child.pid;
    const closed = new Promise(resolve => { child.on('close', resolve); });
    /** @type {Promise<{code: number | null, signal: string | null}>} */
    const exited = new Promise((resolve, reject) => {
      child.on('error', reject).on('exit', (code, signal) => resolve({ code, signal }));
    });
    if (child.pid) {
      this.copy(child.stdout, process.stdout);
      this.copy(child.stderr, process.stderr);
    }

    const { code, signal } = await exited;
    const cause = this.stopCause;
    await this.endGroup();
    await Promise.race([closed, sleep(OUTPUT_MS)]);
    const line = lastLine(this.tail);
    // A command that handles SIGTERM may exit with 0, although its work is not done.
    if (cause) return { end: 'stopped', cause, line };
    return code === null ? { end: 'killed', signal: String(signal), line } : { end: 'exited', code, line };
  }

  /** @type {(from: import('stream').Readable, to: NodeJS.WriteStream) => void} A slow log slows the command down. */
  copy(from, to) {
    from.on('data', chunk => {
      this.tail = (this.tail + chunk.slice(-MAX_TAIL)).slice(-MAX_TAIL);
      if (to.write(chunk)) return;
      from.pause();
      to.once('drain', () => from.resume());
    });
  }

  /** @param {StopCause} cause */
  stop(cause) {
    this.stopCause = this.stopCause || cause;
    this.endGroup();
  }

  /** @returns {number[]} Processes of a stopped command that have left its group, as those of `timeout` and `setsid` do. */
  strays() {
    const all = this.stopCause && HAS_PROC ? commandProcesses(`CABLOY_IDEMPOTENCY_KEY=${this.key}`) : [];
    return all.filter(other => other.group !== this.group).map(other => other.pid);
  }

  /** @returns {Promise<void>} */
  endGroup() {
    const { group } = this;
    const end = async () => {
      if (!group) return;
      const signalAll = (/** @type {NodeJS.Signals} */ signal) => [-group, ...this.strays()].forEach(pid => sendSignal(pid, signal));
      signalAll('SIGTERM');
      const killAt = Date.now() + GRACE_MS;
      while (isAlive(group) || this.strays().length > 0) {
        if (Date.now() >= killAt) signalAll('SIGKILL');
        await sleep(POLL_MS);
      }
    };
    this.ending = this.ending || end();
    return this.ending;
  }
}

module.exports = { Command, GRACE_MS, lastLine, sleep };
