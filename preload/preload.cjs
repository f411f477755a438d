// Gives a CabloyJS 4 or Vona app its configuration at startup. The operator stores this file in the boot ConfigMap, and
// NODE_OPTIONS="--require …/preload.cjs" loads it in each Node.js process of the container. docs/preload.md describes
// the result. The script has no dependencies, works with Node.js 12 and later, and writes no files.
//
// Sections: read and check the files, build the configuration, CabloyJS 4, Vona, worker processes (shutdown), start.
'use strict';

const fs = require('fs');
const Module = require('module');
const net = require('net');
const path = require('path');
const { isMainThread } = require('worker_threads');

/** Exit code for an invalid configuration (EX_CONFIG of sysexits.h). */
const EX_CONFIG = 78;

/** First version of egg-core that reads EGG_APP_CONFIG. */
const EGG_CORE_MIN = [4, 19];

/** Variables that each Vona app declares in its build. */
const VONA_ENV = ['REDIS_DEFAULT_HOST', 'REDIS_DEFAULT_PORT', 'REDIS_DEFAULT_PASSWORD', 'REDIS_DEFAULT_DB'];

/** Variable with the whole configuration. Vona apps with `configMerge` declare it, and merge it in config.ts. */
const VONA_CONFIG = 'CABLOY_APP_CONFIG';

/**
 * Value of REDIS_DEFAULT_HOST for apps with `configMerge`. If such an app does not merge its configuration after all,
 * it finds no Redis server, instead of the wrong one.
 */
const NOT_MERGED = 'cabloy-app-config-is-not-merged.invalid';

/** Clients of Vona whose key prefix consists of the client and the app. */
const VONA_PREFIXED = ['default', 'cache', 'io', 'summer', 'model', 'worker'];

/** The real environment. `process.env` may become a proxy with more variables. */
const ENV = process.env;

/**
 * Default of each option that determines the server, the user and the encryption. Frameworks merge deeply, so a missing
 * option could keep the value of the image. egg-redis rejects an undefined password. ioredis ignores null, except for
 * `role`, which it compares with the role that a server behind a sentinel reports, and for `family`, whose default in
 * ioredis 4 finds no IPv6 address.
 */
const CLIENT = {
  host: null, port: null, path: null, username: null, password: null, db: 0, tls: null, Connector: null,
  sentinels: null, name: null, role: 'master', preferredSlaves: null, natMap: null,
  sentinelUsername: null, sentinelPassword: null, sentinelTLS: null, enableTLSForSentinelMode: false,
  cluster: false, nodes: null, redisOptions: null, readOnly: false, family: 0, failoverDetector: false,
};

/** Default of each TLS option. Otherwise an image could switch off the check of the certificate. */
const TLS = { ca: null, cert: null, key: null, rejectUnauthorized: true };

/** Port of a Redis server, unless a Secret names another one. */
const DEFAULT_PORT = 6379;

/** Error of a master that has become a replica. Such a server keeps its connections, so the client must reconnect. */
const DEMOTED = 'READONLY';

/** Maximum duration of a failover, in milliseconds. */
const FAILOVER = 60000;

/**
 * Options for clients of several independent masters. CabloyJS' redlock waits until each master answers or fails, and
 * its clients never fail by default. So a single dead master would block all locks. With `weakDependent`, egg-redis
 * does not wait for the connection at startup.
 */
const FAIL_FAST = {
  maxRetriesPerRequest: 0, enableOfflineQueue: false, commandTimeout: 500, connectTimeout: 500, weakDependent: true,
};

/** File that exists while the pod shuts down. The agent creates it long before the app gets SIGTERM. */
const DRAINING = path.join(ENV.CABLOY_STATE_DIR || '/etc/cabloy/state', 'draining');

/** Interval at which processes check for that file. A machine has too few file watches for all its pods. */
const DRAIN_POLL_MS = 250;

/** Timeout for a worker of BullMQ that waits for a job. Redis normally answers after 5 seconds. */
const BLOCKING_POP_TIMEOUT_MS = 10000;

/** Time that egg gives its workers to close. */
const CLOSE_TIMEOUT_MS = 5000;

/**
 * Reason why the app must not start: the place, the problem and the fix. Contains no values, because they may be
 * secret.
 */
class StartupError extends Error {
  constructor(where, what, remedy) {
    super(`cabloy: start refused: ${where}: ${what}; ${remedy}`);
  }
}

