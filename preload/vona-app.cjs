// Adapter for a Vona app: its startups, tenants and schedules.
'use strict';

const { isDeepStrictEqual } = require('util');
const { findTickError, keepDueTick, redisOf } = require('./bullmq.cjs');
const { runUnlessSucceeded } = require('./debounce.cjs');
const { attempt, messageOf, missing, patch } = require('./hooks.cjs');
const { VONA, checkNames, service } = require('./private-names.cjs');
const { recordLock, track } = require('./running-startups.cjs');
const { firstTickAfterMove } = require('./schedule-rules.cjs');
const { Startups } = require('./startups.cjs');

const SCHEDULE_STARTUP = 'a-schedule:loadSchedules';

/** End of the name of each tenant's queue of schedules. */
const SCHEDULE_QUEUE = '||a-schedule.queue.schedule';

/** @type {(value: unknown) => boolean} */
const isObject = value => Object.prototype.toString.call(value) === '[object Object]';

/**
 * Merges options as Vona does.
 * @param {any} base
 * @param {any} over
 * @returns {any}
 */
function merged(base, over) {
  if (!isObject(base) || !isObject(over)) return over === undefined ? base : over;
  return Object.fromEntries(Object.keys({ ...base, ...over }).map(name => [name, merged(base[name], over[name])]));
}

/**
 * @param {any} queue
 * @param {any} [repeat]
 * @returns {Promise<unknown>} The error with which BullMQ would refuse these repeat options.
 */
async function findRepeatError(queue, repeat = {}) {
  if (Boolean(repeat.pattern) === Boolean(repeat.every)) return new Error('repeat must have either pattern or every');
  if (repeat.immediately && repeat.startDate) return new Error('repeat must not have both immediately and startDate');
  return repeat.pattern ? findTickError(await queue.jobScheduler, repeat) : undefined;
}

/**
 * Lists a lost schedule again if its next job is still there. Only then does BullMQ replace that job with the schedule.
 * A job that is due must run, and is left alone.
 * @param {any} queue
 * @param {string} key
 */
async function adoptNextJob(queue, key) {
  const redis = await redisOf(queue);
  const prefix = `repeat:${key}:`;
  for await (const found of redis.zscanStream(queue.toKey('delayed'), { match: `${prefix}*`, count: 1000 })) {
    /** @type {string[]} The reply has each ID with its score. */
    const ticks = found
      .filter((/** @type {string} */ item) => item.startsWith(prefix))
      .map((/** @type {string} */ id) => id.slice(prefix.length));
    const next = ticks.find(tick => Number(tick) > Date.now());
    if (next) await redis.zadd(queue.toKey('repeat'), 'NX', next, key);
  }
}

/**
 * @param {any} redis
 * @param {any} queue
 * @param {string} key
 * @param {object} repeat
 * @returns {Promise<number | undefined>} The next tick, if this server has the schedule with these repeat options.
 */
async function readNextTick(redis, queue, key, repeat) {
  const [tick, data] = await Promise.all([
    redis.zscore(queue.toKey('repeat'), key),
    redis.hget(queue.toKey(`repeat:${key}`), 'data'),
  ]);
  if (!tick || !data) return undefined;
  const isSame = isDeepStrictEqual(JSON.parse(data).options.jobOptions.repeat, JSON.parse(JSON.stringify(repeat)));
  return isSame ? Number(tick) : undefined;
}

/**
 * Lets Vona write an interval that continues from another server. Without a `startDate`, BullMQ would run it at once.
 * That still happens if the old server does not answer, or if no pod from the time of the move starts the tenant.
 * Only BullMQ gets that date, because Vona compares the options in the job's data with its code.
 * @param {any} queue
 * @param {string} key
 * @param {number} oldTick
 * @param {() => Promise<unknown>} write
 */
async function continueInterval(queue, key, oldTick, write) {
  const { upsertJobScheduler } = queue;
  queue.upsertJobScheduler = (/** @type {string} */ id, /** @type {any} */ repeat, /** @type {object} */ template) => {
    if (id !== key) return upsertJobScheduler.call(queue, id, repeat, template);
    const startDate = firstTickAfterMove(oldTick, Number(repeat.every), Date.now());
    return upsertJobScheduler.call(queue, id, { ...repeat, immediately: false, startDate }, template);
  };
  try {
    return await write();
  } finally {
    delete queue.upsertJobScheduler;
  }
}

