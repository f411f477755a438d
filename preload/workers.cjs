// Decides which ticks run, and marks those that do not.
'use strict';

const os = require('os');
const { counts } = require('./agent.cjs');
const { redisOf, requeue } = require('./bullmq.cjs');
const { attempt, log, missing, onNew, patch } = require('./hooks.cjs');
const { rolloutRunStep, tickStep } = require('./schedule-rules.cjs');
const { isDuplicate } = require('./tick-claims.cjs');

/** Maximum number of queues in a report. If a process has more, the agents scan Redis for them. */
const MAX_QUEUES = 2000;

/** Longest pause of a worker that has requeued a tick, in which another one takes it. */
const REQUEUE_PAUSE_MS = 500;

/** Time for which a process remembers such a tick. */
const REMEMBER_MS = 600000;

/**
 * Last decision about each tick that this code cannot run, by ID.
 * @type {Map<string, {since: number, step: string, count: number}>}
 */
const foreignTicks = new Map();

/** @type {(job: any) => boolean} Whether it is no manual run. */
const isTick = job => job.id.startsWith('repeat:');

/** @type {(desired: import('./agent.cjs').DesiredState, job: any, schedule: string) => boolean} */
const isSuspended = ({ suspended = [] }, job, schedule) =>
  isTick(job) && suspended.some(name => name === 'app/*' || name === `app/${schedule}`);

/** @type {(desired: import('./agent.cjs').DesiredState, job: any, schedule: string) => boolean} */
const isTakenOver = ({ takenOver = [] }, job, schedule) => isTick(job) && takenOver.includes(schedule);

/** @type {(job: any) => boolean} Whether it is the run that a rollout adds for a schedule with `immediately`. */
function isRolloutRun(job) {
  if (!isTick(job)) return false;
  if (!job.opts.repeat) return true;
  // BullMQ makes it the first job of a new timetable. Only the framework's copy of the options keeps `immediately`.
  const { jobOptions = {} } = job.data.options || job.data;
  return job.opts.repeat.count === 1 && Boolean(jobOptions.repeat && jobOptions.repeat.immediately);
}

/**
 * Whether another pod should run it.
 * @type {(startups: import('./startups.cjs').Startups, job: any) => Promise<boolean>}
 */
async function isForOtherPod({ adapter, link, schedules }, job) {
  const name = schedules.isInCharge() && attempt('ticks', () => adapter.scheduleOf(job));
  if (!name || !schedules.declared) return false;
  const isDeclared = schedules.declared.some(own => own.name === name);
  if (isDeclared && !isRolloutRun(job)) return false;
  if (isSuspended(link.desired, job, name) || (link.desired.takenOver || []).includes(name)) return false;
  const last = foreignTicks.get(job.id);
  if (!last) setTimeout(id => foreignTicks.delete(id), REMEMBER_MS, job.id).unref();
  const store = schedules.openStore();
  // The wait for an answer is no time in which the tick was seen unclaimed.
  const readAt = Date.now();
  const peers = await store.peers();
  const since = last && last.step !== 'requeue' ? last.since : Date.now();
  const tick = { name, unclaimedMs: Math.max(0, readAt - since) };
  const step = isDeclared
    ? rolloutRunStep(
        { ...tick, addedBy: await store.lastRollout(name), ageMs: readAt - job.timestamp },
        schedules.ownRelease(),
        peers,
      )
    : tickStep(tick, schedules.ownRelease(), peers);
  foreignTicks.set(job.id, { since, step, count: last ? last.count + 1 : 1 });
  return step === 'requeue' || step === 'offer';
}

/**
 * Adds an event that names this pod, so that people find the log of the job. BullMQ's readers ignore such an event.
 * @param {any} job
 */
async function announce(job) {
  const client = await redisOf(job.queue);
  await client.xadd(job.queue.toKey('events'), '*', 'event', 'cabloy:pod', 'jobId', job.id, 'pod', os.hostname());
}

/**
 * Prepares a job of a schedule for the framework. Resolves to false if the framework would delete the schedule instead.
 * @type {(adapter: import('./startups.cjs').Adapter, job: any, schedule: string) => Promise<boolean>}
 */
