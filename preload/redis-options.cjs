// Turns the files of the roles into options of ioredis.
// @ts-nocheck
'use strict';

const path = require('path');
const { SEE_STATUS, StartupError, isObject, readJson, resolveFileRefs } = require('./boot-files.cjs');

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
const DEMOTED = "READONLY You can't write against a read only";

/**
 * Options for clients of several independent masters. CabloyJS' redlock waits until each master answers or fails, and
 * its clients never fail by default. So a single dead master would block all locks. With `weakDependent`, egg-redis
 * does not wait for the connection at startup. `cabloyMaster` tells the preload that the timeout is its own.
 */
const FAIL_FAST = {
  maxRetriesPerRequest: 0, enableOfflineQueue: false, commandTimeout: 500, connectTimeout: 500, weakDependent: true,
  cabloyMaster: true,
};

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

/** Returns the ioredis options of a client. They replace everything that the image says about the server. */
function toRedisOptions(spec, extra) {
  const client = Object.assign({}, CLIENT, extra, spec);
  if (client.tls) {
    // Node.js does not send the host as server name by itself, and some services select the server by that name.
    const servername = client.host && !require('net').isIP(client.host) ? client.host : null;
    client.tls = Object.assign({ servername }, TLS, client.tls);
  }
  if (client.sentinels) {
    // Without the detector, clients wait as long as a lost master is silent.
    Object.assign(client, { failoverDetector: true, enableTLSForSentinelMode: Boolean(client.tls), sentinelTLS: client.tls });
  }
  return client;
}

module.exports = { CLIENT, DEMOTED, FAIL_FAST, completeAddress, readRoles, toRedisOptions };
