// Splits a blocking command, such as BLPOP, into short ones while its client borrows another server.
//
// A switchover must pause all processes at once, and a process can pause only when Redis has answered it. A client that
// waits for 5 s in a loop would prevent that for good. So the twin waits in slices, and a hold comes between two of
// them. So Redis does not serve such clients in their order, and CLIENT UNBLOCK has no effect. The longer slices of
// Redis 5 can delay the switchover.
'use strict';

const { performance } = require('perf_hooks');

const SLICE_MS = 100;

/** Redis 5 takes only whole seconds. */
const WHOLE_SECOND_MS = 1000;

const TIMEOUT_IS_LAST = /^(b[lr]pop|brpoplpush|blmove|bzpopm(in|ax))$/;
const TIMEOUT_IS_FIRST = /^b[lz]mpop$/;
const READS_STREAMS = /^xread(group)?$/;

/**
 * @param {string} name
 * @param {unknown[]} args
 * @param {string} option
 * @returns {number} Position of an option of XREAD or XREADGROUP, or -1.
 */
function positionOf(name, args, option) {
  // A group or a consumer may have the name of an option.
  const first = name === 'xreadgroup' && /^group$/i.test(String(args[0])) ? 3 : 0;
  return args.findIndex((arg, index) => index >= first && String(arg).toUpperCase() === option);
}

/**
 * @param {string} name
 * @param {unknown[]} args
 * @returns {number} Position of the timeout, or -1 if the command does not block.
 */
function positionOfTimeout(name, args) {
  if (TIMEOUT_IS_LAST.test(name)) return args.length - 1;
  if (TIMEOUT_IS_FIRST.test(name)) return 0;
  if (!READS_STREAMS.test(name)) return -1;
  const block = positionOf(name, args, 'BLOCK');
  return block >= 0 && block < positionOf(name, args, 'STREAMS') ? block + 1 : -1;
}

class BlockingRead {
  /**
   * @param {any} command
   * @param {string} name
   * @returns {BlockingRead | undefined} Nothing if the command does not block, or if Redis will refuse its timeout.
   */
  static of(command, name) {
    const position = positionOfTimeout(name, command.args);
    const isValid = position >= 0 && /^\d+(\.\d+)?$/.test(String(command.args[position]));
    return isValid ? new BlockingRead(command, name, position) : undefined;
  }

  /**
   * @param {any} command
   * @param {string} name
   * @param {number} position Position of the timeout.
   */
  constructor(command, name, position) {
    this.command = command;
    this.name = name;
    this.position = position;
    this.unitMs = READS_STREAMS.test(name) ? 1 : 1000;
    /** Smallest timeout that the server takes. */
    this.stepMs = 1;
    const timeoutMs = Number(command.args[position]) * this.unitMs;
    this.end = timeoutMs > 0 ? performance.now() + timeoutMs : Infinity;
    /** Position of the ID that the last step has asked for, or -1. */
    this.asked = -1;
  }

  /** @returns {any[]} Name and arguments of the next command for the old server. */
  nextStep() {
    const { args } = this.command;
    if (this.name === 'xread') {
      // `$` means the newest entry at the time of the call. Each slice would miss the entries since the last one.
      const firstKey = positionOf(this.name, args, 'STREAMS') + 1;
      const count = (args.length - firstKey) / 2;
      this.asked = args.findIndex(
        (/** @type {unknown} */ id, /** @type {number} */ index) => index >= firstKey + count && String(id) === '$',
      );
      if (this.asked >= 0) return ['xrevrange', args[this.asked - count], '+', '-', 'COUNT', 1];
    }
    const slice = [...args];
    slice[this.position] = this.timeout(SLICE_MS, this.stepMs);
    return [this.name, ...slice];
  }

  /**
   * @param {any} reply
   * @returns {boolean} Whether the reply to the last step is that of the command.
   */
  isFinalReply(reply) {
    if (this.asked < 0) return reply !== null || performance.now() >= this.end;
    this.command.args[this.asked] = reply.length > 0 ? String(reply[0][0]) : '0-0';
    return false;
  }

  /**
   * @param {Error} error
   * @returns {boolean} Whether the error of the last step is that of the command.
   */
  isFinalError(error) {
    if (this.unitMs === 1 || this.stepMs > 1 || !/timeout is not an integer/.test(error.message)) return true;
    this.stepMs = WHOLE_SECOND_MS;
    return false;
  }

  /** Lets the command wait only for its remaining time, before it goes to the new server. */
  shorten() {
    // That server may be of Redis 5.
    if (this.end < Infinity) this.command.args[this.position] = this.timeout(Infinity, this.unitMs);
  }

  /**
   * @param {number} maxMs
   * @param {number} stepMs
   * @returns {string} The remaining time as an argument. It is never 0, which would wait for ever.
   */
  timeout(maxMs, stepMs) {
    // Redis 6 rounds a few milliseconds down to 0.
    const remainingMs = Math.max(Math.min(this.end - performance.now(), maxMs), 10);
    return String((Math.ceil(remainingMs / stepMs) * stepMs) / this.unitMs);
  }
}

exports.BlockingRead = BlockingRead;
