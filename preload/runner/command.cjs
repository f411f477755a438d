// One attempt at a command: a process group, from its start until its last process has ended.
'use strict';

const { spawn } = require('child_process');
const fs = require('fs');
const { commandProcesses, processes, sendSignal, sleep } = require('./container.cjs');
const { Output } = require('./output.cjs');

/** Time between SIGTERM and SIGKILL. The deadline of an attempt is one second more after its timeout. */
const GRACE_MS = 9000;

const POLL_MS = 50;

/** Time for which output may arrive after the end. A process that has left the group can keep the pipes open. */
const OUTPUT_MS = 500;

/** @typedef {'timeout' | 'cancel' | 'shutdown'} StopCause */

/**
 * @typedef {{command: number, app: number, files: number, limit: number}} Shortage Bytes in use at the kill.
 */

/** @typedef {{line: string, earlierLines?: string[], log?: string}} Quote The last lines of the output. */

/**
 * @typedef {(Quote & ({end: 'exited', code: number} | {end: 'killed', signal: string, memory?: Shortage}
 *   | {end: 'stopped', cause: StopCause})) | {end: 'cannotStart', error: string, notFound?: boolean}} Ending
 */

/** macOS has no /proc. Its init removes ended processes, so there a signal shows whether a group is alive. */
const HAS_PROC = fs.existsSync('/proc/self');

/** @type {(group: number) => boolean} */
const isAlive = group => sendSignal(-group, 0) && (!HAS_PROC || processes().some(other => other.group === group));

class Command {
  /**
   * @param {string[]} argv
   * @param {NodeJS.ProcessEnv} env
   * @param {string[]} fifos
   */
  constructor(argv, env, fifos) {
    /** @type {StopCause | undefined} */
    this.stopCause = undefined;
    /** @type {Shortage | undefined} */
    this.shortage = undefined;
    /** @type {number | undefined} */
    this.group = undefined;
    /** @type {Promise<void> | undefined} */
    this.ending = undefined;
    /** Age of the runner, in seconds. */
    this.startedAt = process.uptime();
    this.key = env.CABLOY_IDEMPOTENCY_KEY;
    this.isStartup = String(env.CABLOY_NAME).startsWith('startup/');
    /** @type {Promise<Ending>} It resolves when no process of the group is left. */
    this.ended = this.run(argv, env, new Output(fifos)).catch(error => ({
      end: 'cannotStart',
      error: error.message,
      notFound: error.code === 'ENOENT' && error.path === argv[0],
    }));
  }

  /** @type {(argv: string[], env: NodeJS.ProcessEnv, output: Output) => Promise<Ending>} */
  async run([program, ...args], env, output) {
    const { child, copied } = output.attach(stdio => spawn(program, args, { env, detached: true, stdio }));
    this.group = child.pid;
    /** @type {{code: number | null, signal: string | null}} */
    const { code, signal } = await new Promise((resolve, reject) => {
      child.on('error', reject).on('exit', (code, signal) => resolve({ code, signal }));
    });

    const { stopCause: cause, shortage: memory } = this;
    await this.endGroup();
    await Promise.race([copied, sleep(OUTPUT_MS)]);
    const lines = output.lastLines();
    /** @type {Quote} */
    const quote = { line: lines.pop() || '', earlierLines: lines.length > 0 ? lines : undefined };
    if (cause || code !== 0) quote.log = output.logTail() || undefined;
    // A command that handles SIGTERM may exit with 0, although its work is not done.
    if (cause) return { end: 'stopped', cause, ...quote };
    if (code === null) return { end: 'killed', signal: String(signal), memory, ...quote };
    return { end: 'exited', code, ...quote };
  }

  /** @param {StopCause} cause */
  stop(cause) {
    this.stopCause = this.stopCause || cause;
    this.endGroup();
  }

  /** @param {Shortage} shortage It leaves no time for a gentle end. */
  kill(shortage) {
    this.shortage = shortage;
    this.signalAll('SIGKILL');
  }

  /** @param {NodeJS.Signals} signal */
  signalAll(signal) {
    if (!this.group) return;
    sendSignal(-this.group, signal);
    for (const pid of this.strays()) sendSignal(pid, signal);
  }

  /**
   * @returns {number[]} Processes of a stopped command that have left its group, as those of `timeout` and `setsid` do.
   */
  strays() {
    const all =
      (this.stopCause || this.shortage) && HAS_PROC ? commandProcesses(`CABLOY_IDEMPOTENCY_KEY=${this.key}`) : [];
    return all.filter(other => other.group !== this.group).map(other => other.pid);
  }

  /** @returns {Promise<void>} */
  endGroup() {
    const { group } = this;
    const end = async () => {
      if (!group) return;
      this.signalAll('SIGTERM');
      const killAt = Date.now() + GRACE_MS;
      while (isAlive(group) || this.strays().length > 0) {
        if (Date.now() >= killAt) this.signalAll('SIGKILL');
        await sleep(POLL_MS);
      }
    };
    this.ending = this.ending || end();
    return this.ending;
  }
}

exports.Command = Command;
exports.GRACE_MS = GRACE_MS;
