// Lets a native tick run once while role `queue` moves.
//
// Old pods take their ticks from the old server. New pods add the same schedules to the new one, so each tick exists
// twice. Both kinds of pods reach the old server. There each claims a tick for its own server, and the first claim
// wins. The app may remove finished jobs, so only the claim proves that a tick has run. The agent's `take.lua` reads it
// too, when it moves the jobs that old pods have left.
'use strict';

const { redisOf } = require('./bullmq.cjs');
const { log } = require('./hooks.cjs');
const { duplicate } = require('./leader-file.cjs');

/** Claims each key for its value, and returns 1 if all have it. The last argument is the time to live. */
const CLAIM = `for index, key in ipairs(KEYS) do
  redis.call('SET', key, ARGV[index], 'NX', 'PX', ARGV[#ARGV])
  if redis.call('GET', key) ~= ARGV[index] then return 0 end
end
return 1`;

/** Time for which a claim is kept. The other tick may wait that long for a worker. */
const CLAIM_TTL_MS = 24 * 60 * 60 * 1000;

const TIMEOUT_MS = 2000;

/** Time without claims after the old server has failed, so that a dead one does not delay each tick. */
const PAUSE_MS = 30000;

const OPTIONS = {
  enableOfflineQueue: true,
  retryStrategy: () => null,
  connectTimeout: TIMEOUT_MS,
  commandTimeout: TIMEOUT_MS,
};

/** @type {import('./leader-file.cjs').LeaderFile | undefined} */
let leaderFile;
let pausedUntil = 0;

/**
 * Connections to old servers, while claims use them. The ticks of all tenants may be due in the same second.
 * @type {Map<string, {redis: any, claims: number}>}
 */
const connections = new Map();

/** @param {import('./leader-file.cjs').LeaderFile} file */
function useLeaderFile(file) {
  leaderFile = file;
}

/**
 * @param {any} client Any client of the app.
 * @param {object} options Those of the old server.
 * @param {(oldServer: any) => Promise<boolean>} claim
 */
async function withOldServer(client, options, claim) {
  const id = JSON.stringify(options);
  let connection = connections.get(id);
  if (!connection) {
    // The command fails with the same error.
    connection = { redis: duplicate(client, { ...options, ...OPTIONS }, () => {}), claims: 0 };
    connections.set(id, connection);
  }
  connection.claims += 1;
  try {
    return await claim(connection.redis);
  } finally {
    connection.claims -= 1;
    if (connection.claims === 0) {
      connections.delete(id);
      connection.redis.disconnect();
    }
  }
}

/** @type {(job: any) => number} */
const dueOf = job => Number(job.id.split(':').pop());

/**
 * @param {any} job
 * @returns {number} What the two jobs of a tick have in common. Each server starts an interval at another time.
 */
function slotOf(job) {
  const due = dueOf(job);
  const every = Number(job.opts.repeat.every);
  return every > 0 ? Math.floor(due / every) : due;
}

/**
 * A new server may have old ticks: those of a backup, or those that an earlier move has left there.
 * @param {any} oldServer
 * @param {any} job A tick.
 * @returns {Promise<boolean>} Whether it was due before this process started, and the old server is past it.
 */
async function isStale(oldServer, job) {
  const due = dueOf(job);
  const key = job.repeatJobKey || job.opts.repeatJobKey;
  if (!key || due >= Date.now() - process.uptime() * 1000) return false;
  // If the job is locked there, this process has taken it from the old server itself.
  if (await oldServer.exists(job.queue.toKey(`${job.id}:lock`))) return false;
  return Number(await oldServer.zscore(job.queue.toKey('repeat'), key)) > due;
}

/**
 * A tick that runs twice is better than one that is lost. So it runs if the old server does not answer.
 * @param {any} job A tick.
 * @param {string} schedule
 * @returns {Promise<boolean>} Whether another job has claimed or run this tick.
 */
async function isDuplicate(job, schedule) {
  const move = leaderFile && leaderFile.read().moves.find(({ data, unused }) => data.jobs && !unused);
  if (!leaderFile || !move || !move.data.jobs || Date.now() < pausedUntil) return false;

  // A job that is tried again has won its claim, maybe before it moved to this server.
  if (job.attemptsMade > 1 || job.attemptsStarted > 1 || job.stalledCounter > 0) return false;

  try {
    const client = await redisOf(job.queue);
    const { host, port, name, db } = client.options;
    const ownServer = JSON.stringify([host, port, name, db]);
    const slot = slotOf(job);
    if (!Number.isFinite(slot)) return false;
    const key = `${move.data.jobs.prefix}:cabloy-agent:tick:${job.queue.name}:${schedule}:${slot}`;
    return await withOldServer(client, leaderFile.optionsOf({ client: move.from }), async oldServer => {
      if (await isStale(oldServer, job)) return true;
      // After a move, both jobs of a tick can reach one server with the same ID. Their timestamps tell them apart.
      const keys = [key, `${key}:${job.id}`];
      return (await oldServer.eval(CLAIM, keys.length, ...keys, ownServer, String(job.timestamp), CLAIM_TTL_MS)) === 0;
    });
  } catch (error) {
    log(`warning: ticks may run twice, because the old server of role queue fails: ${error}`);
    pausedUntil = Date.now() + PAUSE_MS;
    return false;
  }
}

module.exports = { isDuplicate, useLeaderFile };
