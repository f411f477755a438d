// Hooks the clients of ioredis that connect to the servers of the roles. Other clients stay as they are.
'use strict';

const { StartupError, resolveFileRefs } = require('./boot-files.cjs');
const { attempt, log } = require('./hooks.cjs');
const { LeaderFile, namesServer } = require('./leader-file.cjs');
const { hookMaster } = require('./master-timeout.cjs');
const { IOREDIS, checkNames } = require('./private-names.cjs');
const { DEMOTED, completeAddress, readRoles, toRedisOptions } = require('./redis-options.cjs');
const { borrowingHook } = require('./switchover.cjs');
const { useLeaderFile } = require('./tick-claims.cjs');

/** Maximum duration of a failover, in milliseconds. */
const FAILOVER = 60000;

/** @type {WeakMap<object, {start: number, end: number}>} Last failover that each client noticed, by its options. */
const failovers = new WeakMap();

/**
 * Returns whether a client of ioredis must reconnect after an error. After a failover, it also sends the command again
 * (2). A server that stays read-only is no master, so the command fails.
 * @this {object}
 * @param {Error} error
 */
function reconnectOnError(error) {
  if (!error.message.includes(DEMOTED)) return false;
  const now = Date.now();
  let failover = failovers.get(this);
  if (!failover || now - failover.end > FAILOVER) failover = { start: now, end: now };
  failover.end = now;
  failovers.set(this, failover);
  return now - failover.start < FAILOVER ? 2 : false;
}

/**
 * @param {any} boot
 * @returns {object[]} Addresses of the roles, without their passwords.
 */
function serversOf(boot) {
  try {
    const clients = [...readRoles(boot, new Set()).values()].flatMap(({ client, masters }) => masters || [client]);
    return clients.map(({ host, port, sentinels, name }) => ({ host, port, sentinels, name }));
  } catch (error) {
    if (!(error instanceof StartupError)) throw error;
    // Only a tool gets here. The app has exited with this error.
    log(`warning: clients do not follow a failover: ${error.message.replace('cabloy: start refused: ', '')}`);
    return [];
  }
}

/**
 * Vona does not resolve `keyPrefix: true` for a client with sentinels, so its keys would begin with "true".
 * @param {any} options
 */
function resolvePrefix(options) {
  if (options.keyPrefix === true && options.cabloyPrefix) options.keyPrefix = options.cabloyPrefix;
}

/** @param {any} client */
function checkClient(client) {
  checkNames(IOREDIS, 'creation', client);
  checkNames(IOREDIS, 'connection', client);
}

/**
 * @param {any} boot
 * @param {boolean} isApp Whether this process is the app, and no tool that somebody runs in its container.
 * @param {() => any[]} [configuredClients] Returns a copy of the options of each client in the app's configuration.
 * @returns {(client: any) => void} Hook for each new client.
 */
function clientHook(boot, isApp, configuredClients = () => []) {
  const servers = serversOf(boot);
  /** @type {(client: any) => void} */
  let borrow = () => {};
  if (boot.borrowing) {
    const where = boot.borrowing.leaderFile;
    /** @type {(client: object) => any} */
    const toOptions = client =>
      toRedisOptions(completeAddress(resolveFileRefs(client, where, new Set()), where, new Set()));
    const file = new LeaderFile(boot.borrowing, toOptions);
    borrow = borrowingHook(boot, file, isApp, () => {
      const configured = attempt('Redis settings', configuredClients) || [];
      configured.forEach(resolvePrefix);
      return configured;
    });
    useLeaderFile(file);
  }

  return client => {
    const { options } = client;
    resolvePrefix(options);
    const isOfRole = Boolean(options.cabloyClient) || servers.some(server => namesServer(options, server));
    if (isOfRole && options.reconnectOnError === null) options.reconnectOnError = reconnectOnError;
    // The status must warn before a switchover needs these names. They exist when the constructor has ended.
    if (options.cabloyClient) queueMicrotask(() => checkClient(client));
    if (options.cabloyMaster) hookMaster(client);
    borrow(client);
  };
}

module.exports = { clientHook };
