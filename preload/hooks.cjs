// Uses private interfaces of a framework, and remembers those that this version of it lacks.
'use strict';

const EventEmitter = require('events');
const fs = require('fs');

const MAX_MESSAGE = 300;

/** Versions in which the project's tests have found all interfaces. */
const TESTED = 'Vona 5.0.280, the Vona of cabloy 5.1.343, and CabloyJS 4.30.12';

/** The guarantee that depends on each part. The names of the parts are in the reports to the agent. */
const LOSSES = {
  startups: 'a failed startup does not keep its pod unready',
  'startups with debounce': 'a failed startup with debounce is not repeated, and a quick deploy can skip one',
  migrations: 'a new pod can skip its migrations if an old one has just started',
  tenants: 'tenants are not started before their first request',
  ticks: 'native schedules cannot be suspended, and one that is taken over runs until its pods restart',
  'skipped ticks': 'a skipped tick counts as done',
  'foreign ticks': 'a pod loses the ticks of schedules that only other pods have',
  'lost schedules': 'a pod that is not ready writes schedules, and those that a deploy or Redis loses stay lost',
  'held jobs': 'a pod that is not ready takes jobs',
  'jobs at shutdown': 'a deploy cuts off running jobs',
  'requests at shutdown': 'a deploy cuts off running requests',
  'awaited jobs': 'a pod that shuts down does not run the jobs for which it waits',
  'Redis settings': 'an edit of Redis does not reach all clients at one instant',
};

/** @typedef {keyof typeof LOSSES} Part */

/** @type {Partial<Record<Part, Part[]>>} The parts that cannot work without each part. */
const DEPENDENTS = {
  startups: ['tenants', 'lost schedules'],
  ticks: ['skipped ticks', 'foreign ticks'],
  'lost schedules': ['foreign ticks'],
};

/** @type {(part: Part) => Part[]} */
const withDependents = part => [part, ...(DEPENDENTS[part] || []).flatMap(withDependents)];

/** @type {Set<Part>} What cannot be watched. */
const missing = new Set();

/** @param {string} text Line for the container's log. egg writes its own errors only into files. */
function log(text) {
  try {
    fs.writeSync(2, `cabloy: ${text}\n`);
  } catch {
    // Standard error is closed or full.
  }
}

/** @type {(error: any) => string} The cut may split a character, which the buffer replaces. */
const messageOf = error => Buffer.from(String((error && error.message) || error).slice(0, MAX_MESSAGE)).toString();

/**
 * @param {Iterable<Part>} parts
 * @returns {string} What the lack of these parts means for the user.
 */
function describeLoss(parts) {
  const losses = [...parts].map(part => LOSSES[part]).join('; ');
  return `this version of the framework lacks a private interface, so ${losses}. The tested versions are ${TESTED}`;
}

/**
 * Records that the app continues without these parts, and without those that need them.
 * @param {Part[]} parts
 * @param {unknown} cause
 */
function giveUp(parts, cause) {
  const unknown = [...new Set(parts.flatMap(withDependents))].filter(part => !missing.has(part));
  if (unknown.length > 0) log(`warning: ${describeLoss(unknown)}: ${cause}`);
  unknown.forEach(part => missing.add(part));
}

/** @returns {object} Fields of the report for the agent. */
const reportMissing = () => ({
  missing: [...missing],
  lostGuarantees: missing.size > 0 ? describeLoss(missing) : undefined,
});

/**
 * Calls `use`. If that fails, the app continues without it.
 * @template T
 * @param {Part} part
 * @param {() => T} use
 * @returns {T | undefined}
 */
function attempt(part, use) {
  try {
    return use();
  } catch (error) {
    giveUp([part], error);
    return undefined;
  }
}

/**
 * Replaces a method. If there is none, the app continues without the part.
 * @param {Part} part
 * @param {() => any} ownerOf Returns the object that has the method.
 * @param {string} name
 * @param {(proceed: () => any, args: any[], self: any) => any} around It may change `args` before it proceeds.
 * @returns {boolean} Whether the method was found.
 */
function patch(part, ownerOf, name, around) {
  return Boolean(
    attempt(part, () => {
      const owner = ownerOf();
      const original = owner[name];
      if (typeof original !== 'function') throw new TypeError(`${name} is no function`);
      owner[name] = function cabloyHook(/** @type {any[]} */ ...args) {
        return around(() => original.apply(this, args), args, this);
      };
      return true;
    }),
  );
}

/** @typedef {{part: Part, isClass: (methods: any) => boolean, hook: (emitter: any) => void}} Listener */

/** @type {Listener[]} */
const listeners = [];

/** @type {WeakMap<object, Listener[]>} Listeners by prototype, so that other emitters cost only one lookup. */
let listenersOf = new WeakMap();

/** @param {object} emitter */
function notify(emitter) {
  const methods = Object.getPrototypeOf(emitter);
  if (!methods) return;
  let interested = listenersOf.get(methods);
  if (!interested) {
    interested = listeners.filter(({ isClass }) => isClass(methods));
    listenersOf.set(methods, interested);
  }
  for (const { part, hook } of interested) attempt(part, () => hook(emitter));
}

/**
 * Calls `hook` while an object of a class is constructed. The build of a Vona app can contain ioredis and BullMQ, so
 * that they have no files to hook. But their classes are emitters of events, and have known methods.
 * @param {Part} part
 * @param {(methods: any) => boolean} isClass Gets the prototype.
 * @param {(emitter: any) => void} hook
 */
function onNew(part, isClass, hook) {
  if (listeners.length === 0) {
    patch(
      part,
      () => EventEmitter,
      'init',
      (proceed, _, emitter) => {
        proceed();
        notify(emitter);
      },
    );
  }
  listeners.push({ part, isClass, hook });
  listenersOf = new WeakMap();
}

/**
 * Calls `hook` for each class of BullMQ's workers when its first worker is created.
 * @param {Part} part
 * @param {(methods: any) => void} hook Gets the prototype.
 */
function onWorkerClass(part, hook) {
  const known = new WeakSet();
  onNew(
    part,
    methods => 'getNextJob' in methods && ('isRunning' in methods || 'processJob' in methods),
    worker => {
      const methods = Object.getPrototypeOf(worker);
      if (known.has(methods)) return;
      known.add(methods);
      hook(methods);
    },
  );
}

/**
 * Calls `hook` for each new client of ioredis. The client has read its options, and has not begun to connect.
 * @param {(client: any) => void} hook
 */
function onClient(hook) {
  // These methods are public, and a client of Redis Cluster lacks the last one.
  const isClass = (/** @type {object} */ methods) =>
    ['sendCommand', 'duplicate', 'monitor'].every(name => name in methods);
  onNew('Redis settings', isClass, client => client.options && hook(client));
}

module.exports = {
  LOSSES,
  attempt,
  giveUp,
  log,
  messageOf,
  missing,
  onClient,
  onNew,
  onWorkerClass,
  patch,
  reportMissing,
};