/** Calls `f`. Ends the process if it throws a StartupError. */
function orExit(f) {
  try {
    return f();
  } catch (error) {
    if (!(error instanceof StartupError)) throw error;
    try {
      // process.stderr is asynchronous in worker threads, and would lose the message.
      fs.writeSync(2, `${error.message}\n`);
    } catch (_) { /* Standard error is closed. */ }
    return process.exit(EX_CONFIG);
  }
}

/** Returns the adapter for a framework. A copy of this script alone works without it. */
function adapter(framework) {
  const file = path.join(__dirname, `${framework}.cjs`);
  return fs.existsSync(file) ? require(file) : undefined;
}

// ---- Reading ----

const SEE_STATUS = 'see the conditions of the CabloyCluster (kubectl describe cabloycluster)';

const isObject = value => value !== null && typeof value === 'object' && !Array.isArray(value);

function readText(file, remedy) {
  try {
    return fs.readFileSync(file, 'utf8').replace(/^\uFEFF/, '');
  } catch (error) {
    throw new StartupError(file, error.code === 'ENOENT' ? 'is missing' : `cannot be read (${error.code})`, remedy);
  }
}

/** Parses JSON. The error has no text of the parser, which could contain passwords. */
function parseJson(text, where, remedy) {
  try {
    return JSON.parse(text);
  } catch (error) {
    const found = /position (\d+)/.exec(error.message);
    let at = '';
    if (found) {
      const before = text.slice(0, Number(found[1])).split('\n');
      at = ` (line ${before.length}, column ${before[before.length - 1].length + 1})`;
    }
    throw new StartupError(where, `is not valid JSON${at}`, remedy);
  }
}

const readJson = (file, remedy) => parseJson(readText(file, remedy), file, remedy);

function expectObject(value, where, remedy) {
  if (!isObject(value)) throw new StartupError(where, 'is not a JSON object', remedy);
  return value;
}

/**
 * Returns a copy of `value` with the trimmed text of the file for each {"$file": path}. Adds their keys to `secrets`.
 */
function resolveFileRefs(value, where, secrets, field = '', key = '') {
  if (Array.isArray(value)) return value.map((item, i) => resolveFileRefs(item, where, secrets, `${field}[${i}]`, key));
  if (!isObject(value)) return value;
  if ('$file' in value) {
    const file = value.$file;
    if (typeof file !== 'string' || !path.isAbsolute(file) || Object.keys(value).length !== 1) {
      throw new StartupError(where, `${field || 'the top'}: $file must be an absolute path, and alone in its object`, 'correct it');
    }
    const remedy = `create the Secret's key that ${field || 'the top'} of ${where} asks for, or name another one in the CabloyCluster`;
    const text = readText(file, remedy).trim();
    if (text === '') throw new StartupError(file, 'is empty', remedy);
    secrets.add(key);
    return text;
  }
  const copy = {};
  for (const name of Object.keys(value)) {
    if (name !== '__proto__') copy[name] = resolveFileRefs(value[name], where, secrets, field ? `${field}.${name}` : name, name);
  }
  return copy;
}

/** Merges configurations as egg does: objects deeply. Everything else is replaced, also arrays. */
function merge(target, source) {
  for (const key of Object.keys(source)) {
    target[key] = isObject(target[key]) && isObject(source[key]) ? merge(target[key], source[key]) : source[key];
  }
  return target;
}

function readBoot() {
  const dir = ENV.CABLOY_BOOT_DIR || __dirname;
  const file = path.join(dir, 'boot.json');
  const boot = expectObject(readJson(file, SEE_STATUS), file, SEE_STATUS);
  const strings = list => Array.isArray(list) && list.every(item => typeof item === 'string' && item !== '');
  const refuse = (field, what) => {
    throw new StartupError(file, `${field} ${what}`, SEE_STATUS);
  };
  if (boot.format > 2) refuse('format', `is ${boot.format}: a newer version wrote it, and this script reads up to format 2`);
  // Format 1 had other names.
  if (boot.generation !== undefined) {
    Object.assign(boot, { framework: boot.generation === 'v4' ? 'cabloy4' : boot.generation, configMerge: boot.mergesConfig });
  }
  if (!strings([boot.app])) refuse('app', 'is not a name');
  if (!['cabloy4', 'vona', 'generic'].includes(boot.framework)) refuse('framework', 'is none of cabloy4, vona, generic');
  if (!strings(boot.roles)) refuse('roles', 'is not a list of names');
  if (boot.configFrom !== undefined && !strings(boot.configFrom)) refuse('configFrom', 'is not a list of folders');
  for (const field of ['configMerge', 'guardsStartups']) {
    if (boot[field] !== undefined && typeof boot[field] !== 'boolean') refuse(field, 'is neither true nor false');
  }
  if (boot.takesOver !== undefined && !strings(boot.takesOver)) refuse('takesOver', 'is not a list of schedules');
  const { app, framework, roles, configFrom = [], configMerge = false, guardsStartups = false, takesOver = [] } = boot;
  const assumesDatabase = boot.assumesDatabase === true;
  const { defaultRole, borrowing } = boot;
  return { dir, app, framework, roles, configFrom, configMerge, guardsStartups, takesOver, assumesDatabase, defaultRole, borrowing };
}