/** @type {(queue: any, key: string) => Promise<unknown>} A tick that is due stays. */
const removeSchedule = (queue, key) => keepDueTick(queue, key).then(() => queue.removeJobScheduler(key));

/**
 * @param {any} app
 * @param {() => boolean} isUp
 * @returns {import('./startups.cjs').Adapter}
 */
function adapterOf(app, isUp) {
  /**
   * Templates in Redis that are as declared, by key. A context costs a tenant's database.
   * @type {Map<string, string>}
   */
  const verified = new Map();
  /** @type {(instanceName: string | null, use: () => any) => Promise<any>} */
  const withContext = (instanceName, use) => app.bean.executor.newCtx(use, { dbInfo: { level: 1 }, instanceName });
  /** @type {() => {name: string, beanOptions: any}[]} */
  const declared = () => app.bean.onion.schedule.getOnionsEnabledCached();
  /** @type {(name: string, options: any, tenant: string) => import('./schedule-store.cjs').Stored} */
  function stored(name, { queue: ownQueue, repeat, templateOptions, dbInfo }, tenant) {
    const queueName = ownQueue || 'a-schedule:schedule';
    const queue = service(app, 'queue').getQueue(queueName, tenant);
    const key = service(app, 'schedule').getScheduleKey(tenant, name);
    const write = () => withContext(tenant, () => service(app, 'schedule').addSchedule(name, tenant));
    /** @type {(template: any) => unknown} The parts of a schedule's jobs that the app declares, as Redis has them. */
    const declaredParts = ({ data: { options }, opts = {} }) =>
      JSON.parse(JSON.stringify([options.jobOptions.repeat, options.dbInfo.clientName, opts]));
    // These options include `nativeScheduleHistory`.
    const opts = {
      ...queue.jobsOpts,
      ...merged(service(app, 'schedule').scope.config.schedule.templateOptions, templateOptions),
    };
    return {
      queue,
      key,
      options: [repeat, dbInfo, opts, queueName],
      jobId: tick => `repeat:${key}:${tick}`,
      async compare(listed) {
        if (!listed.includes(key)) return 'missing';
        const text = String(await (await redisOf(queue)).hmget(queue.toKey(`repeat:${key}`), 'data', 'opts'));
        if (verified.get(key) === text) return 'same';
        const { template } = (await queue.getJobScheduler(key)) || {};
        if (!template || !template.data) return 'different';
        const data = await withContext(tenant, () =>
          service(app, 'queue').prepareJobInfo(queueName, {}, { dbInfo, jobOptions: { repeat } }),
        );
        if (!isDeepStrictEqual(declaredParts(template), declaredParts({ data, opts }))) return 'different';
        // Another process may have written between the two reads.
        if (text.startsWith(JSON.stringify(template.data))) verified.set(key, text);
        return 'same';
      },
      runNow: async () =>
        queue.add(key, (await queue.getJobScheduler(key)).template.data, {
          ...opts,
          jobId: `repeat:${key}:${Date.now()}`,
        }),
      validate: () => findRepeatError(queue, repeat),
      readNextTick: repeat && repeat.every ? redis => readNextTick(redis, queue, key, repeat) : undefined,
      async add(exists, oldTick) {
        // Vona deletes a schedule before it adds it. One whose last tick is over would vanish instead of having ended.
        if (exists && repeat.endDate)
          return queue.upsertJobScheduler(key, repeat, (await queue.getJobScheduler(key)).template);
        if (!exists) await adoptNextJob(queue, key);
        return oldTick === undefined ? write() : continueInterval(queue, key, oldTick, write);
      },
      removeOthers: () => removeSchedule(queue, key),
      async removeFrom(otherName) {
        // Vona opens only the queues that this code declares.
        const other = new queue.constructor(otherName, { ...queue.opts, skipMetasUpdate: true });
        await removeSchedule(other, key).finally(() => other.close());
      },
    };
  }
  return {
    name: app.name,
    scheduleQueue: SCHEDULE_QUEUE,
    isUp,
    checkWhenUp: () => checkNames(VONA, 'up', app),
    mainTenants() {
      const { instances } = app.config.instance;
      const names = Object.keys(instances).filter(name => instances[name]);
      return names.includes('') ? [''] : names;
    },
    async start(tenant) {
      if (app.config.instance.instances[tenant] === false) return false;
      const instance = await withContext(null, () => app.bean.instance.get(tenant));
      if (!instance || instance.disabled) return false;
      const options = { force: false, configInstanceBase: app.config.instance.instances[tenant] };
      // Vona counts a tenant as started before its last startups.
      if (app.meta.appReadyInstances[tenant])
        await withContext(tenant, () => service(app, 'startup').runStartupInstance(tenant, options));
      else await service(app, 'instance').instanceStartupIsolate(tenant, options);
      return true;
    },
    scheduleStartup: SCHEDULE_STARTUP,
    // Vona decides in the context of the first tenant which schedules are enabled.
    checkSchedules: tenant =>
      withContext(tenant, async () => {
        for (const { name, beanOptions } of declared()) {
          const error = await stored(name, beanOptions.options, tenant).validate();
          if (error) return new Error(`schedule ${name} is invalid: ${messageOf(error)}`);
        }
        return undefined;
      }),
    declared() {
      /** @type {{name: string}[]} */
      const startups = app.bean.onion.startup.getOnionsEnabledCached();
      if (!startups.some(({ name }) => name === SCHEDULE_STARTUP)) return [];
      return declared().map(({ name, beanOptions: { options } }) => ({
        name: name.replace(':', '.'),
        repeat: options.repeat,
        of: tenant => stored(name, options, tenant),
      }));
    },
    queues: () => service(app, 'queue'),
    redis: () => app.bean.redis.get('queue'),
    workers: Number((app.meta.env || {}).SERVER_WORKERS) || undefined,
    scheduleOf(job) {
      if (job.opts.repeat && job.queueName.endsWith(SCHEDULE_QUEUE)) checkNames(VONA, 'tick', job);
      const name = job.data && job.data.data && job.data.data.scheduleName;
      return typeof name === 'string' && job.name.endsWith(name.replace(':', '.schedule.'))
        ? name.replace(':', '.')
        : undefined;
    },
    async accept({ data }) {
      const own = declared().find(({ name }) => name === data.data.scheduleName);
      if (own) data.options.jobOptions.repeat = own.beanOptions.options.repeat;
      return Boolean(own);
    },
  };
}

