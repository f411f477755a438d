// Lets the framework skip a startup with `debounce` only if that startup has succeeded for this code.
//
// Both frameworks set the flag `true` before the startup runs, and keep it if the startup fails or its process dies.
// Here a success replaces `true` by a marker, which has the same effect on the framework. All of this happens under the
// framework's lock for the startup. So a process that finds another value knows that the work is not done.
//
// A flag also outlives a quick deploy, and the new code would skip its startup. So a record beside the flag names the
// revision that each workload has last started. If the marker named the revision instead, the pods of web and worker
// would take each other's flags for stale at each start.
'use strict';

const { counts } = require('./agent.cjs');
const { giveUp, missing } = require('./hooks.cjs');
const { hashOfFileVersions, isMigration } = require('./migrations.cjs');

/** Lifetime of a record, which may outlive its workload or tenant. Without it, one more start runs the startup. */
const RECORD_TTL_MS = 30 * 24 * 3600 * 1000;

/** Prefix of the frameworks' own flags. */
const FLAG = 'startupDebounce';

/**
 * @typedef {object} Flags The keys `<prefix>:<startup>[:<tenant>]` of one startup and tenant in the framework's cache.
 * @property {() => number} ttl Lifetime of the framework's flag in milliseconds.
 * @property {(prefix: string) => Promise<unknown>} get
 * @property {(prefix: string, value: unknown, ttl: number) => Promise<unknown>} set
 * @property {(prefix: string) => Promise<unknown>} remove
 */

/** @param {unknown} error */
function giveUpIfUnsupported(error) {
  if (!(error instanceof TypeError)) throw error;
  giveUp(['startups with debounce'], error);
}

/**
 * @param {Flags} flags
 * @param {import('./agent.cjs').DesiredState} desired
 * @returns {Promise<{prefix: string, revision: string} | undefined>} The record to write, if this pod has the newest
 *   revision of its workload, and no pod of that revision has got through the startup yet.
 */
async function findNewRevision(flags, { release, outdated }) {
  if (!release || outdated) return undefined;
  const prefix = `cabloyRevision:${release.workload}`;
  const lastStarted = await flags.get(prefix);
  return lastStarted === release.revision ? undefined : { prefix, revision: release.revision };
}

/**
 * @param {object} options
 * @param {any} options.app
 * @param {string} options.startup
 * @param {Flags} options.flags
 * @param {import('./agent.cjs').DesiredState} options.desired
 * @param {() => Promise<unknown>} run Sets the flag, and runs the startup unless the flag was set before.
 */
async function runUnlessSucceeded({ app, startup, flags, desired }, run) {
  if (missing.has('startups with debounce')) return run();
  // An old pod that starts during a deploy finds nothing to migrate. That success says nothing of the new release.
  const marker = () => (isMigration(startup) ? hashOfFileVersions(app) : 1);
  let newRevision;
  try {
    newRevision = await findNewRevision(flags, desired);
    const value = await flags.get(FLAG);
    if (value && (newRevision || value !== marker())) {
      await flags.remove(FLAG);
      counts.removedFlags += 1;
    }
  } catch (error) {
    giveUpIfUnsupported(error);
  }

  const start = Date.now();
  const result = await run();
  try {
    const remaining = start + flags.ttl() - Date.now();
    // A forced startup has no flag.
    if (remaining > 0 && (await flags.get(FLAG)) === true) await flags.set(FLAG, marker(), remaining);
    if (newRevision) await flags.set(newRevision.prefix, newRevision.revision, RECORD_TTL_MS);
  } catch (error) {
    giveUpIfUnsupported(error);
  }
  return result;
}

module.exports = { runUnlessSucceeded };
