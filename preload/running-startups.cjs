// Knows which startups this process runs, so that the status can tell a long migration from an app that is down, and a
// shutdown cuts none off.
'use strict';

const { missing } = require('./hooks.cjs');

/**
 * @typedef {object} RunningStartup
 * @property {string} startup
 * @property {string | undefined} tenant
 * @property {'running' | 'awaitingLock'} phase A startup with `debounce` runs in one process at a time.
 * @property {Date} since Start of the phase.
 */

/** @type {Set<RunningStartup>} Oldest first. Several tenants can start at once. */
const open = new Set();

const DEFER_POLL_MS = 250;

let isDeferred = () => false;

/** @param {() => boolean} condition While it holds, no startup begins: the end of the pod could cut it off. */
function deferStartupsWhile(condition) {
  isDeferred = condition;
}

/**
 * Lists a startup until it has ended.
 * @param {{startup: string, tenant: string | undefined, debounce: unknown}} options
 * @param {() => Promise<unknown>} run
 */
async function track({ startup, tenant, debounce }, run) {
  while (isDeferred())
    await new Promise(resolve => {
      setTimeout(resolve, DEFER_POLL_MS);
    });
  const awaitsLock = debounce && !missing.has('startups with debounce');
  /** @type {RunningStartup} */
  const entry = { startup, tenant, phase: awaitsLock ? 'awaitingLock' : 'running', since: new Date() };
  open.add(entry);
  try {
    return await run();
  } finally {
    open.delete(entry);
  }
}

/**
 * Records that this process has acquired the lock of a startup.
 * @param {string} startup
 * @param {string | undefined} tenant
 */
function recordLock(startup, tenant) {
  const waiting = [...open].find(entry => entry.startup === startup && entry.tenant === tenant);
  if (waiting) Object.assign(waiting, { phase: 'running', since: new Date() });
}

/** @returns {RunningStartup | undefined} The oldest startup that runs, or else the oldest that waits. */
function runningStartup() {
  const entries = [...open];
  return entries.find(entry => entry.phase === 'running') || entries[0];
}

/** @returns {boolean} One that only waits for its lock has changed nothing yet. */
const isStartupRunning = () => [...open].some(entry => entry.phase === 'running');

module.exports = { deferStartupsWhile, isStartupRunning, recordLock, runningStartup, track };
