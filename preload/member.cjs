// The membership of one process in a switchover.
//
// A member reports to the register every 100 ms which keys it has changed. An answer lets it use the old server for
// five seconds, so the agents know that a silent process has stopped. During a hold it sends no command, and confirms
// when all earlier ones are answered. Then an agent commits, and the next answer says so.
'use strict';

const crypto = require('crypto');
const fs = require('fs');
const os = require('os');
const path = require('path');
const { performance } = require('perf_hooks');
const { log } = require('./hooks.cjs');
const { duplicate } = require('./leader-file.cjs');

/** @typedef {import('./switchover.cjs').Switchover} Switchover */
/** @typedef {import('./twin.cjs').Twin} Twin */

const REPORT_INTERVAL_MS = 100;

/** The same interval during a hold, while the app waits. */
const HOLD_INTERVAL_MS = 5;

/** Time after sending a report for which its answer allows commands. The register waits twice as long. */
const LEASE_MS = 5000;

/** Maximum number of changed keys in one report. Redis serves nobody else while it records them. */
const MAX_KEYS = 1000;

/** Minimum time between two warnings about one server. */
const WARNING_INTERVAL_MS = 10000;

/** @type {(attempts: number) => number} The app's own strategy may give up, and the switchover could then never end. */
const retryStrategy = attempts => Math.min(attempts * 50, 1000);

/** Options of the connection to the register. A report fails soon, so that the next one has the newest state. */
const CONTROL = {
  enableOfflineQueue: true,
  autoResendUnfulfilledCommands: true,
  maxRetriesPerRequest: 1,
  commandTimeout: null,
  retryStrategy,
};

/** @returns {string} The pod comes first, because the status names the one that is late. */
const newId = () => `${os.hostname()} ${process.pid} ${crypto.randomBytes(8).toString('hex')}`;

/** @type {(register: string) => string[]} */
const registerKeys = register => [register, `${register}:changed`, `${register}:deleted`];

const readScript = () => fs.readFileSync(path.join(__dirname, 'report.lua'), 'utf8');

class Member {
  /**
   * @param {Switchover} switchover
   * @param {any} client Any client of the switchover.
   */
  constructor(switchover, client) {
    this.switchover = switchover;
    this.client = client;
    this.id = newId();
    /** @type {Set<Twin>} */
    this.twins = new Set();
    /** @type {Map<string, Set<string | Buffer>>} Keys that no report has named yet, by the name of the client. */
    this.changed = new Map();
    /** @type {Set<string | Buffer>} Those of them that the app has deleted. */
    this.deleted = new Set();
    this.leaseEnd = 0;
    /** ID of the current hold, or empty. */
    this.hold = '';
    /** Hold for which the member waits for its answers. */
    this.draining = '';
    this.confirmed = '';
    /** @type {boolean | undefined} Whether both servers are one. Its databases share their channels. */
    this.sharesChannels = undefined;
    /** @type {any} Connection to the old server, while the member finds that out. */
    this.probe = undefined;
    this.isLeaving = false;
    /** @type {Map<string, number>} Time of the last warning, by server. */
    this.warnedAt = new Map();
    this.wake = () => {};
    this.onJoined = () => {};
    /**
     * Resolves with the first lease, or if the new server fails. The clients then report that.
     * @type {Promise<void>}
     */
    this.joined = new Promise(resolve => {
      this.onJoined = resolve;
    });
    this.control = duplicate(client, { ...CONTROL, db: switchover.toOptions.db }, error =>
      this.warn(switchover.to, error),
    );
    // The first twin joins before the first report.
    Promise.resolve().then(() => this.keepReporting());
  }

  /** @returns {boolean} Whether the agents still count on this process. */
  hasLease() {
    return this.sharesChannels !== undefined && performance.now() < this.leaseEnd;
  }

  /**
   * @param {string} client
   * @param {Iterable<string | Buffer>} keys
   */
  addChanged(client, keys) {
    let all = this.changed.get(client);
    for (const key of keys) {
      if (!all) this.changed.set(client, (all = new Set()));
      all.add(key);
    }
  }

  /** @param {Iterable<string | Buffer>} keys */
  addDeleted(keys) {
    for (const key of keys) this.deleted.add(key);
  }

  /**
   * Removes the keys for one report. A key that the app has deleted must be marked in the report that names it.
   * @returns {{changed: Map<string, (string | Buffer)[]>, deleted: (string | Buffer)[]}}
   */
  takeKeys() {
    const changed = new Map();
    const deleted = [];
    let room = MAX_KEYS;
    for (const [client, all] of this.changed) {
      const keys = [];
      for (const key of all) {
        if (keys.length === room) break;
        keys.push(key);
        all.delete(key);
        if (this.deleted.delete(key)) deleted.push(key);
      }
      changed.set(client, keys);
      room -= keys.length;
      if (all.size === 0) this.changed.delete(client);
    }
    return { changed, deleted };
  }

  /** @param {Twin} twin */
  remove(twin) {
    this.twins.delete(twin);
    if (this.twins.size > 0) return;
    this.isLeaving = true;
    this.wake();
  }

  /** Sends the commands that have waited, as far as that is allowed. */
  flush() {
    if (this.hasLease()) this.onJoined();
    this.twins.forEach(twin => twin.flush());
  }

  close() {
    this.control.disconnect();
    if (this.probe) this.probe.disconnect();
  }

