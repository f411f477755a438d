// Follows the startups of one process, and starts tenants.
'use strict';

const { AgentLink, NODE_OPTIONS } = require('./agent.cjs');
const { attempt, log, messageOf, missing, reportMissing } = require('./hooks.cjs');
const { describeFailure } = require('./migrations.cjs');
const { OwnJobs } = require('./own-jobs.cjs');
const { runningStartup } = require('./running-startups.cjs');
const { Schedules } = require('./schedules.cjs');
const { endsWithin, sideBySide } = require('./side-by-side.cjs');
const { collectQueueNames } = require('./workers.cjs');

/** Interval between two searches for work. */
const INTERVAL_MS = 500;

/** Minimum and maximum delay before a tenant is tried again. */
const RETRY_MS = { first: 10000, last: 300000 };

/**
 * Number of tenants that start at once. Each may hold a connection to the database for a whole migration, and they
 * share a pool with the jobs. Both frameworks give that pool five connections.
 */
const STARTS_AT_ONCE = 4;

/** Timeout after which the start of one tenant no longer delays the others. */
const START_TIMEOUT_MS = 30000;

/** Maximum number of failed tenants in a report. The agent drops one that is too long. */
const MAX_REPORTED = 100;

/**
 * @typedef {object} Adapter What differs between the frameworks.
 * @property {string} name Name of the app.
 * @property {string} scheduleQueue End of the names of the queues that have only ticks.
 * @property {() => boolean} isUp Whether the startups of the whole app are done.
 * @property {() => unknown} checkWhenUp Looks for the private names that exist only from then on.
 * @property {() => string[]} mainTenants Tenants of which one must start before the process serves.
 * @property {(tenant: string) => Promise<boolean>} start Resolves to false if the tenant is unknown or disabled.
 * @property {string} scheduleStartup Name of the startup with which the framework writes its schedules.
 * @property {() => import('./schedule-store.cjs').Declared[]} declared Schedules that the app adds for each tenant.
 * @property {(tenant: string) => Promise<unknown>} [checkSchedules] Resolves to the error with which that startup would
 *   fail.
 * @property {() => Promise<string[]>} [listTenants] Tenants that get schedules even if they do not start.
 * @property {() => any} queues The framework's client for queues.
 * @property {() => any} redis Client of role `queue`.
 * @property {number} [workers] Number of worker processes, if the framework does not replace one that dies.
 * @property {(job: any) => string | undefined} scheduleOf Returns `<module>.<name>` for a job of a schedule.
 * @property {(job: any) => Promise<unknown>} [retire] Deletes the schedule of such a job, if the framework may miss it.
 * @property {(job: any) => Promise<boolean>} accept Lets the framework run such a job, whatever its timetable. Resolves
 *   to false if this code has no use for the job, so that the framework would delete its schedule.
 */

/** @type {(error: any) => string} */
const stackOf = error => (error && error.stack) || error;

class Startups {
  /** @param {Adapter} adapter */
  constructor(adapter) {
    this.adapter = adapter;
    /** @type {Set<string>} Tenants whose startups have all succeeded. */
    this.started = new Set();
    /** @type {Set<string>} */
    this.starting = new Set();
    /** @type {Set<string>} Tenants that are unknown or disabled. */
    this.closed = new Set();
    /** @type {Map<string | undefined, {startup: string, message: string}>} By tenant. The whole app has none. */
    this.failures = new Map();
    /** @type {Map<string, {startup: string, message: string}>} Failures of optional startups, by name and tenant. */
    this.skipped = new Map();
    /** @type {Map<string, {at: number, delay: number}>} */
    this.retries = new Map();
    /** Number of calls of `start` that have not ended. */
    this.openStarts = 0;
    /** Whether the pod or this process shuts down. `Drain` sets it. */
    this.isDraining = false;
    this.wasUp = false;
    this.wasReady = false;
    this.queueNames = collectQueueNames();
    this.ownJobs = new OwnJobs(
      () => !this.hasBeenReady() && (this.link.awaitsState() || Boolean(this.link.desired.watches)),
    );
    this.schedules = new Schedules(this);
    this.link = new AgentLink(() => this.report());
    this.schedules.run();
    this.scheduleRound();
  }