/** @type {(app: any, startup: string) => unknown} */
const debounceOf = (app, startup) => app.bean.onion.startup.onionsNormal[startup].beanOptions.options.debounce;

/**
 * @param {any} runner Vona's service for startups.
 * @param {string} startup
 * @param {string | undefined} tenant
 * @returns {import('./debounce.cjs').Flags}
 */
function flagsOf(runner, startup, tenant) {
  const flags = () => runner.scope.cacheRedis.startupDebounce;
  /** @type {(prefix: string) => string} */
  const key = prefix => `${prefix}:${startup}${tenant === undefined ? '' : `:${runner.ctx.instance.id}`}`;
  return {
    ttl() {
      const debounce = debounceOf(runner.app, startup);
      return typeof debounce === 'number' ? debounce : runner.scope.config.startup.debounce;
    },
    get: prefix => flags().peek(key(prefix)),
    set: (prefix, value, ttl) => flags().set(value, key(prefix), { ttl }),
    remove: prefix => flags().del(key(prefix)),
  };
}

/**
 * Watches a process whose modules are loaded, and whose startups have not run yet.
 * @param {any} app
 * @param {() => boolean} isUp
 * @returns {Startups}
 */
function watch(app, isUp) {
  checkNames(VONA, 'load', app);
  const startups = new Startups(adapterOf(app, isUp));
  const methodsOf = (/** @type {string} */ name) => () => Object.getPrototypeOf(service(app, name));
  if (!missing.has('startups')) {
    patch('startups', methodsOf('startup'), 'runStartupInstance', (run, [tenant]) => startups.ofTenant(tenant, run));
    patch('startups', methodsOf('startup'), 'runStartup', (run, [startup, instanceName]) => {
      const tenant = instanceName === null ? undefined : instanceName;
      const debounce = attempt('startups with debounce', () => debounceOf(app, startup));
      return startups.ofStartup(startup, tenant, () => track({ startup, tenant, debounce }, run));
    });
  }
  patch('startups with debounce', methodsOf('startup'), '_runStartupLock', async (run, args, runner) => {
    const [{ name }, instanceName] = args;
    const tenant = instanceName === null ? undefined : instanceName;
    recordLock(name, tenant);
    await startups.link.firstState();
    const { desired } = startups.link;
    if (!desired.watches) return run();
    return runUnlessSucceeded({ app, startup: name, flags: flagsOf(runner, name, tenant), desired }, run);
  });
  return startups;
}

module.exports = { adapterOf, watch };
