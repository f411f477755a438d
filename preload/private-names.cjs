// The private names of the frameworks and their libraries that the preload reads or patches.
//
// A later release can rename any of them, and a plain read cannot tell "missing" from "false". So the preload looks for
// each name before it relies on it, and leaves to the framework what depends on a missing one. The test
// `apps::private_names` renames each row in a real app.
'use strict';

const { giveUp } = require('./hooks.cjs');

/**
 * @typedef {'creation' | 'load' | 'up' | 'tick' | 'connection'} Moment When a name must exist: after the constructor,
 *   before the first startup, after the startups of the whole app, in a tick's job, or when a client connects.
 */

/**
 * @typedef {object} Row Without `find`, the code that uses the name notices its lack, as `patch` does.
 * @property {import('./hooks.cjs').Part[]} loses Empty if the preload can do without the name.
 * @property {Moment} [at]
 * @property {(subject: any, source: string) => unknown} [find] Throws or returns nothing if the name is missing.
 */

/** @typedef {Record<string, Row>} Table */

/** @type {(moment: Moment) => (loses: Row['loses'], find: Row['find']) => Row} */
const checkedAt = at => (loses, find) => ({ loses, at, find });
const atCreation = checkedAt('creation');
const atLoad = checkedAt('load');
const whenUp = checkedAt('up');
const inTick = checkedAt('tick');

/** @type {(app: any, name: string) => any} Returns the main service of one of Vona's modules. */
const service = (app, name) => app.bean._getBean(`a-${name}.service.${name}`);

/** @type {(app: any) => Record<string, any>} Returns Vona's startups by name, also the disabled ones. */
const startupsOf = app => app.bean.onion.startup.onionsNormal;

/** @type {(app: any, name: string) => unknown} An app without a database has no migrations. */
const findMigration = (app, name) => !app.meta.modules['a-version'] || startupsOf(app)[`a-version:${name}`];

/** @type {Table} The subject is the app, or the job of a tick. */
const VONA = {
  __app__: { loses: ['startups', 'ticks', 'Redis settings'] },
  __bootstrapOptions__: atCreation(['Redis settings'], () => /** @type {any} */ (globalThis).__bootstrapOptions__.env),
  'options.config': atCreation(['Redis settings'], app => app.options.config),
  'options.env': atCreation(['Redis settings'], app => app.options.env),
  monkeyModule: { loses: ['startups', 'ticks'] },
  appStart: { loses: ['startups', 'ticks'] },
  // Either of these two hooks shows that the app is up.
  appReady: { loses: [] },
  appStarted: { loses: [] },
  _getBean: atLoad(['startups'], app => app.bean._getBean),
  runStartup: atLoad(['startups'], app => service(app, 'startup').runStartup),
  runStartupInstance: atLoad(['startups'], app => service(app, 'startup').runStartupInstance),
  _runStartupLock: { loses: ['startups with debounce'] },
  startupDebounce: atLoad(['startups with debounce'], app => service(app, 'startup').scope.cacheRedis.startupDebounce),
  onionsNormal: atLoad(['startups with debounce', 'lost schedules'], startupsOf),
  beanOptions: atLoad(['startups with debounce', 'lost schedules', 'skipped ticks'], app =>
    Object.values(app.bean.onion.startup.getOnionsEnabledCached()).every(({ beanOptions }) => beanOptions),
  ),
  databaseInit: atLoad(['migrations'], app => findMigration(app, 'databaseInit')),
  instanceInit: atLoad(['migrations'], app => findMigration(app, 'instanceInit')),
  newCtx: atLoad(['tenants', 'lost schedules'], app => app.bean.executor.newCtx),
  instanceStartupIsolate: atLoad(['tenants'], app => service(app, 'instance').instanceStartupIsolate),
  appReadyInstances: whenUp(['tenants'], app => app.meta.appReadyInstances),
  getOnionsEnabledCached: atLoad(
    ['lost schedules', 'skipped ticks'],
    app => app.bean.onion.schedule.getOnionsEnabledCached,
  ),
  loadSchedules: atLoad(['lost schedules'], app => startupsOf(app)['a-schedule:loadSchedules']),
  'a-schedule:schedule': atLoad(['lost schedules'], app => app.bean.onion.queue.onionsNormal['a-schedule:schedule']),
  getQueue: atLoad(['lost schedules'], app => service(app, 'queue').getQueue),
  prepareJobInfo: atLoad(['lost schedules'], app => service(app, 'queue').prepareJobInfo),
  getScheduleKey: atLoad(['lost schedules'], app => service(app, 'schedule').getScheduleKey),
  addSchedule: atLoad(['lost schedules'], app => service(app, 'schedule').addSchedule),
  scheduleName: inTick(['ticks'], job => job.data.data.scheduleName),
  jobOptions: inTick(['lost schedules', 'skipped ticks'], job => job.data.options.jobOptions),
  _queueCallbacks: atLoad(['awaited jobs'], app => service(app, 'queue')._queueCallbacks),
  _combineQueueKey: atLoad(['awaited jobs'], app => service(app, 'queue')._combineQueueKey),
};

