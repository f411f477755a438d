// Reads and writes native schedules in Redis, and reads which pods share them.
//
// A schedule is a chain: the worker that takes a tick adds the next job. If somebody removes the schedule, its queue or
// just that job, it never runs again.
'use strict';

const { continuesInterval, startsRollout } = require('./schedule-rules.cjs');
const { readOldTick } = require('./tick-claims.cjs');

/** Time after its heartbeat for which a pod counts as running. */
const POD_TIMEOUT_MS = 10000;

/** Number of a queue's delayed jobs that one command reads. A later job is looked up by itself. */
const MAX_DELAYED = 500;

/** Takes or renews a lease, and returns its holder. */
const LEASE = `local holder = redis.call('GET', KEYS[1]) or ARGV[1]
if holder == ARGV[1] then redis.call('SET', KEYS[1], holder, 'PX', ARGV[2]) end
return holder`;

const UNLOCK = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end";

/** Counts a restored schedule in the log that `agent/src/native/schedules/store.rs` reads, and lists the last ten. */
const LOG_RESTORE = `local log = cjson.decode(redis.call('HGET', KEYS[1], 'journal') or '{"put_back":0,"last":[]}')
log.put_back = log.put_back + 1
table.insert(log.last, 1, cjson.decode(ARGV[1]))
log.last[11] = nil
redis.call('HSET', KEYS[1], 'journal', cjson.encode(log))`;

/** @typedef {import('./schedule-rules.cjs').Release} Release */

/**
 * @typedef {object} Declared A schedule in the app's code.
 * @property {string} name `<module>.<name>`.
 * @property {{every?: number, limit?: number, endDate?: string | number | Date, immediately?: boolean}} repeat Repeat
 *   options of BullMQ.
 * @property {(tenant: string) => Stored} of
 */

/**
 * @typedef {object} Stored Where Redis has that schedule for one tenant.
 * @property {any} queue Queue of BullMQ.
 * @property {string} key Member of the queue's set `repeat`.
 * @property {unknown} options All that `compare` compares.
 * @property {(tick: string | number) => string} jobId
 * @property {(listed: string[]) => Promise<'missing' | 'same' | 'different'>} compare Gets the members of that set.
 * @property {() => Promise<unknown>} validate Resolves to the error if BullMQ would refuse the repeat options.
 * @property {(redis: any) => Promise<number | undefined>} [readNextTick] Reads its next tick on another server, if that
 *   has the same timetable. Absent if the timetable gives the same ticks on each server.
 * @property {(exists: boolean, oldTick?: number) => Promise<unknown>} add Adds the schedule, or the next job of one that
 *   exists.
 * @property {() => Promise<unknown>} runNow Adds one tick beside the timetable.
 * @property {() => Promise<unknown>} removeOthers Removes other versions of the schedule. A tick that is due stays.
 * @property {(queue: string) => Promise<unknown>} [removeFrom] Does that in another queue. Absent if the framework has
 *   only one.
 */

/**
 * @typedef {object} Observed
 * @property {import('./schedule-rules.cjs').Facts['state']} state
 * @property {string} [tick] The tick that lacks its job.
 * @property {string[]} [leftIn] Other queues that have the schedule.
 * @property {number} [oldTick] Its next tick on the server from which the queues move.
 */

/** @typedef {Map<string, Promise<string[]>>} Reads Replies that the schedules of one comparison share, by command. */

/** @type {(error: unknown) => boolean} */
const isRefused = error => /NOPERM|ACL|can't run this command/.test(String(error));

/** @type {(queue: string) => string} */
const tenantOf = queue => queue.split('||')[0];

/** @type {(job: any) => Promise<boolean>} Whether the job waits or runs. */
async function isPending(job) {
  if (job.finishedOn) return false;
  try {
    return (await job.getState()) !== 'unknown';
  } catch (error) {
    // BullMQ searches its lists with LPOS, which an ACL may refuse.
    if (isRefused(error)) return true;
    throw error;
  }
}

