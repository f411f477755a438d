// Steps on the queues of BullMQ for which its versions have no common method.
'use strict';

const { giveUp, log } = require('./hooks.cjs');

/**
 * Puts the first of these jobs that can run at the front of its queue, if that is empty or begins with the job ARGV[3].
 * Returns 1 if there is one, and the finished jobs. Otherwise adds the first job, and the active ones or a rate limit.
 * LREM may read the whole list, so it begins at the nearer end, and skips jobs that are known to be elsewhere.
 */
const PUT_FIRST = `local wait, prioritized, delayed, meta, active, limiter = unpack(KEYS)
local finished = {}
if redis.call('HEXISTS', meta, 'paused') == 1 then return {0, finished} end
local first = redis.call('ZRANGE', prioritized, 0, 0)[1]
for _, id in ipairs(redis.call('LRANGE', wait, -10, -1)) do
  if id ~= '0' then first = id end -- BullMQ 2 wakes its workers with that ID.
end
if first and first ~= ARGV[3] then
  return {0, finished, first, redis.call('EXISTS', limiter) == 1 and {limiter} or redis.call('LRANGE', active, 0, -1)}
end
for index = 4, #ARGV do
  local id = ARGV[index]
  local job = redis.call('HMGET', ARGV[1] .. id, 'name', 'finishedOn')
  if not job[1] or job[2] then
    table.insert(finished, id)
  elseif redis.call('EXISTS', ARGV[1] .. id .. ':lock') == 0
    and not redis.call('ZSCORE', ARGV[1] .. 'waiting-children', id) then
    local due = redis.call('ZSCORE', delayed, id)
    local isDue = due and math.floor(due / 4096) <= tonumber(ARGV[2])
    if isDue then
      redis.call('ZREM', delayed, id)
      redis.call('HSET', ARGV[1] .. id, 'delay', 0)
    end
    local side = id == first and -1 or 1
    if isDue or not due and (redis.call('ZREM', prioritized, id) == 1 or redis.call('LREM', wait, side, id) == 1) then
      redis.call('RPUSH', wait, id)
      return {1, finished}
    end
  end
end
return {0, finished}`;

/** Undoes that a worker has taken a job. The versions differ in their counter of attempts, and in how they pause. */
const REQUEUE = `local active, wait, delayed, meta, events, job = unpack(KEYS)
local id, push, counter, now = unpack(ARGV)
if redis.call('LREM', active, 1, id) == 0 then return end
redis.call('DEL', job .. ':lock')
redis.call('HINCRBY', job, counter, -1)
if redis.call('HEXISTS', meta, 'paused') == 1 then
  redis.call('ZADD', delayed, now, id)
else
  redis.call(push, wait, id)
end
local max = redis.call('HGET', meta, 'opts.maxLenEvents') or 10000
redis.call('XADD', events, 'MAXLEN', '~', max, '*', 'event', 'cabloy:requeued', 'jobId', id)`;

/** Removes a schedule from the list, without its job, if that job is due. */
const UNLIST_IF_DUE = `local tick = redis.call('ZSCORE', KEYS[1], ARGV[1])
if tick and tonumber(tick) <= tonumber(ARGV[2]) then
  redis.call('ZREM', KEYS[1], ARGV[1])
  redis.call('DEL', KEYS[2])
end`;

/** Maximum number of jobs for which one script searches the queue. */
const MAX_SEARCHED = 100;

/**
 * Time for which a queue must stand still before a job overtakes. A job in another pod may itself wait for this one.
 */
const STANDSTILL_MS = { idle: 5000, busy: 60000 };

/**
 * Front of the queue of each worker.
 * @type {WeakMap<object, {first: string, state: 'idle' | 'busy', since: number, isStill?: boolean}>}
 */
const fronts = new WeakMap();

/** @type {(queue: any) => Promise<any>} Returns the client of a queue or a worker. BullMQ 6 has it in a backend. */
const redisOf = async queue => queue.client || queue.backend.client;

/**
 * @typedef {object} Search Result of a search for jobs.
 * @property {any} [job] The job that the worker has taken.
 * @property {string[]} searched
 * @property {string[]} finished Those of them that have ended, or do not exist.
 */

