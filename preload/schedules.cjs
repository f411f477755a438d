// Keeps the app's schedules in Redis as the ready pods declare them, in place of the framework.
//
// The framework writes all of them at each start. So a release that never becomes ready would change the schedules of
// the old pods, and in Vona each start would delete a due tick. This loop compares them with Redis when the releases
// change, and once a minute. `schedule-rules.cjs` decides what it does then.
'use strict';

const { AsyncResource } = require('async_hooks');
const crypto = require('crypto');
const os = require('os');
const { isPodDraining } = require('./drain.cjs');
const { attempt, log, messageOf, missing } = require('./hooks.cjs');
const { CONFIRM_MS, nextStep } = require('./schedule-rules.cjs');
const { isRefused, ScheduleStore } = require('./schedule-store.cjs');

/** Interval between two comparisons while nothing changes. Tests set a shorter one. */
const INTERVAL_MS = Number(process.env.CABLOY_RECONCILE_MS) || 60000;

/** Interval between two tries for a lease that another process holds. The processes beside the leader try each time. */
const STANDBY_MS = 5 * INTERVAL_MS;

/** Interval between two checks whether a comparison is due. */
const POLL_MS = 1000;

/** Delay after a new error. */
const RETRY_MS = 10000;

/** Time after which the lock of a dead process ends, and a slow tenant no longer delays the others. */
const LOCK_MS = 15000;

/** Maximum number of schedules in each list of a report. */
const MAX_REPORTED = 20;

/** Stands for all schedules in a failure. */
const ALL = '*';

/** @typedef {import('./schedule-store.cjs').Declared} Declared */
/** @typedef {import('./schedule-store.cjs').Observed & {since: number, wasStored: boolean, step: import('./schedule-rules.cjs').Step}} Entry */

/**
 * @typedef {object} Tenant
 * @property {string} name
 * @property {number} [dueAt] Time of the next comparison. Absent if nothing is open.
 * @property {boolean} [isBusy]
 * @property {Map<string, Entry>} entries Last comparison of each schedule.
 * @property {Set<string>} settled Schedules that this process has dealt with since its release was rolled out.
 * @property {Map<string, unknown>} errors By schedule.
 */

/** @type {(ms: number) => Promise<void>} */
const sleep = ms => new Promise(resolve => { setTimeout(resolve, ms).unref(); });

/** @type {(value: unknown) => string} */
const digest = value => crypto.createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);

class Schedules {
  /** @param {import('./startups.cjs').Startups} startups */
  constructor(startups) {
    this.startups = startups;
    /** @type {Map<string | undefined, () => Promise<unknown>>} Startups of the framework that were left out, by tenant. */
    this.deferred = new Map();
    /** @type {Map<string, Tenant>} */
    this.tenants = new Map();
    this.hasListedTenants = false;
    /** @type {Declared[] | undefined} */
    this.declared = undefined;
    /** @type {Record<string, string> | undefined} */
    this.digests = undefined;
    /** @type {ScheduleStore | undefined} */
    this.store = undefined;
    /** @type {Map<string, string[]> | undefined} Queues by tenant, as they were after the last change of the releases. */
    this.queues = undefined;
    /** @type {import('./agent.cjs').DesiredState} The state for which the last round has planned. */
    this.desired = {};
    /** @type {{dueAt: number, lostKey?: string, lostAt?: number}} */
    this.lease = { dueAt: Date.now() + INTERVAL_MS };
    /** @type {Map<string, number>} Time at which each lost schedule was added again. */
    this.restored = new Map();
    /** @type {string | undefined} Error of the last round, outside all tenants. */
    this.error = undefined;
  }

  /** @returns {boolean} Whether this class writes the schedules, and not the framework. */
  isInCharge() {
    return Boolean(this.startups.link.desired.watches) && !missing.has('lost schedules') && !missing.has('startups');
  }

  /** @returns {boolean} A terminating pod gets no new files, so it may never learn that it is outdated. */
  mayWrite() {
    return Boolean(this.startups.link.desired.ready) && this.startups.hasBeenReady() && !isPodDraining();
  }

