// The timeout of the commands to one of several lock masters. The preload sets it, so that a dead master stops no lock.
//
// After a blocked event loop, Node.js runs timers before it reads sockets. The timeout of ioredis would then fail
// commands that all masters have answered, and redlock would release a lock whose holder still works.
'use strict';

/**
 * Takes the place of `setTimeout` of a command.
 * @this {any}
 * @param {number} ms
 */
function timeOutAfterReading(ms) {
  if (this.hasCabloyTimer) return;
  this.hasCabloyTimer = true;
  const timer = setTimeout(() => setImmediate(() => this.reject(new Error('Command timed out'))), ms);
  // A handler on the promise would hide an unhandled rejection.
  for (const method of ['resolve', 'reject']) {
    const settle = this[method];
    this[method] = (/** @type {unknown} */ value) => {
      clearTimeout(timer);
      return settle.call(this, value);
    };
  }
}

/** @param {any} client */
function hookMaster(client) {
  client.sendCommand = (/** @type {any} */ command, /** @type {any} */ stream) => {
    command.setTimeout = timeOutAfterReading;
    return Object.getPrototypeOf(client).sendCommand.call(client, command, stream);
  };
}

module.exports = { hookMaster, timeOutAfterReading };