/** @type {(worker: any, first: string, state: 'idle' | 'busy') => boolean} */
function standsStill(worker, first, state) {
  const front = fronts.get(worker);
  if (front && front.first === first) {
    // Once it is known, the jobs with which other pods overtake prove no progress.
    front.isStill = front.isStill || (front.state === state && Date.now() - front.since >= STANDSTILL_MS[state]);
    if (front.isStill || front.state === state) return front.isStill;
  }
  fronts.set(worker, { first, state, since: Date.now() });
  return false;
}

/**
 * Lets a worker take one of these jobs, and no other. It overtakes older jobs only if no other pod works through them.
 * @param {any} worker
 * @param {string[]} ids
 * @param {Set<any>} running Jobs that this process runs.
 * @param {() => Promise<any>} take Takes the first job of the queue, without waiting for one.
 * @returns {Promise<Search>}
 */
async function takeOneOf(worker, ids, running, take) {
  const redis = await redisOf(worker);
  const keys = ['wait', 'prioritized', 'delayed', 'meta', 'active', 'limiter'].map(name => worker.toKey(name));
  /** @type {(first: string, wanted: string[]) => Promise<[number, string[], string?, string[]?]>} */
  const putFirst = (first, wanted) =>
    redis.eval(PUT_FIRST, keys.length, ...keys, worker.toKey(''), Date.now(), first, ...wanted);
  let searched = ids.slice(0, MAX_SEARCHED);
  let reply = await putFirst('', searched);
  const [, , first, active = []] = reply;
  if (first) {
    const own = [...running]
      .filter(job => job.queueName === worker.name)
      .map(job => job.id)
      .concat(ids);
    const state = active.every(id => own.includes(id)) ? 'idle' : 'busy';
    if (ids.includes(first)) searched = [first];
    else if (!standsStill(worker, first, state)) return { searched: [], finished: [] };
    reply = await putFirst(first, searched);
  }
  const [isFound, finished] = reply;
  const job = isFound ? await take() : undefined;
  if (!job || ids.includes(job.id)) return { job, searched, finished };

  // Another worker has been faster, and this is the job behind the wanted one.
  await requeue(worker, job.id, 'front');
  return { searched, finished };
}

/**
 * Returns a job that the worker has just taken.
 * @type {(worker: any, id: string, end: 'front' | 'back') => Promise<void>}
 */
async function requeue(worker, id, end) {
  const keys = ['active', 'wait', 'delayed', 'meta', 'events', id].map(name => worker.toKey(name));
  const values = [
    id,
    end === 'front' ? 'RPUSH' : 'LPUSH',
    hasMarkers(worker) ? 'ats' : 'attemptsMade',
    Date.now() * 4096,
  ];
  await (await redisOf(worker)).eval(REQUEUE, keys.length, ...keys, ...values);
  if (hasMarkers(worker)) await passMarkerOn(worker).catch(error => log(`warning: job ${id} may start late: ${error}`));
}

/**
 * Lets a due tick outlive the removal of its schedule. BullMQ deletes the job only of a schedule that is listed.
 * @param {any} queue
 * @param {string} key Member of the queue's set `repeat`.
 */
async function keepDueTick(queue, key) {
  await (
    await redisOf(queue)
  ).eval(UNLIST_IF_DUE, 2, queue.toKey('repeat'), queue.toKey(`repeat:${key}`), key, Date.now());
}

/**
 * @param {any} scheduler The part of a queue that calculates ticks.
 * @param {object} repeat
 * @returns {Promise<unknown>} The error, if BullMQ cannot calculate a tick from these options.
 */
async function findTickError(scheduler, repeat) {
  if (!scheduler || !scheduler.repeatStrategy) {
    giveUp(['lost schedules'], 'repeatStrategy is missing');
    return undefined;
  }
  try {
    await scheduler.repeatStrategy(Date.now(), repeat);
    return undefined;
  } catch (error) {
    return error;
  }
}

/** @type {(worker: any) => boolean} From BullMQ 5, a worker waits for a marker, and then fetches the job. */
const hasMarkers = worker => Boolean(worker.keys && worker.keys.marker);

/**
 * Wakes another worker in place of one that has got the marker, and must not fetch the job.
 * @param {any} worker
 */
async function passMarkerOn(worker) {
  await (await redisOf(worker)).zadd(worker.keys.marker, 0, '0');
}

module.exports = { findTickError, hasMarkers, keepDueTick, passMarkerOn, redisOf, requeue, takeOneOf };
