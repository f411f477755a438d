// Sends the commands of a client to the old server until the switchover ends.
//
// The client stays connected to its own, new server. Its twin has a `duplicate()` on the old one, so ioredis handles
// password, database, TLS and Sentinel on both sides. If that connection is lost, the twin gives the open commands back
// and closes the client's own one. So the app sees the state of the server that it uses, and its options decide what
// happens next. At the end nothing reconnects: the commands that have waited go to the client's own connection.
// If the app calls `disconnect()` before that, they fail and never reach Redis.
'use strict';

const { AsyncResource } = require('async_hooks');
const { BlockingRead } = require('./blocking-read.cjs');
const { isDeletion, isLasting, keysOf, kindOf } = require('./redis-commands.cjs');
const { log } = require('./hooks.cjs');
const { quietly } = require('./leader-file.cjs');
const { OldConnection } = require('./old-connection.cjs');

const MESSAGE_EVENTS = ['message', 'pmessage', 'smessage'].flatMap(event => [event, `${event}Buffer`]);

/** @type {WeakSet<object>} Commands of the preload for a client's own connection. ioredis may send them again. */
const ownCommands = new WeakSet();

/** @type {WeakMap<object, BlockingRead>} */
const blockingReads = new WeakMap();

/** @type {WeakMap<object, AsyncResource>} Context of each command that waits, so that a tracer finds its request. */
const contexts = new WeakMap();

/** @type {WeakMap<object, number>} Database of each command, if the app has selected another one. */
const databases = new WeakMap();

/**
 * @typedef {object} Borrower
 * @property {string} name Name of the client.
 * @property {import('./switchover.cjs').Switchover} switchover
 * @property {boolean} selectsDb Whether the first argument of its scripts is the database.
 */

/**
 * @typedef {object} Current Command for which later ones wait: a step of a blocking read, or a subscription.
 * @property {any} [command] Absent once the client's own connection has it.
 * @property {Promise<unknown>} [done]
 */

/** @type {(client: any, command: any, stream?: object) => any} Sends a command on a client's own connection. */
const sendDirectly = (client, command, stream) =>
  Object.getPrototypeOf(client).sendCommand.call(client, command, stream);

/** @type {(event: string, args: unknown[]) => boolean} Whether Redis itself has sent this message, about a key. */
const isKeyEvent = (event, args) =>
  MESSAGE_EVENTS.includes(event) && /^__key(space|event)@/.test(String(args[event.startsWith('p') ? 1 : 0]));

/** @type {(client: any) => boolean} With RESP3, which ioredis 6 prefers, a subscriber still takes all commands. */
const isInSubscriberMode = ({ condition }) => Boolean(condition && condition.subscriber) && condition.protocol !== 3;

/** @type {(command: any, send: () => void) => void} */
const inContextOf = (command, send) =>
  (contexts.get(command) || new AsyncResource('cabloy.command')).runInAsyncScope(send);

const closedError = () => new Error('Connection is closed.');

const ignore = () => {};

class Twin {
  /**
   * @param {any} client
   * @param {Borrower} borrower
   */
  constructor(client, borrower) {
    this.client = client;
    this.borrower = borrower;
    /** @type {OldConnection | undefined} */
    this.connection = undefined;
    /** @type {any[]} Commands that are not sent yet, in their order. */
    this.waiting = [];
    /** @type {Current | undefined} */
    this.current = undefined;
    /**
     * Writes that no report has named. Each takes effect with the answer to `end`.
     * @type {{command: any, end: any}[]}
     */
    this.writes = [];
    /** @type {any[] | undefined} Commands of the open MULTI, with itself. */
    this.transaction = undefined;
    /** @type {any} The open WATCH. */
    this.watch = undefined;
    /** The hold that waits for a WATCH, or the first one that has waited in vain. */
    this.watchedHold = '';
    this.hasQuit = false;
    this.member = borrower.switchover.member(client);
    this.member.twins.add(this);
  }

