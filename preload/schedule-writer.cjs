// Writes the app's schedules when its pod is ready, in place of the framework.
//
// The framework writes all of them at each start. So a release that never becomes ready would change the schedules of
// the old pods, and in Vona each start would delete a due tick. This writes only those that are missing or different.
'use strict';

const { AsyncResource } = require('async_hooks');
const crypto = require('crypto');
const { isPodDraining } = require('./drain.cjs');
const { giveUp, log, missing } = require('./hooks.cjs');
const { OldPods } = require('./old-pods.cjs');
const { findGap, hasEnded, INTERVAL_MS, LEASE, MAX_REPORTED } = require('./schedules.cjs');

/** Interval between two searches for a tenant that needs its schedules. */
const POLL_MS = 1000;

/** Delay after an error of Redis or the database. */
const RETRY_MS = 10000;

/** Time after which the lock of a process that has died while it wrote ends. */
const LOCK_MS = 15000;

/** Time in which the pods of the previous release learn that they are outdated. */
const OLD_PODS_APPEAR_MS = 60000;

/** Pause after an undo. The pods that it makes outdated may learn that a little later than this one. */
const UNDO_PAUSE_MS = 5000;

const UNLOCK = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end";

/** @typedef {import('./schedules.cjs').Declared} Declared */

/**
 * @typedef {object} Change A schedule that Redis does not have as the code declares it.
 * @property {string} name
 * @property {import('./schedules.cjs').Stored} stored
 * @property {() => Promise<unknown>} write
 */

/**
 * A server that role `queue` has left keeps its schedules, but maybe not their jobs. The role may return there.
 * @param {any} redis
 * @param {Declared} schedule
 * @param {string} tenant
 * @returns {Promise<boolean>} Whether Redis lists the schedule, and lacks its next job.
 */
async function lacksJob(redis, schedule, tenant) {
  const gap = await findGap(redis, schedule, tenant);
  // A worker lists the next tick before it finishes a job, so a gap that it has caused is closed by now.
  const again = gap && await findGap(redis, schedule, tenant);
  return Boolean(gap && again && again.tick === gap.tick);
}

class ScheduleWriter {
  /** @param {import('./startups.cjs').Startups} startups */
  constructor(startups) {
    this.startups = startups;
    this.id = crypto.randomBytes(16).toString('hex');
    /** @type {Map<string | undefined, () => Promise<unknown>>} Startups of the framework that were left out, by tenant. */
    this.deferred = new Map();
    /** @type {string[] | undefined} Names of the app's schedules, once this class has taken them over. */
    this.names = undefined;
    /** @type {string[] | undefined} */
    this.listedTenants = undefined;
    /** @type {Map<string, number>} Time of the next write by tenant. It is 0 or absent if that write is pending. */
    this.writeAt = new Map();
    /** @type {Set<string>} New schedules that wait for the end of the old pods. */
    this.waiting = new Set();
    /** @type {OldPods | undefined} */
    this.oldPods = undefined;
    /** @type {string[][]} Schedules of each old release that still runs. */
    this.oldReleases = [];
    /** @type {boolean | undefined} */
    this.wasOutdated = undefined;
    this.readOldPodsUntil = 0;
    this.pausedUntil = 0;
    /** Ends the pause before the next round. */
    this.wake = () => {};
    this.run();
  }

  /** @returns {boolean} Whether this class writes the schedules, and not the framework. */
  isInCharge() {
    return Boolean(this.startups.link.orders.watches) && !missing.has('lost schedules') && !missing.has('startups');
  }

  /**
   * Stands in for the framework's startup that writes the schedules.
   * @param {string | undefined} tenant
   * @param {() => Promise<unknown>} load That startup.
   */
  async defer(tenant, load) {
    const { adapter, link } = this.startups;
    await link.firstOrders();
    if (!this.isInCharge()) return load();
    let invalid;
    try {
      invalid = adapter.checkSchedules && await adapter.checkSchedules(String(tenant));
      this.names = adapter.declared().map(({ name }) => name);
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      giveUp(['lost schedules'], error);
      return load();
    }

    // Vona finds its context in the asynchronous storage.
    const context = new AsyncResource('cabloy');
    this.deferred.set(tenant, () => context.runInAsyncScope(load));
    // The app may repeat the startup for tenants that it has added.
    this.listedTenants = undefined;
    this.wake();
    if (invalid) throw invalid;
    return undefined;
  }

  /** @returns {object} Fields of the report for the agent. */
  report() {
    if (!this.isInCharge()) return {};
    return { writesSchedules: true, schedules: this.names, waitingSchedules: [...this.waiting].slice(0, MAX_REPORTED) };
  }

  /**
   * @param {string} tenant
   * @returns {boolean} Whether the tenant may lack schedules only because its turn has not come.
   */
  isPending(tenant) {
    return this.deferred.size > 0 && !this.writeAt.get(tenant);
  }

  async run() {
    for (let pause = POLL_MS; ;) {
      await new Promise(resolve => {
        this.wake = () => resolve(undefined);
        setTimeout(resolve, pause).unref();
      });
      try {
        await this.round();
        pause = POLL_MS;
      } catch (error) {
        const isPermanent = error instanceof TypeError || /NOPERM/.test(String(error));
        if (isPermanent && this.isInCharge()) giveUp(['lost schedules'], error);
        else log(`warning: schedules cannot be written: ${error}`);
        pause = isPermanent ? POLL_MS : RETRY_MS;
      }
    }
  }

