// Lets the framework skip a startup with `debounce` only if that startup has succeeded.
//
// Both frameworks set the flag `true` before the startup runs, and keep it if the startup fails or its process dies.
// Here a success replaces `true` by a marker, which has the same effect on the framework. All of this happens under the
// framework's lock for the startup. So a process that finds another value knows that the work is not done.
'use strict';

const { giveUp, missing } = require('./hooks.cjs');
const { hashOfFileVersions, isMigration } = require('./migrations.cjs');

/**
 * @typedef {object} Flag The flag of one startup and tenant.
 * @property {() => number} ttl Its lifetime in milliseconds.
 * @property {() => Promise<unknown>} get
 * @property {(value: unknown, ttl: number) => Promise<unknown>} set
 * @property {() => Promise<unknown>} remove
 */

/** @param {unknown} error */
function giveUpIfUnsupported(error) {
  if (!(error instanceof TypeError)) throw error;
  giveUp(['startups with debounce'], error);
}

/**
 * @param {any} app
 * @param {string} startup
 * @param {Flag} flag
 * @param {() => Promise<unknown>} run Sets the flag, and runs the startup unless the flag was set before.
 */
async function runUnlessSucceeded(app, startup, flag, run) {
  if (missing.has('startups with debounce')) return run();
  // An old pod that starts during a deploy finds nothing to migrate. That success says nothing of the new release.
  const marker = () => (isMigration(startup) ? hashOfFileVersions(app) : 1);
  try {
    const value = await flag.get();
    if (value && value !== marker()) await flag.remove();
  } catch (error) {
    giveUpIfUnsupported(error);
  }

  const start = Date.now();
  const result = await run();
  try {
    const remaining = start + flag.ttl() - Date.now();
    // A forced startup has no flag.
    if (remaining > 0 && (await flag.get()) === true) await flag.set(marker(), remaining);
  } catch (error) {
    giveUpIfUnsupported(error);
  }
  return result;
}

module.exports = { runUnlessSucceeded };
