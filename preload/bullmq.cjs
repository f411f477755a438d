// Steps on the queues of BullMQ for which its versions have no common method.
'use strict';

/** Puts the first of these jobs that can run at the front of its queue. Returns 1 if there is one, and the finished jobs. */
const PUT_FIRST = `local wait, prioritized, delayed, meta = unpack(KEYS)
local finished = {}
if redis.call('HEXISTS', meta, 'paused') == 1 then return {0, finished} end
for index = 3, #ARGV do
  local id = ARGV[index]
  local job = redis.call('HMGET', ARGV[1] .. id, 'name', 'finishedOn')
  if not job[1] or job[2] then
    table.insert(finished, id)
  else
    local due = redis.call('ZSCORE', delayed, id)
    local isDue = due and math.floor(due / 4096) <= tonumber(ARGV[2])
    if isDue then
      redis.call('ZREM', delayed, id)
      redis.call('HSET', ARGV[1] .. id, 'delay', 0)
    end
    if isDue or not due and (redis.call('ZREM', prioritized, id) == 1 or redis.call('LREM', wait, 1, id) == 1) then
      redis.call('RPUSH', wait, id)
      return {1, finished}
    end
  end
end
return {0, finished}`;

/** Removes a schedule from the list, without its job, if that job is due. */
const UNLIST_IF_DUE = `local tick = redis.call('ZSCORE', KEYS[1], ARGV[1])
if tick and tonumber(tick) <= tonumber(ARGV[2]) then
  redis.call('ZREM', KEYS[1], ARGV[1])
  redis.call('DEL', KEYS[2])
end`;

/** Maximum number of jobs for which one script searches the queue. */
const MAX_SEARCHED = 100;

/** @type {(queue: any) => Promise<any>} Returns the client of a queue or a worker. BullMQ 6 has it in a backend. */
const redisOf = async queue => queue.client || queue.backend.client;

/**
 * @typedef {object} Search Result of a search for jobs.
 * @property {any} [job] The job that the worker has taken.
 * @property {string[]} searched
 * @property {string[]} finished Those of them that have ended, or do not exist.
 */

/**
 * Lets a worker take one of these jobs, and none of those that wait before them.
 * @param {any} worker
 * @param {string[]} ids
 * @param {string} token Token with which `take` locks the job.
 * @param {() => Promise<any>} take Takes the first job of the queue, without waiting for one.
 * @returns {Promise<Search>}
 */
async function takeOneOf(worker, ids, token, take) {
  const redis = await redisOf(worker);
  const keys = ['wait', 'prioritized', 'delayed', 'meta'].map(name => worker.toKey(name));
  /** @type {(wanted: string[]) => Promise<[number, string[]]>} */
  const putFirst = wanted => redis.eval(PUT_FIRST, keys.length, ...keys, worker.toKey(''), Date.now(), ...wanted);
  const searched = ids.slice(0, MAX_SEARCHED);
  const [isFound, finished] = await putFirst(searched);
  const job = isFound ? await take() : undefined;
  if (!job || ids.includes(job.id)) return { job, searched, finished };

  // Another worker has been faster, and this is the job behind the wanted one.
  await job.moveToDelayed(Date.now(), token);
  await putFirst([job.id]);
  if (hasMarkers(worker)) await passMarkerOn(worker);
  return { searched, finished };
}

/**
 * Lets a due tick outlive the removal of its schedule. BullMQ deletes the job only of a schedule that is listed.
 * @param {any} queue
 * @param {string} key Member of the queue's set `repeat`.
 */
async function keepDueTick(queue, key) {
  await (await redisOf(queue)).eval(UNLIST_IF_DUE, 2, queue.toKey('repeat'), queue.toKey(`repeat:${key}`), key, Date.now());
}

/**
 * @param {any} scheduler The part of a queue that calculates ticks.
 * @param {object} repeat
 * @returns {Promise<unknown>} The error, if BullMQ cannot calculate a tick from these options.
 */
async function findTickError(scheduler, repeat) {
  const calculate = scheduler.repeatStrategy.bind(scheduler);
  try {
    await calculate(Date.now(), repeat);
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

module.exports = { findTickError, hasMarkers, keepDueTick, passMarkerOn, redisOf, takeOneOf };
