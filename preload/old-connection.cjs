// One connection of a twin to the old server. It never reconnects: the client does, and opens the next one.
'use strict';

const { duplicate } = require('./leader-file.cjs');

/** Marks a command of the app while a connection to the old server has it. */
const LENT = Symbol('lent');

/** The client's own options decide how long a command waits, and whether it is sent again. */
const OPTIONS = { commandTimeout: null, enableOfflineQueue: true, maxRetriesPerRequest: null };

/** Time for which the old server may still deliver messages after the end. */
const QUIT_TIMEOUT_MS = 1000;

const ignore = () => {};

class OldConnection {
  /**
   * @param {any} client
   * @param {object} server Options that lead to the old server.
   * @param {{onError: (error: Error) => void, onLost: (error?: Error) => void}} listeners
   */
  constructor(client, server, { onError, onLost }) {
    /** @type {any[]} Commands that `reconnectOnError` wants to send again. */
    this.refused = [];
    /** @type {(string | Buffer)[]} Commands of a pipeline, which go out in one write. */
    this.batch = [];
    this.batchStream = { write: (/** @type {string | Buffer} */ data) => this.addToBatch(data) };

    /** @type {Error | undefined} */
    let lastError;
    const { options } = client;
    this.redis = duplicate(
      client,
      {
        ...server,
        ...OPTIONS,
        reconnectOnError: (/** @type {Error} */ error) =>
          Boolean(options.reconnectOnError) && options.reconnectOnError(error),
        // ioredis asks before it fails the commands that have no answer.
        retryStrategy: () => onLost(lastError),
      },
      error => {
        lastError = error;
        onError(error);
      },
    );
    /** @type {Promise<void>} */
    this.ready = new Promise((resolve, reject) => {
      this.redis.once('ready', resolve).once('end', () => reject(lastError));
    });

    const { sendCommand } = this.redis;
    this.redis.sendCommand = (/** @type {any} */ command) => {
      if (command[LENT]) {
        this.refused.push(command);
        return command.promise;
      }
      this.writeBatch();
      return sendCommand(command);
    };
  }

  /** @returns {boolean} */
  isWritable() {
    const { status, stream } = this.redis;
    return status === 'ready' && stream.writable && !stream.writableEnded;
  }

  /**
   * @param {any} command A command of the app.
   * @returns {any} What `sendCommand` of ioredis returns. A tracer may have replaced that promise.
   */
  send(command) {
    const isInPipeline = command.pipelineIndex !== undefined;
    if (!isInPipeline) this.writeBatch();
    command[LENT] = true;
    return Object.getPrototypeOf(this.redis).sendCommand.call(
      this.redis,
      command,
      isInPipeline ? this.batchStream : undefined,
    );
  }

  /** @param {string | Buffer} data */
  addToBatch(data) {
    if (this.batch.length === 0) process.nextTick(() => this.writeBatch());
    this.batch.push(data);
  }

  writeBatch() {
    const { batch } = this;
    if (batch.length === 0) return;
    this.batch = [];
    const isText = batch.every(data => typeof data === 'string');
    this.redis.stream.write(isText ? batch.join('') : Buffer.concat(batch.map(data => Buffer.from(data))));
  }

  /** @returns {any[]} Commands of the app that have no answer yet, in their order. */
  unanswered() {
    const commands = this.redis.commandQueue.toArray().map((/** @type {any} */ { command }) => command);
    return commands.filter((/** @type {any} */ command) => command[LENT]);
  }

  /**
   * Takes the app's commands back, so that the end of this connection does not fail them.
   * @returns {{sent: any[], refused: any[]}}
   */
  recall() {
    const taken = { sent: this.unanswered(), refused: this.refused.splice(0) };
    for (const command of [...taken.sent, ...taken.refused]) command[LENT] = false;
    const { redis } = this;
    const sent = new Set(taken.sent);
    redis.flushQueue = (/** @type {Error} */ error) => {
      for (const queue of [redis.offlineQueue, redis.commandQueue]) {
        const items = queue.toArray().filter((/** @type {any} */ { command }) => !sent.has(command));
        queue.clear();
        items.forEach((/** @type {any} */ { command }) => command.reject(error));
      }
    };
    return taken;
  }

  /** Closes the connection after the last messages. They come before the answer to QUIT. */
  quit() {
    const isWritable = this.isWritable();
    if (isWritable) this.redis.quit().catch(ignore);
    setTimeout(() => this.redis.disconnect(), isWritable ? QUIT_TIMEOUT_MS : 0).unref();
  }

  /** @param {() => void} onEnd Called when the last answers have arrived. */
  close(onEnd) {
    this.writeBatch();
    if (this.redis.status === 'ready') this.redis.once('end', onEnd);
    else onEnd();
    this.redis.disconnect();
  }
}

exports.OldConnection = OldConnection;
