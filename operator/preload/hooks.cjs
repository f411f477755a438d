// Uses private interfaces of a framework, and remembers those that this version of it lacks.
'use strict';

const fs = require('fs');

/** @type {Set<string>} What cannot be watched. */
const missing = new Set();

/** @param {string} text Line for the container's log. egg writes its own errors only into files. */
function log(text) {
  try {
    fs.writeSync(2, `cabloy: ${text}\n`);
  } catch {
    // Standard error is closed or full.
  }
}

/**
 * Calls `use`. If that fails, the app continues without it.
 * @template T
 * @param {string} purpose
 * @param {() => T} use
 * @returns {T | undefined}
 */
function attempt(purpose, use) {
  try {
    return use();
  } catch (error) {
    if (!missing.has(purpose)) log(`warning: ${purpose} are not watched in this version of the framework: ${error}`);
    missing.add(purpose);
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

module.exports = { attempt, log, missing, wrap };
