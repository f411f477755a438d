// Gives a CabloyJS 4 app its configuration, through the loader of egg-core.
// @ts-nocheck
'use strict';

const path = require('path');
const { ENV, StartupError, expectObject, merge, orExit, readFor, readJson, userConfig } = require('./boot-files.cjs');
const { attempt, onWorkerClass } = require('./hooks.cjs');
const { FAIL_FAST, readRoles, toRedisOptions } = require('./redis-options.cjs');

/** `require('module')` would also load the loader of ES modules, in each process of the container. */
const Module = module.constructor;

/** First version of egg-core that reads EGG_APP_CONFIG. */
const EGG_CORE_MIN = [4, 19];

/** Configuration of the app, once egg has loaded it. */
let loadedConfig;

/** Returns the options that egg-redis gives to each client of the app's configuration. */
function configuredClients() {
  const redis = (loadedConfig && loadedConfig.redis) || {};
  return Object.values(redis.clients || {}).map(client => Object.assign({}, redis.default, client));
}

/** Returns what is merged into the app's own configuration: {config, clients, locks, secrets, boot}. */
function eggConfig(boot) {
  const secrets = new Set();
  const config = userConfig(boot, 'EGG_APP_CONFIG', secrets);
  const roles = readRoles(boot, secrets);
  const clients = {};
  let locks = [];
  for (const [role, { file, client, masters }] of roles) {
    if (client) {
      clients[role] = toRedisOptions(client);
      continue;
    }
    const names = masters.map((_, i) => (i === 0 ? 'redlock' : `redlock${i + 1}`));
    const taken = names.slice(1).find(name => roles.has(name));
    if (taken) throw new StartupError(file, `its masters need the client ${taken}, which is a role too`, 'rename that role in the CabloyCluster');
    masters.forEach((master, i) => { clients[names[i]] = toRedisOptions(master, masters.length > 1 ? FAIL_FAST : {}); });
    locks = names;
  }
  for (const name of boot.borrowing ? Object.keys(clients) : []) clients[name].cabloyClient = name;
  for (const [module, name] of boot.takesOver.map(native => native.split('.'))) {
    // CabloyJS does not start with a schedule that has no bean, and the app may not have this schedule.
    merge(config, { modules: { [module]: { schedules: { [name]: { disable: true, bean: name } } } } });
  }
  return { config, clients, locks, secrets, boot };
}

/** Checks the app's name, which CabloyJS reads from package.json. */
function checkEggName(boot) {
  const file = path.join(process.cwd(), 'package.json');
  const remedy = `start the app from the project's root, or delete the CabloyCluster ` +
    'and apply it again with the right spec.app.name';
  const { name } = expectObject(readJson(file, remedy), file, remedy);
  if (name !== boot.app) {
    throw new StartupError(file, `name is ${JSON.stringify(name)}, but the configuration is for the app "${boot.app}"`, remedy);
  }
}

const tooOld = (where, version) => new StartupError(where, `egg-core ${version} ignores EGG_APP_CONFIG`,
  `update egg-core to ${EGG_CORE_MIN.join('.')}.0 or later (renew the lock file and rebuild the image)`);

/** Checks the version of egg-core. If it is not found here, the hook in egg-core checks it later. */
function checkEggCore() {
  let dir = process.cwd();
  const follow = name => {
    try {
      const file = require.resolve(`${name}/package.json`, { paths: [dir] });
      dir = path.dirname(file);
      return file;
    } catch (_) {
      return undefined;
    }
  };
  follow('egg-born-backend');
  follow('@zhennann/egg') || follow('egg');
  const file = follow('egg-core');
  if (!file) return;
  const version = String(readJson(file, 'install the app again').version);
  const [major, minor] = version.split('.').map(Number);
  if (major < EGG_CORE_MIN[0] || (major === EGG_CORE_MIN[0] && minor < EGG_CORE_MIN[1])) throw tooOld(path.dirname(file), version);
}

/**
 * Passes the configuration to the loader of egg-core, in each process that loads it. The environment is not suitable
 * for this, because child processes inherit it, and /proc shows it.
 */