  /** @returns {Promise<void>} Settles when the old server is ready, or has failed. */
  open() {
    if (this.connection) return this.connection.ready;
    const { switchover } = this.borrower;
    const { condition, options } = this.client;
    const server = { ...switchover.fromOptions };
    // After a reconnect, ioredis 6 selects the app's last database in its handshake, which the twin does not get.
    if (condition && condition.select !== options.db) server.db = condition.select;
    const connection = new OldConnection(this.client, server, {
      onError: error => this.member.warn(switchover.from, error),
      onLost: error => this.onLost(connection, error),
    });
    connection.redis.once('end', () => this.onLost(connection, undefined));
    for (const event of MESSAGE_EVENTS) {
      connection.redis.on(event, (/** @type {unknown[]} */ ...args) => {
        // Copies of keys expire on both servers.
        if (switchover.hasEnded && isKeyEvent(event, args)) return;
        Object.getPrototypeOf(this.client).emit.call(this.client, event, ...args);
      });
    }
    this.connection = connection;
    return connection.ready;
  }

  /**
   * @returns {boolean} Whether a command goes to the twin. Otherwise the client treats it as one without a connection.
   */
  takesCommands() {
    const { client, connection } = this;
    const isOpen = connection !== undefined && connection.redis.status === 'ready';
    if (client.status === 'ready' && client.stream.writable && !client.stream.writableEnded) {
      if (!isOpen && !this.hasQuit) client.stream.destroy();
      return isOpen || this.hasQuit;
    }
    // The app need not notice a short restart of the new server.
    return isOpen && !client.manuallyClosing && client.offlineQueue.length === 0 && this.member.hasLease();
  }

  /**
   * @param {any} command
   * @returns {any} Promise of the result.
   */
  submit(command) {
    const { condition, options } = this.client;
    if (condition.select !== options.db) databases.set(command, condition.select);
    this.startTimeout(command);
    if (this.waiting.length === 0 && this.maySend(command)) return this.send(command);
    contexts.set(command, new AsyncResource('cabloy.command'));
    this.waiting.push(command);
    return command.promise;
  }

  /** @param {any} command */
  startTimeout(command) {
    const { commandTimeout, cabloyMaster } = this.client.options;
    if (typeof commandTimeout !== 'number') return;
    // The timeout of a lock master is the preload's own, and a pause must not fail a lock.
    const isPaused = cabloyMaster && this.member.hold && this.member.hasLease();
    if (!isPaused) command.setTimeout(commandTimeout);
  }

  /**
   * @param {any} command
   * @returns {boolean}
   */
  maySend(command) {
    const { connection, member } = this;
    if (!connection || this.current) return false;
    // A pipeline stays together.
    if (command.pipelineIndex > 0 && connection.batch.length > 0) return true;
    return connection.isWritable() && member.hasLease() && (!member.hold || this.delaysHold());
  }

  /**
   * A hold waits for the end of a transaction, because the new server would not know its start. But a WATCH may be
   * forgotten, or its owner may wait for another client. So only one hold waits in vain, and `guardOf` keeps it safe.
   * @returns {boolean}
   */
  delaysHold() {
    if (this.transaction) return true;
    if (!this.watch) return false;
    this.watchedHold = this.watchedHold || this.member.hold;
    return this.watchedHold === this.member.hold;
  }

  /** Sends the commands that have waited, as far as that is allowed. */
  flush() {
    let count = 0;
    for (; count < this.waiting.length && this.maySend(this.waiting[count]); count++) {
      const command = this.waiting[count];
      this.startTimeout(command);
      inContextOf(command, () => quietly(this.send(command), command));
    }
    this.waiting.splice(0, count);
    if (this.waiting.length === 0 || this.member.hasLease()) return;

    this.waiting.forEach(command => this.startTimeout(command));
    // The new server is away, so the client's `maxRetriesPerRequest` applies.
    if (this.client.status !== 'ready') this.queueOffline(this.waiting.splice(0));
  }

  /**
   * @param {any} command
   * @returns {any} Promise of the result.
   */
  send(command) {
    const connection = /** @type {OldConnection} */ (this.connection);
    const { name, type, isRead } = kindOf(command);
    // No command blocks or subscribes inside MULTI.
    if (type === 'subscription' && (!this.transaction || name === 'quit')) return this.sendToBoth(connection, command);
    // Only the client's own connection has subscribed, so only it knows which commands to refuse.
    if (this.member.sharesChannels && isInSubscriberMode(this.client)) return sendDirectly(this.client, command);
    if (type === 'blocking' && !this.transaction) {
      const blocking = blockingReads.get(command) || BlockingRead.of(command, name);
      if (blocking) return this.sendStep(connection, command, blocking);
    }

    if (this.transaction) this.transaction.push(command);
    else if (!isRead) this.writes.push({ command, end: command });
    if (type !== 'plain') this.prepare(command);
    return connection.send(command);
  }

