// What a switchover must know about the commands of Redis.
'use strict';

/**
 * @typedef {object} Kind
 * @property {string} name In lower case.
 * @property {boolean} isRead Whether it changes no key. Any other command counts as a change, which only costs a copy.
 * @property {'plain' | 'login' | 'subscription' | 'setting' | 'transaction' | 'blocking' | 'scan' | 'script' | 'flush'}
 *   type
 */

const READ =
  /^(m?get|hm?get|hgetall|hkeys|hlen|exists|p?ttl|type|smembers|sismember|lrange|llen|zrange|zscore|watch|[hsz]?scan)$/;

/** @type {[Kind['type'], RegExp][]} */
const TYPES = [
  ['login', /^(auth|hello|readonly)$/],
  ['subscription', /^([ps]?(un)?subscribe|quit)$/],
  ['setting', /^(select|client|config|script|function)$/],
  ['transaction', /^(multi|exec|discard|(un)?watch)$/],
  ['blocking', /^(b[lr]pop|brpoplpush|blmove|bzpopm(in|ax)|b[lz]mpop|xread(group)?)$/],
  ['scan', /^[hsz]?scan$/],
  ['script', /^eval/],
  ['flush', /^(flush(db|all)|swapdb)$/],
];

/**
 * Settings that outlast their command. The new server needs them after the switchover, so they go to both servers. A
 * script that only EVAL has loaded stays unknown to the new one.
 */
const LASTING =
  /^(select|client (setname|no-evict|no-touch)|config set|script (load|flush)|function (load|delete|flush|restore))\b/;

/**
 * Commands that remove their keys, whatever these hold. Only these are sure to remove a key that the new server had
 * before the copy.
 */
const DELETIONS = new Set(['del', 'unlink', 'getdel']);

/** Position of the number of keys, in the commands that ioredis 4 does not know. */
const KEY_COUNTS = new Map([
  ['lmpop', 0],
  ['zmpop', 0],
  ['blmpop', 1],
  ['bzmpop', 1],
  ['fcall', 1],
]);

/** Maximum number of unfinished scans that a switchover remembers. */
const MAX_CURSORS = 10000;

/** @type {Map<string, Kind>} */
const kinds = new Map();

/**
 * @param {any} command
 * @returns {Kind}
 */
function kindOf(command) {
  let kind = kinds.get(command.name);
  if (!kind) {
    const name = command.name.toLowerCase();
    const [type] = TYPES.find(([, names]) => names.test(name)) || ['plain'];
    kind = { name, isRead: READ.test(name), type };
    kinds.set(command.name, kind);
  }
  return kind;
}

/** @type {(command: any) => boolean} */
const isDeletion = command => DELETIONS.has(kindOf(command).name);

/** @type {(command: any) => boolean} */
const isLasting = command => LASTING.test(`${command.name} ${command.args[0]}`.toLowerCase());

/**
 * @param {any} client
 * @param {any} command
 * @returns {(string | Buffer)[]}
 */
function keysOf(client, command) {
  const { name } = kindOf(command);
  // ioredis 4 knows the keys of a command only by its name in lower case.
  const keys = (name === command.name ? command : new command.constructor(name, command.args)).getKeys();
  if (keys.length > 0) return keys;
  if (name === 'xgroup') return command.args.slice(1, 2);
  const countAt = KEY_COUNTS.get(name);
  if (countAt !== undefined) return command.args.slice(countAt + 1, countAt + 1 + Number(command.args[countAt]));
  // ioredis does not know the commands of modules, such as JSON.SET, nor those that are newer than itself.
  const isUnknown = name.includes('.') || !(name in Object.getPrototypeOf(client));
  return isUnknown ? command.args.slice(0, 1) : keys;
}

/**
 * Cursors that the old server has returned. They mean another position on the new one, so such a scan starts again
 * there. Its caller then gets some keys twice, as Redis allows, and misses none.
 */
class Cursors {
  constructor() {
    /** @type {Map<string, number>} Number of scans with each cursor. Those with the same COUNT get the same ones. */
    this.open = new Map();
  }

  /**
   * @param {string} id
   * @returns {boolean} Whether a scan had this cursor.
   */
  take(id) {
    const count = this.open.get(id) || 0;
    if (count > 1) this.open.set(id, count - 1);
    else this.open.delete(id);
    return count > 0;
  }

  /**
   * @param {any} command
   * @returns {{position: number, idOf: (cursor: unknown) => string}}
   */
  static describe(command) {
    const { name } = kindOf(command);
    const position = name === 'scan' ? 0 : 1;
    return { position, idOf: cursor => `${name} ${command.args.slice(0, position)} ${cursor}` };
  }

  /** @param {any} command A scan that goes to the old server. */
  follow(command) {
    const { position, idOf } = Cursors.describe(command);
    const { resolve } = command;
    command.resolve = (/** @type {unknown} */ reply) => {
      this.take(idOf(command.args[position]));
      if (Array.isArray(reply) && String(reply[0]) !== '0')
        this.open.set(idOf(reply[0]), (this.open.get(idOf(reply[0])) || 0) + 1);
      if (this.open.size > MAX_CURSORS) this.open.delete(String(this.open.keys().next().value));
      return resolve.call(command, reply);
    };
  }

  /**
   * @param {any} command A scan that goes to the new server.
   * @returns {boolean} Whether it had a cursor of the old one.
   */
  restart(command) {
    const { position, idOf } = Cursors.describe(command);
    // The new server may return a number that another scan has from the old one. A leading zero tells the two apart,
    // and Redis ignores it.
    const { resolve } = command;
    command.resolve = (/** @type {unknown} */ reply) => {
      if (Array.isArray(reply) && this.open.has(idOf(reply[0]))) reply[0] = Buffer.from(`0${reply[0]}`);
      return resolve.call(command, reply);
    };
    if (!this.take(idOf(command.args[position]))) return false;
    command.args[position] = '0';
    return true;
  }
}

module.exports = { Cursors, isDeletion, isLasting, keysOf, kindOf };
