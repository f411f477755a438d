// Gives a Vona app its configuration: in the variables that its build declares, or merged into its own.
// @ts-nocheck
'use strict';

const { ENV, StartupError, isObject, merge, orExit, readFor, userConfig } = require('./boot-files.cjs');
const { patch } = require('./hooks.cjs');
const { DEMOTED, readRoles, toRedisOptions } = require('./redis-options.cjs');

/** Variables that each Vona app declares in its build. */
const VONA_ENV = ['REDIS_DEFAULT_HOST', 'REDIS_DEFAULT_PORT', 'REDIS_DEFAULT_PASSWORD', 'REDIS_DEFAULT_DB'];

/** Variable with the whole configuration. Vona apps with `configMerge` declare it, and merge it in config.ts. */
const VONA_CONFIG = 'CABLOY_APP_CONFIG';

/**
 * Value of REDIS_DEFAULT_HOST for apps with `configMerge`. If such an app does not merge its configuration after all,
 * it finds no Redis server, instead of the wrong one.
 */
const NOT_MERGED = 'cabloy-app-config-is-not-merged.invalid';

/** Values that the pod has. The resource replaces them. */
const OWN_ENV = Object.fromEntries(VONA_ENV.concat(VONA_CONFIG).map(key => [key, ENV[key]]));

/** Values that `process.env` shows while the app's configuration runs with other settings than the resource's. */
let substitutes;

/** Roles whose fixed prefix consists of the role and the app. That of the others is empty. */
const VONA_PREFIXED = ['default', 'cache', 'io', 'summer', 'model', 'worker'];

/** Returns the prefix with which releases up to 0.4.0 have stored the keys of a role with sentinels. */
const fixedPrefix = (boot, name) => (VONA_PREFIXED.includes(name) ? `${name}_${boot.app}:` : undefined);

/** Returns {env, server}: values for the variables that the app declares, and the Redis server in REDIS_DEFAULT_*. */
function vonaEnv(boot) {
  const name = ENV.APP_NAME;
  if (name && name !== boot.app) {
    throw new StartupError('environment variable APP_NAME', `is "${name}", but the configuration is for the app "${boot.app}"`,
      'delete the CabloyCluster and apply it again with the right spec.app.name');
  }
  if (!boot.configMerge) return vonaDefault(boot);
  const env = { [VONA_CONFIG]: JSON.stringify(vonaConfig(boot)) };
  // Without role `default`, clients without a role use the server in the image.
  if (boot.roles.includes('default')) env.REDIS_DEFAULT_HOST = NOT_MERGED;
  return { env };
}

const notDeclared = () => new StartupError(`environment variable ${VONA_CONFIG}`, "is not declared in the app's build",
  'declare it in env/.env and merge it in config.ts (docs/guides/app-configuration.md), or take spec.app.configMerge out of the CabloyCluster');

/** Returns the variables for an app that has one connection for all roles, and the server of that connection. */
function vonaDefault(boot) {
  const remedy = 'let all roles share one connection of host, port, password and db in the CabloyCluster, for Vona can be told no more, or set spec.app.configMerge';
  const fields = ['host', 'port', 'password', 'db', 'tls'];
  const roles = readRoles(boot, new Set());
  let base;
  for (const role of ['default'].concat(boot.roles)) {
    if (!roles.has(role)) continue;
    const { file, client, masters } = roles.get(role);
    if (masters && masters.length > 1) throw new StartupError(file, 'has several masters', remedy);
    const spec = client || masters[0];
    const unknown = Object.keys(spec).find(key => !fields.includes(key));
    if (unknown) throw new StartupError(file, `${unknown} cannot be said in REDIS_DEFAULT_*`, remedy);
    // The empty password replaces the one in the build. ioredis then sends no AUTH.
    const values = [spec.host, spec.port, spec.password || '', spec.db || 0, JSON.stringify(spec.tls)].map(String);
    if (!base) base = { file, values, server: toRedisOptions(spec) };
    const differs = values.findIndex((value, i) => value !== base.values[i]);
    if (differs >= 0) throw new StartupError(file, `${fields[differs]} differs from that in ${base.file}`, remedy);
  }
  const env = {};
  if (!base) return { env };
  VONA_ENV.forEach((key, i) => { env[key] = base.values[i]; });
  return { env, server: base.server };
}

/** Encrypts connections to a server, because REDIS_DEFAULT_* cannot tell the app to use TLS. */
function encrypt({ host, port, tls }) {
  patch('Redis settings', () => require('net'), 'createConnection', (createConnection, [options]) => {
    const isServer = isObject(options) && options.host === host && Number(options.port) === port;
    return isServer ? require('tls').connect(Object.assign({}, options, tls)) : createConnection();
  });
  require('module').syncBuiltinESMExports();
}

