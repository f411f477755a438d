// Compares the schedules that the app declares with those in Redis, and adds again what is missing.
//
// A schedule is a chain: the worker that takes a tick adds the next job. If somebody removes the schedule, its queue or
// just that job, it never runs again. A lease lets one process do the comparison for all that have the same code.
'use strict';

const crypto = require('crypto');
const { isPodDraining } = require('./drain.cjs');
const { attempt, log, messageOf, missing } = require('./hooks.cjs');

/** Interval between two comparisons. Tests set a shorter one. */
const INTERVAL_MS = Number(process.env.CABLOY_RECONCILE_MS) || 60000;

/** Interval between two tries for a lease that another process holds. The processes beside the leader try each time. */
const STANDBY_MS = 5 * INTERVAL_MS;

/** Time for which a gap must last. A worker, a pod that becomes ready and the agent's guard each close theirs sooner. */
const CONFIRM_MS = 3000;

/** Interval between two checks whether a comparison is due. */
const POLL_MS = 1000;

/** Maximum number of schedules in each list of a report. */
const MAX_REPORTED = 20;

/** Takes or renews the lease, and returns its holder. */
const LEASE = `local holder = redis.call('GET', KEYS[1]) or ARGV[1]
if holder == ARGV[1] then redis.call('SET', KEYS[1], holder, 'PX', ARGV[2]) end
return holder`;

/**
 * @typedef {object} Declared A schedule in the app's code.
 * @property {string} name `<module>.<name>`.
 * @property {{limit?: number, endDate?: string | number | Date}} repeat Repeat options of BullMQ.
 * @property {(tenant: string) => Stored} of
 */

/**
 * @typedef {object} Stored Where Redis has that schedule for one tenant.
 * @property {any} queue Queue of BullMQ.
 * @property {string} key Member of the queue's set `repeat`.
 * @property {(tick: string) => string} jobId
 * @property {(listed: string[]) => Promise<'missing' | 'same' | 'different'>} compare Gets the members of that set.
 * @property {() => Promise<unknown>} validate Resolves to the error if BullMQ would refuse the repeat options.
 * @property {(exists: boolean) => Promise<unknown>} add Adds the schedule, or the next job of one that exists.
 * @property {() => Promise<unknown>} removeOthers Removes other versions of the schedule. A tick that is due stays.
 */

/** @typedef {{tick: string | null}} Gap The tick whose job is gone, or null if the whole schedule is. */

/** @type {(ms: number) => Promise<void>} */
const sleep = ms => new Promise(resolve => { setTimeout(resolve, ms).unref(); });

/** @type {(repeat: Declared['repeat']) => boolean} */
const hasEnded = ({ endDate }) => Boolean(endDate && new Date(endDate).getTime() <= Date.now());

/**
 * @param {any} job
 * @returns {Promise<boolean>} Whether the job waits or runs.
 */
