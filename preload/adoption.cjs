// Keeps a Redis client on the settings with which the app has run, if the resource names another place.
//
// The operator lists in boot.json the clients that the resource has not configured before. Each process compares those,
// and reports the result. Once all follow the resource, the operator says so in leader.json, and nobody compares again:
// after a move, the app's own settings are outdated. `docs/internals/adoption.md` has the rules.
'use strict';

const { StartupError, resolveFileRefs } = require('./boot-files.cjs');
const { log } = require('./hooks.cjs');
const { CLIENT, completeAddress, toRedisOptions } = require('./redis-options.cjs');

/**
 * @typedef {object} Report What the agent learns of this process.
 * @property {Record<string, object>} [kept] Places of the clients that do not follow the resource.
 * @property {string[]} [unmoved] Clients that have not used the resource's earlier connection, so no move concerns them.
 * @property {Record<string, string>} [ownPlaces] Server and database of each client, by the app's own settings.
 * @property {boolean} [hasOwnSettings] Whether the app would find its data without the resource.
 */

/** @type {Report} */
const report = {};

/**
 * @typedef {object} Framework
 * @property {Map<string, any[]>} given Options that the resource gives to each client. Locks can have several masters.
 * @property {(name: string, base?: any) => any} ownOf Returns a client's own options, if the app has any. Those that
 *   depend on the default connection get `base`.
 * @property {(name: string) => boolean} [ignoresDb] Whether a client selects its database in each script.
 */

/**
 * @param {any} written
 * @returns {any} Each option that determines the server, so that no merge can add another.
 */
function ownOptions(written) {
  /** @type {any} */
  const options = { ...CLIENT, keyPrefix: written.keyPrefix || '' };
  for (const key of Object.keys(CLIENT)) if (written[key] !== undefined) options[key] = written[key];
  const [{ host, port }] = options.nodes || [options];
  return { ...options, host: host || 'localhost', port: Number(port || 6379), db: Number(options.db) || 0 };
}

/** @type {(options: any) => string} */
function serverOf({ host, port, path, sentinels, name }) {
  if (!sentinels) return path || `${host}:${port}`;
  return `${name}@${sentinels.map((/** @type {any} */ node) => `${node.host}:${node.port || 26379}`)}`;
}

/** @type {(one: any, other: any) => boolean} */
const hasSameKeys = (one, other) => one.db === other.db && (one.keyPrefix || '') === (other.keyPrefix || '');

/** @type {(one: any, other: any) => boolean} */
const isSamePlace = (one, other) => serverOf(one) === serverOf(other) && hasSameKeys(one, other);

/**
 * @param {any} own
 * @param {any} used
 * @returns {boolean} Whether a client would find its data with its own options, as far as their text shows.
 */
function isSameConnection(own, used) {
  if (!own) return false;
  /** @type {(options: any) => string} */
  const loginOf = ({ username, password, sentinelPassword, tls }) =>
    JSON.stringify([username || 'default', password || '', sentinelPassword || '', Boolean(tls)]);
  return isSamePlace(ownOptions(own), ownOptions(used)) && loginOf(own) === loginOf(used);
}

/**
 * @param {any} client A connection that the resource has had. Users delete the Secrets of such a one.
 * @param {string} dir
 * @returns {any} Its options, as far as they are known.
 */
function readEarlier(client, dir) {
  if (!client) return undefined;
  try {
    return toRedisOptions(completeAddress(resolveFileRefs(client, dir, new Set()), dir, new Set()));
  } catch (error) {
    if (!(error instanceof StartupError)) throw error;
    const { host, port, sentinels, name, db, keyPrefix } = client;
    const address = typeof host === 'object' ? { host: 'unknown.invalid', port: 6379 } : { host, port };
    return toRedisOptions({ ...address, sentinels, name, db, ...(keyPrefix === undefined ? {} : { keyPrefix }) });
  }
}

/**
 * @param {any} boot
 * @returns {{name: string, stays: boolean, place?: any, base?: any, connection?: any}[]} The clients to compare.
 */
function pendingClients({ adoption = {}, borrowing, dir }) {
  const entries = Object.entries(adoption.clients || {});
  if (entries.length === 0) return [];
  const { LeaderFile } = require('./leader-file.cjs');
  const states = borrowing ? new LeaderFile(borrowing, client => client).read().adoption : adoption.states;
  const { follows = [], stays = {} } = states || {};
  return entries
    .filter(([name]) => !follows.includes(name))
    .map(([name, earlier]) => ({
      name,
      stays: name in stays,
      place: stays[name],
      base: readEarlier(earlier.ownOver, dir),
      connection: readEarlier(earlier.connection, dir),
    }));
}

/**
 * The user may have deleted the app's own settings since another process has found the data.
 * @param {any} own
 * @param {any} given
 * @param {any} place What that process has reported, if any has.
 * @returns {any} Options that lead to the data.
 */