/** @type {(field: string) => Row['find']} The preload writes jobs of CabloyJS 4 itself, so it must know beforehand. */
const findJobField = field => app => new RegExp(`\\b${field}\\b`).test(String(app.meta.queue.constructor));

/** @type {(app: any, name: string) => unknown} */
const findStartup = (app, name) => app.meta.startups[name];

/** @type {Table} The subject is the app, and the source is that of `lib/module/startup.js`. */
const CABLOY4 = {
  'lib/module/startup.js': { loses: ['startups', 'ticks'] },
  // Either of these two shows that the app is up.
  'meta.appReady': { loses: [] },
  'eb:event:appReady': { loses: [] },
  _runStartup: atLoad(['startups'], app => app.meta._runStartup),
  _runStartupInstance: atLoad(['startups'], app => app.meta._runStartupInstance),
  instanceStartup: atLoad(['startups'], (_, source) => /\binstanceStartup\b/.test(source)),
  'meta.startups': atLoad(['startups with debounce', 'lost schedules'], app => app.meta.startups),
  'util.lock': { loses: ['startups with debounce'] },
  startupDebounce: atLoad(['startups with debounce'], (_, source) => source.includes('startupDebounce:')),
  databaseInit: atLoad(['migrations'], app => findStartup(app, 'a-version:databaseInit')),
  instanceInit: atLoad(['migrations'], app => findStartup(app, 'a-version:instanceInit')),
  executeBean: atLoad(['startups with debounce', 'tenants', 'lost schedules'], app => app.meta.util.executeBean),
  appReadyInstances: whenUp(['tenants'], app => app.meta.appReadyInstances),
  loadSchedules: atLoad(['lost schedules'], app => findStartup(app, 'a-base:loadSchedules')),
  'meta.schedules': whenUp(['lost schedules', 'skipped ticks'], app => app.meta.schedules),
  'meta.queue': atLoad(['lost schedules', 'skipped ticks', 'awaited jobs'], app => app.meta.queue),
  'meta.queues': atLoad(['lost schedules'], app => app.meta.queues),
  'a-base:schedule': atLoad(['lost schedules', 'ticks'], app => app.meta.queues['a-base:schedule']),
  _getQueue: atLoad(['lost schedules'], app => app.meta.queue._getQueue),
  _queuePush: atLoad(['lost schedules'], app => app.meta.queue._queuePush),
  _getRepeatKey: atLoad(['lost schedules', 'skipped ticks'], app => app.meta.queue._getRepeatKey),
  queueName: atLoad(['lost schedules', 'ticks'], findJobField('queueName')),
  queueNameSub: atLoad(['lost schedules'], findJobField('queueNameSub')),
  jobName: atLoad(['lost schedules'], findJobField('info.jobName')),
  jobOptions: atLoad(['lost schedules', 'skipped ticks'], findJobField('info.jobOptions')),
  dbLevel: atLoad(['lost schedules'], findJobField('dbLevel')),
  _queueCallbacks: atLoad(['awaited jobs'], app => app.meta.queue._queueCallbacks),
  _combineQueueKey: atLoad(['awaited jobs'], app => app.meta.queue._combineQueueKey),
};

/** @type {Table} */
const BULLMQ = {
  // Only BullMQ 5 and later have it.
  _getNextJob: { loses: ['held jobs'] },
  moveToActive: { loses: ['jobs at shutdown'] },
  processJob: { loses: ['jobs at shutdown'] },
  callProcessJob: { loses: ['ticks'] },
  nextJobFromJobData: { loses: ['foreign ticks'] },
  createJob: { loses: ['foreign ticks'] },
  // Without it, a worker that has requeued a tick sleeps once more.
  drained: { loses: [] },
  repeatStrategy: { loses: ['lost schedules'] },
};

/** @type {Table} The subject is a client. */
const IOREDIS = {
  connector: atCreation(['Redis settings'], client => client.connector),
  commandQueue: atCreation(['Redis settings'], client => client.commandQueue),
  offlineQueue: atCreation(['Redis settings'], client => client.offlineQueue),
  flushQueue: atCreation(['Redis settings'], client => client.flushQueue),
  setStatus: atCreation(['Redis settings'], client => Object.getPrototypeOf(client).setStatus),
  condition: checkedAt('connection')(['Redis settings'], client => client.status === 'wait' || 'condition' in client),
};

/**
 * Gives up what depends on each name that is missing at this moment.
 * @param {Table} table
 * @param {Moment} moment
 * @param {any} subject
 * @param {string} [source]
 * @returns {boolean} Whether all are there.
 */
function checkNames(table, moment, subject, source = '') {
  let hasAll = true;
  for (const [name, { loses, at, find }] of Object.entries(table)) {
    if (at !== moment || !find) continue;
    let cause = `${name} is missing`;
    try {
      if (find(subject, source)) continue;
    } catch (error) {
      cause += ` (${error})`;
    }
    giveUp(loses, cause);
    hasAll = false;
  }
  return hasAll;
}

module.exports = { BULLMQ, CABLOY4, IOREDIS, VONA, checkNames, service };