  /**
   * Runs one startup, and records its error. After the error of an optional one, the app continues.
   * @param {string} startup
   * @param {string | undefined} tenant
   * @param {() => Promise<unknown>} run
   */
  async ofStartup(startup, tenant, run) {
    const id = JSON.stringify([startup, tenant]);
    try {
      const result = await (startup === this.adapter.scheduleStartup ? this.schedules.defer(tenant, run) : run());
      this.skipped.delete(id);
      return result;
    } catch (error) {
      await this.link.firstState();
      if ((this.link.desired.optionalStartups || []).includes(startup)) {
        log(`optional startup ${startup} failed: ${stackOf(error)}`);
        this.skipped.set(id, { startup, message: messageOf(error) });
        return undefined;
      }
      this.fail(startup, tenant, error);
      throw error;
    }
  }

  /**
   * Runs all startups of a tenant, and records their success.
   * @param {string} tenant
   * @param {() => Promise<unknown>} run
   */
  async ofTenant(tenant, run) {
    this.starting.add(tenant);
    try {
      await run();
      this.started.add(tenant);
      this.closed.delete(tenant);
      this.failures.delete(tenant);
    } finally {
      this.starting.delete(tenant);
    }
  }

  /**
   * @param {string} startup
   * @param {string | undefined} tenant
   * @param {any} error
   */
  fail(startup, tenant, error) {
    log(`startup ${startup}${tenant ? ` of tenant ${tenant}` : ''} failed: ${stackOf(error)}`);
    // An app that repeats a startup continues to work if that fails.
    if (tenant === undefined ? this.started.size > 0 : this.started.has(tenant)) return;
    this.failures.set(tenant, describeFailure(startup, error));
    if (tenant !== undefined && !this.retries.has(tenant)) this.postpone(tenant);
    this.link.send();
  }

  /** @returns {string[]} Tenants for one of which the process still waits. */
  awaited() {
    const main = (!missing.has('startups') && attempt('startups', this.adapter.mainTenants)) || [];
    return main.some(tenant => this.started.has(tenant)) ? [] : main.filter(tenant => !this.closed.has(tenant));
  }

  /**
   * @param {string | undefined} tenant
   * @returns {boolean} Whether a failure of this tenant concerns the whole process.
   */
  blocks(tenant) {
    return !tenant || this.awaited().includes(tenant);
  }

  /** @returns {(string | undefined)[]} The failed tenants for which `blocks` holds, without a search for each. */
  blockingTenants() {
    if (this.failures.size === 0) return [];
    return [...new Set([undefined, '', ...this.awaited()])].filter(tenant => this.failures.has(tenant));
  }

  /** @returns {boolean} Whether the startups of the whole app are done. */
  isUp() {
    if (!this.wasUp && this.adapter.isUp()) {
      this.wasUp = true;
      this.adapter.checkWhenUp();
    }
    return this.wasUp;
  }

  /** @returns {boolean} Whether this process can serve. */
  hasStarted() {
    return missing.has('startups') || (this.isUp() && this.awaited().length === 0);
  }

  /** @returns {boolean} Whether the pod has been ready since this process has started. */
  hasBeenReady() {
    // The first desired state may be older than the agent's knowledge of this process.
    if (!this.wasReady && this.link.desired.ready && this.hasStarted()) {
      this.wasReady = true;
      this.ownJobs.ids.clear();
    }
    return this.wasReady;
  }

  /**
   * @param {string} queue Name of a queue in BullMQ.
   * @returns {boolean} Whether its workers must take no job now, except the allowed ones.
   */
  holds(queue) {
    const { watches, ready } = this.link.desired;
    const hasTicks = queue.endsWith(this.adapter.scheduleQueue);
    if (!watches) return this.link.awaitsState();
    // The database may lack what the jobs of this release need.
    if (!this.hasBeenReady() && !missing.has('held jobs')) return true;
    // A startup may wait for a job that it has added.
    if (!hasTicks && this.starting.size > 0) return false;
    const own = queue.split('||')[0];
    return (hasTicks && !ready) || this.failures.has(own) || this.blockingTenants().length > 0;
  }