function atKnownPlace(own, given, place) {
  if (!place) return own;
  const { host, port, sentinels = null, name = null, db, keyPrefix = own.keyPrefix } = place.client;
  if (serverOf(own) === serverOf(place.client)) return { ...own, db, keyPrefix };
  const hasSameLogin = place.isSameServer || serverOf(given) === serverOf(place.client);
  return ownOptions({ ...(hasSameLogin ? given : own), host, port, sentinels, name, path: null, db, keyPrefix });
}

/**
 * @param {any} options
 * @param {boolean} isSameServer
 * @returns {object} The place of a client, without its secrets.
 */
function describe(options, isSameServer) {
  const { host, port, sentinels, name, db, username, password, tls, keyPrefix } = options;
  const nodes =
    sentinels && sentinels.map((/** @type {any} */ node) => ({ ...node, port: Number(node.port || 26379) }));
  const login = { username: username || undefined, tls: tls ? {} : undefined };
  return {
    client: { ...(nodes ? { sentinels: nodes, name } : { host, port }), db, ...login, keyPrefix },
    hasPassword: Boolean(password),
    isSameServer,
  };
}

/**
 * To follow the resource could leave the data behind. To stay would record a place at which nobody has seen it.
 * @param {any} boot
 * @param {{name: string, own: any}[]} clients Their own servers have not answered.
 * @returns {Error}
 */
function undecidedError(boot, clients) {
  /** @type {(texts: string[]) => string} */
  const list = texts => [...new Set(texts)].join(', ');
  const servers = list(clients.map(({ own }) => serverOf(own)));
  const roles = list(clients.map(({ name }) => `redis.roles.${boot.roles.includes(name) ? name : 'default'}`));
  return new StartupError(
    `Redis client ${list(clients.map(({ name }) => name))}`,
    `the app's own settings name ${servers}, which does not answer or refuses the login, and may have the app's data`,
    'start that server, or correct those settings. ' +
      `To leave its data behind, write move: None in ${roles}, and run kubectl rollout restart`,
  );
}

/**
 * Decides which clients stay where they are.
 * @param {any} boot
 * @param {ReturnType<typeof pendingClients>} pending
 * @param {Framework} framework
 * @returns {{kept: Map<string, any>, compared: string[]}} Their options, which replace those of the resource, and all
 *   clients whose data no edit moves. Those must lose their names, so that they borrow no server in a switchover.
 */
function findKept(boot, pending, { given, ownOf, ignoresDb = () => false }) {
  const compared = [];
  const differing = [];
  report.unmoved = [];
  for (const { name, stays, place, base, connection } of pending) {
    const written = ownOf(name, base);
    const masters = (given.get(name) || []).map(ownOptions);
    if (masters.length === 0 || !(written || connection)) continue;
    let own = atKnownPlace(ownOptions({ ...written, ...connection }), masters[0], place);
    // The resource has always given the login of this server, and may have changed it since.
    const earlier = base || connection;
    if (earlier && [own, masters[0]].every(options => serverOf(options) === serverOf(earlier))) {
      own = { ...masters[0], db: own.db, keyPrefix: own.keyPrefix };
    }
    /** @type {(other: any) => any} */
    const comparable = other => (ignoresDb(name) ? { ...other, db: own.db } : other);
    if (base && !stays && isSamePlace(own, comparable({ ...base, keyPrefix: own.keyPrefix }))) continue;
    compared.push(name);
    if (base) report.unmoved.push(name);
    if (masters.some(master => isSamePlace(own, comparable(master)))) continue;
    const prefix = masters[0].keyPrefix || `${name === 'queue' ? 'bull' : name}_${boot.app}:`;
    differing.push({ name, stays, prefix, written, own, given: comparable(masters[0]) });
  }

  const unclear = differing.filter(pair => serverOf(pair.own) !== serverOf(pair.given));
  const relations = unclear.length > 0 ? require('./compare-servers.cjs').compareServers(unclear) : [];
  // Locks expire, so a server of theirs has nothing to leave behind. Their role accepts no `move`.
  const undecided = unclear.filter(
    ({ name, stays }, index) => relations[index] === 'unknown' && !stays && name !== 'redlock',
  );
  if (undecided.length > 0) throw undecidedError(boot, undecided);

  const kept = new Map();
  report.kept = {};
  for (const pair of differing) {
    const { name, own } = pair;
    const relation = relations[unclear.indexOf(pair)] || 'same';
    // An address at which another process has found the client's data is no placeholder.
    if ((relation === 'placeholder' || relation === 'unknown') && !pair.stays) continue;
    if (relation === 'same' && hasSameKeys(own, pair.given)) continue;
    // Vona gives a client with sentinels nothing of `base`, so it needs all its options.
    kept.set(name, { ...pair.written, ...own });
    const keyPrefix = (own.keyPrefix || '') === (pair.given.keyPrefix || '') ? undefined : own.keyPrefix || '';
    report.kept[name] = describe({ ...own, keyPrefix }, relation === 'same');
    log(`warning: Redis client ${name} stays on ${serverOf(own)}/${own.db}: write that into the CabloyCluster`);
  }
  return { kept, compared };
}

module.exports = { findKept, isSameConnection, ownOptions, pendingClients, report, serverOf };
