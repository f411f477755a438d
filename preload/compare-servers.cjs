// Finds out whether two addresses lead to the same Redis server: it writes a key through one, and reads it through the
// other. egg loads its configuration synchronously, so this runs as a process of its own. It speaks RESP itself,
// because the ioredis of a Vona app is inside a bundle.
'use strict';

const { spawnSync } = require('child_process');
const fs = require('fs');
const net = require('net');

/** Time in which a server that restarts may come back. */
const TIMEOUT_MS = 5000;

const RETRY_MS = 250;

/**
 * @typedef {object} Pair
 * @property {string} prefix Start of a key that the app may write.
 * @property {any} own Options of ioredis with which the app has run.
 * @property {any} given Those of the resource.
 */

/**
 * `placeholder`: no pod can have had a server at the own address. `unknown`: the own server does not answer, or refuses
 * the login. It may only restart, or have a new password, and still have the data.
 * @typedef {'same' | 'other' | 'placeholder' | 'unknown'} Relation
 */

/** @param {string[]} words */
const encode = words =>
  `*${words.length}\r\n${words.map(word => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join('')}`;

/**
 * Sends commands, and returns the strings in their replies. No reply here has a line break of its own.
 * @param {any} address
 * @param {any} tls
 * @param {string[][]} commands
 * @returns {Promise<string[]>}
 */
function exchange({ host, port, path }, tls, commands) {
  // A name server may take longer than the timeout to deny such a name.
  if (!path && /\.invalid$/.test(host)) return Promise.reject(Object.assign(new Error(host), { code: 'RESERVED' }));
  const target = path ? { path } : { host, port: Number(port) };
  const socket = tls ? require('tls').connect({ ...target, ...tls }) : net.connect(target);
  let text = '';
  return new Promise((resolve, reject) => {
    setTimeout(() => socket.destroy(new Error('timeout')), TIMEOUT_MS).unref();
    socket.on('error', reject).on('close', () => reject(new Error('closed')));
    socket.on('data', chunk => {
      text += chunk;
      const lines = text.split('\r\n').slice(0, -1);
      // ioredis also goes on if the server needs no password.
      const error = lines.find(line => line.startsWith('-') && !/no password is set|without any password/.test(line));
      if (error) socket.destroy(Object.assign(new Error(error), { reply: error.slice(1).split(' ')[0] }));
      else if (lines.includes('+PONG')) resolve(lines.filter(line => !/^[-+*$:]/.test(line)));
    });
    socket.write([...commands, ['PING']].map(encode).join(''));
  }).finally(() => socket.destroy());
}

/** @type {(username: any, password: any) => string[][]} */
const login = (username, password) => (password ? [['AUTH', ...(username ? [username] : []), String(password)]] : []);

/**
 * @param {any} options
 * @returns {Promise<object>} Address of the server. Sentinels name it.
 */
async function findMaster(options) {
  if (!options.sentinels) return options;
  const tls = options.enableTLSForSentinelMode && options.sentinelTLS;
  const commands = [
    ...login(options.sentinelUsername, options.sentinelPassword),
    ['SENTINEL', 'get-master-addr-by-name', options.name],
  ];
  /** @type {any[]} */
  const sentinels = options.sentinels;
  const results = await Promise.allSettled(sentinels.map(node => exchange({ port: 26379, ...node }, tls, commands)));
  const answers = results.map(result => (result.status === 'fulfilled' ? result.value : []));
  const [host, port] = answers.find(answer => answer.length === 2) || [];
  if (host) return { host, port };
  const errors = results.map(result => (result.status === 'rejected' ? result.reason : {}));
  throw Object.assign(new Error('no sentinel names the master'), { errors });
}

/**
 * @param {any} error Of a connection. It has `errors` if there were several addresses to try.
 * @returns {boolean} Whether it names a reserved host, or the server on a developer's computer.
 */
function isPlaceholder({ errors, code, address = '' }) {
  if (errors) return errors.every(isPlaceholder);
  return code === 'RESERVED' || code === 'ENOENT' || /^(127\.|::1$|0\.0\.0\.0$)/.test(address);
}

/**
 * @param {any} options
 * @param {number} db
 * @param {string[]} command
 * @returns {Promise<{replies?: string[], error?: any}>}
 */
async function run(options, db, command) {
  const select = db === 0 ? [] : [['SELECT', String(db)]];
  const commands = [...login(options.username, options.password), ...select, command];
  const end = Date.now() + TIMEOUT_MS;
  for (;;) {
    try {
      return { replies: await exchange(await findMaster(options), options.tls, commands) };
    } catch (error) {
      if (isPlaceholder(error) || /** @type {any} */ (error).reply || Date.now() + RETRY_MS >= end) return { error };
    }
    await new Promise(resolve => setTimeout(resolve, RETRY_MS));
  }
}

/**
 * @param {Pair} pair
 * @returns {Promise<Relation>}
 */
async function compare({ prefix, own, given }) {
  const token = require('crypto').randomBytes(16).toString('hex');
  const key = `${prefix}cabloy-agent:marker:${token}`;
  const { error } = await run(own, own.db, ['EXISTS', key]);
  // Any reply but a refused login shows a server that the app may use.
  if (error && error.reply) return /^(WRONGPASS|NOAUTH)$/.test(error.reply) ? 'unknown' : 'other';
  if (error) return isPlaceholder(error) ? 'placeholder' : 'unknown';

  const written = await run(given, own.db, ['SET', key, token, 'PX', String(4 * TIMEOUT_MS)]);
  if (written.error) return 'other';
  const { replies = [] } = await run(own, own.db, ['GET', key]);
  await run(given, own.db, ['DEL', key]);
  return replies.includes(token) ? 'same' : 'other';
}

/**
 * @param {Pair[]} pairs
 * @returns {Relation[]}
 */
function compareServers(pairs) {
  if (pairs.length === 0) return [];
  // Passwords must not be in the arguments or in the environment, which other processes can read.
  const { status, stdout } = spawnSync(process.execPath, [__filename], {
    input: JSON.stringify(pairs),
    env: { ...process.env, NODE_OPTIONS: '' },
  });
  return status === 0 ? JSON.parse(String(stdout)) : pairs.map(() => 'unknown');
}

if (require.main === module) {
  /** @type {(key: string, value: any) => any} Certificates can be buffers. */
  const revive = (_, value) => (value && value.type === 'Buffer' ? Buffer.from(value.data) : value);
  Promise.all(JSON.parse(fs.readFileSync(0, 'utf8'), revive).map(compare)).then(relations => {
    fs.writeSync(1, JSON.stringify(relations));
    // A name lookup that hangs would keep the process.
    process.exit(0);
  });
}

module.exports = { compareServers };