async function isPending(job) {
  if (job.finishedOn) return false;
  try {
    return await job.getState() !== 'unknown';
  } catch (error) {
    // BullMQ searches its lists with LPOS, which an ACL may refuse.
    if (/NOPERM|ACL|can't run this command/.test(String(error))) return true;
    throw error;
  }
}

/**
 * @param {any} redis
 * @param {Declared} schedule
 * @param {string} tenant
 * @returns {Promise<Gap | undefined>} Nothing if the schedule has a next job, or has ended.
 */
async function findGap(redis, { repeat, of }, tenant) {
  if (hasEnded(repeat)) return undefined;
  const { queue, key, jobId } = of(tenant);
  const tick = await redis.zscore(queue.toKey('repeat'), key);
  if (tick === null) return { tick };
  if (await redis.zscore(queue.toKey('delayed'), jobId(tick)) !== null) return undefined;

  const job = await queue.getJob(jobId(tick));
  if (job && await isPending(job)) return undefined;
  if (repeat.limit === undefined) return { tick };
  // BullMQ 2 counts the runs only in the jobs. Without the job, more runs than the limit would be the worse mistake.
  const count = job ? job.opts.repeat.count : await redis.hget(queue.toKey(`repeat:${key}`), 'ic');
  return count !== null && Number(count) < repeat.limit ? { tick } : undefined;
}

class ScheduleReconciler {
  /** @param {import('./startups.cjs').Startups} startups */
  constructor(startups) {
    this.startups = startups;
    this.id = crypto.randomBytes(16).toString('hex');
    this.dueAt = Date.now() + INTERVAL_MS;
    /** Key of the lease that another process held at the last try, and the time of the next try. */
    this.standby = { key: '', until: 0 };
    /** @type {any} Client of role `queue`. */
    this.redis = undefined;
    /** @type {string | undefined} */
    this.incarnation = undefined;
    /** @type {Date | undefined} */
    this.restoredAt = undefined;
    /** @type {string[]} Schedules that were added at that time. */
    this.restored = [];
    /** @type {{schedule: string, message: string}[]} Schedules that the last comparison could not add. */
    this.failures = [];
    this.run();
  }

  /** @returns {object} Fields of the report for the agent. */
  report() {
    return {
      restoredAt: this.restoredAt,
      restored: this.restored.slice(0, MAX_REPORTED),
      missingSchedules: this.failures.slice(0, MAX_REPORTED),
    };
  }

  async run() {
    for (;;) {
      await sleep(POLL_MS);
      if (!this.isDue()) continue;
      this.dueAt = Date.now() + INTERVAL_MS;
      await this.compare().catch(error => {
        log(`warning: schedules cannot be compared with Redis: ${error}`);
        this.failures = [{ schedule: '*', message: messageOf(error) }];
      });
    }
  }

  /** @returns {boolean} */
  isDue() {
    const { adapter, link } = this.startups;
    const { watches, ready, outdated, takenOver, incarnation } = link.orders;
    // During a rollout, old code does not decide which schedules exist. A terminating pod may not know that it is old.
    if (!watches || !ready || outdated || isPodDraining() || missing.has('lost schedules') || !adapter.isUp()) {
      this.failures = [];
      return false;
    }
    // A server that has restarted may be empty.
    const compareSoon = () => {
      this.dueAt = 0;
      this.standby.until = 0;
    };
    if (!this.redis) this.redis = attempt('lost schedules', () => adapter.redis().on('ready', compareSoon));
    if (!this.redis) return false;
    if (takenOver) return Date.now() >= this.dueAt;

    // Agents of 0.2.0 do not say which schedules they remove on purpose, but they say when Redis was emptied.
    const wasEmptied = Boolean(this.incarnation && incarnation && incarnation !== this.incarnation);
    this.incarnation = incarnation || this.incarnation;
    return wasEmptied;
  }

  /** @returns {Declared[]} Schedules of the app that no schedule of the resource has replaced. */
  wanted() {
    const { adapter, link } = this.startups;
    const declared = attempt('lost schedules', adapter.declared) || [];
    return declared.filter(({ name }) => !(link.orders.takenOver || []).includes(name));
  }

  async compare() {
    const { started, writer } = this.startups;
    const declared = this.wanted().filter(({ name }) => !writer.waiting.has(name));
    const tenants = [...started].filter(tenant => !writer.isPending(tenant)).sort();
    if (declared.length === 0 || tenants.length === 0 || !await this.holdsLease(declared, tenants)) {
      this.failures = [];
      return;
    }

    /** @type {Map<string, string>} */
    const failures = new Map();
    /** @type {(schedule: Declared, tenant: string) => (error: unknown) => undefined} */
    const recordFailure = ({ name }, tenant) => error => {
      log(`warning: schedule ${name}${tenant && ` of tenant ${tenant}`} cannot be added again: ${error}`);
      failures.set(name, messageOf(error));
      return undefined;
    };

    const gaps = [];
    for (const tenant of tenants) {
      for (const schedule of declared) {
        const gap = await findGap(this.redis, schedule, tenant).catch(recordFailure(schedule, tenant));
        if (gap) gaps.push({ schedule, tenant, gap });
      }
    }
    if (gaps.length > 0) await sleep(CONFIRM_MS);

    /** @type {Set<string>} */
    const restored = new Set();
    for (const { schedule, tenant, gap } of gaps) {
      if (await this.close(schedule, tenant, gap).catch(recordFailure(schedule, tenant))) restored.add(schedule.name);
    }
    this.failures = [...failures].map(([schedule, message]) => ({ schedule, message }));
    if (restored.size === 0) return;
    this.restored = [...restored];
    this.restoredAt = new Date();
    log(`Redis had lost these schedules, and they were added again: ${this.restored.join(', ')}`);
  }

  /**
   * Adding a schedule with `every` runs it at once, so two processes must not do that for the same gap.
   * @param {Declared[]} declared
   * @param {string[]} tenants
   * @returns {Promise<boolean>}
   */
  async holdsLease(declared, tenants) {
    const work = crypto.createHash('sha256').update(JSON.stringify([declared, tenants])).digest('hex').slice(0, 16);
    const key = `${declared[0].of(tenants[0]).queue.opts.prefix}:cabloy-agent:reconciler:${work}`;
    const { standby, startups } = this;
    if (startups.link.orders.leads === false && standby.key === key && Date.now() < standby.until) return false;
    const holds = await this.redis.eval(LEASE, 1, key, this.id, INTERVAL_MS + CONFIRM_MS) === this.id;
    this.standby = { key, until: holds ? 0 : Date.now() + STANDBY_MS };
    return holds;
  }

  /**
   * @param {Declared} schedule
   * @param {string} tenant
   * @param {Gap} gap
   * @returns {Promise<boolean>} Whether the gap was still there, and the schedule has a next job again.
   */
  async close(schedule, tenant, gap) {
    const now = await findGap(this.redis, schedule, tenant);
    if (!now || now.tick !== gap.tick || this.startups.link.orders.outdated || isPodDraining()) return false;
    await schedule.of(tenant).add(gap.tick !== null);

    const after = await findGap(this.redis, schedule, tenant);
    if (!after || after.tick !== gap.tick) return true;
    // Its last tick before that date is over.
    if (schedule.repeat.endDate) return false;
    throw new Error('BullMQ adds no job for its repeat options');
  }
}

module.exports = { findGap, hasEnded, INTERVAL_MS, LEASE, MAX_REPORTED, ScheduleReconciler };