  /** @param {any} command A command that does more than read or write its keys. */
  prepare(command) {
    const { switchover } = this.borrower;
    const { name, type } = kindOf(command);
    if (type === 'transaction') this.followTransaction(command);
    if (type === 'scan') switchover.cursors.follow(command);
    if (type === 'setting' && !this.transaction) this.repeatOnOwnServer(command);
    if (type === 'flush')
      switchover.warnOnce(
        `${name.toUpperCase()} does not reach the keys that are copied to ${switchover.to.server} already`,
      );
    if (name === 'select' && Number(command.args[0]) !== switchover.toOptions.db) {
      switchover.warnOnce(
        `a client selects database ${command.args[0]}, whose keys are not copied to ${switchover.to.server}`,
      );
    }
    this.replaceDatabase(command, switchover.toOptions.db, switchover.fromOptions.db);
  }

  /** @param {any} command */
  followTransaction(command) {
    const { name } = kindOf(command);
    const { transaction } = this;
    if (!transaction) {
      if (name === 'multi') this.transaction = [command];
      if (name === 'watch') this.watch = command;
      if (name === 'unwatch') this.watch = undefined;
      return;
    }
    if (name !== 'exec' && name !== 'discard') return;

    this.transaction = undefined;
    this.watch = undefined;
    for (const queued of name === 'exec' ? transaction : []) {
      const { type, isRead } = kindOf(queued);
      if (type === 'setting') this.repeatOnOwnServer(queued);
      else if (!isRead) this.writes.push({ command: queued, end: command });
    }
  }

  /** @param {any} command If it sets something up, such as a script, the new server gets it too. */
  repeatOnOwnServer(command) {
    if (isLasting(command))
      quietly(sendDirectly(this.client, this.ownCommand(command.constructor, [command.name, ...command.args])));
  }

  /**
   * @param {any} Command The class of ioredis.
   * @param {any[]} words
   * @returns {any} A command for the new server, whose result no app reads.
   */
  ownCommand(Command, [name, ...args]) {
    const command = new Command(name, args);
    const { switchover } = this.borrower;
    command.promise.catch((/** @type {Error} */ error) => {
      // A client that has ended needs nothing.
      if (this.client.status !== 'end')
        log(`warning: ${name.toUpperCase()} has failed on ${switchover.to.server}: ${error.message}`);
    });
    ownCommands.add(command);
    return command;
  }

  /**
   * Sends one step of a blocking command. Unless its result is the last one, the command waits for its turn again.
   * @param {OldConnection} connection
   * @param {any} command
   * @param {BlockingRead} blocking
   * @returns {any} Promise of the result.
   */
  sendStep(connection, command, blocking) {
    blockingReads.set(command, blocking);
    // The command gets the reply to a step. ioredis 6 converts that of XREAD by the protocol in which it came.
    if (command.setReplyContext) command.setReplyContext(connection.redis.condition);
    const current = { command };
    this.current = current;
    const [name, ...args] = blocking.nextStep();
    const step = new command.constructor(name, args);
    const { resolve } = step;
    /** @param {() => boolean} settle Gives the result to the command, and returns whether it was the last one. */
    const finish = settle => {
      resolve.call(step, null);
      // The command may have gone back to its client.
      if (this.current !== current) return;
      this.current = undefined;
      if (settle()) this.writes.push({ command, end: undefined });
      else this.waiting.unshift(command);
      this.flush();
    };
    step.resolve = (/** @type {unknown} */ reply) =>
      finish(() => {
        const isFinal = blocking.isFinalReply(reply);
        if (isFinal) command.resolve(reply);
        return isFinal;
      });
    step.reject = (/** @type {Error} */ error) =>
      finish(() => {
        const isFinal = blocking.isFinalError(error);
        if (isFinal) command.reject(error);
        return isFinal;
      });
    connection.redis.sendCommand(step);
    return command.promise;
  }