  /** @returns {import('./schedule-rules.cjs').Release} Agents up to 0.4.0 name no release, so the pod's name stands in. */
  ownRelease() {
    const { release = { revision: os.hostname().replace(/-[^-]*$/, '') }, outdated } = this.startups.link.desired;
    return { ...release, outdated, schedules: this.digests };
  }

  /** @returns {ScheduleStore} */
  openStore() {
    const { adapter } = this.startups;
    // A server that has restarted may be empty.
    const compareNow = () => { this.lease = { dueAt: Date.now() }; };
    this.store = this.store || new ScheduleStore(adapter.redis().on('ready', compareNow), `bull_${adapter.name}:queue`);
    return this.store;
  }

  /** @type {(tenant: string | undefined, load: () => Promise<unknown>) => Promise<unknown>} Replaces the startup `load`. */
  async defer(tenant, load) {
    const { adapter, link } = this.startups;
    await link.firstState();
    if (!this.isInCharge()) return load();
    const invalid = adapter.checkSchedules && await adapter.checkSchedules(String(tenant))
      .catch(error => log(`warning: schedules cannot be checked before the pod is ready: ${error}`));
    this.declared = this.declared || attempt('lost schedules', adapter.declared);
    if (!this.declared) return load();

    // Vona finds its context in the asynchronous storage.
    const context = new AsyncResource('cabloy');
    this.deferred.set(tenant, () => context.runInAsyncScope(load));
    // The app may repeat the startup for tenants that it has added.
    this.hasListedTenants = false;
    if (invalid) throw invalid;
    return undefined;
  }

  /** @param {string | undefined} tenant Lets the framework write its schedules after all. */
  async runDeferred(tenant) {
    const load = this.deferred.get(tenant);
    if (load) await load().then(() => this.deferred.delete(tenant), error => log(`warning: the app cannot write its schedules: ${error}`));
  }

  /** @returns {object} Fields of the report for the agent. */
  report() {
    if (!this.isInCharge()) return {};
    const waiting = new Set();
    /** @type {{schedule: string, tenant?: string, message: string}[]} */
    const failures = this.error ? [{ schedule: ALL, message: this.error }] : [];
    for (const { name: tenant, dueAt, isBusy, entries, errors } of this.tenants.values()) {
      if (dueAt || isBusy) entries.forEach(({ step }, name) => step === 'wait' && waiting.add(name));
      errors.forEach((error, schedule) => failures.push({ schedule, tenant, message: messageOf(error) }));
    }
    const restoredAt = Math.max(...this.restored.values());
    return {
      writesSchedules: true,
      schedules: this.declared && this.declared.map(({ name }) => name),
      scheduleDigests: this.digests,
      waitingSchedules: [...waiting].slice(0, MAX_REPORTED),
      missingSchedules: failures.slice(0, MAX_REPORTED),
      restoredAt: this.restored.size > 0 ? new Date(restoredAt) : undefined,
      restored: [...this.restored].filter(([, at]) => restoredAt - at < LOCK_MS).map(([name]) => name).slice(0, MAX_REPORTED),
    };
  }

  async run() {
    for (;;) {
      await sleep(this.error ? RETRY_MS : POLL_MS);
      this.error = await this.round().then(() => undefined, messageOf);
      if (this.error) log(`warning: schedules cannot be compared with Redis: ${this.error}`);
    }
  }

  async round() {
    const { adapter, link: { desired }, started } = this.startups;
    if (!this.isInCharge()) {
      for (const tenant of this.deferred.keys()) await this.runDeferred(tenant);
      if (this.deferred.size > 0) throw new Error('the framework has not written them');
      return;
    }
    if (!this.mayWrite()) {
      this.tenants.forEach(tenant => { tenant.dueAt = undefined; });
      this.desired = { ...this.desired, ready: false };
      return;
    }
    started.forEach(name => this.addTenant(name));
    try {
      if (adapter.listTenants && !this.hasListedTenants) (await adapter.listTenants()).forEach(name => this.addTenant(name));
      this.hasListedTenants = true;
    } finally {
      if (this.tenants.size > 0) await this.reconcileTenants(desired);
    }
  }

  /** @param {string} name */
  addTenant(name) {
    if (!this.tenants.has(name)) this.tenants.set(name, { name, dueAt: Date.now(), entries: new Map(), settled: new Set(), errors: new Map() });
  }

