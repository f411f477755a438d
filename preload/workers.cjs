// Decides which ticks run, and marks those that do not.
'use strict';

const os = require('os');
const { redisOf } = require('./bullmq.cjs');
const { attempt, giveUp, log, onNew, patch } = require('./hooks.cjs');
const { isDuplicate } = require('./tick-claims.cjs');

/** Maximum number of queues in a report. If a process has more, the agents scan Redis for them. */
const MAX_QUEUES = 2000;

/**
 * Adds an event that names this pod, so that people find the log of the job. BullMQ's readers ignore such an event.
 * @param {any} job
 */
async function announce(job) {
  const client = await redisOf(job.queue);
  await client.xadd(job.queue.toKey('events'), '*', 'event', 'cabloy:pod', 'jobId', job.id, 'pod', os.hostname());
}

/**
 * Runs a job. The agent reads a result that begins with `cabloy:`; the frameworks store none for a schedule.
 * @param {import('./startups.cjs').Startups} startups
 * @param {any} job
 * @param {() => Promise<unknown>} run
 */
async function runJob({ adapter, link }, job, run) {
  const { watches, outdated, suspended = [] } = link.orders;
  const schedule = watches && attempt('ticks', () => adapter.scheduleOf(job));
  if (!schedule) return run();
  if (job.opts.repeat && suspended.some(name => name === 'app/*' || name === `app/${schedule}`)) return 'cabloy:suspended';
  if (job.opts.repeat && await isDuplicate(job, schedule)) return 'cabloy:duplicate';
  const isAccepted = await adapter.accept(job).catch(error => {
    if (error instanceof TypeError) giveUp(['skipped ticks'], error);
    else log(`warning: the app may skip a tick of ${schedule} unnoticed: ${error}`);
    return true;
  });
  // Old code does not decide which schedules have retired.
  if (!isAccepted && outdated) return 'cabloy:skipped';
  announce(job).catch(error => log(`warning: the history will not name the pod of a run of ${schedule}: ${error}`));
  const result = await run();
  return isAccepted ? result : 'cabloy:retired';
}

/**
 * @param {any} methods Prototype of a class of workers.
 * @param {import('./startups.cjs').Startups} startups
 */
function hookTicks(methods, startups) {
  patch('ticks', () => methods, 'callProcessJob', (run, [job]) => runJob(startups, job, run));
}

/**
 * Collects the names of the queues that this process opens from now on, as a worker or to add jobs.
 * @returns {() => string[]} Returns them, or none if they are too many.
 */
function collectQueueNames() {
  /** @type {Set<string>} */
  const names = new Set();
  onNew('ticks', methods => 'getNextJob' in methods || 'addBulk' in methods, emitter => {
    // The constructor sets the name after this call.
    queueMicrotask(() => {
      if (typeof emitter.name === 'string' && names.size <= MAX_QUEUES) names.add(emitter.name);
    });
  });
  return () => (names.size > MAX_QUEUES ? [] : [...names]);
}

module.exports = { collectQueueNames, hookTicks };