/**
 * Completes the address of a client if it comes from a Secret. There, the port is a text, and the host can be a URL. Other
 * fields of the client take precedence over the parts of the URL.
 */
function completeAddress(client, file, secrets) {
  if (!isObject(client) || client.sentinels) return client;
  const { host, port = DEFAULT_PORT } = client;
  if (!/:\/\//.test(host)) return Object.assign({}, client, { port: Number(port) });
  const parts = parseUrl(host);
  if (!parts) throw new StartupError(file, 'the URL in the Secret is invalid', 'write redis://user:password@host:port, or rediss:// for TLS; write % as %25, and a database as /3');
  secrets.add('password');
  const own = Object.assign({}, client, { host: parts.host, db: client.db || parts.db });
  if (client.port) own.port = Number(port);
  // ioredis would use `?db=3`. No release has, so the app's data is not there.
  const ignored = Number(new URL(host).searchParams.get('db') || own.db);
  if (ignored !== own.db) {
    process.stderr.write(`cabloy: warning: ${file}: ?db=${ignored} in the Secret's URL has no effect, and database ${own.db} `
      + `is used; remove it, or write db: ${ignored} in the CabloyCluster\n`);
  }
  return Object.assign(parts, own);
}

/** Returns the parts of a Redis URL as options of ioredis. */
function parseUrl(text) {
  // As in the agent, a % that begins no code stands for itself.
  const decode = part => decodeURIComponent(part.replace(/%(?![0-9a-f]{2})/gi, '%25'));
  try {
    const url = new URL(text);
    const [, tls] = /^(?:redis|valkey)(s?):$/.exec(url.protocol);
    const parts = { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || DEFAULT_PORT), db: Number(url.pathname.slice(1)) };
    // A password without a user is that of the user `default`.
    if (url.username && url.username !== 'default') parts.username = decode(url.username);
    if (url.password) parts.password = decode(url.password);
    if (tls) parts.tls = {};
    return parts;
  } catch (_) {
    return undefined;
  }
}

/** Returns the files of the roles, with secrets filled in: name → {file, client}, or {file, masters} for redlock. */
function readRoles(boot, secrets) {
  const roles = new Map();
  for (const role of boot.roles) {
    const file = path.join(boot.dir, `${role}.json`);
    const value = resolveFileRefs(readJson(file, SEE_STATUS), file, secrets);
    if (role === 'redlock') {
      if (!Array.isArray(value) || value.length === 0) throw new StartupError(file, 'is not a list of masters', SEE_STATUS);
      const masters = value.map(master => completeAddress(master, file, secrets));
      masters.forEach((master, i) => checkClient(master, file, `[${i}]`));
      roles.set(role, { file, masters });
    } else {
      const client = completeAddress(value, file, secrets);
      checkClient(client, file, '');
      roles.set(role, { file, client });
    }
  }
  return roles;
}

/** Checks the address of a role's server, and the types of its other fields. */
function checkClient(client, file, prefix) {
  const refuse = (field, what) => {
    throw new StartupError(file, `${[prefix, field].filter(Boolean).join('.') || 'the file'} ${what}`, SEE_STATUS);
  };
  if (!isObject(client)) refuse('', 'is not a JSON object');
  const checkAddress = (address, field) => {
    if (!isObject(address) || typeof address.host !== 'string' || /^$|[\s,;=@]/.test(address.host)) refuse(`${field}host`, 'is not a host name');
    if (!Number.isInteger(address.port) || address.port < 1 || address.port > 65535) refuse(`${field}port`, 'is not a port number');
  };
  if (client.sentinels) {
    if (!Array.isArray(client.sentinels) || client.sentinels.length === 0) refuse('sentinels', 'is not a list of servers');
    client.sentinels.forEach((address, i) => checkAddress(address, `sentinels[${i}].`));
    if (typeof client.name !== 'string' || client.name === '') refuse('name', "is not a master's name");
  } else {
    checkAddress(client, '');
  }
  if (client.db !== undefined && !(Number.isInteger(client.db) && client.db >= 0)) refuse('db', 'is not the number of a database');
  for (const field of ['username', 'password', 'keyPrefix', 'sentinelUsername', 'sentinelPassword']) {
    if (client[field] !== undefined && typeof client[field] !== 'string') refuse(field, 'is not a text');
  }
}