  /**
   * Sends a subscription or QUIT to the old server first, and then to the new one.
   * @param {OldConnection} connection
   * @param {any} command
   * @returns {any} Promise of the result.
   */
  sendToBoth(connection, command) {
    const { client, member } = this;
    const { name } = kindOf(command);
    /** @type {Current} */
    const current = { command };
    const toOwn = () => {
      if (this.current !== current) return undefined;
      current.command = undefined;
      if (name === 'quit') this.quit(connection);
      quietly(sendDirectly(client, command));
      return client.status === 'ready' ? command.promise : undefined;
    };
    /** @param {Error} error */
    const fail = error => this.current === current && command.reject(error);

    if (name !== 'quit') this.hideKeyEvents(command);
    // The databases of a server share their channels, and PUBLISH would count this subscriber twice.
    const onOld =
      name !== 'quit' && member.sharesChannels
        ? Promise.resolve()
        : connection.redis[name === 'quit' ? 'ping' : name](...command.args);
    this.current = current;
    current.done = onOld
      .then(toOwn, fail)
      .catch(ignore)
      .then(() => this.release(current));
    return command.promise;
  }

  /** @param {Current | undefined} current Lets later commands pass this one. */
  release(current) {
    if (this.current !== current) return;
    this.current = undefined;
    this.flush();
  }

  /** @param {OldConnection} connection It has answered all commands. */
  quit(connection) {
    this.hasQuit = true;
    this.connection = undefined;
    connection.quit();
  }

  /**
   * Drops what the new server reports about keys. Until the switchover, those are only copies.
   * @param {any} subscription
   */
  hideKeyEvents({ args }) {
    const {
      client,
      member,
      borrower: { switchover },
    } = this;
    if (
      switchover.fromOptions.db !== switchover.toOptions.db &&
      args.some((/** @type {unknown} */ channel) => /^__key\w+@\d/.test(String(channel)))
    ) {
      switchover.warnOnce(`until the switchover, events about keys come from database ${switchover.fromOptions.db}`);
    }
    if (member.sharesChannels) return;
    client.emit = (/** @type {string} */ event, /** @type {unknown[]} */ ...more) =>
      !isKeyEvent(event, more) && Object.getPrototypeOf(client).emit.call(client, event, ...more);
  }

  /**
   * @param {any} command
   * @param {number} old
   * @param {number} replacement
   */
  replaceDatabase(command, old, replacement) {
    const { name, type } = kindOf(command);
    if (name !== 'select' && !(type === 'script' && this.borrower.selectsDb)) return;
    // The script and the number of keys come before the keys.
    const index = name === 'select' ? 0 : 2 + Number(command.args[1]);
    if (String(command.args[index]) === String(old)) command.args[index] = String(replacement);
  }

  /** Gives the member the keys of the writes that are answered. A copy before the answer could miss the change. */
  collectChanges() {
    if (this.writes.length === 0) return;
    const unanswered = new Set(this.connection ? this.connection.unanswered() : []);
    const { writes } = this;
    this.writes = [];
    for (const write of writes) {
      if (unanswered.has(write.end)) {
        this.writes.push(write);
        continue;
      }
      const keys = keysOf(this.client, write.command);
      this.member.addChanged(this.borrower.name, keys);
      if (isDeletion(write.command) && !databases.has(write.command)) this.member.addDeleted(keys);
    }
  }

  /**
   * Leaves the connection to the old server.
   * @returns {{sent: any[], unsent: any[]}} The open commands, as the app has written them.
   */
  recall() {
    const { sent, refused } = this.connection ? this.connection.recall() : { sent: [], refused: [] };
    const { fromOptions, toOptions } = this.borrower.switchover;
    for (const command of [...sent, ...refused]) this.replaceDatabase(command, fromOptions.db, toOptions.db);
    if (this.current && this.current.command) {
      sent.push(this.current.command);
      this.writes.push({ command: this.current.command, end: undefined });
    }
    this.connection = undefined;
    this.current = undefined;
    this.transaction = undefined;
    this.watch = undefined;
    return { sent, unsent: [...refused, ...this.waiting.splice(0)] };
  }