  async round() {
    const { adapter, link, started } = this.startups;
    if (this.deferred.size === 0) return undefined;
    if (!this.isInCharge()) return this.handBack();
    if (!this.startups.hasBeenReady()) return undefined;

    if (adapter.listTenants && !this.listedTenants) this.listedTenants = await adapter.listTenants();
    const tenants = [...new Set([...started, ...this.listedTenants || []])];
    const wanted = this.startups.schedules.wanted();
    if (tenants.length === 0) return undefined;

    // An old pod without schedules must be listed too.
    const prefix = wanted.length > 0 ? wanted[0].of(tenants[0]).queue.opts.prefix : `bull_${adapter.name}:queue`;
    this.oldPods = this.oldPods || new OldPods(adapter.redis(), prefix);
    await this.followRollout(this.oldPods);
    if (Date.now() < this.pausedUntil) return undefined;

    const { outdated } = link.orders;
    for (const tenant of tenants) {
      if (Date.now() < (this.writeAt.get(tenant) || 0)) continue;
      // Kubelet updates no file of a terminating pod, so it may never learn that it is outdated.
      if (isPodDraining()) return undefined;
      this.writeAt.set(tenant, await this.writeTenant(wanted, tenant, `${prefix}:cabloy-agent:writer:${tenant}`));
      if (link.orders.outdated !== outdated) return undefined;
    }
    const isDone = tenants.every(tenant => this.writeAt.get(tenant) === Infinity);
    if (outdated || isDone) this.waiting = new Set([...this.waiting].filter(name => this.mustWait(name)));
    return undefined;
  }

  /** Lets the framework write the schedules after all, such as when the guard is switched off. */
  async handBack() {
    if (this.oldPods) this.oldPods.leave();
    this.waiting.clear();
    for (const [tenant, load] of this.deferred) {
      this.deferred.delete(tenant);
      await load();
    }
  }

  /**
   * Notices the start, the end and the undo of a rollout. After each, the schedules of all tenants are due again.
   * @param {OldPods} oldPods
   */
  async followRollout(oldPods) {
    const { outdated = false } = this.startups.link.orders;
    let hasChanged = outdated !== this.wasOutdated;
    if (hasChanged && this.wasOutdated) this.pausedUntil = Date.now() + UNDO_PAUSE_MS;
    this.wasOutdated = outdated;
    if (hasChanged) this.readOldPodsUntil = Date.now() + OLD_PODS_APPEAR_MS;

    if (outdated) {
      oldPods.join(this.names || []);
      this.oldReleases = [];
    } else {
      oldPods.leave();
      if (this.oldReleases.length > 0 || Date.now() < this.readOldPodsUntil) {
        const releases = await oldPods.read();
        hasChanged = hasChanged || JSON.stringify(releases) !== JSON.stringify(this.oldReleases);
        this.oldReleases = releases;
      }
    }
    if (hasChanged) this.writeAt.forEach((_, tenant) => this.writeAt.set(tenant, 0));
  }

  /**
   * @param {string} name
   * @returns {boolean} Whether an old pod could not run this schedule.
   */
  mustWait(name) {
    return this.oldReleases.some(names => !names.includes(name));
  }

  /**
   * @param {Declared[]} wanted
   * @param {string} tenant
   * @returns {Promise<Change[]>} What this process must write.
   */
  async findChanges(wanted, tenant) {
    const redis = this.startups.adapter.redis();
    /** @type {Map<unknown, string[]>} */
    const listedByQueue = new Map();
    /** @type {Change[]} */
    const changes = [];
    let hasAny = false;
    for (const schedule of wanted) {
      const { name, repeat } = schedule;
      const stored = schedule.of(tenant);
      const listed = listedByQueue.get(stored.queue) || await redis.zrange(stored.queue.toKey('repeat'), 0, -1);
      listedByQueue.set(stored.queue, listed);
      const state = await stored.compare(listed);
      if (state !== 'missing') hasAny = true;

      if (state === 'same') {
        if (await lacksJob(redis, schedule, tenant)) changes.push({ name, stored, write: () => stored.add(true) });
      } else if (hasEnded(repeat)) {
        if (state === 'different') changes.push({ name, stored, write: () => stored.removeOthers() });
      } else if (state === 'missing' && this.mustWait(name)) {
        this.waiting.add(name);
      } else {
        changes.push({ name, stored, write: () => stored.removeOthers().then(() => stored.add(false)) });
      }
    }
    // Old code writes only for a tenant without schedules, because a newer pod may never be ready.
    return this.wasOutdated && hasAny ? [] : changes;
  }

  /**
   * Vona runs a schedule with `every` whenever it is written, so only one process may write it. And the newest code
   * writes only once: two workloads with different code would otherwise overwrite each other forever.
   * @param {Declared[]} wanted
   * @param {string} tenant
   * @param {string} lock
   * @returns {Promise<number>} Time of the next write.
   */
  async writeTenant(wanted, tenant, lock) {
    let next = this.wasOutdated ? Date.now() + INTERVAL_MS : Infinity;
    if ((await this.findChanges(wanted, tenant)).length === 0) return next;

    const redis = this.startups.adapter.redis();
    if (await redis.eval(LEASE, 1, lock, this.id, LOCK_MS) !== this.id) return Date.now();
    for (const { name, stored, write } of await this.findChanges(wanted, tenant)) {
      const subject = `schedule ${name}${tenant && ` of tenant ${tenant}`}`;
      const invalid = await stored.validate();
      if (invalid) {
        // The comparison with Redis reports it to the agent.
        log(`warning: ${subject} is invalid: ${invalid}`);
        continue;
      }
      try {
        await write();
      } catch (error) {
        if (error instanceof TypeError) throw error;
        log(`warning: ${subject} cannot be written: ${error}`);
        next = Date.now() + RETRY_MS;
      }
    }
    await redis.eval(UNLOCK, 1, lock, this.id);
    return next;
  }
}

module.exports = { ScheduleWriter };