// ---- Configuration of the app ----

/** Returns the user's configuration: the variable in the pod template, and over it the files of `configFrom`. */
function userConfig(boot, variable, secrets) {
  const config = {};
  const add = (value, where, remedy) => merge(config, resolveFileRefs(expectObject(value, where, remedy), where, secrets));
  if (ENV[variable]) {
    const where = `environment variable ${variable}`;
    const remedy = 'correct it in the pod template';
    add(parseJson(ENV[variable], where, remedy), where, remedy);
  }
  for (const folder of boot.configFrom) {
    const remedy = 'create the Secret that spec.app.configFrom names, with a JSON object under each of its keys';
    for (const file of regularFiles(folder, remedy)) add(readJson(file, remedy), file, remedy);
  }
  return config;
}

/** Returns the ioredis options of a client. They replace everything that the image says about the server. */
function toRedisOptions(spec, extra) {
  const client = Object.assign({}, CLIENT, extra, spec);
  if (client.tls) {
    // Node.js does not send the host as server name by itself, and some services select the server by that name.
    const servername = client.host && !net.isIP(client.host) ? client.host : null;
    client.tls = Object.assign({ servername }, TLS, client.tls);
  }
  if (client.sentinels) {
    // Without the detector, clients wait as long as a lost master is silent.
    Object.assign(client, { failoverDetector: true, enableTLSForSentinelMode: Boolean(client.tls), sentinelTLS: client.tls });
  }
  return client;
}

/** Returns the files of a mounted Secret, sorted by name. Entries of kubelet begin with "..". */
function regularFiles(folder, remedy) {
  let names;
  try {
    names = fs.readdirSync(folder);
  } catch (error) {
    throw new StartupError(folder, error.code === 'ENOENT' ? 'is missing' : `cannot be read (${error.code})`, remedy);
  }
  const files = names.filter(name => !name.startsWith('..')).sort().map(name => path.join(folder, name))
    .filter(file => { try { return fs.statSync(file).isFile(); } catch (_) { return false; } });
  if (files.length === 0) throw new StartupError(folder, 'has no file', remedy);
  return files;
}

/** Warns if the app gets database 0, which is the default of the resource, and its own setting names another. */
function warnOfDatabase(setting, own, given) {
  if (given !== 0 || !(Number(own) > 0)) return;
  process.stderr.write(`cabloy: warning: the app's ${setting} is ${own}, but the CabloyCluster gives it database 0; `
    + `write db: ${own} there to keep its jobs and sessions, or db: 0 if you mean that\n`);
}

// ---- CabloyJS 4 ----

/** Returns what is merged into the app's own configuration: {config, clients, secrets}. */
function eggConfig(boot) {
  const secrets = new Set();
  const config = userConfig(boot, 'EGG_APP_CONFIG', secrets);
  const roles = readRoles(boot, secrets);
  const clients = {};
  for (const [role, { file, client, masters }] of roles) {
    if (client) {
      clients[role] = toRedisOptions(client);
      continue;
    }
    const names = masters.map((_, i) => (i === 0 ? 'redlock' : `redlock${i + 1}`));
    const taken = names.slice(1).find(name => roles.has(name));
    if (taken) throw new StartupError(file, `its masters need the client ${taken}, which is a role too`, 'rename that role in the CabloyCluster');
    masters.forEach((master, i) => { clients[names[i]] = toRedisOptions(master, masters.length > 1 ? FAIL_FAST : {}); });
    merge(config, { queue: { redlock: { clients: names } } });
  }
  // `applyClients` sets the databases, after it has read those of the image.
  for (const name of Object.keys(clients)) {
    if (boot.borrowing) clients[name].cabloyClient = name;
    merge(config, { redis: { clients: { [name]: Object.assign({}, clients[name], { db: undefined }) } } });
  }
  for (const [module, name] of boot.takesOver.map(native => native.split('.'))) {
    // CabloyJS does not start with a schedule that has no bean, and the app may not have this schedule.
    merge(config, { modules: { [module]: { schedules: { [name]: { disable: true, bean: name } } } } });
  }
  return { config, clients, secrets, app: boot.app, assumesDatabase: boot.assumesDatabase, defaultRole: boot.defaultRole };
}

