// Lets a process finish its requests and jobs at a shutdown.
// @ts-nocheck
'use strict';

const fs = require('fs');
const path = require('path');
const { ENV } = require('./boot-files.cjs');

/** File that exists while the pod shuts down. The agent creates it long before the app gets SIGTERM. */
const DRAINING = path.join(ENV.CABLOY_STATE_DIR || '/etc/cabloy/state', 'draining');

/** Interval at which processes check for that file. A machine has too few file watches for all its pods. */
const DRAIN_POLL_MS = 250;

/** Timeout for a worker of BullMQ that waits for a job. Redis normally answers after 5 seconds. */
const BLOCKING_POP_TIMEOUT_MS = 10000;

/** Time that egg gives its workers to close. */
const CLOSE_TIMEOUT_MS = 5000;

/**
 * Counts the unfinished work of this process. While the pod or the process shuts down, the process starts no new work.
 */
class Drain {
  constructor() {
    this.draining = false;
    this.ending = false;
    this.responses = new Set();
    this.jobs = 0;
    this.pendingPops = 0;
    // An adapter holds further queues.
    this.holds = () => false;
    setInterval(() => this.poll(), DRAIN_POLL_MS).unref();
  }

  /** Checks whether the pod shuts down. */
  poll() {
    const before = this.draining;
    this.draining = this.ending || fs.existsSync(DRAINING);
    if (this.draining && !before) this.responses.forEach(closeAfterResponse);
  }

  /** Counts a request until its response ends. During a shutdown, the client must send its next request elsewhere. */
  request(response) {
    this.responses.add(response);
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

  /** Resolves when this process has finished its work. Kubelet limits the time. */
  async end() {
    this.ending = true;
    this.poll();
    const popDeadline = Date.now() + BLOCKING_POP_TIMEOUT_MS;
    // Finished work can start more, such as a job that Redis has just returned. It starts before the next check.
    do await new Promise(resolve => setTimeout(resolve, DRAIN_POLL_MS));
    while (this.responses.size > 0 || this.jobs > 0 || (this.pendingPops > 0 && Date.now() < popDeadline));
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
    const { emit } = Server.prototype;
    Server.prototype.emit = function cabloyEmit(event, request, response) {
      if (event === 'request') {
        if (name && isAgent(request)) response.setHeader('cabloy-worker', name);
        drain.request(response);
      }
      return emit.apply(this, arguments);
    };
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
 * be returning a job, which would then stall. Instead, a request for a job that was already sent is answered within
 * seconds, and its job runs.
 */
function hookQueues(Worker, drain) {
  // The loop of BullMQ 5 calls the private method. It starts the jobs that it has only after that call has returned.
  const fetch = Worker.prototype._getNextJob ? '_getNextJob' : 'getNextJob';
  const { [fetch]: getNextJob, processJob } = Worker.prototype;
  const isHeld = worker => drain.draining || drain.holds(worker.name);
  Worker.prototype[fetch] = async function cabloyGetNextJob(token, options) {
    while (isHeld(this) && !this.closing) {
      if (options && options.block === false) return undefined;
      await new Promise(resolve => setTimeout(resolve, DRAIN_POLL_MS));
      if (fetch === '_getNextJob') return undefined;
    }
    return drain.count('pendingPops', () => getNextJob.apply(this, arguments));
  };
  Worker.prototype.processJob = function cabloyProcessJob(job, token, fetchNext = () => true, ...more) {
    // The end of a job can return the next one.
    return drain.count('jobs', () => processJob.call(this, job, token, () => !isHeld(this) && fetchNext(), ...more));
  };
}

/** Finishes the work of a worker process before it closes. egg itself would interrupt it. */
function hookClose(app, drain) {
  if (app.type !== 'application') return;
  const { close } = app;
  app.close = async function cabloyClose() {
    await drain.end();
    setTimeout(() => process.exit(1), CLOSE_TIMEOUT_MS).unref();
    return close.apply(this, arguments);
  };
}

module.exports = { Drain, hookClose, hookQueues, hookServers, workerName };
