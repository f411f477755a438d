// Sends the commands of a client to the old server until the switchover ends.
//
// The client stays connected to its own, new server. Its twin is a `duplicate()` on the old one, so ioredis handles
// password, database, TLS and Sentinel on both sides. Subscriptions go to both. At the end nothing reconnects: the twin
// is dropped, and the commands that have waited go to the client's own connection.
'use strict';

const { BlockingRead } = require('./blocking-read.cjs');
const { log } = require('./hooks.cjs');
const { duplicate } = require('./leader-file.cjs');

/** Commands with which ioredis sets up a connection. They belong to the client's own one. */
const HANDSHAKE = /^(auth|hello|select|client|info|readonly)$/;

/** Commands that go to the old server first, and then to the new one. */
const FOR_BOTH = /^([ps]?(un)?subscribe|quit)$/;

/** Frequent commands that change no key. Any other one counts as a change, which only costs a copy. */
const READ = /^(m?get|hm?get|hgetall|hkeys|hlen|exists|p?ttl|type|smembers|sismember|lrange|llen|zrange|zscore|watch)$/;

const ENDS_TRANSACTION = /^(exec|discard)$/;

const MESSAGE_EVENTS = ['message', 'pmessage', 'smessage'].flatMap(event => [event, `${event}Buffer`]);

/** Time for which the old server may still deliver messages after the end. */
const QUIT_TIMEOUT_MS = 1000;

/** @type {WeakSet<object>} Commands that were given to a client's own connection. ioredis may send them again. */
const ownCommands = new WeakSet();

/** @type {WeakSet<object>} Commands of the app that were given to a twin. */
const lentCommands = new WeakSet();

/** @type {WeakSet<object>} Commands that a twin has sent in place of a blocking one. */
const steps = new WeakSet();

/**
 * @typedef {object} Entry State of a command without an answer.
 * @property {boolean} isSent
 * @property {BlockingRead} [blocking]
 */

/**
 * @typedef {object} Borrower
 * @property {string} name Name of the client.
 * @property {import('./switchover.cjs').Switchover} switchover
 * @property {boolean} selectsDb Whether the first argument of its scripts is the database.
 */

/** @type {(client: any, command: any) => any} Sends a command on a client's own connection. */
const sendDirectly = (client, command) => Object.getPrototypeOf(client).sendCommand.call(client, command);

/** @type {(command: any) => string} */
const nameOf = command => command.name.toLowerCase();

const ignore = () => {};

class Twin {
  /**
   * @param {any} client
   * @param {Borrower} borrower
   */
  constructor(client, borrower) {
    this.client = client;
    this.borrower = borrower;
    /** @type {Map<any, Entry>} Commands without an answer, in their order. */
    this.open = new Map();
    this.hasWaiting = false;
    /** @type {(string | Buffer)[] | undefined} Keys of the open MULTI. They change only at its end. */
    this.transaction = undefined;
    /** @type {{command: any, hold?: string} | undefined} Open WATCH, and the first hold that has waited for it. */
    this.watch = undefined;
    /** Whether a step of a blocking command is under way. Redis would let later commands wait too. */
    this.isBlocked = false;
    /** @type {Promise<unknown>} Settles when both servers have answered the last subscription. */
    this.subscribed = Promise.resolve();

    const { switchover } = borrower;
    this.member = switchover.member(client);
    this.member.twins.add(this);
    this.connection = duplicate(client, switchover.fromOptions, error => this.member.warn(switchover.from, error));
    this.connection.sendCommand = (/** @type {any} */ command) => this.onResend(command);
    for (const event of MESSAGE_EVENTS) {
      this.connection.on(event, (/** @type {unknown[]} */ ...args) => {
        if (!this.member.sharesChannels) client.emit(event, ...args);
      });
    }
  }

  /** @param {any} command */
  submit(command) {
    const entry = { isSent: false };
    this.open.set(command, entry);
    if (!this.hasWaiting && this.maySend()) {
      this.send(command, entry);
    } else {
      this.hasWaiting = true;
      if (this.failsFast()) this.flush();
    }
  }

  /** @returns {boolean} */
  maySend() {
    return this.member.hasLease() && !this.isBlocked && (!this.member.hold || this.delaysHold());
  }

  /**
   * A hold waits for the end of a transaction, because the new server would not know its start. But a WATCH that has
   * outlasted one hold is probably forgotten. The next hold does not wait for it, and `failWatch` keeps it safe.
   * @returns {boolean}
   */
  delaysHold() {
    if (this.transaction) return true;
    if (!this.watch) return false;
    this.watch.hold = this.watch.hold || this.member.hold;
    return this.watch.hold === this.member.hold;
  }

  /** @returns {boolean} Whether commands must fail now. With several masters, a lock must not wait for one of them. */
  failsFast() {
    return this.client.options.enableOfflineQueue === false && !this.member.hasLease();
  }

