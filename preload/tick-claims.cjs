// Lets a native tick run once while role `queue` moves.
//
// Old pods take their ticks from the old server. New pods add the same schedules to the new one, so each tick exists
// twice. Both kinds of pods reach the old server. There each claims a tick for its own server, and the first claim
// wins. The app may remove finished jobs, so only the claim proves that a tick has run. The agent's `take.lua` reads it
// too, when it moves the jobs that old pods have left.
//
// Vona counts an interval from the moment at which it is added. So new pods also read its next tick from the old server.
'use strict';

const { redisOf } = require('./bullmq.cjs');
const { log } = require('./hooks.cjs');
const { duplicate, namesServer } = require('./leader-file.cjs');

/** Claims each key for its value, and returns 1 if all have it. The last argument is the time to live. */
const CLAIM = `for index, key in ipairs(KEYS) do
  redis.call('SET', key, ARGV[index], 'NX', 'PX', ARGV[#ARGV])
  if redis.call('GET', key) ~= ARGV[index] then return 0 end
end
return 1`;

/** Time for which a claim is kept. The other tick may wait that long for a worker. */
const CLAIM_TTL_MS = 24 * 60 * 60 * 1000;

const TIMEOUT_MS = 2000;

/** Time for which an old server is left alone after it has failed, so that a dead one does not delay each tick. */
const PAUSE_MS = 30000;

const OPTIONS = {
  enableOfflineQueue: true,
  retryStrategy: () => null,
  connectTimeout: TIMEOUT_MS,
  commandTimeout: TIMEOUT_MS,
};

/** @type {import('./leader-file.cjs').LeaderFile | undefined} */
let leaderFile;

/** @typedef {import('./leader-file.cjs').Contents['moves'][number]} Move */

/** @type {Map<string, number>} End of the pause of each old server that has failed. */
const pausedUntil = new Map();

/**
 * Moves that this process has seen, by their old server. Tenants start when their pod is ready, so a move can end before
 * the last one has its schedules.
 * @type {Map<string, Move>}
 */
const seenMoves = new Map();

/**
 * Connections to old servers, while they are in use. The ticks of all tenants may be due in the same second.
 * @type {Map<string, {redis: any, users: number}>}
 */
const connections = new Map();

/** @type {(move: Move) => string} */
const serverOf = ({ from }) => JSON.stringify(from);

/** @type {(move: Move) => boolean} */
const isPaused = move => Date.now() < (pausedUntil.get(serverOf(move)) || 0);

/** @type {(move: Move, error: unknown) => void} */
function pause(move, error) {
  if (!isPaused(move)) log(`warning: ticks may run twice, because the old server of role queue fails: ${error}`);
  pausedUntil.set(serverOf(move), Date.now() + PAUSE_MS);
}

/** @returns {Move[]} Open moves from servers on which the app has had its queues. Two edits in a row leave two. */
function readMoves() {
  const moves = leaderFile ? leaderFile.read().moves.filter(({ data, unused }) => data.jobs && !unused) : [];
  for (const move of moves) seenMoves.set(serverOf(move), move);
  return moves;
}

/** @param {import('./leader-file.cjs').LeaderFile} file */
function useLeaderFile(file) {
  leaderFile = file;
  readMoves();
}

/**
 * @template Result
 * @param {any} client Any client of the app.
 * @param {object} options Those of the old server.
 * @param {(oldServer: any) => Promise<Result>} use
 */
async function withOldServer(client, options, use) {
  const id = JSON.stringify(options);
  let connection = connections.get(id);
  if (!connection) {
    // The command fails with the same error.
    connection = { redis: duplicate(client, { ...options, ...OPTIONS }, () => {}), users: 0 };
    connections.set(id, connection);
  }
  connection.users += 1;
  try {
    return await use(connection.redis);
  } finally {
    connection.users -= 1;
    if (connection.users === 0) {
      connections.delete(id);
      connection.redis.disconnect();
    }
  }
}

/** @type {(job: any) => number} */
const dueOf = job => Number(job.id.split(':').pop());

/**
 * An interval has other due times on the new server if the old one did not answer `readOldTick`, or if a pod of 0.7.0
 * has added it.
 * @param {any} job
 * @returns {number} What the two jobs of a tick have in common.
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
  const [move] = readMoves();
  if (!leaderFile || !move || !move.data.jobs || isPaused(move)) return false;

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
    pause(move, error);
    return false;
  }
}

/**
 * @param {any} client The app's client of role `queue`.
 * @param {import('./schedule-store.cjs').Stored} stored
 * @param {Move} move
 * @param {Move[]} open
 * @returns {Promise<number | undefined>} The next tick on the old server of this move, if the new one can continue it.
 */
async function readTickOfMove(client, { queue, jobId, readNextTick }, move, open) {
  if (!leaderFile || !readNextTick || isPaused(move)) return undefined;
  const isOpen = open.includes(move);
  try {
    const options = leaderFile.optionsOf({ client: move.from });
    const isOwnServer = namesServer(client.options, options) && Number(client.options.db) === (options.db || 0);
    if (isOwnServer) return undefined;
    return await withOldServer(client, options, async oldServer => {
      const tick = await readNextTick(oldServer);
      if (isOpen || tick === undefined || tick > Date.now()) return tick;
      // Nobody runs a tick that became due there after the move. A new interval makes up for it at once.
      return (await oldServer.exists(queue.toKey(jobId(tick)))) ? undefined : tick;
    });
  } catch (error) {
    // After the move, the user may delete the server.
    if (isOpen) pause(move, error);
    else seenMoves.delete(serverOf(move));
    return undefined;
  }
}

/**
 * @param {any} client The app's client of role `queue`.
 * @param {import('./schedule-store.cjs').Stored} stored
 * @returns {Promise<number | undefined>} The next tick of this schedule on the old server, which may be overdue. Of
 *   several old servers, the one that has run it last counts.
 */
async function readOldTick(client, stored) {
  const open = readMoves();
  const answers = await Promise.all([...seenMoves.values()].map(move => readTickOfMove(client, stored, move, open)));
  const ticks = answers.filter(tick => tick !== undefined);
  return ticks.length > 0 ? Math.max(...ticks) : undefined;
}

module.exports = { isDuplicate, readOldTick, useLeaderFile };
