// Decides where each Redis client of a CabloyJS 4 app connects, when egg has loaded the app's own configuration.
'use strict';

const { findKept, isSameConnection, pendingClients, report } = require('./adoption.cjs');
const { merge } = require('./boot-files.cjs');
const { checkOwnPlaces } = require('./own-places.cjs');

/**
 * @param {any} settings Settings that egg-redis gives to each client.
 * @returns {boolean} Whether they name another server than the one on a developer's computer, which no pod has.
 */
function namesOwnServer({ host, port, path, sentinels, nodes }) {
  const isLocal = ['127.0.0.1', 'localhost', '::1'].includes(host || 'localhost') && Number(port || 6379) === 6379;
  return !isLocal || Boolean(path || sentinels || nodes);
}

/** @type {(redis: any, name: string) => boolean} Whether a client without a role gets the connection `default`. */
function takesDefault(redis, name) {
  const client = redis.clients[name];
  if (!client || namesOwnServer(redis.default || {})) return false;
  return !['host', 'port', 'path', 'sentinels', 'nodes'].some(field => client[field]);
}

/** @type {(client: any, connection: any) => any} */
const onConnection = (client, connection) => ({
  ...connection,
  db: client.db === undefined ? connection.db : client.db,
});

/** @type {(redis: any, name: string) => any} The options that egg-redis gives to a client. */
const optionsOf = (redis, name) => (redis.clients[name] ? { ...redis.default, ...redis.clients[name] } : undefined);

/**
 * Gives each client the server of its role, unless its data is elsewhere.
 * @param {any} boot
 * @param {any} config The app's configuration.
 * @param {Record<string, any>} roles Options that the resource gives to each client.
 * @param {string[]} locks Clients of the masters for locks.
 */
function placeClients(boot, config, roles, locks) {
  const { redis } = merge(config, { redis: { clients: {} } });
  const own = { ...redis, clients: { ...redis.clients } };
  // An image without client auth keeps sessions in client cache.
  own.clients.auth = own.clients.auth || own.clients.cache;
  /** @type {Record<string, any>} */
  const wanted = {};
  for (const [name, options] of Object.entries(roles)) wanted[name] = { ...redis.clients[name], ...options };
  // That is the prefix in CabloyJS' own template.
  if (wanted.auth && !wanted.auth.keyPrefix) wanted.auth.keyPrefix = `auth_${boot.app}:`;

  /** @type {(name: string) => any[]} */
  const mastersOf = name => (name === 'redlock' ? locks : [name]).map(each => ({ ...redis.default, ...wanted[each] }));
  const { kept, compared } = findKept(boot, pendingClients(boot), {
    given: new Map(Object.keys(roles).map(name => [name, mastersOf(name)])),
    ownOf(name, base) {
      const options = optionsOf(own, name);
      return base && takesDefault(own, name) ? { ...options, ...onConnection(own.clients[name], base) } : options;
    },
  });
  if (kept.has('redlock')) locks.forEach(name => delete wanted[name]);
  else if (locks.length > 0) merge(config, { queue: { redlock: { clients: locks } } });
  for (const [name, options] of kept) wanted[name] = { ...own.clients[name], ...options };
  for (const name of compared.includes('redlock') ? [...compared, ...locks] : compared) {
    if (wanted[name]) wanted[name].cabloyClient = null;
  }

  for (const name of boot.defaultRole ? Object.keys(redis.clients) : []) {
    if (name in roles || !takesDefault(own, name)) continue;
    wanted[name] = { ...redis.clients[name], ...onConnection(redis.clients[name], roles[boot.defaultRole]) };
    // The role may get a server of its own later, and these clients do not follow it.
    const borrows = !('default' in roles) && !compared.includes(boot.defaultRole);
    if (wanted[name].cabloyClient) wanted[name].cabloyClient = borrows ? 'default' : null;
  }
  Object.assign(redis.clients, wanted);
  const clients = Object.keys(wanted).map(name => ({ name, own: optionsOf(own, name), used: optionsOf(redis, name) }));
  report.hasOwnSettings = clients.every(client => isSameConnection(client.own, client.used));
  checkOwnPlaces(boot, clients);
}

module.exports = { placeClients };