class ScheduleStore {
  /**
   * @param {any} redis Client of role `queue`.
   * @param {string} prefix Prefix of the keys of all queues.
   */
  constructor(redis, prefix) {
    this.redis = redis;
    this.root = `${prefix}:`;
    this.prefix = `${prefix}:cabloy-agent:`;
    this.id = require('crypto').randomBytes(16).toString('hex');
  }

  /** @type {(name: string, ms: number) => Promise<boolean>} */
  async lock(name, ms) {
    return (await this.redis.eval(LEASE, 1, this.prefix + name, this.id, ms)) === this.id;
  }

  /** @param {string} name */
  async unlock(name) {
    await this.redis.eval(UNLOCK, 1, this.prefix + name, this.id);
  }

  /** @returns {Promise<import('./schedule-rules.cjs').Peers>} */
  async peers() {
    /** @type {(name: string, from: number) => Promise<string[]>} */
    const read = (name, from) => this.redis.zrangebyscore(this.prefix + name, from, '+inf');
    const [seconds, micros] = await this.redis.time();
    const now = seconds * 1000 + micros / 1000;
    const [releases, pods] = await Promise.all([read('releases', 0), read('pods', now - POD_TIMEOUT_MS)]);
    const revisions = [...new Set(pods.map(member => member.split(' ')[0]))];
    return {
      releases: releases.map(text => JSON.parse(text)).filter(({ revision }) => revisions.includes(revision)),
      revisions,
    };
  }

  /**
   * The agents' registry also has the queues that only other releases open.
   * @param {string[]} opened Queues that this process has opened.
   * @returns {Promise<Map<string, string[]>>} Names of all queues, by the part that names their tenant.
   */
  async queuesByTenant(opened) {
    const names = new Set(opened);
    let cursor = '0';
    do {
      const [next, found] = await this.redis.hscan(`${this.prefix}registry`, cursor, 'COUNT', 1000);
      // Each name is followed by its value, and only names have this separator.
      found
        .filter((/** @type {string} */ item) => item.includes('||'))
        .forEach((/** @type {string} */ name) => names.add(name));
      cursor = next;
    } while (cursor !== '0');

    const queues = new Map();
    for (const name of names) queues.set(tenantOf(name), [...(queues.get(tenantOf(name)) || []), name]);
    return queues;
  }

  /** @type {(reads: Reads, ...args: (string | number)[]) => Promise<string[]>} */
  zrangeOnce(reads, ...args) {
    const id = JSON.stringify(args);
    const reply = reads.get(id) || this.redis.zrange(...args);
    reads.set(id, reply);
    return reply;
  }

  /**
   * @param {Stored} stored
   * @param {Map<string, string[]>} queues Result of `queuesByTenant`.
   * @param {Reads} reads
   * @returns {Promise<string[]>} The other queues that have this schedule.
   */
  async findLeftovers({ queue, key }, queues, reads) {
    const others = (queues.get(tenantOf(queue.name)) || []).filter(name => name !== queue.name);
    const lists = await Promise.all(others.map(name => this.zrangeOnce(reads, `${this.root}${name}:repeat`, 0, -1)));
    return others.filter((_, index) => lists[index].includes(key));
  }

  /** @type {(schedule: Declared, tenant: string, reads: Reads) => Promise<Observed>} */
  async observe({ repeat, of }, tenant, reads) {
    const { queue, key, jobId, compare } = of(tenant);
    const [ticks, delayed] = await Promise.all([
      this.zrangeOnce(reads, queue.toKey('repeat'), 0, -1, 'WITHSCORES'),
      this.zrangeOnce(reads, queue.toKey('delayed'), 0, MAX_DELAYED),
    ]);
    const state = await compare(ticks.filter((_, index) => index % 2 === 0));
    const tick = ticks[ticks.indexOf(key) + 1];
    if (state !== 'same' || delayed.includes(jobId(tick))) return { state };

    const job = await queue.getJob(jobId(tick));
    if (job && (await isPending(job))) return { state };
    if (repeat.limit === undefined) return { state: 'jobless', tick };
    // BullMQ 2 counts the runs only in the jobs. Without the job, more runs than the limit would be the worse mistake.
    const count = job ? job.opts.repeat.count : await this.redis.hget(queue.toKey(`repeat:${key}`), 'ic');
    return count !== null && Number(count) < repeat.limit ? { state: 'jobless', tick } : { state };
  }

