// Keeps the app's schedules in Redis as the ready pods declare them, in place of the framework.
//
// The framework writes all of them at each start. So a release that never becomes ready would change the schedules of
// the old pods, and in Vona each start would delete a due tick. This loop compares them with Redis when the releases
// change, and once a minute. `schedule-rules.cjs` decides what it does then.
'use strict';

const { AsyncResource } = require('async_hooks');
const crypto = require('crypto');
const { counts } = require('./agent.cjs');
const { isPodDraining } = require('./drain.cjs');
const { attempt, log, messageOf, missing } = require('./hooks.cjs');
const { CONFIRM_MS, nextStep } = require('./schedule-rules.cjs');
const { isRefused, ScheduleStore } = require('./schedule-store.cjs');
const { endsWithin, sideBySide } = require('./side-by-side.cjs');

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

/** Maximum number of tenants that are compared at once, and of the schedules that each of them reads at once. */
const AT_ONCE = { tenants: 50, schedules: 10 };

/** Maximum number of schedules in each list of a report. */
const MAX_REPORTED = 20;

/** Stands for all schedules in a failure. */
const ALL = '*';

/** @typedef {import('./schedule-store.cjs').Declared} Declared */
/**
 * @typedef {import('./schedule-store.cjs').Observed & {since: number, wasStored: boolean, step:
 *   import('./schedule-rules.cjs').Step}} Entry
 */

/** @typedef {import('./schedule-store.cjs').Reads} Reads */
/** @typedef {import('./agent.cjs').DesiredState} DesiredState */
/** @typedef {Map<string, unknown>} Errors By the name of the schedule. */

/**
 * @typedef {object} Tenant
 * @property {string} name
 * @property {number} [dueAt] Time of the next comparison. Absent if nothing is open.
 * @property {boolean} [isBusy]
 * @property {Map<string, Entry>} entries Last comparison of each schedule.
 * @property {Set<string>} settled Schedules that this process has dealt with since its release was rolled out.
 * @property {Errors} errors
 */

/** @type {(ms: number) => Promise<void>} */
const sleep = ms =>
  new Promise(resolve => {
    setTimeout(resolve, ms).unref();
  });

/** @type {(value: unknown) => string} */
const digest = value => crypto.createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);

/** @type {(schedule: string, tenant: string) => string} */
const describe = (schedule, tenant) => `schedule ${schedule}${tenant && ` of tenant ${tenant}`}`;

/** @type {(desired: DesiredState) => string} Returns the fields whose change calls for a comparison. */
const inputsOf = ({ ready, outdated, releasesChangedAt, takenOver }) =>
  JSON.stringify([ready, outdated, releasesChangedAt, takenOver]);

/** @type {(tenant: Tenant, errors: Errors) => boolean} Whether no retry helps. The framework's own way may work. */
function isStuck(tenant, errors) {
  return [...errors]
    .filter(([name]) => !tenant.settled.has(name))
    .some(([, error]) => error instanceof TypeError || isRefused(error));
}

/**
 * Returns when to compare this tenant again, or `undefined` if nothing is open.
 * @type {(tenant: Tenant, errors: Errors, newErrors: number) => number | undefined}
 */
function nextComparison(tenant, errors, newErrors) {
  const hasOpenStep = [...tenant.entries].some(([name, { step }]) => step !== 'keep' && !errors.has(name));
  if (hasOpenStep && !errors.has(ALL)) return Date.now() + CONFIRM_MS;
  if (errors.size === 0) return undefined;
  return Date.now() + (newErrors > 0 ? RETRY_MS : INTERVAL_MS);
}