/** Returns the configuration that config.ts merges into its own. */
function vonaConfig(boot) {
  const config = userConfig(boot, VONA_CONFIG, new Set());
  const roles = readRoles(boot, new Set());
  const clients = {};
  for (const [name, { file, client, masters }] of roles) {
    // Vona's locks use only the first master. Its redlock does not release the masters after a failed attempt. With
    // several masters, one of them dead, processes that want the same lock would block each other.
    // The app's config.ts turns `reconnectOn` into a function.
    clients[name] = toRedisOptions(client || masters[0], { reconnectOn: DEMOTED });
    const isFixed = boot.fixedPrefixes.includes(name);
    if (isFixed) clients[name] = Object.assign({ keyPrefix: fixedPrefix(boot, name) }, clients[name]);
    if (clients[name].sentinels) {
      // With sentinels, a-redis ignores `base`, and passes `keyPrefix: true` on. clients.cjs then uses this prefix.
      const cabloyPrefix = isFixed ? undefined : `${name}_${boot.app}:`;
      clients[name] = Object.assign({ maxRetriesPerRequest: null, enableReadyCheck: false, cabloyPrefix }, clients[name]);
    }
    if (masters) {
      const { db } = clients[name];
      if (db > 15) throw new StartupError(file, "[0].db is more than 15, and Vona's locks know no more", 'write a lower db for redis.roles.redlock in the CabloyCluster');
      // Vona takes the database of its locks from here, not from the connection.
      merge(config, { modules: { 'a-redlock': { base: { clients: [name], options: { db } } } } });
    }
  }
  if (roles.size > 0) merge(config, { redis: { clients } });
  // These settings apply to clients that only the image defines.
  if (clients.default) merge(config, { redis: { base: Object.assign({}, clients.default, { keyPrefix: undefined }) } });
  if (boot.borrowing) merge(config, require('./switchover.cjs').vonaMarks(boot));
  for (const native of boot.takesOver) {
    merge(config, { onions: { schedule: { [native.replace('.', ':')]: { enable: false } } } });
  }
  return config;
}

/** Returns what the variables of an app with one connection cannot say: the names and the fixed prefixes of its clients. */
function clientSettings(boot) {
  const config = boot.borrowing ? require('./switchover.cjs').vonaMarks(boot) : {};
  for (const name of boot.fixedPrefixes) {
    merge(config, { redis: { clients: { [name]: { keyPrefix: fixedPrefix(boot, name) } } } });
  }
  return config;
}

/**
 * Adds the variables of `read` to the prototype of `process.env`, and calls `read` at first use. Enumeration skips these
 * variables, so child processes do not inherit them. Each child process loads this script itself. A variable of the
 * container hides the added one. Returns a reader of the added variables.
 */
function provideEnv(keys, read, checkDeclared, isMerged) {
  const requested = new Set();
  let values;
  const valueOf = key => {
    if (!values) {
      const { env = {}, server } = orExit(read) || {};
      values = env;
      if (server && server.tls) encrypt(server);
    }
    return values[key];
  };
  const recordRequest = key => {
    // Vona reads all variables that its build declares at once.
    if (checkDeclared && requested.size === 0 && valueOf(VONA_CONFIG) !== undefined) {
      process.nextTick(() => orExit(() => { if (!requested.has(VONA_CONFIG) && !isMerged()) throw notDeclared(); }));
    }
    requested.add(key);
  };
  const provided = Object.create(Object.getPrototypeOf(ENV));
  for (const key of keys) {
    const get = () => {
      recordRequest(key);
      return substitutes ? substitutes[key] : valueOf(key);
    };
    Object.defineProperty(provided, key, { get });
  }
  Object.setPrototypeOf(ENV, provided);
  return valueOf;
}

/** Hooks a process that may load Vona. The app itself checks its configuration at once. */
function install(boot, app) {
  const readVona = readFor('vona');
  const readEnv = () => {
    const now = readVona();
    return now && vonaEnv(now);
  };
  if (app) orExit(readEnv);

  const hasOwnConfig = ENV[VONA_CONFIG] !== undefined;
  let merged = false;
  let valueOf = () => undefined;
  if (!boot || boot.configMerge) {
    valueOf = provideEnv(VONA_ENV.concat(VONA_CONFIG), readEnv, app && !hasOwnConfig, () => merged);
  } else if (boot.roles.length > 0) {
    // The resource replaces these four, and no reader must get the host of one with the password of the other.
    VONA_ENV.forEach(key => delete ENV[key]);
    valueOf = provideEnv(VONA_ENV, readEnv, false);
  }
  if (!boot) return;

  const configure = (built, env) => {
    // Vona has read the variables of the container, which workers must inherit as they are.
    for (const key of VONA_ENV.concat(VONA_CONFIG)) {
      if (key in built && valueOf(key) !== undefined) env[key] = valueOf(key);
    }
    merged = boot.configMerge && (hasOwnConfig || !(VONA_CONFIG in built));
    const pick = read => Object.fromEntries(VONA_ENV.map(key => [key, read(key)]));
    const ownValue = key => (OWN_ENV[key] === undefined ? built[key] : OWN_ENV[key]);
    return async (parts, runFiles) => {
      const evaluate = async variables => {
        const before = Object.assign({}, env);
        substitutes = Object.assign({ [VONA_CONFIG]: ownValue(VONA_CONFIG) }, variables);
        for (const key of Object.keys(substitutes)) if (key in built) env[key] = substitutes[key];
        try {
          return await runFiles();
        } finally {
          substitutes = undefined;
          Object.assign(env, before);
        }
      };
      const hasMerged = boot.configMerge && VONA_CONFIG in built;
      const sources = { parts, used: pick(key => env[key]), own: pick(ownValue), evaluate, hasMerged };
      const placed = await require('./vona-clients.cjs').placeClients(boot, sources).catch(error => orExit(() => { throw error; }));
      let config = {};
      if (merged) config = orExit(() => vonaConfig(boot));
      else if (!boot.configMerge) config = clientSettings(boot);
      // Locks that stay on their server keep their database too.
      if (merged && placed.keepsLocks) delete config.modules['a-redlock'].base.options;
      return merge(config, placed.config);
    };
  };
  require('./vona.cjs').install(configure, app);
}

module.exports = { install };