/** Checks the app's name, which CabloyJS reads from package.json. */
function checkEggName(boot) {
  const file = path.join(process.cwd(), 'package.json');
  const remedy = `start the app from the project's root, or make a CabloyCluster with the right spec.app.name`;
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

/** Start and end of the last failover that each client noticed, by its options. */
const failovers = new WeakMap();

/**
 * Returns whether a client of ioredis must reconnect after an error. After a failover, it also sends the command again
 * (2). A server that stays read-only is no master, so the command fails.
 */
function reconnectOnError(error) {
  if (!error.message.includes(DEMOTED)) return false;
  const now = Date.now();
  let failover = failovers.get(this);
  if (!failover || now - failover.end > FAILOVER) failover = { start: now };
  failover.end = now;
  failovers.set(this, failover);
  return now - failover.start < FAILOVER ? 2 : false;
}

/**
 * Lets each client of ioredis reconnect after a failover, unless the app has its own rule. The build of a Vona app can
 * contain ioredis, so that it has no file to hook. But each client initializes its events after it has read its options.
 */
function hookClients() {
  const EventEmitter = require('events');
  const { init } = EventEmitter;
  EventEmitter.init = function cabloyInit() {
    const options = Object.prototype.hasOwnProperty.call(this, 'options') && this.options;
    if (options && options.reconnectOnError === null) options.reconnectOnError = reconnectOnError;
    return init.apply(this, arguments);
  };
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
        if (boot) hookStartups(loader.app, boot);
        if (boot && drain && adapter('cabloy4')) adapter('cabloy4').watch(loader.app, drain);
      };
    } else if (drain && /bullmq[\\/]dist[\\/]cjs[\\/]classes[\\/]worker\.js$/.test(filename)) {
      hookQueues(module.exports.Worker, drain);
    } else if (/ioredis[\\/]built[\\/]redis[\\/]RedisOptions\.js$/.test(filename)) {
      module.exports.DEFAULT_REDIS_OPTIONS.reconnectOnError = reconnectOnError;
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
    const result = loadConfig.apply(this, arguments);
    if (current) applyClients(this.config, current);
    if (current && drain) hookClose(this.app, drain);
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
function applyClients(config, { clients, secrets, app, assumesDatabase, defaultRole }) {
  if (defaultRole && adapter('cabloy4')) adapter('cabloy4').applyDefault(config.redis, clients, defaultRole);
  for (const name of assumesDatabase ? Object.keys(clients) : []) {
    const { db = (config.redis.default || {}).db } = config.redis.clients[name];
    warnOfDatabase(`redis.clients.${name}.db`, db, clients[name].db);
  }
  // The deep merge could have kept keys of the image inside `tls` and `redisOptions`.
  for (const name of Object.keys(clients)) Object.assign(config.redis.clients[name], clients[name]);
  // An image without client auth keeps sessions in client cache. Here their keys get the prefix of CabloyJS' own
  // template.
  const auth = clients.auth && config.redis.clients.auth;
  if (auth && !auth.keyPrefix) auth.keyPrefix = `auth_${app}:`;
  // egg writes its configuration into the folder `run`, except for these keys.
  const ignore = config.dump && config.dump.ignore;
  if (ignore instanceof Set) secrets.forEach(key => ignore.add(key));
}

/**
 * Skips a startup with `debounce` only if it has succeeded. CabloyJS sets the flag `true` before the startup runs, and
 * keeps it if the startup fails or its process dies. With this hook, a successful startup replaces `true` by 1, which
 * has the same effect in CabloyJS. All of this happens under the lock that CabloyJS takes for the startup. So a process
 * that has the lock and finds `true` knows that the previous one has failed, and removes the flag.
 */
function hookStartups(app, { guardsStartups }) {
  if (!guardsStartups) return;
  const { util } = app.meta;
  const { lock } = util;
  util.lock = function cabloyLock(options) {
    const [, kind, key] = /^(startup|instanceStartup)\.(.+)$/.exec(options.resource) || [];
    const startup = app.meta.startups[key];
    if (!startup) return lock.apply(this, arguments);
    const withFlags = use => util.executeBean({
      subdomain: options.subdomain,
      beanModule: 'a-base',
      fn: ({ ctx }) => {
        const instance = kind === 'instanceStartup' ? `:${ctx.instance.id}` : '';
        return use(ctx.cache.db.module('a-base'), `startupDebounce:${key}${instance}`);
      },
    });
    const { debounce } = startup.config;
    const forMs = typeof debounce === 'number' ? debounce : app.config.queue.startup.debounce;
    const fn = async () => {
      await withFlags(async (flags, name) => {
        if (await flags.get(name) === true) await flags.remove(name);
      });
      const start = Date.now();
      const result = await options.fn();
      await withFlags(async (flags, name) => {
        const remaining = start + forMs - Date.now();
        // A forced startup has no flag.
        if (remaining > 0 && await flags.get(name) === true) await flags.set(name, 1, remaining);
      });
      return result;
    };
    return lock.call(this, Object.assign({}, options, { fn }));
  };
}

// ---- Vona ----

/** Returns {env, server}: values for the variables that the app declares, and the Redis server in REDIS_DEFAULT_*. */
function vonaEnv(boot) {
  const name = ENV.APP_NAME;
  if (name && name !== boot.app) {
    throw new StartupError('environment variable APP_NAME', `is "${name}", but the configuration is for the app "${boot.app}"`,
      'make a CabloyCluster with the right spec.app.name');
  }
  if (!boot.configMerge) return vonaDefault(boot);
  const env = { [VONA_CONFIG]: JSON.stringify(vonaConfig(boot)) };
  // Without role `default`, clients without a role use the server in the image.
  if (boot.roles.includes('default')) env.REDIS_DEFAULT_HOST = NOT_MERGED;
  return { env };
}

/** Returns the database that the pod names, or else the one that Vona's builder has written into the main script. */
function vonaDatabase() {
  try {
    return ENV.REDIS_DEFAULT_DB || /REDIS_DEFAULT_DB["']?\s*:\s*["'`](\d+)/.exec(fs.readFileSync(process.argv[1], 'latin1'))[1];
  } catch (_) {
    return undefined;
  }
}

const notDeclared = () => new StartupError(`environment variable ${VONA_CONFIG}`, "is not declared in the app's build",
  'declare it in env/.env and merge it in config.ts (docs/preload.md), or take spec.app.configMerge out of the CabloyCluster');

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
  const { createConnection } = net;
  net.createConnection = function cabloyCreateConnection(options) {
    const isServer = isObject(options) && options.host === host && Number(options.port) === port;
    return isServer ? require('tls').connect(Object.assign({}, options, tls)) : createConnection.apply(this, arguments);
  };
  Module.syncBuiltinESMExports();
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
    if (clients[name].sentinels) {
      // With sentinels, a-redis ignores `base`, and reads `keyPrefix: true` as the prefix "true".
      const keyPrefix = VONA_PREFIXED.includes(name) ? `${name}_${boot.app}:` : undefined;
      clients[name] = Object.assign({ maxRetriesPerRequest: null, enableReadyCheck: false, keyPrefix }, clients[name]);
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
  if (boot.borrowing) merge(config, adapter('switchover').vonaMarks(boot));
  for (const native of boot.takesOver) {
    merge(config, { onions: { schedule: { [native.replace('.', ':')]: { enable: false } } } });
  }
  return config;
}

/**
 * Adds the variables of `read` to `process.env`. The proxy calls `read` at first use. Enumeration skips these
 * variables, so child processes do not inherit them. Each child process loads this script itself.
 */
function hookEnv(read, checkDeclared, isMerged) {
  const hidden = new Set(VONA_ENV.concat(VONA_CONFIG));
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
  const isProvided = key => hidden.has(key) && valueOf(key) !== undefined;
  const recordRequest = key => {
    // Vona reads all variables that its build declares at once.
    if (checkDeclared && hidden.has(key) && requested.size === 0 && valueOf(VONA_CONFIG) !== undefined) {
      process.nextTick(() => orExit(() => { if (!requested.has(VONA_CONFIG) && !isMerged()) throw notDeclared(); }));
    }
    if (hidden.has(key)) requested.add(key);
  };
  process.env = new Proxy(process.env, {
    get: (env, key) => {
      recordRequest(key);
      return isProvided(key) ? valueOf(key) : env[key];
    },
    has: (env, key) => isProvided(key) || key in env,
    ownKeys: env => Reflect.ownKeys(env).filter(key => !hidden.has(key)),
    getOwnPropertyDescriptor: (env, key) => {
      if (isProvided(key)) return { value: valueOf(key), writable: true, enumerable: false, configurable: true };
      return Object.getOwnPropertyDescriptor(env, key);
    },
    // A value that the program sets replaces the provided one. Without these two traps, the real object would have to
    // define a property, which it refuses.
    set: (env, key, value) => {
      hidden.delete(key);
      env[key] = value;
      return true;
    },
    deleteProperty: (env, key) => {
      hidden.delete(key);
      return delete env[key];
    },
  });
}

// ---- Worker processes ----

/**
 * Counts the unfinished work of this process. While the pod or the process shuts down, the process starts no new work.
 */
class Drain {
  constructor() {
    this.draining = false;
    this.ending = false;
    this.responses = new Set();
    this.jobs = 0;
    this.pendingPops = 0;
    // An adapter holds further queues.
    this.holds = () => false;
    setInterval(() => this.poll(), DRAIN_POLL_MS).unref();
  }

  /** Checks whether the pod shuts down. */
  poll() {
    const before = this.draining;
    this.draining = this.ending || fs.existsSync(DRAINING);
    if (this.draining && !before) this.responses.forEach(closeAfterResponse);
  }

  /** Counts a request until its response ends. During a shutdown, the client must send its next request elsewhere. */
  request(response) {
    this.responses.add(response);
    const done = () => this.responses.delete(response);
    response.once('finish', done);
    response.once('close', done);
    if (this.draining) closeAfterResponse(response);
  }

  /** Counts work on a job (`jobs`), or a request for a job (`pendingPops`), until it ends. */
  async count(counter, work) {
    this[counter] += 1;
    try {
      return await work();
    } finally {
      this[counter] -= 1;
    }
  }

  /** Resolves when this process has finished its work. Kubelet limits the time. */
  async end() {
    this.ending = true;
    this.poll();
    const popDeadline = Date.now() + BLOCKING_POP_TIMEOUT_MS;
    // Finished work can start more, such as a job that Redis has just returned. It starts before the next check.
    do await new Promise(resolve => setTimeout(resolve, DRAIN_POLL_MS));
    while (this.responses.size > 0 || this.jobs > 0 || (this.pendingPops > 0 && Date.now() < popDeadline));
  }
}

/** Closes the connection after this response. It has no effect once the headers are sent. */
function closeAfterResponse(response) {
  response.shouldKeepAlive = false;
}

/**
 * Counts the requests of this process. Responses to the agent also have the name of the worker process, if there is
 * one. A connection reaches any of the workers, so the agent needs their names to know that each of them has answered.
 */
function hookServers(drain, name) {
  const isAgent = ({ headers, socket }) => /^cabloy-agent\//.test(headers['user-agent']) && /^(::ffff:)?127\./.test(socket.remoteAddress);
  for (const { Server } of [require('http'), require('https')]) {
    const { emit } = Server.prototype;
    Server.prototype.emit = function cabloyEmit(event, request, response) {
      if (event === 'request') {
        if (name && isAgent(request)) response.setHeader('cabloy-worker', name);
        drain.request(response);
      }
      return emit.apply(this, arguments);
    };
  }
}

/** Returns the ID of this worker process of egg, with the number of workers. */
function workerName() {
  try {
    const { workers } = JSON.parse(process.argv[2]); // egg-cluster reads its options in the same way.
    return Number.isInteger(workers) ? `${process.pid}.${Date.now()}/${workers}` : undefined;
  } catch (_) {
    return undefined; // The master of egg has not started this process.
  }
}

/**
 * Stops BullMQ's workers from taking jobs during a shutdown. Their own `pause` and `close` disconnect while Redis may
 * be returning a job, which would then stall. Instead, a request for a job that was already sent is answered within
 * seconds, and its job runs.
 */
function hookQueues(Worker, drain) {
  // The loop of BullMQ 5 calls the private method. It starts the jobs that it has only after that call has returned.
  const fetch = Worker.prototype._getNextJob ? '_getNextJob' : 'getNextJob';
  const { [fetch]: getNextJob, processJob } = Worker.prototype;
  const isHeld = worker => drain.draining || drain.holds(worker.name);
  Worker.prototype[fetch] = async function cabloyGetNextJob(token, options) {
    while (isHeld(this) && !this.closing) {
      if (options && options.block === false) return undefined;
      await new Promise(resolve => setTimeout(resolve, DRAIN_POLL_MS));
      if (fetch === '_getNextJob') return undefined;
    }
    return drain.count('pendingPops', () => getNextJob.apply(this, arguments));
  };
  Worker.prototype.processJob = function cabloyProcessJob(job, token, fetchNext = () => true, ...more) {
    // The end of a job can return the next one.
    return drain.count('jobs', () => processJob.call(this, job, token, () => !isHeld(this) && fetchNext(), ...more));
  };
}

/** Finishes the work of a worker process before it closes. egg itself would interrupt it. */
function hookClose(app, drain) {
  if (app.type !== 'application') return;
  const { close } = app;
  app.close = async function cabloyClose() {
    await drain.end();
    setTimeout(() => process.exit(1), CLOSE_TIMEOUT_MS).unref();
    return close.apply(this, arguments);
  };
}

// ---- Start ----

/**
 * Returns whether this process is the app, or starts it. Such a process checks the configuration at once. Others check
 * it when they read it, so people can still use `node` and `npm` in the container.
 */
function isApp(framework) {
  if (!isMainThread || process.argv.length < 2) return false;
  let script = process.argv[1];
  try {
    script = fs.realpathSync(script); // Files in node_modules/.bin are links.
  } catch (_) { /* The path lacks its extension, or is not a file. */ }
  const isEgg = /[\\/]start-cluster(\.js)?$/.test(script)
    || /egg-cluster[\\/]lib[\\/](agent|app)_worker\.js$/.test(script)
    || (/[\\/]egg-(born-)?(scripts|bin)(\.js)?$/.test(script) && /^(backend-)?(start|dev|debug)$/.test(process.argv[2]));
  const isVona = /[\\/]bootstrap\.[cm]?js$/.test(script);
  return (framework !== 'vona' && isEgg) || (framework !== 'cabloy4' && isVona);
}

function start() {
  let boot;
  try {
    boot = readBoot();
  } catch (error) {
    if (!(error instanceof StartupError)) throw error;
  }
  const framework = boot && boot.framework;
  if (framework === 'generic') return;

  // Each user reads the configuration again. So errors appear there, and no password stays in memory.
  const readFor = expected => () => {
    const now = readBoot();
    return now.framework === expected ? now : undefined;
  };
  const readCabloy4 = readFor('cabloy4');
  const readVona = readFor('vona');
  const readEnv = () => {
    const now = readVona();
    return now && vonaEnv(now);
  };

  const app = isApp(framework);
  if (app) {
    orExit(() => {
      const config = readCabloy4();
      if (config) {
        checkEggName(config);
        checkEggCore();
        eggConfig(config);
      } else if (readEnv() && boot.assumesDatabase) {
        const role = readRoles(boot, new Set()).get('default');
        if (role) warnOfDatabase('REDIS_DEFAULT_DB', vonaDatabase(), role.client.db || 0);
      }
    });
  }
  if (boot && boot.borrowing) {
    const where = boot.borrowing.leaderFile;
    const toOptions = client => toRedisOptions(completeAddress(resolveFileRefs(client, where, new Set()), where, new Set()));
    const file = new (adapter('leader-file').LeaderFile)(boot.borrowing, toOptions);
    adapter('switchover').install(boot, file, app);
    adapter('tick-claims').useLeaderFile(file);
  }
  const worker = framework !== 'vona' && /egg-cluster[\\/]lib[\\/]app_worker\.js$/.test(process.argv[1]);
  const drain = worker || (app && framework === 'vona') ? new Drain() : undefined;
  if (drain) hookServers(drain, worker ? workerName() : undefined);
  if (framework !== 'vona') hookEggCore(readCabloy4, drain);
  else hookClients();
  let merged = false;
  if (framework !== 'cabloy4' && !(boot && boot.roles.length === 0 && !boot.configMerge)) hookEnv(readEnv, app, () => merged);
  if (framework !== 'vona' || !isMainThread || !adapter('vona')) return;
  const configure = built => {
    const role = boot.assumesDatabase && !(app && vonaDatabase()) && orExit(() => readRoles(boot, new Set())).get('default');
    if (role) warnOfDatabase('REDIS_DEFAULT_DB', ENV.REDIS_DEFAULT_DB || built.REDIS_DEFAULT_DB, role.client.db || 0);
    merged = boot.configMerge && !(VONA_CONFIG in built);
    if (!boot.configMerge && boot.borrowing) return () => adapter('switchover').vonaMarks(boot);
    return merged ? () => orExit(() => vonaConfig(boot)) : undefined;
  };
  adapter('vona').install({ configure, drain, newDrain: () => new Drain(), hookQueues });
}

start();
