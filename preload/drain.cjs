// Lets a process finish its requests and jobs at a shutdown.
// @ts-nocheck
'use strict';

const fs = require('fs');
const path = require('path');
const { ENV } = require('./boot-files.cjs');
const { hasMarkers, passMarkerOn, takeOneOf } = require('./bullmq.cjs');
const { patch } = require('./hooks.cjs');
const { deferStartupsWhile, isStartupRunning } = require('./running-startups.cjs');

/** File that exists while the pod shuts down. The agent creates it long before the app gets SIGTERM. */
const DRAINING = path.join(ENV.CABLOY_STATE_DIR || '/etc/cabloy/state', 'draining');

/** Interval at which processes check for that file. A machine has too few file watches for all its pods. */
const DRAIN_POLL_MS = 250;

/** Timeout for a worker of BullMQ that waits for a job. Redis normally answers after 5 seconds. */
const BLOCKING_POP_TIMEOUT_MS = 10000;

/** Time that egg gives its workers to close. */
const CLOSE_TIMEOUT_MS = 5000;

/** @type {() => boolean} */
const isPodDraining = () => fs.existsSync(DRAINING);

/**
 * Counts the unfinished work of this process. While the pod or the process shuts down, the process starts no new work.
 */
class Drain {
  /** @param {string} [name] Name of this worker process of egg. */
  constructor(name) {
    this.draining = isPodDraining();
    this.ending = false;
    this.responses = new Map();
    this.jobs = 0;
    this.pendingPops = 0;
    /** @type {import('./startups.cjs').Startups | undefined} It holds further queues, and knows the jobs that still run. */
    this.startups = undefined;
    hookServers(this, name);
    deferStartupsWhile(() => this.draining && !this.hasWork());
    setInterval(() => this.poll(), DRAIN_POLL_MS).unref();
  }

  /** Checks whether the pod shuts down. */
  poll() {
    const before = this.draining;
    this.draining = this.ending || isPodDraining();
    if (this.startups) this.startups.isDraining = this.draining;
    for (const [response, request] of this.responses) {
      // Node.js 20 emits no event if the client of a pipelined request has left.
      if (!response.socket && request.socket && request.socket.destroyed) this.responses.delete(response);
      else if (this.draining && !before) closeAfterResponse(response);
    }
  }

  /** Counts a request until its response ends. During a shutdown, the client must send its next request elsewhere. */
  request(request, response) {
    this.responses.set(response, request);
    const done = () => this.responses.delete(response);
    response.once('finish', done);
    response.once('close', done);
    if (this.draining) closeAfterResponse(response);
  }

  /** Counts work on a job (`jobs`), or a request for a job (`pendingPops`), until it ends. */
  async count(counter, work) {
    this[counter] += 1;
    try {
      return await work();
    } finally {
      this[counter] -= 1;
    }
  }

  /** @returns {boolean} Whether a request, a job or a startup is unfinished. Each of them may need a further startup. */
  hasWork() {
    return this.responses.size > 0 || this.jobs > 0 || isStartupRunning();
  }

  /** Resolves when this process has finished its work. Kubelet limits the time. */
  async end() {
    this.ending = true;
    this.poll();
    const popDeadline = Date.now() + BLOCKING_POP_TIMEOUT_MS;
    // Finished work can start more, such as a job that Redis has just returned. It starts before the next check.
    do await new Promise(resolve => setTimeout(resolve, DRAIN_POLL_MS));
    while (this.hasWork() || (this.pendingPops > 0 && Date.now() < popDeadline));
  }
}

/** Closes the connection after this response. It has no effect once the headers are sent. */
function closeAfterResponse(response) {
  response.shouldKeepAlive = false;
}

/**
 * Counts the requests of this process. Responses to the agent also have the name of the worker process, if there is
 * one. A connection reaches any of the workers, so the agent needs their names to know that each of them has answered.
 */
