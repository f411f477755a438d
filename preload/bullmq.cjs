// Steps on the queues of BullMQ for which its versions have no common method.
'use strict';

/** Puts the first of these jobs that can run at the front of its queue, and returns its ID. */
const PUT_FIRST = `local wait, prioritized, delayed, meta = unpack(KEYS)
if redis.call('HEXISTS', meta, 'paused') == 1 then return false end
for index = 3, #ARGV do
  local id = ARGV[index]
  local due = redis.call('ZSCORE', delayed, id)
  local isDue = due and math.floor(due / 4096) <= tonumber(ARGV[2])
  if isDue then
    redis.call('ZREM', delayed, id)
    redis.call('HSET', ARGV[1] .. id, 'delay', 0)
  end
  if isDue or redis.call('ZREM', prioritized, id) == 1 or redis.call('LREM', wait, 1, id) == 1 then
    redis.call('RPUSH', wait, id)
    return id
  end
end`;

/** Maximum number of jobs for which one script searches the queue. */
const MAX_SEARCHED = 100;

/** @type {(queue: any) => Promise<any>} Returns the client of a queue or a worker. BullMQ 6 has it in a backend. */
const redisOf = async queue => queue.client || queue.backend.client;

/**
 * Lets a worker take one of these jobs, and none of those that wait before them.
 * @param {any} worker
 * @param {string[]} ids
 * @param {string} token Token with which `take` locks the job.
 * @param {() => Promise<any>} take Takes the first job of the queue, without waiting for one.
 * @returns {Promise<any>} The job, if one of them can run.
 */
async function takeOneOf(worker, ids, token, take) {
  const redis = await redisOf(worker);
  const keys = ['wait', 'prioritized', 'delayed', 'meta'].map(name => worker.toKey(name));
  if (!await redis.eval(PUT_FIRST, keys.length, ...keys, worker.toKey(''), Date.now(), ...ids.slice(0, MAX_SEARCHED))) return undefined;
  const job = await take();
  if (!job || ids.includes(job.id)) return job;

  // Another worker has been faster, and this is the job behind the wanted one.
  await job.moveToDelayed(Date.now(), token);
  await redis.eval(PUT_FIRST, keys.length, ...keys, worker.toKey(''), Date.now(), job.id);
  if (hasMarkers(worker)) await passMarkerOn(worker);
  return undefined;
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

module.exports = { hasMarkers, passMarkerOn, redisOf, takeOneOf };
