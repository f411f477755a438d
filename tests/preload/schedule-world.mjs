// Pods that run the preload's real loop, second by second, against a model of Redis, BullMQ and the agents' heartbeats.
import { EventEmitter } from 'node:events';
import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);
require('../../preload/hooks.cjs').log = () => {};
const { tickStep } = require('../../preload/schedule-rules.cjs');
const { Schedules } = require('../../preload/schedules.cjs');

export class World {
  now = 1e12;
  pods = [];
  /** Timetables by `<tenant>/<name>`. */
  stored = new Map();
  /** Errors by tenant. */
  errors = new Map();
  /** Each write and each extra run, as `<tenant>/<name> <timetable or now>`. */
  writes = [];
  restoreLog = [];
  commands = 0;
  keys = new Map();
  /** Last heartbeat by pod. */
  heartbeats = new Map();
  releases = [];
  /** Queues that pods have opened. */
  registry = [];
  changedAt = 0;
  /** Each call that goes to Redis waits for this. */
  roundTrip = () => {};

  constructor(tenants = ['']) {
    this.tenants = tenants;
    Date.now = () => this.now;
  }

  alive() {
    return [...this.heartbeats.values()].filter(({ until }) => until > this.now).map(({ release }) => release);
  }

  zrange(key) {
    return key === 'repeat' ? [...this.stored.keys()].flatMap(name => [name, '1']) : ['job'];
  }

  connect() {
    const commands = {
      time: () => [this.now / 1000, 0],
      hget: (key, field) => this.keys.get(key + field),
      hset: (key, field, value) => this.keys.set(key + field, value),
      zscore: () => '1',
      eval: (_script, _count, key, id, ms) => {
        if (key.endsWith(':guard')) return this.restoreLog.push(JSON.parse(id));
        const held = this.keys.get(key);
        if (held?.until > this.now && held.id !== id) return held.id;
        this.keys.set(key, { id, until: this.now + (ms ?? 0) });
        return id;
      },
      hscan: () => ['0', this.registry.flatMap(name => [name, ''])],
      zrange: (...args) => this.zrange(...args),
      zrangebyscore: key => ({
        releases: this.releases,
        pods: this.alive().map(({ revision }) => `${revision} uid`),
      })[key.split(':').pop()],
    };
    const client = new EventEmitter();
    for (const [name, run] of Object.entries(commands)) {
      client[name] = async (...args) => {
        this.commands += 1;
        await this.roundTrip(name);
        return run(...args);
      };
    }
    return client;
  }

  write(key, timetable) {
    this.stored.set(key, timetable);
    this.writes.push(`${key} ${timetable}`);
  }

  /** `code` has the timetables by name. The schedule `rates` has `immediately`. */
  declare(code) {
    const queue = { toKey: name => name };
    return Object.entries(code).map(([name, every]) => ({
      name,
      repeat: { every, immediately: name === 'rates' },
      of: tenant => {
        const key = `${tenant}/${name}`;
        const compare = async () => {
          await this.roundTrip('compare');
          if (this.errors.has(tenant)) throw this.errors.get(tenant);
          if (!this.stored.has(key)) return 'missing';
          return this.stored.get(key) === every ? 'same' : 'different';
        };
        return {
          queue, key, compare, options: every, jobId: () => 'job', validate: async () => {},
          add: async () => {
            await this.roundTrip('add');
            this.write(key, every);
          },
          runNow: async () => this.writes.push(`${key} now`),
          removeOthers: async () => this.stored.delete(key),
        };
      },
    }));
  }

  start(release, code) {
    const declared = this.declare(code);
    const desired = { watches: true, ready: true, outdated: false, leads: false, takenOver: [], release };
    const loop = new Schedules({
      adapter: { name: 'shop', declared: () => declared, redis: () => this.connect() },
      link: { get desired() { return { ...desired }; }, firstState: async () => {} },
      started: new Set(this.tenants),
      hasBeenReady: () => true,
      queueNames: () => [],
    });
    const pod = {
      release, code, desired, loop,
      round: () => loop.round(),
      foreignTick: async tick => tickStep(tick, loop.ownRelease(), await loop.openStore().peers()),
    };
    this.pods.push(pod);
    return pod;
  }

  stop(pod) {
    pod.desired.ready = false;
    this.beat(pod);
    this.pods = this.pods.filter(other => other !== pod);
  }

  /** As `announcer.rs` and `announce.lua`. */
  beat(pod) {
    const { outdated, ready } = pod.desired;
    const release = { ...pod.release, outdated, schedules: ready ? pod.loop.digests : undefined };
    const last = this.heartbeats.get(pod);
    const isSteady = ready && !outdated && JSON.stringify(last?.release) === JSON.stringify(release);
    if (isSteady && this.now < last.at + last.interval) return;
    const entries = this.alive().flatMap(({ schedules = {} }) => Object.entries(schedules));
    const hasConflict = new Set(entries.map(String)).size > new Map(entries).size;
    const interval = isSteady ? Math.min(2 * last.interval, hasConflict ? 10000 : 60000) : 1000;
    this.heartbeats.set(pod, { release, interval, at: this.now, until: this.now + interval + 9000 });

    const members = this.alive().map(alive => JSON.stringify(alive));
    const releases = [...new Set([...this.releases.filter(member => members.includes(member)), ...members])];
    if (String(releases) !== String(this.releases)) this.changedAt += 1;
    this.releases = releases;
    pod.desired.releasesChangedAt = this.changedAt;
  }

  async pass(seconds, eachSecond = async () => {}) {
    for (let second = 0; second < seconds; second += 1) {
      this.now += 1000;
      for (const pod of this.pods) await pod.round();
      for (const pod of this.pods) this.beat(pod);
      await eachSecond();
    }
  }
}