  /** @param {any[]} commands They are older than those in the client's offline queue. */
  queueOffline(commands) {
    const { offlineQueue, options } = this.client;
    for (const command of commands.reverse()) {
      offlineQueue.unshift({ command, select: databases.has(command) ? databases.get(command) : options.db });
    }
  }

  /**
   * Lets the client lose its own connection too. It sends the open commands again when it is ready.
   * @param {OldConnection} connection
   * @param {Error | undefined} error
   */
  onLost(connection, error) {
    if (connection !== this.connection) return;
    const { client } = this;
    const { sent, unsent } = this.recall();
    if (!client.options.autoResendUnfulfilledCommands)
      sent.splice(0).forEach(command => command.reject(error || closedError()));
    this.queueOffline([...sent, ...unsent]);
    if (client.stream) client.stream.destroy(error);
  }

  /** Forgets a subscription that the client's own connection had. ioredis sends it again. */
  onClose() {
    this.hasQuit = false;
    if (this.current && !this.current.command) this.release(this.current);
  }

  /** @returns {Promise<boolean>} Whether all sent commands are answered, and the new server can take over. */
  async drain() {
    const { connection, current } = this;
    if (!connection || !connection.isWritable() || this.delaysHold()) return false;
    // The WATCH has ended in time. If this hold fails for another reason, the next one can wait again.
    if (this.watchedHold === this.member.hold) this.watchedHold = '';
    try {
      // Redis answers in order.
      await connection.redis.ping();
    } catch {
      return false;
    }
    if (current) await current.done;
    return this.client.status === 'ready' && connection.isWritable();
  }

  /** Gives all open commands to the client, which no longer borrows. */
  handOver() {
    const { client, connection, transaction, watch } = this;
    delete client.emit;
    // Pipelines of ioredis 4 remember which scripts are loaded, and do not try again.
    for (const { lua } of client._addedScriptHashes ? Object.values(client.scriptsSet) : []) {
      client.script('load', lua).catch(ignore);
    }
    const { sent, unsent } = this.recall();
    const commands = [...sent, ...unsent];
    for (const command of commands) {
      const blocking = blockingReads.get(command);
      if (blocking) blocking.shorten();
    }

    commands.unshift(...this.guardOf(commands, transaction && transaction[0], watch));
    if (client.status !== 'ready') this.queueOffline(commands);
    else commands.forEach(command => inContextOf(command, () => quietly(client.sendCommand(command), command)));
    if (connection) connection.quit();
  }

  /**
   * The new server does not know whether a watched key has changed. And without a pause, the end can come in the middle
   * of a transaction. In both cases the next EXEC must return null.
   * @param {any[]} commands The open commands.
   * @param {any} multi The open MULTI, if there is one.
   * @param {any} watch The open WATCH, if there is one.
   * @returns {any[]} Commands that must come before the open ones.
   */
  guardOf(commands, multi, watch) {
    const boundary = commands.find(command => /^(multi|exec|discard)$/.test(kindOf(command).name)) || multi;
    const hasLostMulti = Boolean(boundary) && (kindOf(boundary).name !== 'multi' || !commands.includes(boundary));
    if (!hasLostMulti && !watch) return [];

    const key = `${this.borrower.switchover.register}:watch`;
    const guard = [['watch', key], ['set', key, '', 'PX', '1000'], ...(hasLostMulti ? [['multi']] : [])];
    return guard.map(words => this.ownCommand((boundary || watch).constructor, words));
  }

  /** Ends the twin after its client has ended. */
  close() {
    const { connection, current } = this;
    delete this.client.emit;
    const open = [
      ...(current && current.command ? [current.command] : []),
      ...(connection ? connection.refused : []),
      ...this.waiting.splice(0),
    ];
    open.forEach(command => command.reject(closedError()));
    if (current && current.command) this.writes.push({ command: current.command, end: undefined });
    this.connection = undefined;
    this.current = undefined;
    const leave = () => {
      this.collectChanges();
      this.member.remove(this);
    };
    // The last answers may still arrive, and their keys must be reported.
    if (connection) connection.close(leave);
    else leave();
  }
}

exports.Twin = Twin;
exports.ownCommands = ownCommands;
exports.sendDirectly = sendDirectly;