function hookEggCore(readBoot4, drain) {
  let hooked = false;
  const original = Module._extensions['.js'];
  Module._extensions['.js'] = function cabloyLoad(module, filename) {
    const result = original.apply(this, arguments);
    // The path inside the package identifies the file. Package managers and forks use other package names.
    if (/[\\/]lib[\\/]loader[\\/]mixin[\\/]config\.js$/.test(filename) && typeof module.exports.loadConfig === 'function') {
      hooked = true;
      hookLoader(module.exports, filename, readBoot4, drain);
    } else if (/[\\/]lib[\\/]module[\\/]startup\.js$/.test(filename) && typeof module.exports === 'function') {
      const load = module.exports;
      module.exports = function cabloyLoadStartups(loader) {
        load.apply(this, arguments);
        const boot = orExit(readBoot4);
        if (boot) require('./cabloy4.cjs').hookStartups(loader.app, boot, drain);
        if (boot && drain) attempt('startups', () => require('./cabloy4.cjs').watch(loader.app, drain, String(load)));
      };
    } else if (/egg-cluster[\\/]lib[\\/]master\.js$/.test(filename)) {
      // Kubelet limits the shutdown. A worker without work closes within egg's own time.
      if (!ENV.EGG_APP_CLOSE_TIMEOUT && !ENV.EGG_MASTER_CLOSE_TIMEOUT) ENV.EGG_APP_CLOSE_TIMEOUT = String(24 * 60 * 60 * 1000);
    } else if (/egg-cluster[\\/]lib[\\/](agent|app)_worker\.js$/.test(filename) && !hooked) {
      // This file creates the app before it returns.
      orExit(() => {
        if (readBoot4()) throw new StartupError(filename, 'the app was made without the known loader of egg-core', 'do not bundle egg-core');
      });
    }
    return result;
  };
}

function hookLoader(loader, filename, readBoot4, drain) {
  const { loadConfig, _loadConfigFromEnv: loadConfigFromEnv } = loader;
  const read = () => orExit(() => {
    const boot = readBoot4();
    if (!boot) return undefined;
    if (typeof loadConfigFromEnv !== 'function') {
      const root = path.resolve(path.dirname(filename), '../../..');
      throw tooOld(root, readJson(path.join(root, 'package.json'), 'install the app again').version);
    }
    checkEggName(boot);
    return eggConfig(boot);
  });

  let current;
  loader.loadConfig = function cabloyLoadConfig() {
    current = read();
    if (current) require('./agent.cjs').reportPreload();
    const result = loadConfig.apply(this, arguments);
    loadedConfig = this.config;
    if (current) orExit(() => applyClients(this.config, current));
    if (current && drain) require('./drain.cjs').hookClose(this.app, drain);
    current = undefined;
    return result;
  };
  if (typeof loadConfigFromEnv !== 'function') return;
  loader._loadConfigFromEnv = function cabloyLoadConfigFromEnv() {
    if (!current) return loadConfigFromEnv.apply(this, arguments);
    // egg-core reads the variable only here. No child process can start in between.
    const own = process.env.EGG_APP_CONFIG;
    process.env.EGG_APP_CONFIG = JSON.stringify(current.config);
    try {
      return loadConfigFromEnv.apply(this, arguments);
    } finally {
      if (own === undefined) delete process.env.EGG_APP_CONFIG;
      else process.env.EGG_APP_CONFIG = own;
    }
  };
}

/** Replaces the server settings of the image. */
function applyClients(config, { clients, locks, secrets, boot }) {
  if (Object.keys(clients).length > 0) require('./cabloy4-clients.cjs').placeClients(boot, config, clients, locks);
  // egg writes its configuration into the folder `run`, except for these keys.
  const ignore = config.dump && config.dump.ignore;
  if (ignore instanceof Set) secrets.forEach(key => ignore.add(key));
}

/** Hooks a process that may load CabloyJS 4. The app itself checks its configuration at once. */
function install(boot, app) {
  const readCabloy4 = readFor('cabloy4');
  const config = app && orExit(readCabloy4);
  if (config) {
    orExit(() => {
      checkEggName(config);
      checkEggCore();
      eggConfig(config);
    });
  }
  const worker = /egg-cluster[\\/]lib[\\/]app_worker\.js$/.test(process.argv[1]);
  let drain;
  if (worker) {
    const { Drain, hookQueues, workerName } = require('./drain.cjs');
    drain = new Drain(workerName());
    onWorkerClass('jobs at shutdown', methods => {
      hookQueues(methods, drain);
      // A module can create a worker while egg loads it. The startups follow in the same turn of the event loop.
      setImmediate(() => drain.startups || require('./cabloy4.cjs').reportUnknownLoader());
    });
  }
  hookEggCore(readCabloy4, drain);
}

module.exports = { configuredClients, install };