  flush() {
    if (!this.hasWaiting) return;
    this.hasWaiting = false;
    for (const [command, entry] of this.open) {
      if (entry.isSent) continue;
      if (this.failsFast()) {
        this.open.delete(command);
        command.reject(new Error('The switchover of Redis has no connection, and enableOfflineQueue is false'));
      } else if (this.maySend()) {
        this.send(command, entry);
      } else {
        this.hasWaiting = true;
        return;
      }
    }
  }

  /**
   * @param {any} command
   * @param {Entry} entry
   */
  send(command, entry) {
    entry.isSent = true;
    if (FOR_BOTH.test(nameOf(command))) {
      this.sendToBoth(command);
      return;
    }
    if (!lentCommands.has(command)) {
      lentCommands.add(command);
      this.reportWhenAnswered(command, this.changedKeys(command));
      const { fromOptions, toOptions } = this.borrower.switchover;
      this.replaceDatabase(command, toOptions.db, fromOptions.db);
      // No command blocks inside MULTI.
      if (!this.transaction) entry.blocking = BlockingRead.of(command, nameOf(command));
    }
    if (entry.blocking) this.sendStep(command, entry, entry.blocking);
    else sendDirectly(this.connection, command);
  }

  /**
   * Sends one step of a blocking command. Unless its result is the last one, the command waits for its turn again.
   * @param {any} command
   * @param {Entry} entry
   * @param {BlockingRead} blocking
   */
  sendStep(command, entry, blocking) {
    const { commandTimeout } = this.client.options;
    if (typeof commandTimeout === 'number') command.setTimeout(commandTimeout);

    const [name, ...args] = blocking.nextStep();
    const step = new command.constructor(name, args);
    const stopTimer = step.resolve;
    /** @param {() => boolean} settle Gives the result to the command, and returns whether it was the last one. */
    const finish = settle => {
      if (!steps.delete(step)) return;
      stopTimer(null);
      this.isBlocked = false;
      // The command may have timed out, or have gone to the new server.
      if (!this.open.has(command)) this.member.addChanged(this.borrower.name, command.getKeys());
      else if (!settle()) entry.isSent = false;
      this.hasWaiting = true;
      this.flush();
    };
    step.resolve = (/** @type {unknown} */ reply) => finish(() => {
      const isFinal = blocking.isFinalReply(reply);
      if (isFinal) command.resolve(reply);
      return isFinal;
    });
    step.reject = (/** @type {Error} */ error) => finish(() => {
      const isFinal = blocking.isFinalError(error);
      if (isFinal) command.reject(error);
      return isFinal;
    });
    step.repeat = () => finish(() => false);
    steps.add(step);
    this.isBlocked = true;
    sendDirectly(this.connection, step);
  }

  /** @param {any} command */
  sendToBoth(command) {
    const name = nameOf(command);
    const toOwn = () => {
      if (!this.open.delete(command)) return;
      ownCommands.add(command);
      sendDirectly(this.client, command);
    };
    /** @param {Error} error */
    const fail = error => this.open.delete(command) && command.reject(error);
    this.connection[name](...command.args).then(toOwn, name === 'quit' ? toOwn : fail);
    this.subscribed = command.promise.catch(ignore);
  }

  /**
   * @param {any} command
   * @returns {(string | Buffer)[]} Keys that have changed when the command is answered.
   */
  changedKeys(command) {
    const name = nameOf(command);
    // ioredis 4 knows the keys of a command only by its name in lower case.
    const known = name === command.name ? command : new command.constructor(name, command.args);
    const keys = READ.test(name) ? [] : known.getKeys();
    if (name === 'multi' && !this.transaction) this.transaction = [];
    if (!this.transaction) {
      if (name === 'watch' && !this.watch) this.watch = { command };
      if (name === 'unwatch') this.watch = undefined;
      return keys;
    }

    const { transaction } = this;
    keys.forEach((/** @type {string} */ key) => transaction.push(key));
    if (!ENDS_TRANSACTION.test(name)) return keys;
    this.transaction = undefined;
    this.watch = undefined;
    return transaction;
  }

  /**
   * A promise would settle too late for the confirmation of a hold, and not again when a command that has timed out is
   * answered after all.
   * @param {any} command
   * @param {(string | Buffer)[]} keys
   */
  reportWhenAnswered(command, keys) {
    for (const method of ['resolve', 'reject']) {
      const settle = command[method];
      command[method] = (/** @type {unknown} */ value) => {
        this.open.delete(command);
        this.member.addChanged(this.borrower.name, keys);
        return settle.call(command, value);
      };
    }
  }

  /**
   * @param {any} command
   * @param {number} old
   * @param {number} replacement
   */
  replaceDatabase(command, old, replacement) {
    if (!this.borrower.selectsDb || !nameOf(command).startsWith('eval')) return;
    // The script and the number of keys come before the keys.
    const index = 2 + Number(command.args[1]);
    if (String(command.args[index]) === String(old)) command.args[index] = String(replacement);
  }

