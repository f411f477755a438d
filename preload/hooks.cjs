// Uses private interfaces of a framework, and remembers those that this version of it lacks.
'use strict';

const fs = require('fs');

const MAX_MESSAGE = 300;

/** Versions in which the project's tests have found all interfaces. */
const TESTED = 'Vona 5.0.280 and 5.1.34, and CabloyJS 4.30.12';

/** The guarantee that depends on each part. The names of the parts are in the reports to the agent. */
const LOSSES = {
  startups: 'a failed startup does not keep its pod unready',
  'startups with debounce': 'a failed startup with debounce is not repeated',
  tenants: 'tenants are not started before their first request',
  ticks: 'native schedules cannot be suspended',
  'skipped ticks': 'a skipped tick counts as done',
  'lost schedules': 'schedules that Redis has lost are not added again',
  'held jobs': 'a pod that is not ready takes jobs',
  'jobs at shutdown': 'a deploy cuts off running jobs',
  'Redis settings': 'an edit of Redis does not reach all clients at one instant',
};

/** @typedef {keyof typeof LOSSES} Part */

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
 * Records that the app continues without these parts.
 * @param {Part[]} parts
 * @param {unknown} cause
 */
function giveUp(parts, cause) {
  const unknown = parts.filter(part => !missing.has(part));
  if (unknown.length > 0) log(`warning: ${describeLoss(unknown)}: ${cause}`);
  unknown.forEach(part => missing.add(part));
}

/** @returns {object} Fields of the report for the agent. */
const reportMissing = () => ({ missing: [...missing], lostGuarantees: missing.size > 0 ? describeLoss(missing) : undefined });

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
 * Replaces a method. Throws if there is none.
 * @param {any} owner
 * @param {string} name
 * @param {(proceed: () => any, args: any[], self: any) => any} around
 */
function wrap(owner, name, around) {
  const original = owner[name];
  if (typeof original !== 'function') throw new TypeError(`${name} is no function`);
  owner[name] = function cabloyHook(/** @type {any[]} */ ...args) {
    return around(() => original.apply(this, args), args, this);
  };
}

module.exports = { attempt, giveUp, log, messageOf, missing, reportMissing, wrap };