  /**
   * Adds what the old server of a move knows. A schedule that does not continue from there counts as different.
   * @type {(schedule: Declared, tenant: string, observed: Observed) => Promise<Observed>}
   */
  async compareWithOldServer({ repeat, of }, tenant, observed) {
    const stored = of(tenant);
    const oldTick = await readOldTick(this.redis, stored);
    if (oldTick === undefined) return observed;
    if (observed.state !== 'same') return { ...observed, oldTick };

    const tick = Number(await this.redis.zscore(stored.queue.toKey('repeat'), stored.key));
    const continues = continuesInterval({ tick, oldTick }, Number(repeat.every), Date.now());
    return continues ? observed : { state: 'different', oldTick };
  }

  /**
   * Removes the other versions of a schedule from all queues.
   * @type {(stored: Stored, before: Observed) => Promise<void>}
   */
  async remove({ removeFrom, removeOthers }, { leftIn = [] }) {
    if (removeFrom) await Promise.all(leftIn.map(removeFrom));
    await removeOthers();
  }

  /**
   * Whether it has a next job now.
   * @type {(schedule: Declared, tenant: string, before: Observed) => Promise<boolean>}
   */
  async write(schedule, tenant, before) {
    const stored = schedule.of(tenant);
    const invalid = await stored.validate();
    if (invalid) throw invalid;
    if (before.state === 'different') await this.remove(stored, before);
    await stored.add(before.state === 'jobless', before.oldTick);

    const after = await this.observe(schedule, tenant, new Map());
    if (after.state !== 'missing' && (after.state !== 'jobless' || after.tick !== before.tick)) return true;
    // The timetable has no tick left before its end.
    if (schedule.repeat.endDate) return false;
    throw new Error('BullMQ adds no job for its repeat options');
  }

  /** @param {Stored} stored A schedule that Redis had lost, and that this process has added again. */
  async logRestore({ queue, key }) {
    const next = await this.redis.zscore(queue.toKey('repeat'), key);
    const entry = { queue: queue.name, key, at: new Date(), next: new Date(Number(next)) };
    await this.redis.eval(LOG_RESTORE, 1, `${this.prefix}guard`, JSON.stringify(entry));
  }

  /**
   * Returns the revision that has last added the run of a rollout.
   * @type {(name: string) => Promise<string | undefined>}
   */
  async lastRollout(name) {
    return (await this.redis.hget(`${this.prefix}rollouts`, name)) || undefined;
  }

  /**
   * Must precede the run, because any worker may take that at once.
   * @type {(name: string, own: Release) => Promise<void>}
   */
  async recordRollout(name, { revision }) {
    await this.redis.hset(`${this.prefix}rollouts`, name, revision);
  }

  /** @type {(field: string, own: Release, run: () => Promise<unknown>) => Promise<void>} The caller has the lock. */
  async oncePerRollout(field, { revision, workload, since }, run) {
    const own = { revision, workload, since };
    /** @type {Release[]} */
    const rolledOut = JSON.parse((await this.redis.hget(`${this.prefix}rollouts`, field)) || '[]');
    const { revisions } = await this.peers();
    if (
      startsRollout(
        own,
        rolledOut.filter(other => other.workload === workload || revisions.includes(other.revision)),
      )
    )
      await run();
    await this.redis.hset(
      `${this.prefix}rollouts`,
      field,
      JSON.stringify([...rolledOut.filter(other => other.workload !== workload), own]),
    );
  }
}

exports.isRefused = isRefused;
exports.ScheduleStore = ScheduleStore;