  /**
   * @param {{server: string}} location
   * @param {any} error
   */
  warn({ server }, error) {
    if (this.switchover.hasEnded || Date.now() < (this.warnedAt.get(server) || 0) + WARNING_INTERVAL_MS) return;
    this.warnedAt.set(server, Date.now());
    log(`warning: ${server}, which the switchover needs, fails: ${error.code || error.message}`);
  }

  async keepReporting() {
    const script = readScript();
    while (!this.switchover.hasEnded) {
      const isLast = this.isLeaving;
      const confirmed = this.confirmed;
      const outcome = await this.report(script, isLast ? 'leave' : 'report');
      if (outcome === 'partial') continue;
      if (isLast) return this.close();
      if (this.confirmed !== confirmed || this.isLeaving) continue;
      await new Promise(resolve => {
        this.wake = () => resolve(undefined);
        setTimeout(resolve, this.hold ? HOLD_INTERVAL_MS : REPORT_INTERVAL_MS);
      });
    }
  }

  /**
   * @param {string} script
   * @param {'report' | 'leave'} lastStep
   * @returns {Promise<'complete' | 'partial' | 'failed'>} After a partial report, further keys wait.
   */
  async report(script, lastStep) {
    const { register, to, prefixes } = this.switchover;
    this.twins.forEach(twin => twin.collectChanges());
    const { changed, deleted } = this.takeKeys();
    const keys = [...changed].flatMap(([client, all]) => [client, all.length, ...all]);
    // An agent may commit as soon as this member has confirmed or left, so both wait for the last key.
    const isComplete = this.changed.size === 0;
    const step = isComplete ? lastStep : 'report';
    const confirmed = isComplete ? this.confirmed : '';
    const sentAt = performance.now();
    let answer;
    try {
      const args = [this.id, step, confirmed, JSON.stringify([...prefixes]), deleted.length, deleted, keys];
      answer = await this.control.eval(script, 3, registerKeys(register), ...args);
    } catch (error) {
      changed.forEach((all, client) => this.addChanged(client, all));
      this.addDeleted(deleted);
      this.warn(to, error);
      this.onJoined();
      this.flush();
      return 'failed';
    }
    this.follow(answer, sentAt);
    return isComplete ? 'complete' : 'partial';
  }

  /**
   * @param {string} answer The register's answer to a report.
   * @param {number} sentAt
   */
  follow(answer, sentAt) {
    if (answer === 'committed') return this.switchover.end('all pods have switched');
    if (this.switchover.hasEnded || this.isLeaving) return;

    this.hold = answer;
    this.leaseEnd = sentAt + LEASE_MS;
    if (this.sharesChannels === undefined && !this.probe) this.compareServers();
    if (answer && answer !== this.draining) this.drain(answer);
    this.flush();
  }

  /** Finds out whether the old server knows a script that only the new one was given. */
  async compareServers() {
    const { from, fromOptions, to, toOptions } = this.switchover;
    const script = `return 1 -- ${this.id}`;
    // The expected answer is an error, for which a rule of the app could reconnect.
    const options = { ...fromOptions, ...CONTROL, maxRetriesPerRequest: null, reconnectOnError: () => false };
    this.probe = duplicate(this.client, options, error => this.warn(from, error));
    try {
      await this.control.eval(script, 0);
      const sha = crypto.createHash('sha1').update(script).digest('hex');
      // The user of the old server may lack the permission.
      const hasSameAddress = ['host', 'port', 'name'].every(field => fromOptions[field] === toOptions[field]);
      this.sharesChannels = await this.probe.evalsha(sha, 0).then(
        () => true,
        () => hasSameAddress,
      );
    } catch (error) {
      this.warn(to, error);
    }
    this.probe.disconnect();
    this.probe = undefined;
    this.flush();
  }

  /** @param {string} hold */
  async drain(hold) {
    this.draining = hold;
    const drained = await Promise.all([...this.twins].map(twin => twin.drain()));
    if (this.draining !== hold) return;
    if (drained.includes(false)) {
      // The next answer starts another try.
      this.draining = '';
      return;
    }
    this.confirmed = hold;
    this.wake();
  }
}

/**
 * Sends one report of a process that is no member, so that no hold waits for it.
 * @param {Switchover} switchover
 * @param {any} client Any client of the app.
 * @param {'leave' | 'bypass'} step
 * @param {object} [options] Further options of the connection.
 */
async function reportOnce(switchover, client, step, options) {
  const { register, to, toOptions, prefixes } = switchover;
  /** @param {Error} error */
  const warn = error => switchover.warnOnce(`${to.server} fails: ${error.message}`);
  const control = duplicate(client, { ...toOptions, ...CONTROL, ...options }, warn);
  await control
    .eval(readScript(), 3, registerKeys(register), newId(), step, '', JSON.stringify([...prefixes]), 0)
    .catch(warn);
  control.disconnect();
}

/**
 * Tells the agents the prefixes of a process in which no client of this switchover is connected.
 * @param {Switchover} switchover
 * @param {any} client Any client of the app.
 */
function reportPrefixes(switchover, client) {
  return reportOnce(switchover, client, 'leave', { commandTimeout: LEASE_MS });
}

/**
 * Tells the agents that a process uses the new server without borrowing the old one.
 * @param {Switchover} switchover
 * @param {any} client
 */
async function reportBypass(switchover, client) {
  const { to, hasEnded } = switchover;
  if (hasEnded) return;
  log(
    `warning: the Redis clients of this version of the framework are not recognized, so they use ${to.server} at once`,
  );
  await reportOnce(switchover, client, 'bypass', { maxRetriesPerRequest: null });
}

exports.Member = Member;
exports.reportBypass = reportBypass;
exports.reportPrefixes = reportPrefixes;