class Schedules {
  /** @param {import('./startups.cjs').Startups} startups */
  constructor(startups) {
    this.startups = startups;
    /**
     * Startups of the framework that were left out, by tenant.
     * @type {Map<string | undefined, () => Promise<unknown>>}
     */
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
    /**
     * Queues by tenant, as they were after the last change of the releases.
     * @type {Promise<Map<string, string[]>> | undefined}
     */
    this.queues = undefined;
    /** @type {DesiredState} The state for which the last round has planned. */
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

  /** @returns {import('./schedule-rules.cjs').Release} A command has no link to the agent, and so no revision. */
  ownRelease() {
    const { release = { revision: '' }, outdated } = this.startups.link.desired;
    return { ...release, outdated, schedules: this.digests };
  }

  /** @returns {ScheduleStore} */
  openStore() {
    const { adapter } = this.startups;
    // A server that has restarted may be empty.
    const compareNow = () => {
      this.lease = { dueAt: Date.now() };
    };
    this.store = this.store || new ScheduleStore(adapter.redis().on('ready', compareNow), `bull_${adapter.name}:queue`);
    return this.store;
  }

  /**
   * Replaces the startup `load`.
   * @type {(tenant: string | undefined, load: () => Promise<unknown>) => Promise<unknown>}
   */
  async defer(tenant, load) {
    const { adapter, link } = this.startups;
    await link.firstState();
    if (!this.isInCharge()) return load();
    const invalid =
      adapter.checkSchedules &&
      (await adapter
        .checkSchedules(String(tenant))
        .catch(error => log(`warning: schedules cannot be checked before the pod is ready: ${error}`)));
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
    if (!load) return;
    // CabloyJS 4 has one startup for all tenants, and several of them may need it at once.
    this.deferred.delete(tenant);
    await load().catch(error => {
      this.deferred.set(tenant, load);
      log(`warning: the app cannot write its schedules: ${error}`);
    });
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
      // Until 0.9: without this field, an agent of 0.7.0 lets its leader restore schedules too.
      writesSchedules: true,
      schedules: this.declared && this.declared.map(({ name }) => name),
      scheduleDigests: this.digests,
      waitingSchedules: [...waiting].slice(0, MAX_REPORTED),
      missingSchedules: failures.slice(0, MAX_REPORTED),
      restoredAt: this.restored.size > 0 ? new Date(restoredAt) : undefined,
      restored: [...this.restored]
        .filter(([, at]) => restoredAt - at < LOCK_MS)
        .map(([name]) => name)
        .slice(0, MAX_REPORTED),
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
    const {
      adapter,
      link: { desired },
      started,
    } = this.startups;
    if (!this.isInCharge()) {
      await sideBySide([...this.deferred.keys()], AT_ONCE.tenants, tenant => this.runDeferred(tenant));
      if (this.deferred.size > 0) throw new Error('the framework has not written them');
      return;
    }
    if (!this.mayWrite()) {
      this.tenants.forEach(tenant => {
        tenant.dueAt = undefined;
      });
      this.desired = { ...this.desired, ready: false };
      return;
    }
    started.forEach(name => this.addTenant(name));
    try {
      if (adapter.listTenants && !this.hasListedTenants)
        (await adapter.listTenants()).forEach(name => this.addTenant(name));
      this.hasListedTenants = true;
    } finally {
      if (this.tenants.size > 0) await this.reconcileTenants(desired);
    }
  }

  /** @param {string} name */
  addTenant(name) {
    if (!this.tenants.has(name))
      this.tenants.set(name, { name, dueAt: Date.now(), entries: new Map(), settled: new Set(), errors: new Map() });
  }

  /** @param {DesiredState} desired */
  async reconcileTenants(desired) {
    const { adapter, link, started } = this.startups;
    this.declared = this.declared || attempt('lost schedules', adapter.declared) || [];
    const wanted = this.declared.filter(({ name }) => !(desired.takenOver || []).includes(name));
    if (inputsOf(desired) !== inputsOf(this.desired)) {
      this.digests = this.digestsOf(wanted);
      if (!this.digests) return;
      this.follow(desired);
    }

    const hasLease = wanted.length > 0 ? await this.takeLeaseIfDue(wanted) : false;
    const due = [...this.tenants.values()].filter(tenant => {
      const isRegularTurn = hasLease && started.has(tenant.name);
      const isDue = tenant.dueAt !== undefined && Date.now() >= tenant.dueAt;
      return !tenant.isBusy && (isRegularTurn || isDue);
    });
    await sideBySide(due, AT_ONCE.tenants, async tenant => {
      // After a change, `wanted` may have a schedule that is taken over. The next round compares all tenants anyway.
      if (!this.mayWrite() || inputsOf(link.desired) !== inputsOf(desired)) return;
      await endsWithin(LOCK_MS, this.reconcile(tenant, wanted));
    });
  }

  /** @type {(wanted: Declared[]) => Record<string, string> | undefined} The options are the same for all tenants. */
  digestsOf(wanted) {
    const [first] = this.tenants.keys();
    return attempt('lost schedules', () =>
      Object.fromEntries(wanted.map(({ name, of }) => [name, digest(of(first).options)])),
    );
  }

  /** @param {DesiredState} desired It has changed, so each tenant is compared now. */
  follow(desired) {
    // An undo rolls this release out again.
    const isRolledOutAgain = this.desired.outdated && !desired.outdated;
    for (const tenant of this.tenants.values()) {
      tenant.dueAt = Date.now();
      if (isRolledOutAgain) tenant.settled.clear();
      for (const name of desired.takenOver || []) tenant.entries.delete(name);
    }
    this.queues = undefined;
    this.desired = desired;
  }

  /**
   * One process makes the regular comparison for all with its code.
   * @type {(wanted: Declared[]) => Promise<boolean>}
   */
  async takeLeaseIfDue(wanted) {
    const { lease } = this;
    const { link, started } = this.startups;
    if (Date.now() < lease.dueAt) return false;
    lease.dueAt = Date.now() + INTERVAL_MS;

    // An outdated pod restores nothing that a newer one declares, so it must not keep that one from comparing.
    const key = `reconciler:${digest([wanted, [...started].sort()])}${link.desired.outdated ? ':outdated' : ''}`;
    const hasJustLost = lease.lostKey === key && Date.now() < Number(lease.lostAt) + STANDBY_MS;
    if (!link.desired.leads && hasJustLost) return false;

    const hasLease = await this.openStore().lock(key, INTERVAL_MS + CONFIRM_MS);
    lease.lostKey = hasLease ? undefined : key;
    lease.lostAt = Date.now();
    return hasLease;
  }

  /** @type {(tenant: Tenant, wanted: Declared[]) => Promise<void>} Its errors stay with the tenant. */
  async reconcile(tenant, wanted) {
    tenant.isBusy = true;
    tenant.dueAt = undefined;
    /** @type {Errors} */
    const errors = new Map();
    await this.writeDifferences(tenant, wanted, errors).catch(error => errors.set(ALL, error));

    const newErrors = [...errors].filter(([name, error]) => String(error) !== String(tenant.errors.get(name)));
    for (const [name, error] of newErrors) log(`warning: ${describe(name, tenant.name)} cannot be written: ${error}`);
    if (isStuck(tenant, errors) && this.mayWrite()) {
      await this.runDeferred(this.deferred.has(undefined) ? undefined : tenant.name);
    }

    // A change of the desired state may have set a time meanwhile.
    tenant.dueAt = tenant.dueAt || nextComparison(tenant, errors, newErrors.length);
    tenant.errors = errors;
    tenant.isBusy = false;
  }

  /** @type {(tenant: Tenant, wanted: Declared[], errors: Errors) => Promise<void>} */
  async writeDifferences(tenant, wanted, errors) {
    const expectedWrites = await this.plan(tenant, wanted, errors);
    if (expectedWrites.length === 0) return;

    // Vona runs a schedule with `every` whenever it is written, so only one process may write it.
    const lock = `writer:${tenant.name}`;
    const hasLock = await this.openStore().lock(lock, LOCK_MS);
    if (!hasLock) return;

    // The last holder of the lock may have written some of them.
    const writes = await this.plan(tenant, wanted, errors);
    // A schedule may run when it is written, so the writes keep their order. Together they can outlast the lock.
    for (const [schedule, entry] of writes) {
      const isRenewed = await this.openStore().lock(lock, LOCK_MS);
      if (!isRenewed || !this.mayWrite()) break;
      await this.apply(tenant, schedule, entry).catch(error => errors.set(schedule.name, error));
    }
    await this.openStore().unlock(lock);
  }

  /**
   * Returns the writes.
   * @type {(tenant: Tenant, wanted: Declared[], errors: Errors) => Promise<[Declared, Entry][]>}
   */
  async plan(tenant, wanted, errors) {
    // A slow answer must not make a difference look as if it had lasted.
    const readAt = Date.now();
    /** @type {Reads} */
    const reads = new Map();
    /** @type {(schedule: Declared) => Promise<[Declared, Entry][]>} */
    const observe = async schedule => {
      try {
        return [[schedule, await this.observe(tenant, schedule, reads)]];
      } catch (error) {
        errors.set(schedule.name, error);
        return [];
      }
    };
    const found = (await sideBySide(wanted, AT_ONCE.schedules, observe)).flat();

    const needsPeers = found.some(([, { state }]) => state !== 'same');
    const peers = needsPeers ? await this.openStore().peers() : { releases: [], revisions: [] };
    const isTenantEmpty = found.every(([, { state }]) => state === 'missing');
    for (const [{ name, repeat }, entry] of found) {
      const { endDate, immediately = false } = repeat;
      const facts = {
        ...entry,
        name,
        isTenantEmpty,
        hasEnded: Boolean(endDate && new Date(endDate).getTime() <= Date.now()),
        immediately,
        ageMs: Math.max(0, readAt - entry.since),
        isSettled: tenant.settled.has(name),
      };
      entry.step = nextStep(facts, this.ownRelease(), peers);
      tenant.entries.set(name, entry);
      if (entry.step === 'keep') tenant.settled.add(name);
    }
    return found.filter(([, { step }]) => !['keep', 'confirm', 'wait'].includes(step));
  }

  /**
   * Compares one schedule with Redis.
   * @param {Tenant} tenant
   * @param {Declared} schedule
   * @param {Reads} reads
   * @returns {Promise<Entry>}
   */
  async observe(tenant, schedule, reads) {
    const last = tenant.entries.get(schedule.name);
    let observed = await this.openStore().observe(schedule, tenant.name, reads);
    // Whoever moves a schedule removes it from this queue, so one that stays in place needs no further search.
    const isInPlace = observed.state === 'same' && last && last.state === 'same' && tenant.settled.has(schedule.name);
    const leftIn = isInPlace ? [] : await this.findLeftovers(schedule.of(tenant.name), reads);
    if (leftIn.length > 0) observed = { state: 'different', leftIn };
    if (!tenant.settled.has(schedule.name)) {
      observed = await this.openStore().compareWithOldServer(schedule, tenant.name, observed);
    }

    const isSameDifference =
      last && last.step !== 'keep' && last.state === observed.state && last.tick === observed.tick;
    return {
      ...observed,
      since: isSameDifference ? last.since : Date.now(),
      wasStored: observed.state !== 'missing' || Boolean(last && last.wasStored),
      step: 'keep',
    };
  }

  /** @type {(stored: import('./schedule-store.cjs').Stored, reads: Reads) => Promise<string[]>} */
  async findLeftovers(stored, reads) {
    if (!stored.removeFrom) return [];
    const store = this.openStore();
    if (!this.queues) {
      this.queues = store.queuesByTenant(this.startups.queueNames());
      // Each tenant that waits for it gets the error, and the next one tries again.
      this.queues.catch(() => {
        this.queues = undefined;
      });
    }
    return store.findLeftovers(stored, await this.queues, reads);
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
        log(`${describe(name, tenant)} was missing in Redis, and is added again`);
        this.restored.set(name, Date.now());
        counts.restoredSchedules += 1;
        await store.logRestore(of(tenant)).catch(error => log(`warning: the status will not count that: ${error}`));
      }
    }
    const run = async () => {
      // BullMQ itself runs such a schedule when it is written, unless it continues from the old server.
      if (step !== 'run' && entry.oldTick === undefined) return;
      await store.recordRollout(name, this.ownRelease());
      await of(tenant).runNow();
    };
    if (repeat.immediately) await store.oncePerRollout(`${name} ${tenant}`, this.ownRelease(), run);
    entry.step = 'keep';
    entry.wasStored = true;
    settled.add(name);
  }
}

module.exports = { Schedules };
