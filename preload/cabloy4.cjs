// Adapter for CabloyJS 4.
'use strict';

const crypto = require('crypto');
const { reportUnwatched } = require('./agent.cjs');
const { findTickError, keepDueTick, redisOf } = require('./bullmq.cjs');
const { runUnlessSucceeded } = require('./debounce.cjs');
const { attempt, missing, onWorkerClass, patch } = require('./hooks.cjs');
const { CABLOY4, checkNames } = require('./private-names.cjs');
const { recordLock, track } = require('./running-startups.cjs');
const { Startups } = require('./startups.cjs');
const { hookTicks } = require('./workers.cjs');

/** @type {(text: string) => string} */
const md5 = text => crypto.createHash('md5').update(text).digest('hex');

/** @type {(meta: any, subdomain: string | undefined, use: (ctx: any) => any) => Promise<any>} */
const withContext = (meta, subdomain, use) =>
  meta.util.executeBean({
    subdomain,
    beanModule: 'a-base',
    fn: (/** @type {any} */ { ctx }) => use(ctx),
  });

const SCHEDULE_STARTUP = 'a-base:loadSchedules';

/** @type {(meta: any) => boolean} Whether the app adds its schedules at all. */
const loadsSchedules = ({ startups }) =>
  Boolean(startups[SCHEDULE_STARTUP]) && !startups[SCHEDULE_STARTUP].config.disable;

/**
 * The key of BullMQ 2. That of CabloyJS overlooks `pattern`.
 * @type {(queues: any, jobName: string, repeat: any) => string}
 */
const repeatKey = (queues, jobName, repeat) =>
  queues._getRepeatKey(jobName, { ...repeat, cron: repeat.pattern || repeat.cron });

/**
 * CabloyJS can only add all schedules at once, which would start those again that have reached their `limit`.
 * @param {any} queues
 * @param {{module: string, name: string, config: any}} schedule
 * @param {string} subdomain
 * @returns {import('./schedule-store.cjs').Stored}
 */
function storedSchedule(queues, { module, name, config: { repeat } }, subdomain) {
  const jobName = `${subdomain}.${module}.${name}`;
  const info = { subdomain, module: 'a-base', queueName: 'schedule' };
  const job = {
    ...info,
    queueNameSub: `${module}.${name}`,
    jobName,
    jobOptions: { repeat },
    data: { subdomain, module, name },
    dbLevel: 1,
  };
  const queue = queues._getQueue(info);
  const key = repeatKey(queues, jobName, repeat);
  /** @type {(listed: string[]) => string[]} Each timetable has its own key. */
  const otherVersions = listed => listed.filter(other => other !== key && other.startsWith(`${jobName}:`));
  /** @type {(tick: string | number) => string} */
  const jobId = tick => `repeat:${md5(`${jobName}${repeat.jobId || ''}${md5(key)}`)}:${tick}`;
  const runNow = () => queue.add(jobName, job, { jobId: jobId(Date.now()), removeOnComplete: true });
  return {
    queue,
    key,
    options: key.slice(jobName.length),
    jobId,
    runNow,
    async compare(listed) {
      if (otherVersions(listed).length > 0) return 'different';
      return listed.includes(key) ? 'same' : 'missing';
    },
    validate: async () => findTickError(await queue.repeat, repeat),
    async add() {
      const added = await queues._queuePush(job, false);
      // With `immediately`, the job gets the ID of a tick that may have run already. Then BullMQ 2 adds nothing.
      const found = added && repeat.immediately && (await queue.getJob(added.id));
      if (!found || found.timestamp === added.timestamp || !found.processedOn) return;
      await queues._queuePush(
        { ...job, jobOptions: { repeat: { ...repeat, immediately: false }, prevMillis: added.opts.prevMillis } },
        false,
      );
      await runNow();
    },
    async removeOthers() {
      const listed = await (await redisOf(queue)).zrange(queue.toKey('repeat'), 0, -1);
      for (const other of otherVersions(listed)) {
        await keepDueTick(queue, other);
        await queue.removeRepeatableByKey(other);
      }
    },
  };
}

/**
 * @param {any} queues
 * @param {any} job A job of a schedule.
 * @param {object} repeat Timetable of that schedule in this code.
 * @returns {Promise<boolean>} Whether Redis has this timetable beside that of the job. Then only this one must run.
 */
async function hasBothVersions(queues, job, repeat) {
  const redis = await redisOf(job.queue);
  const keys = [repeat, job.data.jobOptions.repeat].map(version => repeatKey(queues, job.name, version));
  const ticks = await Promise.all(keys.map(key => redis.zscore(job.queue.toKey('repeat'), key)));
  return !ticks.includes(null);
}

/**
 * @param {any} app
 * @returns {import('./startups.cjs').Adapter}
 */