async function accept(adapter, job, schedule) {
  if (missing.has('skipped ticks')) return true;
  return adapter.accept(job).catch(error => {
    log(`warning: the app may skip a tick of ${schedule} unnoticed: ${error}`);
    return true;
  });
}

/**
 * Handles a tick of a schedule that the resource has taken over. A pod from before the takeover would run it. Later
 * pods have the schedule disabled in their configuration, so their framework deletes it.
 * @param {import('./startups.cjs').Adapter} adapter
 * @param {any} job
 * @param {string} schedule
 * @param {() => Promise<unknown>} run
 */
async function skipOrRetire(adapter, job, schedule, run) {
  if (await accept(adapter, job, schedule)) return 'cabloy:suspended';
  await run();
  if (job.opts.repeat && adapter.retire) await adapter.retire(job);
  counts.removedSchedules += 1;
  return 'cabloy:retired';
}

/**
 * Runs a job. The agent reads a result that begins with `cabloy:`; the frameworks store none for a schedule.
 * @param {import('./startups.cjs').Startups} startups
 * @param {any} job
 * @param {() => Promise<unknown>} run
 */
async function runJob({ adapter, link }, job, run) {
  const { watches, outdated, takenOver = [] } = link.desired;
  const schedule = (watches || takenOver.length > 0) && attempt('ticks', () => adapter.scheduleOf(job));
  if (!schedule) return run();
  if (isTakenOver(link.desired, job, schedule)) return skipOrRetire(adapter, job, schedule, run);
  if (!watches) return run();
  if (isSuspended(link.desired, job, schedule)) return 'cabloy:suspended';
  if (job.opts.repeat && (await isDuplicate(job, schedule))) return 'cabloy:duplicate';
  const isAccepted = await accept(adapter, job, schedule);
  // Old code lets the framework delete a schedule only if it knows that no pod declares it.
  const foreign = foreignTicks.get(job.id);
  if (!isAccepted && outdated && !(foreign && foreign.step === 'retire')) return 'cabloy:skipped';
  announce(job).catch(error => log(`warning: the history will not name the pod of a run of ${schedule}: ${error}`));
  const result = await run();
  if (foreign && foreign.step === 'retire' && job.opts.repeat && adapter.retire) await adapter.retire(job);
  return isAccepted ? result : 'cabloy:retired';
}

/**
 * @param {any} methods Prototype of a class of workers.
 * @param {import('./startups.cjs').Startups} startups
 */
function hookTicks(methods, startups) {
  patch(
    'ticks',
    () => methods,
    'callProcessJob',
    (run, [job]) => runJob(startups, job, run),
  );
  // This method schedules the next tick. A tick is handed back before that, so that ticks do not pile up.
  patch(
    'foreign ticks',
    () => methods,
    'nextJobFromJobData',
    async (proceed, [data, id], worker) => {
      if (!data || !/^(repeat:|cabloy~)/.test(id)) return proceed();
      const job = attempt('foreign ticks', () => worker.createJob(data, id));
      try {
        if (!job || !(await isForOtherPod(startups, job))) return proceed();
        await requeue(worker, id, 'back');
      } catch (error) {
        log(`warning: job ${id} cannot be left to another pod: ${error}`);
        return proceed();
      }
      // The worker must look at the queue again, and not repeat its last sleep.
      worker.drained = false;
      // Two workers that hold each other's ticks would do so for ever in equal pauses. So each tries the next job
      // first.
      const { count = 0 } = foreignTicks.get(id) || {};
      return new Promise(resolve => {
        setTimeout(resolve, count % 2 === 1 ? 0 : Math.random() * REQUEUE_PAUSE_MS);
      });
    },
  );
}

/**
 * Collects the names of the queues that this process opens from now on, as a worker or to add jobs.
 * @returns {() => string[]} Returns them, or none if they are too many.
 */
function collectQueueNames() {
  /** @type {Set<string>} */
  const names = new Set();
  onNew(
    'ticks',
    methods => 'getNextJob' in methods || 'addBulk' in methods,
    emitter => {
      // The constructor sets the name after this call.
      queueMicrotask(() => {
        if (typeof emitter.name === 'string' && names.size <= MAX_QUEUES) names.add(emitter.name);
      });
    },
  );
  return () => (names.size > MAX_QUEUES ? [] : [...names]);
}

module.exports = { collectQueueNames, hookTicks };