  /** @param {import('./agent.cjs').DesiredState} desired */
  async reconcileTenants(desired) {
    const { adapter, started } = this.startups;
    this.declared = this.declared || attempt('lost schedules', adapter.declared) || [];
    const wanted = this.declared.filter(({ name }) => !(desired.takenOver || []).includes(name));
    /** @type {(desired: import('./agent.cjs').DesiredState) => string} */
    const inputsOf = given => JSON.stringify([given.ready, given.outdated, given.releasesChangedAt, given.takenOver, given.incarnation]);
    if (inputsOf(desired) !== inputsOf(this.desired)) {
      const [first] = this.tenants.keys();
      this.digests = attempt('lost schedules', () => Object.fromEntries(wanted.map(({ name, of }) => [name, digest(of(first).options)])));
      if (!this.digests) return;
      this.queues = undefined;
      for (const tenant of this.tenants.values()) {
        tenant.dueAt = Date.now();
        // An undo rolls this release out again.
        if (this.desired.outdated && !desired.outdated) tenant.settled.clear();
        (desired.takenOver || []).forEach(name => tenant.entries.delete(name));
      }
      this.desired = desired;
    }

    // Agents of 0.2.0 do not say which schedules they remove on purpose, but only when Redis was emptied.
    const hasLease = Boolean(desired.takenOver) && wanted.length > 0 && await this.takeLeaseIfDue(wanted);
    for (const tenant of this.tenants.values()) {
      const isDue = (hasLease && started.has(tenant.name)) || (tenant.dueAt !== undefined && Date.now() >= tenant.dueAt);
      if (isDue && !tenant.isBusy) await Promise.race([this.reconcile(tenant, wanted), sleep(LOCK_MS)]);
    }
  }

  /** @type {(wanted: Declared[]) => Promise<boolean>} One process makes the regular comparison for all with its code. */
  async takeLeaseIfDue(wanted) {
    const { lease, startups: { link, started } } = this;
    if (Date.now() < lease.dueAt) return false;
    // An outdated pod restores nothing that a newer one declares, so it must not keep that one from comparing.
    const key = `reconciler:${digest([wanted, [...started].sort()])}${link.desired.outdated ? ':outdated' : ''}`;
    const standsBy = link.desired.leads === false && lease.lostKey === key && Date.now() < Number(lease.lostAt) + STANDBY_MS;
    lease.dueAt = Date.now() + INTERVAL_MS;
    if (standsBy) return false;
    const holds = await this.openStore().lock(key, INTERVAL_MS + CONFIRM_MS);
    Object.assign(lease, { lostKey: holds ? undefined : key, lostAt: Date.now() });
    return holds;
  }

  /** @type {(tenant: Tenant, wanted: Declared[]) => Promise<void>} Its errors stay with the tenant. */
  async reconcile(tenant, wanted) {
    Object.assign(tenant, { isBusy: true, dueAt: undefined });
    /** @type {Tenant['errors']} */
    const errors = new Map();
    try {
      const lock = `writer:${tenant.name}`;
      // Vona runs a schedule with `every` whenever it is written, so only one process may write it.
      if ((await this.plan(tenant, wanted, errors)).length > 0 && await this.openStore().lock(lock, LOCK_MS)) {
        for (const [schedule, entry] of await this.plan(tenant, wanted, errors)) {
          if (this.mayWrite()) await this.apply(tenant, schedule, entry).catch(error => errors.set(schedule.name, error));
        }
        await this.openStore().unlock(lock);
      }
    } catch (error) {
      errors.set(ALL, error);
    }

    const fresh = [...errors].filter(([name, error]) => String(error) !== String(tenant.errors.get(name)));
    fresh.forEach(([name, error]) => log(`warning: schedule ${name}${tenant.name && ` of tenant ${tenant.name}`} cannot be written: ${error}`));
    // No retry helps against these, but the framework's own way may work.
    const isStuck = [...errors].some(([name, error]) => !tenant.settled.has(name) && (error instanceof TypeError || isRefused(error)));
    if (isStuck && this.mayWrite()) await this.runDeferred(this.deferred.has(undefined) ? undefined : tenant.name);

    const isOpen = !errors.has(ALL) && [...tenant.entries].some(([name, { step }]) => step !== 'keep' && !errors.has(name));
    if (isOpen) tenant.dueAt = tenant.dueAt || Date.now() + CONFIRM_MS;
    else if (errors.size > 0) tenant.dueAt = tenant.dueAt || Date.now() + (fresh.length > 0 ? RETRY_MS : INTERVAL_MS);
    Object.assign(tenant, { isBusy: false, errors });
  }