  /**
   * ioredis sends commands itself: those of a handshake, and after a reconnection those that it has kept.
   * @param {any} command
   */
  onResend(command) {
    if (steps.has(command)) {
      // The next step needs a lease. It must not come between the commands that ioredis is sending again.
      setImmediate(command.repeat);
      return command.promise;
    }
    if (!lentCommands.has(command)) return sendDirectly(this.connection, command);
    // Without an entry, the command has timed out, or has gone to the new server.
    const entry = this.open.get(command);
    if (entry && this.member.hasLease()) {
      sendDirectly(this.connection, command);
    } else if (entry) {
      entry.isSent = false;
      this.hasWaiting = true;
    }
    return command.promise;
  }

  /** @returns {Promise<boolean>} Whether all sent commands are answered, and the new server can take over. */
  async drain() {
    if (this.delaysHold()) return false;
    try {
      // Redis answers in order.
      await this.connection.ping();
    } catch {
      return false;
    }
    await this.subscribed;
    return this.client.status === 'ready';
  }

  /** Gives all open commands to the client's own connection. */
  handOver() {
    const { client, connection } = this;
    // Pipelines of ioredis 4 remember which scripts are loaded, and do not try again.
    for (const { lua } of client._addedScriptHashes ? Object.values(client.scriptsSet) : []) {
      client.script('load', lua).catch(ignore);
    }
    const { fromOptions, toOptions } = this.borrower.switchover;
    if (this.watch && !this.transaction) this.failWatch(this.watch.command);
    const entries = [...this.open];
    this.open.clear();
    for (const [command, { blocking }] of entries) {
      if (blocking) blocking.shorten();
      if (lentCommands.has(command)) this.replaceDatabase(command, fromOptions.db, toOptions.db);
      sendDirectly(client, command);
    }

    // Closing must not fail these commands. The answer to QUIT follows the last messages.
    connection.flushQueue = ignore;
    if (connection.status === 'ready') connection.quit().catch(ignore);
    setTimeout(() => connection.disconnect(), connection.status === 'ready' ? QUIT_TIMEOUT_MS : 0);
  }

  /**
   * The new server does not know whether a watched key has changed. So the next EXEC returns null, as if one had.
   * @param {any} watch The command.
   */
  failWatch(watch) {
    const key = `${this.borrower.switchover.register}:watch`;
    for (const [name, ...args] of [['watch', key], ['set', key, '', 'PX', '1000']]) {
      const command = new watch.constructor(name, args);
      command.promise.catch((/** @type {Error} */ error) => log(`warning: a WATCH is lost: ${error.message}`));
      sendDirectly(this.client, command);
    }
  }

  /** Ends the twin after its client has ended. */
  close() {
    const { connection } = this;
    const leave = () => {
      [...this.open.keys()].forEach(command => command.reject(new Error('Connection is closed.')));
      this.open.clear();
      this.member.remove(this);
    };
    // The last answers may still arrive, and their keys must be reported.
    if (connection.status === 'ready') connection.once('end', leave);
    else leave();
    connection.disconnect();
  }
}

/**
 * Lets a new client use the old server until its switchover ends.
 * @param {any} client
 * @param {Borrower} borrower
 */
function borrow(client, borrower) {
  const { endListeners } = borrower.switchover;
  /** @type {Twin | undefined} */
  let twin;

  const useOwnServer = () => {
    delete client.sendCommand;
    delete client.disconnect;
    client.removeListener('end', onEnd);
    if (twin) twin.handOver();
  };
  const openTwin = () => {
    twin = new Twin(client, borrower);
    endListeners.add(useOwnServer);
    return twin;
  };
  // The app may connect the client again. Until then, nothing must keep it in memory.
  const onEnd = () => {
    if (twin) twin.close();
    twin = undefined;
    endListeners.delete(useOwnServer);
  };

  client.on('end', onEnd);
  // A client that waits for its next attempt to connect emits no `end`. Its twin would keep the process alive.
  client.disconnect = (reconnect = false) => {
    if (!reconnect && client.status === 'reconnecting') onEnd();
    return Object.getPrototypeOf(client).disconnect.call(client, reconnect);
  };
  if (!client.options.lazyConnect) openTwin();
  // The second argument is a pipeline's buffer for the own connection. Without it, the commands still stay together.
  client.sendCommand = (/** @type {any} */ command) => {
    const isOwn = HANDSHAKE.test(nameOf(command)) || ownCommands.has(command) || client.status === 'end';
    if (borrower.switchover.hasEnded) useOwnServer();
    if (isOwn || borrower.switchover.hasEnded) return sendDirectly(client, command);

    if (client.status === 'wait') client.connect().catch(ignore);
    (twin || openTwin()).submit(command);
    return command.promise;
  };
}

module.exports = { Twin, borrow };
