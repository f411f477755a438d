// Tells the pods of a new release which schedules the old pods know.
//
// An old pod cannot run a tick of a schedule that its code lacks. So a new schedule starts only when no such pod is
// left. The list lies beside the queues, so it names only pods that take their ticks from the same server.
'use strict';

const { log } = require('./hooks.cjs');

/** Interval at which an old process renews its entry. */
const RENEW_MS = 2000;

/** Time after which the entry of a process that has ended expires. */
const TTL_MS = 10000;

class OldPods {
  /**
   * @param {any} redis Client of role `queue`.
   * @param {string} prefix Prefix of the keys of all queues.
   */
  constructor(redis, prefix) {
    this.redis = redis;
    /** Sorted set. Each member has the names that some code knows, and its score is the time at which it expires. */
    this.key = `${prefix}:cabloy-agent:outdated`;
    /** @type {NodeJS.Timeout | undefined} */
    this.timer = undefined;
    /** @type {string[]} */
    this.members = [];
    /** @type {number | undefined} */
    this.emptySince = undefined;
  }

  /**
   * Lists this process until `leave`.
   * @param {string[]} names Its schedules.
   */
  join(names) {
    if (this.timer) return;
    let isWriting = false;
    const renew = async () => {
      // While Redis is away, the client would collect the commands.
      if (isWriting) return;
      isWriting = true;
      try {
        await this.redis.zadd(this.key, Date.now() + TTL_MS, JSON.stringify(names));
        await this.redis.pexpire(this.key, TTL_MS);
      } catch (error) {
        log(`warning: new pods may not learn which schedules this old pod knows: ${error}`);
      }
      isWriting = false;
    };
    this.timer = setInterval(renew, RENEW_MS).unref();
    renew();
  }

  leave() {
    clearInterval(this.timer);
    this.timer = undefined;
  }

  /** @returns {Promise<string[][]>} The schedules of each old release that still runs. */
  async read() {
    /** @type {string[]} */
    const members = await this.redis.zrangebyscore(this.key, Date.now(), '+inf');
    // After an outage of Redis, the old processes need a moment to renew their entries.
    this.emptySince = members.length > 0 ? undefined : this.emptySince || Date.now();
    if (!this.emptySince || Date.now() - this.emptySince > RENEW_MS) this.members = members.sort();
    return this.members.map(member => JSON.parse(member));
  }
}

module.exports = { OldPods };
