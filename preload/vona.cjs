// Finds the app of Vona in a process. Its build is a bundle without files to hook, but Vona stores its app in a global
// variable. Each process of the container loads this file, so it loads the others only when it needs them.
'use strict';

const { attempt, giveUp, log, onWorkerClass, patch } = require('./hooks.cjs');

/** @typedef {InstanceType<typeof import('./drain.cjs').Drain>} Drain */
/** @typedef {import('./startups.cjs').Startups} Startups */

/**
 * @callback Configure Corrects the variables that Vona has read.
 * @param {Record<string, string>} built Variables of the build.
 * @param {Record<string, string>} env Variables of the app.
 * @returns {Complete}
 */

/**
 * @callback Complete
 * @param {any[]} parts What the app's files of configuration have returned.
 * @param {() => Promise<any[]>} runFiles Runs them again.
 * @returns {Promise<object>} The configuration to merge after them.
 */

/**
 * Vona calls each file of the configuration in order, and then merges their results.
 * @param {((...args: any[]) => any)[]} files
 * @param {Complete} complete
 */
function withLastFile(files, complete) {
  /** @type {any[]} */
  const results = [];
  const recording = files.map(
    (file, index) =>
      (/** @type {any[]} */ ...args) =>
        (results[index] = file(...args)),
  );
  const last = async (/** @type {any[]} */ ...args) =>
    complete(await Promise.all(results), () => Promise.all(files.map(file => file(...args))));
  return [...recording, last];
}

/** A worker thread gets no signals, and has no socket to the agent. */
const isMainThread = () => require('worker_threads').isMainThread;

/**
 * Passes a signal to the worker processes, which Vona does not do, and waits for their end.
 * @param {NodeJS.Signals} signal
 */
function stopWorkers(signal) {
  /** @type {import('cluster').Worker[]} */
  const workers = Object.values(/** @type {any} */ (require('cluster')).workers || {});
  return Promise.all(workers.map(worker => new Promise(resolve => worker.once('exit', resolve).process.kill(signal))));
}

/** @type {(event: any, drain: Drain) => boolean} Outside a shutdown, the app may use the other signals for anything. */
function isStopSignal(event, drain) {
  if (event === 'SIGINT' || event === 'SIGTERM') return true;
  return drain.draining && require('./stop-signals.cjs').STOP_SIGNALS.includes(event);
}

/**
 * Lets a signal wait for the requests, jobs and startups of this process. That needs no private name of Vona or BullMQ.
 * @returns {() => Drain} Starts the drain of a process that has turned out to be the app.
 */
function hookShutdown() {
  /** @type {Drain | undefined} */
  let drain;
  function startDrain() {
    require('./stop-signals.cjs').forwardStopSignals();
    drain = drain || new (require('./drain.cjs').Drain)();
    return drain;
  }
  /** @type {Set<any>} Workers that `hookQueues` cannot keep from taking jobs. */
  const unheld = new Set();
  onWorkerClass('jobs at shutdown', methods => {
    if (!isMainThread()) return;
    require('./drain.cjs').hookQueues(methods, startDrain());
    if ('_getNextJob' in methods) return;
    giveUp(['held jobs'], 'BullMQ has no method _getNextJob');
    patch(
      'jobs at shutdown',
      () => methods,
      'run',
      (run, _, worker) => {
        unheld.add(worker);
        return run();
      },
    );
  });
  // Vona ends the process five seconds after a signal. Node.js binds `emit` when the first listener is added.
  patch(
    'jobs at shutdown',
    () => process,
    'emit',
    (emit, [event]) => {
      if (!drain || !isStopSignal(event, drain)) return emit();
      const paused = [...unheld].map(worker =>
        worker.pause().catch((/** @type {Error} */ error) => log(`warning: a worker cannot pause: ${error}`)),
      );
      Promise.all([drain.end(), stopWorkers(event), ...paused]).then(emit);
      return true;
    },
  );
  return startDrain;
}

/**
 * Adds the resource's configuration to that of the app.
 * @param {any} app
 * @param {Configure} configure
 */
function hookConfig(app, configure) {
  /** @type {Complete | undefined} */
  let complete;
  const canMerge = patch(
    'Redis settings',
    () => app.options,
    'config',
    async load => {
      const files = await load();
      return complete ? { default: withLastFile(files.default, complete) } : files;
    },
  );
  if (!canMerge) return;
  const built = /** @type {any} */ (globalThis).__bootstrapOptions__.env;
  complete = attempt('Redis settings', () => configure(built, app.options.env));
}

/**
 * Hooks the app of this process as soon as Vona creates it. Each part works without the others.
 * @param {Configure} configure
 * @param {boolean} isApp Whether the name of the main script shows that this process is the app.
 */
function install(configure, isApp) {
  const startDrain = hookShutdown();
  if (isApp) {
    require('./agent.cjs').reportPreload();
    startDrain();
  }
  let isFound = false;
  /** @type {Startups | undefined} */
  let startups;
  onWorkerClass('ticks', methods => {
    if (startups) return require('./workers.cjs').hookTicks(methods, startups);
    // A script in the app's container may have workers too. It has none of Vona's two global variables.
    if (!isMainThread() || (!isFound && !('__bootstrapOptions__' in globalThis))) return undefined;
    // Vona creates its first worker in a startup, so it is too late to watch those.
    const name = isFound ? 'appStart' : '__app__';
    require('./agent.cjs').reportUnwatched(require('./private-names.cjs').VONA[name].loses, `${name} is missing`);
    return undefined;
  });
  /** @param {any} app */
  function set(app) {
    Object.defineProperty(globalThis, '__app__', { value: app, writable: true, enumerable: true });
    isFound = true;
    require('./agent.cjs').reportPreload();
    const { VONA, checkNames } = require('./private-names.cjs');
    if (checkNames(VONA, 'creation', app)) hookConfig(app, configure);
    if (!isMainThread()) return;

    const drain = startDrain();
    let isUp = false;
    /** @type {(result: unknown) => unknown} */
    const markUp = result => {
      isUp = true;
      return result;
    };
    patch(
      'startups',
      () => app.util,
      'monkeyModule',
      (runHook, args) => {
        if (args.includes('appStart')) {
          startups = attempt('startups', () => require('./vona-app.cjs').watch(app, () => isUp));
          drain.startups = startups;
        }
        // The hook `appStarted` begins as soon as `appReady` has ended.
        if (args.includes('appStarted')) isUp = true;
        const running = runHook();
        return args.includes('appReady') ? Promise.resolve(running).then(markUp) : running;
      },
    );
  }
  Object.defineProperty(globalThis, '__app__', { configurable: true, get: () => undefined, set });
}

/** @returns {any[]} The options that each client of the app's configuration gets at its first use. */
function configuredClients() {
  const app = /** @type {any} */ (globalThis).__app__;
  if (!app || !app.config) return [];
  const { base, clients } = app.config.redis;
  const suffix = ['test', 'dev'].includes((app.configMeta || app.config.meta).mode) ? '_local' : '';
  return Object.keys(clients)
    .filter(name => clients[name] && !clients[name].nodes)
    .map(name => {
      const client = clients[name];
      if (client.sentinels) return { ...client };
      const keyPrefix = client.keyPrefix === true ? `${name}_${app.name}${suffix}:` : client.keyPrefix;
      return { ...base, ...client, keyPrefix };
    });
}

module.exports = { configuredClients, install };
