'use strict';

const { checkNames, checkNumber } = require('./check');
const { isAccepted } = require('./answer');

/** Returns milliseconds of a clock that nobody can set. */
const now = () => Number(process.hrtime.bigint() / BigInt(1e6));

/** Map with a maximum size, whose entries expire. If it is full, the oldest entry is removed. */
class ExpiringMap {
  constructor(limit) {
    this.limit = limit;
    this.entries = new Map();
  }

  get(key) {
    const entry = this.entries.get(key);
    return entry && entry.until > now() ? entry : undefined;
  }

  set(key, entry) {
    this.entries.delete(key);
    for (const [first, { until }] of this.entries) {
      if (until > now() && this.entries.size < this.limit) break;
      this.entries.delete(first);
    }
    this.entries.set(key, entry);
  }

  delete(key) {
    this.entries.delete(key);
  }
}

/** Remembers the runs of one process. */
class MemoryStore {
  constructor(maxEntries) {
    this.maxEntries = maxEntries;
    this.tokens = new ExpiringMap(maxEntries);
    this.done = new ExpiringMap(maxEntries);
    this.failed = new ExpiringMap(maxEntries);
    // These do not expire. They end with their handler.
    this.running = new Set();
  }

  async claim({ scope, token, key, attempt, keepMs }) {
    const highest = this.tokens.get(scope);
    if (highest && (token === undefined || token < highest.token)) return { state: 'stale', highest: highest.token };
    if (token !== undefined) {
      this.tokens.set(scope, { token, until: Math.max(highest ? highest.until : 0, now() + keepMs) });
    }
    if (this.running.has(key)) return { state: 'running' };
    const done = this.done.get(key);
    if (done && !(isAccepted(done.answer) && attempt > done.attempt)) return { state: 'done', answer: done.answer };
    if (this.running.size >= this.maxEntries) return { state: 'full' };
    this.done.delete(key);
    this.running.add(key);
    this.failed.delete(key);
    const finish = async (answer, answerKeepMs, failed = false) => {
      this.running.delete(key);
      if (answer) (failed ? this.failed : this.done).set(key, { answer, attempt, until: now() + answerKeepMs });
    };
    return { state: 'claimed', finish };
  }

  async find({ scope, token, key, attempt }) {
    const highest = this.tokens.get(scope);
    if (highest && (token === undefined || token < highest.token)) return { state: 'stale', highest: highest.token };
    if (this.running.has(key)) return { state: 'running' };
    const done = this.done.get(key);
    if (done) return { state: 'done', answer: done.answer };
    const failed = this.failed.get(key);
    return failed && failed.attempt === attempt ? { state: 'done', answer: failed.answer } : { state: 'unknown' };
  }
}

/** Creates a store for an app with a single process. */
function createMemoryStore(options = {}) {
  const where = 'createMemoryStore';
  checkNames(where, options, ['maxEntries']);
  const { maxEntries = 10000 } = options;
  checkNumber(where, 'maxEntries', maxEntries, 1, 'the maximum number of remembered runs, such as 10000');
  return new MemoryStore(maxEntries);
}

module.exports = { createMemoryStore };
