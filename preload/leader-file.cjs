// Reads from the operator's leader.json which Redis servers are active, and which data is moving. Kubelet updates the
// file while the pod runs, so a process needs neither its agent nor the operator.
'use strict';

const fs = require('fs');
const { log } = require('./hooks.cjs');

/**
 * @typedef {object} Location Database of a Redis server, with a login.
 * @property {string} server Address and database.
 * @property {string} id Differs between two logins.
 * @property {object} client How to connect.
 * @property {boolean} [ignoresUrlDb] Whether the database is 0, although the URL in a Secret may name another.
 */

/**
 * @typedef {object} Borrowing Part of boot.json.
 * @property {string} leaderFile
 * @property {Record<string, string>} secrets Paths of the pod's own Secrets, by the paths that name them.
 * @property {Record<string, {location: Location, prefix?: string}>} clients Redis clients of the app, by name.
 */

/**
 * @typedef {object} Contents
 * @property {Record<string, {number: number, location: Location}>} active
 * @property {{register: string, to: Location, clients: {name: string}[], stage: {name: string}}[]} open Switchovers.
 * @property {object} adoption What the operator knows of the clients that it takes over.
 * @property {{from: object, data: {jobs?: {prefix: string}}, unused?: boolean}[]} moves
 */

/** Field of the file with what the operator remembers. */
const OPERATOR_STATE = 'floor';

/** @type {Contents} Without the file, each client uses the server of its pod. */
const NOTHING = { active: {}, open: [], adoption: {}, moves: [] };

class LeaderFile {
  /**
   * @param {Borrowing} borrowing
   * @param {(client: object) => any} toOptions Returns the options of ioredis for a client, with its secrets.
   */
  constructor({ leaderFile, secrets }, toOptions) {
    this.path = leaderFile;
    this.secrets = secrets;
    this.toOptions = toOptions;
    this.version = '';
    this.contents = NOTHING;
  }

  /** @returns {Contents} */
  read() {
    // The first try can fail while kubelet replaces the file.
    for (const isLastTry of [false, true]) {
      try {
        return this.readOnce();
      } catch (error) {
        if (!isLastTry) continue;
        const { code, name } = /** @type {NodeJS.ErrnoException} */ (error);
        if (code !== 'ENOENT') log(`warning: ${this.path} cannot be read (${code || name})`);
        // An error such as EMFILE says nothing about the servers.
        if (code === 'ENOENT') Object.assign(this, { version: '', contents: NOTHING });
      }
    }
    return this.contents;
  }

  /** @returns {Contents} */
  readOnce() {
    const { ino, mtimeMs, size } = fs.statSync(this.path);
    const version = `${ino} ${mtimeMs} ${size}`;
    if (version !== this.version) {
      const {
        switchovers = {},
        moves = [],
        [OPERATOR_STATE]: state = {},
      } = JSON.parse(fs.readFileSync(this.path, 'utf8'));
      const { active = {}, open = [] } = switchovers;
      this.contents = { active, open, adoption: state.adoption || {}, moves };
      this.version = version;
    }
    return this.contents;
  }

  /**
   * Returns the options of ioredis that lead to a server. Throws if the pod lacks one of its Secrets.
   * @param {{client: object, ignoresUrlDb?: boolean}} location
   * @returns {any}
   */
  optionsOf({ client, ignoresUrlDb }) {
    /** @type {(key: string, value: any) => any} */
    const localize = (key, value) => (key === '$file' && this.secrets[value]) || value;
    const options = this.toOptions(JSON.parse(JSON.stringify(client), localize));
    return ignoresUrlDb ? { ...options, db: 0 } : options;
  }
}

/**
 * @param {any} options
 * @param {any} server
 * @returns {boolean} Whether the options of a client name this server, in any database.
 */
function namesServer(options, server) {
  if (server.sentinels) return Boolean(options.sentinels) && options.name === server.name;
  return options.host === server.host && Number(options.port) === server.port;
}

/**
 * A tracer such as Sentry makes `sendCommand` return a promise of its own. If nobody gets that one, each error of Redis
 * would be an unhandled rejection.
 * @param {any} result
 * @param {any} [command] Its own promise is the caller's to handle.
 */
function quietly(result, command) {
  if (result && !(command && result === command.promise)) result.catch(() => {});
  return result;
}

/**
 * Opens a connection of the preload. It has the class and the timeouts of an app's client, but never borrows.
 * @param {any} client
 * @param {object} options
 * @param {(error: Error) => void} onError
 * @returns {any}
 */
function duplicate(client, options, onError) {
  const own = {
    cabloyClient: null,
    cabloyMaster: false,
    keyPrefix: '',
    lazyConnect: false,
    enableAutoPipelining: false,
  };
  const connection = client.duplicate({ ...options, ...own }).on('error', onError);
  connection.sendCommand = (/** @type {any} */ command) =>
    quietly(Object.getPrototypeOf(connection).sendCommand.call(connection, command));
  return connection;
}

exports.LeaderFile = LeaderFile;
exports.duplicate = duplicate;
exports.namesServer = namesServer;
exports.quietly = quietly;
