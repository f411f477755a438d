// Connects a process of the app to the agent in its pod. Each side sends its whole state as a line of JSON whenever it
// changes. Requests from outside the pod cannot reach the socket.
'use strict';

const fs = require('fs');
const net = require('net');
const path = require('path');
const { giveUp, reportMissing } = require('./hooks.cjs');

const STATE_DIR = process.env.CABLOY_STATE_DIR || '/etc/cabloy/state';
const SOCKET = path.join(STATE_DIR, 'app.sock');
const PRELOAD_SOCKET = path.join(STATE_DIR, 'preload.sock');

/** Interval between two checks of the connection and of the report. */
const INTERVAL_MS = 250;

/** Timeout for the first desired state. After it, the app works as without an agent. */
const STATE_TIMEOUT_MS = 15000;

/** The flags that `envFrom` has set, and those that the operator has put in their place. */
const NODE_OPTIONS = {
  replaced: process.env.CABLOY_REPLACED_NODE_OPTIONS || '',
  current: process.env.NODE_OPTIONS || '',
};

/** What this process has done since its start. The agent adds it to its metrics. */
const counts = { restoredSchedules: 0, removedSchedules: 0, removedFlags: 0 };

/**
 * @typedef {object} DesiredState
 * @property {boolean} [watches] Whether the agent watches native work. Otherwise only `takenOver` applies.
 * @property {boolean} [ready] Whether the pod is ready.
 * @property {boolean} [outdated] Whether the workload has a newer revision.
 * @property {import('./schedule-rules.cjs').Release} [release] That of this pod.
 * @property {number} [releasesChangedAt] Last time at which a release got its first pod, or lost its last one.
 * @property {boolean} [leads] Whether the agent of this pod leads.
 * @property {string[]} [suspended] Schedules whose ticks must not run. `app/*` means all.
 * @property {string[]} [tenants] Tenants to start.
 * @property {string[]} [optionalStartups] Startups that may fail.
 * @property {string[]} [takenOver] Native schedules that schedules of the resource have replaced.
 */

class AgentLink {
  /** @param {() => object} report Returns the state of this process. */
  constructor(report) {
    this.report = report;
    /** @type {DesiredState} It stays in force while the agent restarts. */
    this.desired = {};
    /** @type {net.Socket | undefined} */
    this.socket = undefined;
    this.sent = '';
    this.stateDue = fs.existsSync(SOCKET) ? Date.now() + STATE_TIMEOUT_MS : 0;
    // A command may boot the framework. Like a pod that is not ready, it takes no jobs of others and writes no
    // schedules.
    if (process.env.CABLOY_RUNNER) {
      this.desired = { watches: true, ready: false };
      return;
    }
    this.connect();
    setInterval(() => this.send(), INTERVAL_MS).unref();
  }

  /** @returns {boolean} Whether the first desired state may still arrive. */
  awaitsState() {
    return this.desired.watches === undefined && Date.now() < this.stateDue;
  }

  /** Resolves when the first desired state has arrived, or will not. */
  async firstState() {
    while (this.awaitsState()) await new Promise(resolve => setTimeout(resolve, INTERVAL_MS));
  }

  /** Sends the report if it has changed. */
  send() {
    if (!this.socket) this.connect();
    if (!this.socket) return;
    const text = JSON.stringify({ ...this.report(), counts, redis: require('./adoption.cjs').report });
    if (text !== this.sent) this.socket.write(`${text}\n`);
    this.sent = text;
  }

  connect() {
    if (process.env.CABLOY_RUNNER || !fs.existsSync(SOCKET)) return;
    let rest = '';
    this.sent = '';
    this.socket = net.connect(SOCKET).setEncoding('utf8').unref();
    // Each error also closes the socket.
    this.socket
      .on('error', () => {})
      .on('close', () => {
        this.socket = undefined;
      });
    this.socket.on('data', text => {
      const lines = (rest + text).split('\n');
      rest = lines.pop() || '';
      if (lines.length === 0) return;
      this.desired = JSON.parse(lines[lines.length - 1]);
    });
  }
}

/** @type {AgentLink | undefined} */
let linkOfUnwatched;

/**
 * Tells the agent of an app whose start the preload has missed, so that the status warns.
 * @param {import('./hooks.cjs').Part[]} parts
 * @param {string} cause
 */
function reportUnwatched(parts, cause) {
  giveUp(parts, cause);
  linkOfUnwatched = linkOfUnwatched || new AgentLink(() => ({ started: true, ...reportMissing() }));
}

/** The connection is the whole report. It ends with the agent, and the next agent gets another one. */
function keepReporting() {
  const tryAgain = () => setTimeout(keepReporting, INTERVAL_MS).unref();
  if (!fs.existsSync(PRELOAD_SOCKET)) {
    tryAgain();
    return;
  }
  // Each error also closes the socket.
  net
    .connect(PRELOAD_SOCKET)
    .unref()
    .resume()
    .on('error', () => {})
    .on('close', tryAgain);
}

let isReporting = false;

/**
 * Tells the agent that the app has the preload, which a new pod needs to become ready. Only the app may call this:
 * npm, an exec probe and a command have the preload even if a start script drops it.
 */
function reportPreload() {
  if (isReporting || process.env.CABLOY_RUNNER) return;
  isReporting = true;
  keepReporting();
}

module.exports = { AgentLink, NODE_OPTIONS, counts, reportPreload, reportUnwatched };