  /**
   * @param {string} queue Name of a queue in BullMQ.
   * @param {boolean} isDraining Whether the pod shuts down.
   * @returns {string[]} Its jobs that run although the queue is held.
   */
  allowedJobs(queue, isDraining) {
    const awaited = this.awaitedJobs(queue);
    return isDraining ? awaited : [...new Set([...this.ownJobs.of(queue), ...awaited])];
  }

  /**
   * @param {string} queue Name of a queue in BullMQ.
   * @returns {string[]} Its jobs for which a `pushAsync` of this process waits.
   */
  awaitedJobs(queue) {
    return (
      attempt('awaited jobs', () => {
        const queues = this.adapter.queues();
        const callbacks = Object.entries(queues._queueCallbacks);
        return callbacks.filter(([, { info }]) => queues._combineQueueKey(info) === queue).map(([id]) => id);
      }) || []
    );
  }

  /** @returns {object[]} The failures that keep the pod unready come first. An optional startup is named once. */
  reportFailures() {
    const blocking = new Set(this.blockingTenants());
    const tenants = [...new Set([...blocking, ...this.failures.keys()])].slice(0, MAX_REPORTED);
    const skipped = new Map([...this.skipped.values()].map(failure => [failure.startup, failure]));
    return [
      ...tenants.map(tenant => ({ ...this.failures.get(tenant), tenant, blocks: blocking.has(tenant) })),
      ...[...skipped.values()].map(failure => ({ ...failure, blocks: false, optional: true })),
    ];
  }

  /** @returns {object} State of this process for the agent. */
  report() {
    return {
      app: this.adapter.name,
      started: this.hasStarted(),
      running: runningStartup(),
      failures: this.reportFailures(),
      closed: [...this.closed],
      workers: this.adapter.workers,
      queues: this.queueNames(),
      nodeOptions: NODE_OPTIONS,
      ...reportMissing(),
      ...this.schedules.report(),
    };
  }

  /** @param {number} [delay] */
  scheduleRound(delay = INTERVAL_MS) {
    setTimeout(
      () =>
        this.round().then(
          () => this.scheduleRound(),
          error => {
            log(`warning: tenants cannot be started: ${error}`);
            this.scheduleRound(RETRY_MS.first);
          },
        ),
      delay,
    ).unref();
  }

  async round() {
    const { watches, tenants = [] } = this.link.desired;
    if (!watches || missing.has('startups') || !this.isUp()) return;
    // The app itself makes the first attempt for these.
    this.awaited()
      .filter(tenant => !this.retries.has(tenant))
      .forEach(tenant => this.postpone(tenant));
    const due = [...new Set([...this.retries.keys(), ...tenants])].filter(tenant => this.isDue(tenant));

    // A slow start ends the round, and keeps its place in later ones. So a slow database gets only one more at a time.
    const limit = Math.max(1, STARTS_AT_ONCE - this.openStarts);
    let hasTimedOut = false;
    await sideBySide(due, limit, async tenant => {
      // A shutdown waits for running startups, and these would overlap until the last tenant.
      if (hasTimedOut || this.isDraining || !this.isDue(tenant)) return;
      const hasEnded = await endsWithin(START_TIMEOUT_MS, this.start(tenant));
      if (!hasEnded) hasTimedOut = true;
    });
  }

  /** @type {(tenant: string) => boolean} */
  isDue(tenant) {
    if (this.started.has(tenant) || this.starting.has(tenant)) return false;
    const retry = this.retries.get(tenant);
    return !retry || Date.now() >= retry.at;
  }

  /** @param {string} tenant */
  async start(tenant) {
    if (missing.has('tenants')) return;
    this.postpone(tenant);
    this.openStarts += 1;
    try {
      const hasStarted = await this.adapter.start(tenant);
      if (hasStarted) return;
      this.closed.add(tenant);
      this.failures.delete(tenant);
    } catch (error) {
      if (!this.failures.has(tenant)) this.fail('a-instance', tenant, error);
    } finally {
      this.openStarts -= 1;
    }
  }

  /** @param {string} tenant */
  postpone(tenant) {
    const last = this.retries.get(tenant);
    const delay = last && !this.blocks(tenant) ? Math.min(2 * last.delay, RETRY_MS.last) : RETRY_MS.first;
    this.retries.set(tenant, { at: Date.now() + delay, delay });
  }
}

exports.Startups = Startups;
