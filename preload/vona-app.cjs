// Adapter for a Vona app: its startups, tenants and schedules.
'use strict';

const { redisOf } = require('./bullmq.cjs');
const { attempt, patch } = require('./hooks.cjs');
const { Startups } = require('./startups.cjs');

/** @type {WeakSet<object>} Jobs that Vona has refused to run. */
const refused = new WeakSet();

/** @type {(app: any, name: string) => any} */
const service = (app, name) => app.bean._getBean(`a-${name}.service.${name}`);

/**
 * Lists a lost schedule again if its next job is still there. Only then does BullMQ replace that job with the schedule.
 * @param {any} queue
 * @param {string} key
 */
async function adoptNextJob(queue, key) {
  const redis = await redisOf(queue);
  const prefix = `repeat:${key}:`;
  for await (const found of redis.zscanStream(queue.toKey('delayed'), { match: `${prefix}*`, count: 1000 })) {
    if (found.length > 0) await redis.zadd(queue.toKey('repeat'), 'NX', found[0].slice(prefix.length), key);
  }
}

/**
 * @param {any} app
 * @returns {import('./startups.cjs').Adapter}
 */
function adapterOf(app) {
  /** @type {(instanceName: string | null, use: () => any) => Promise<any>} */
  const withContext = (instanceName, use) => app.bean.executor.newCtx(use, { dbInfo: { level: 1 }, instanceName });
  /** @type {() => {name: string, beanOptions: any}[]} */
  const declared = () => app.bean.onion.schedule.getOnionsEnabledCached();
  /** @type {(name: string, options: any, tenant: string) => import('./schedules.cjs').Stored} */
  function stored(name, { queue: queueName, repeat }, tenant) {
    const queue = service(app, 'queue').getQueue(queueName || 'a-schedule:schedule', tenant);
    const key = service(app, 'schedule').getScheduleKey(tenant, name);
    return {
      queue,
      key,
      jobId: tick => `repeat:${key}:${tick}`,
      async add(exists) {
        // Vona deletes a schedule before it adds it. One whose last tick is over would vanish instead of having ended.
        if (exists && repeat.endDate) return queue.upsertJobScheduler(key, repeat, (await queue.getJobScheduler(key)).template);
        if (!exists) await adoptNextJob(queue, key);
        return withContext(tenant, () => service(app, 'schedule').addSchedule(name, tenant));
      },
    };
  }
  return {
    name: app.name,
    scheduleQueue: '||a-schedule.queue.schedule',
    isUp: () => Boolean(app.meta.appStarted),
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
      if (app.meta.appReadyInstances[tenant]) await withContext(tenant, () => service(app, 'startup').runStartupInstance(tenant, options));
      else await service(app, 'instance').instanceStartupIsolate(tenant, options);
      return true;
    },
    declared() {
      /** @type {{name: string}[]} */
      const startups = app.bean.onion.startup.getOnionsEnabledCached();
      if (!startups.some(({ name }) => name === 'a-schedule:loadSchedules')) return [];
      return declared().map(({ name, beanOptions: { options } }) => ({
        name: name.replace(':', '.'), repeat: options.repeat, of: tenant => stored(name, options, tenant),
      }));
    },
    queues: () => service(app, 'queue'),
    redis: () => app.bean.redis.get('queue'),
    workers: Number((app.meta.env || {}).SERVER_WORKERS) || undefined,
    scheduleOf(job) {
      const name = job.data && job.data.data && job.data.data.scheduleName;
      return typeof name === 'string' && job.name.endsWith(name.replace(':', '.schedule.')) ? name.replace(':', '.') : undefined;
    },
    skipOf(job) {
      if (!refused.has(job)) return undefined;
      return declared().some(({ name }) => name === job.data.data.scheduleName) ? 'skipped' : 'retired';
    },
  };
}

/**
 * Watches a process whose modules are loaded, and whose startups have not run yet.
 * @param {any} app
 * @returns {Startups}
 */
function watch(app) {
  const startups = new Startups(adapterOf(app));
  const methodsOf = (/** @type {string} */ name) => () => Object.getPrototypeOf(service(app, name));
  if (patch('startups', methodsOf('startup'), 'runStartupInstance', (run, [tenant]) => startups.ofTenant(tenant, run))) {
    patch('startups', methodsOf('startup'), 'runStartup', (run, [name, tenant]) => startups.ofStartup(name, tenant === null ? undefined : tenant, run));
  }
  // Vona keeps the flag of a failed startup with `debounce`, so the next attempt would skip it.
  patch('startups with debounce', methodsOf('startup'), '_runStartupLock', async (run, [{ name }, tenant], self) => {
    try {
      return await run();
    } catch (error) {
      const forget = () => self.scope.cacheRedis.startupDebounce.del(`startupDebounce:${name}${typeof tenant === 'string' ? `:${self.ctx.instance.id}` : ''}`);
      if (startups.link.orders.watches) await attempt('startups with debounce', forget);
      throw error;
    }
  });
  patch('skipped ticks', methodsOf('schedule'), 'checkScheduleValid', async (check, [job]) => {
    const isValid = await check();
    if (!isValid) refused.add(job);
    return isValid;
  });
  return startups;
}

module.exports = { watch };