function adapterOf(app) {
  const { name, meta } = app;
  // The flag `appReady` does not exist before it is true, so only a second sign can replace a renamed one.
  let hasAnnouncedReady = false;
  app.once('eb:event:appReady', () => {
    hasAnnouncedReady = true;
  });
  /** @type {(job: any) => string | undefined} */
  const scheduleOf = ({ data: info }) =>
    info && info.module === 'a-base' && info.queueName === 'schedule'
      ? `${info.data.module}.${info.data.name}`
      : undefined;
  return {
    name,
    scheduleQueue: '||a-base||schedule',
    isUp: () => Boolean(meta.appReady) || hasAnnouncedReady,
    checkWhenUp: () => checkNames(CABLOY4, 'up', app),
    // The agent's warm-up starts the default tenant.
    mainTenants: () => [],
    async start(subdomain) {
      // CabloyJS caches a tenant's row by the tenant of the context, whichever one was asked for.
      const instance = await withContext(meta, subdomain, ctx => ctx.bean.instance.get({ subdomain }));
      if (!instance || instance.disabled) return false;
      // CabloyJS counts a tenant as started before its last startups.
      if (meta.appReadyInstances[subdomain]) await meta._runStartupInstance({ subdomain, options: { force: false } });
      else await withContext(meta, subdomain, ctx => ctx.bean.instance.instanceStartup({ subdomain }));
      return true;
    },
    scheduleStartup: SCHEDULE_STARTUP,
    // CabloyJS writes the schedules of each row, also of a disabled tenant.
    listTenants: () =>
      withContext(meta, undefined, async ctx => {
        /** @type {{name: string}[]} */
        const rows = await ctx.bean.instance.list({ where: {} });
        return rows.map(row => row.name);
      }),
    declared: () =>
      Object.entries(loadsSchedules(meta) ? meta.schedules : {})
        .filter(([, { config }]) => config.repeat && !config.disable)
        .map(([fullName, schedule]) => ({
          name: fullName,
          repeat: schedule.config.repeat,
          of: tenant => storedSchedule(meta.queue, schedule, tenant),
        })),
    queues: () => meta.queue,
    redis: () => app.redis.get('queue'),
    scheduleOf,
    retire: ({ name: jobName, data: info }) =>
      meta.queue._getQueue(info).removeRepeatableByKey(repeatKey(meta.queue, jobName, info.jobOptions.repeat)),
    async accept(job) {
      const { config } = meta.schedules[String(scheduleOf(job))] || { config: { disable: true } };
      if (config.disable || !config.repeat) return false;
      const keyOf = (/** @type {object} */ repeat) => meta.queue._getRepeatKey(job.name, repeat);
      if (keyOf(config.repeat) === keyOf(job.data.jobOptions.repeat)) return true;
      if (await hasBothVersions(meta.queue, job, config.repeat)) return false;
      job.data.jobOptions.repeat = config.repeat;
      return true;
    },
  };
}

/**
 * Watches a worker process whose startups are loaded, and have not run yet.
 * @param {any} app
 * @param {{startups?: Startups}} drain
 * @param {string} source Code that has loaded them.
 */
function watch(app, drain, source) {
  checkNames(CABLOY4, 'load', app, source);
  const startups = new Startups(adapterOf(app));
  drain.startups = startups;
  onWorkerClass('ticks', methods => hookTicks(methods, startups));
  if (missing.has('startups')) return;
  patch(
    'startups',
    () => app.meta,
    '_runStartupInstance',
    (run, [{ subdomain }]) => startups.ofTenant(subdomain, run),
  );
  patch(
    'startups',
    () => app.meta,
    '_runStartup',
    (run, [{ module, name, instanceStartup }]) => {
      const startup = `${module}:${name}`;
      const tenant = instanceStartup ? instanceStartup.subdomain : undefined;
      const debounce = attempt('startups with debounce', () => app.meta.startups[startup].config.debounce);
      return startups.ofStartup(startup, tenant, () => track({ startup, tenant, debounce }, run));
    },
  );
}

/**
 * @param {any} app
 * @param {string} startup
 * @param {string | undefined} subdomain Absent for a startup of the whole app.
 * @returns {import('./debounce.cjs').Flags}
 */
function flagsOf({ meta, config }, startup, subdomain) {
  /** @type {(prefix: string, use: (cache: any, key: string) => Promise<unknown>) => Promise<unknown>} */
  const withCache = (prefix, use) =>
    withContext(meta, subdomain, ctx => {
      const instance = subdomain === undefined ? '' : `:${ctx.instance.id}`;
      return use(ctx.cache.db.module('a-base'), `${prefix}:${startup}${instance}`);
    });
  const { debounce } = meta.startups[startup].config;
  return {
    ttl: () => (typeof debounce === 'number' ? debounce : config.queue.startup.debounce),
    get: prefix => withCache(prefix, (cache, key) => cache.get(key)),
    set: (prefix, value, ttl) => withCache(prefix, (cache, key) => cache.set(key, value, ttl)),
    remove: prefix => withCache(prefix, (cache, key) => cache.remove(key)),
  };
}

/**
 * Hooks the lock under which a startup with `debounce` runs.
 * @param {any} app
 * @param {{guardsStartups: boolean}} boot
 * @param {{startups?: Startups}} [drain] Only a worker process has one, and with it a link to the agent.
 */
function hookStartups(app, { guardsStartups }, drain = {}) {
  if (!guardsStartups) return;
  patch(
    'startups with debounce',
    () => app.meta.util,
    'lock',
    (lock, args) => {
      const [options] = args;
      const [, startup] = /^(?:startup|instanceStartup)\.(.+)$/.exec(options.resource) || [];
      if (!startup || !app.meta.startups || !app.meta.startups[startup]) return lock();
      const fn = async () => {
        recordLock(startup, options.subdomain);
        const link = drain.startups && drain.startups.link;
        if (link) await link.firstState();
        const flags = flagsOf(app, startup, options.subdomain);
        return runUnlessSucceeded({ app, startup, flags, desired: link ? link.desired : {} }, () => options.fn());
      };
      args[0] = Object.assign({}, options, { fn });
      return lock();
    },
  );
}

/** Reports a process that has a worker, although the preload has not seen its startups. */
function reportUnknownLoader() {
  const file = 'lib/module/startup.js';
  reportUnwatched(CABLOY4[file].loses, `${file} is missing`);
}

module.exports = { hookStartups, reportUnknownLoader, watch };