  /** @type {(tenant: Tenant, wanted: Declared[], errors: Tenant['errors']) => Promise<[Declared, Entry][]>} Returns the writes. */
  async plan({ name: tenant, entries, settled }, wanted, errors) {
    const sets = new Map();
    const lists = new Map();
    /** @type {[Declared, Entry][]} */
    const found = [];
    for (const schedule of wanted) {
      try {
        const last = entries.get(schedule.name);
        let observed = await this.openStore().observe(schedule, tenant, sets);
        // Whoever moves a schedule removes it from this queue, so one that stays in place needs no further search.
        const isInPlace = observed.state === 'same' && last && last.state === 'same' && settled.has(schedule.name);
        const leftIn = isInPlace ? [] : await this.findLeftovers(schedule.of(tenant), lists);
        if (leftIn.length > 0) observed = { state: 'different', leftIn };
        const { state, tick } = observed;
        const since = last && last.step !== 'keep' && last.state === state && last.tick === tick ? last.since : Date.now();
        found.push([schedule, { ...observed, since, wasStored: state !== 'missing' || Boolean(last && last.wasStored), step: 'keep' }]);
      } catch (error) {
        errors.set(schedule.name, error);
      }
    }

    const needsPeers = found.some(([, { state }]) => state !== 'same');
    const peers = needsPeers ? await this.openStore().peers() : { releases: [], revisions: [], outdated: [] };
    const isTenantEmpty = found.every(([, { state }]) => state === 'missing');
    for (const [{ name, repeat: { endDate, immediately = false } }, entry] of found) {
      const hasEnded = Boolean(endDate && new Date(endDate).getTime() <= Date.now());
      const facts = { ...entry, name, isTenantEmpty, hasEnded, immediately, ageMs: Date.now() - entry.since, isSettled: settled.has(name) };
      entry.step = nextStep(facts, this.ownRelease(), peers);
      entries.set(name, entry);
      if (entry.step === 'keep') settled.add(name);
    }
    return found.filter(([, { step }]) => !['keep', 'confirm', 'wait'].includes(step));
  }

  /** @type {(stored: import('./schedule-store.cjs').Stored, lists: Map<string, string[]>) => Promise<string[]>} */
  async findLeftovers(stored, lists) {
    if (!stored.removeFrom) return [];
    const queues = this.queues || await this.openStore().queuesByTenant(this.startups.queueNames());
    this.queues = queues;
    return this.openStore().findLeftovers(stored, queues, lists);
  }

  /** @type {(tenant: Tenant, schedule: Declared, entry: Entry) => Promise<void>} */
  async apply({ name: tenant, settled }, schedule, entry) {
    const { name, repeat, of } = schedule;
    const { step } = entry;
    const store = this.openStore();
    if (step === 'remove') {
      await store.remove(of(tenant), entry);
    } else if (step !== 'run') {
      if (repeat.immediately) await store.recordRollout(name, this.ownRelease());
      const hasNextJob = await store.write(schedule, tenant, entry);
      if (hasNextJob && step === 'restore') {
        log(`schedule ${name}${tenant && ` of tenant ${tenant}`} was missing in Redis, and is added again`);
        this.restored.set(name, Date.now());
      }
    }
    const run = async () => {
      // BullMQ itself runs such a schedule when it is written.
      if (step !== 'run') return;
      await store.recordRollout(name, this.ownRelease());
      await of(tenant).runNow();
    };
    if (repeat.immediately) await store.oncePerRollout(`${name} ${tenant}`, this.ownRelease(), run);
    Object.assign(entry, { step: 'keep', wasStored: true });
    settled.add(name);
  }
}

module.exports = { Schedules };