function hookServers(drain, name) {
  const isAgent = ({ headers, socket }) => /^cabloy-agent\//.test(headers['user-agent']) && /^(::ffff:)?127\./.test(socket.remoteAddress);
  for (const { Server } of [require('http'), require('https')]) {
    patch('requests at shutdown', () => Server.prototype, 'emit', (emit, [event, request, response]) => {
      if (event === 'request') {
        if (name && isAgent(request)) response.setHeader('cabloy-worker', name);
        drain.request(request, response);
      }
      return emit();
    });
  }
}

/** Returns the ID of this worker process of egg, with the number of workers. */
function workerName() {
  try {
    const { workers } = JSON.parse(process.argv[2]); // egg-cluster reads its options in the same way.
    return Number.isInteger(workers) ? `${process.pid}.${Date.now()}/${workers}` : undefined;
  } catch (_) {
    return undefined; // The master of egg has not started this process.
  }
}

/**
 * Stops BullMQ's workers from taking jobs during a shutdown. Their own `pause` and `close` disconnect while Redis may
 * be returning a job, which would then stall. Instead, a request of BullMQ 2 for a job that was already sent is answered
 * within seconds, and its job runs. A job for which this process waits runs too, because no other pod may be left.
 */
function hookQueues(methods, drain) {
  // The loop of BullMQ 5 calls the private method. It starts the jobs that it has only after that call has returned.
  const fetch = methods._getNextJob ? '_getNextJob' : 'getNextJob';
  const isHeld = worker => drain.draining || Boolean(drain.startups && drain.startups.holds(worker.name));
  const takingOwn = new WeakSet();
  const running = new Set();
  const takeOwnJob = async (worker, take) => {
    const ids = drain.startups && !takingOwn.has(worker) ? drain.startups.allowedJobs(worker.name, drain.draining) : [];
    if (ids.length === 0) return undefined;
    takingOwn.add(worker);
    try {
      const search = await drain.count('pendingPops', () => takeOneOf(worker, ids, running, take));
      drain.startups.ownJobs.update(worker.name, search);
      return search.job;
    } finally {
      takingOwn.delete(worker);
    }
  };

  patch('jobs at shutdown', () => methods, fetch, async (getNextJob, args, worker) => {
    // The options follow the token. BullMQ 5 has its connections before both.
    const position = args.findIndex(arg => typeof arg === 'string') + 1;
    const options = args[position];
    while (isHeld(worker) && !worker.closing) {
      args[position] = { block: false };
      const job = await takeOwnJob(worker, getNextJob);
      args[position] = options;
      if (job || (options && options.block === false)) return job;
      await new Promise(resolve => setTimeout(resolve, DRAIN_POLL_MS));
      // `pause` waits for this call.
      if (fetch === '_getNextJob' || worker.paused) return undefined;
    }
    return hasMarkers(worker) ? getNextJob() : drain.count('pendingPops', getNextJob);
  });
  patch('jobs at shutdown', () => methods, 'moveToActive', async (moveToActive, _, worker) => {
    if (hasMarkers(worker) && isHeld(worker) && !takingOwn.has(worker)) return passMarkerOn(worker);
    return drain.count('pendingPops', moveToActive);
  });
  patch('jobs at shutdown', () => methods, 'processJob', (processJob, args, worker) => {
    // The end of a job can return the next one.
    const fetchNext = args[2] || (() => true);
    args[2] = () => !isHeld(worker) && fetchNext();
    if (args[0]) running.add(args[0]);
    return drain.count('jobs', processJob).finally(() => running.delete(args[0]));
  });
}

/** Finishes the work of a worker process before it closes. egg itself would interrupt it. */
function hookClose(app, drain) {
  if (app.type !== 'application') return;
  patch('jobs at shutdown', () => app, 'close', async close => {
    await drain.end();
    setTimeout(() => process.exit(1), CLOSE_TIMEOUT_MS).unref();
    return close();
  });
}

module.exports = { Drain, hookClose, hookQueues, isPodDraining, workerName };
