// Adapter for Vona. Its build is a bundle without files to hook, but Vona stores its app in a global variable.
'use strict';

const { AgentLink } = require('./agent.cjs');
const { attempt, giveUp, log, reportMissing, wrap } = require('./hooks.cjs');
const { Startups } = require('./startups.cjs');
const { hookTicks, onWorkerClass } = require('./workers.cjs');

/** @type {WeakSet<object>} Jobs that Vona has refused to run. */
const refused = new WeakSet();

/**
 * @typedef {object} Drain
 * @property {(queue: string) => boolean} holds
 * @property {() => Promise<void>} end
 */

/**
 * @typedef {object} Preload What the main script provides.
 * @property {(env: Record<string, string>) => (() => object) | undefined} configure Takes the variables of the build.
 *   Returns a reader of the configuration to merge, unless the app merges it itself or needs none.
 * @property {Drain | undefined} drain Absent if the name of the main script does not show that this process is the app.
 * @property {() => Drain} newDrain
 * @property {(Worker: Function, drain: Drain) => void} hookQueues
 */

/** @type {(app: any, name: string) => any} */
const service = (app, name) => app.bean._getBean(`a-${name}.service.${name}`);

/**
 * Lists a lost schedule again if its next job is still there. Only then does BullMQ replace that job with the schedule.
 * @param {any} queue
 * @param {string} key
 */
async function adoptNextJob(queue, key) {
  const redis = await queue.client;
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
  const methodsOf = (/** @type {string} */ name) => Object.getPrototypeOf(service(app, name));
  attempt('startups', () => {
    wrap(methodsOf('startup'), 'runStartupInstance', (run, [tenant]) => startups.ofTenant(tenant, run));
    wrap(methodsOf('startup'), 'runStartup', (run, [name, tenant]) => startups.ofStartup(name, tenant === null ? undefined : tenant, run));
  });
  // Vona keeps the flag of a failed startup with `debounce`, so the next attempt would skip it.
  attempt('startups with debounce', () => wrap(methodsOf('startup'), '_runStartupLock', async (run, [{ name }, tenant], self) => {
    try {
      return await run();
    } catch (error) {
      const forget = () => self.scope.cacheRedis.startupDebounce.del(`startupDebounce:${name}${typeof tenant === 'string' ? `:${self.ctx.instance.id}` : ''}`);
      if (startups.link.orders.watches) await attempt('startups with debounce', forget);
      throw error;
    }
  }));
  attempt('skipped ticks', () => wrap(methodsOf('schedule'), 'checkScheduleValid', async (check, [job]) => {
    const isValid = await check();
    if (!isValid) refused.add(job);
    return isValid;
  }));
  return startups;
}

/**
 * Passes a signal to the worker processes, which Vona does not do, and waits for their end.
 * @param {NodeJS.Signals} signal
 */
function stopWorkers(signal) {
  /** @type {import('cluster').Worker[]} */
  const workers = Object.values(/** @type {any} */ (require('cluster')).workers || {});
  return Promise.all(workers.map(worker => new Promise(resolve => worker.once('exit', resolve).process.kill(signal))));
}

/**
 * Lets a signal wait for the requests and jobs of this process. That needs no private name of Vona or BullMQ.
 * @param {Preload} preload
 * @returns {() => Drain} Starts the drain of a process that has turned out to be the app.
 */
function hookShutdown({ drain: ofApp, newDrain, hookQueues }) {
  let drain = ofApp;
  const startDrain = () => (drain = drain || newDrain());
  /** @type {Set<any>} Workers that `hookQueues` cannot keep from taking jobs. */
  const unheld = new Set();
  onWorkerClass(methods => {
    attempt('jobs at shutdown', () => hookQueues(methods.constructor, startDrain()));
    if ('_getNextJob' in methods) return;
    giveUp(['held jobs'], 'BullMQ has no method _getNextJob');
    attempt('jobs at shutdown', () => wrap(methods, 'run', (run, _, worker) => {
      unheld.add(worker);
      return run();
    }));
  });
  // Vona ends the process five seconds after a signal. Node.js binds `emit` when the first listener is added.
  wrap(process, 'emit', (emit, [event]) => {
    if (!drain || (event !== 'SIGINT' && event !== 'SIGTERM')) return emit();
    const paused = [...unheld].map(worker => worker.pause().catch((/** @type {Error} */ error) => log(`warning: a worker cannot pause: ${error}`)));
    Promise.all([drain.end(), stopWorkers(event), ...paused]).then(emit);
    return true;
  });
  return startDrain;
}

/**
 * Hooks the app of this process as soon as Vona creates it. Each part works without the others.
 * @param {Preload} preload
 */
function install(preload) {
  const startDrain = hookShutdown(preload);
  let isFound = false;
  /** @type {Startups | AgentLink | undefined} */
  let reporter;
  onWorkerClass(methods => {
    if (reporter instanceof Startups) return hookTicks(methods, reporter);
    // A script in the app's container may have workers too. It has none of Vona's two global variables.
    if (!isFound && !('__bootstrapOptions__' in globalThis)) return undefined;
    // Vona creates its first worker in a startup, so it is too late to watch those.
    giveUp(['startups', 'tenants', 'ticks', 'lost schedules'], isFound ? 'its start is not announced' : 'it has no global __app__');
    if (!isFound) giveUp(['Redis settings'], 'it has no global __app__');
    reporter = reporter || new AgentLink(() => ({ started: true, ...reportMissing() }));
    return undefined;
  });
  /** @param {any} app */
  function set(app) {
    Object.defineProperty(globalThis, '__app__', { value: app, writable: true, enumerable: true });
    isFound = true;
    const drain = startDrain();
    attempt('Redis settings', () => {
      wrap(app.options, 'config', async load => {
        const files = await load();
        return read ? { default: [...files.default, read] } : files;
      });
      /** @type {(() => object) | undefined} */
      const read = attempt('Redis settings', () => preload.configure(/** @type {any} */ (globalThis).__bootstrapOptions__.env));
    });
    attempt('startups', () => wrap(app.util, 'monkeyModule', (proceed, args) => {
      const startups = args.includes('appStart') && attempt('startups', () => watch(app));
      if (startups) {
        reporter = startups;
        drain.holds = queue => startups.holds(queue);
      }
      return proceed();
    }));
  }
  Object.defineProperty(globalThis, '__app__', { configurable: true, get: () => undefined, set });
}

module.exports = { install };
