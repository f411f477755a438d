// Lets a client of ioredis connect only after another step has succeeded.
//
// To ioredis, that step is a part of connecting. So `status`, the events, `retryStrategy`, `maxRetriesPerRequest` and
// the offline queue apply to it as they do to the client's own connection.
'use strict';

const net = require('net');
const { patch } = require('./hooks.cjs');
const { IOREDIS, checkNames } = require('./private-names.cjs');

/**
 * @param {any} error
 * @returns {net.Socket} A connection that fails with this error, or that is closed if there is none.
 */
function failingSocket(error) {
  const socket = Object.assign(new net.Socket(), { connecting: true });
  setImmediate(() => socket.destroy(error));
  return socket;
}

class ConnectGate {
  /** @param {any} client Its constructor has not created the connector yet. */
  constructor(client) {
    /** @type {() => Promise<unknown>} The step before each attempt to connect. */
    this.prepare = () => Promise.resolve();
    this.onDisconnect = () => {};
    this.isInstalled = false;
    this.interrupt = () => {};
    /** @param {any} connector */
    const set = connector => {
      Object.defineProperty(client, 'connector', { value: connector, writable: true });
      this.isInstalled = checkNames(IOREDIS, 'creation', client) && this.hook(connector);
    };
    Object.defineProperty(client, 'connector', { configurable: true, enumerable: true, get: () => undefined, set });
  }

  /**
   * @param {any} connector
   * @returns {boolean}
   */
  hook(connector) {
    const canDisconnect = patch(
      'Redis settings',
      () => connector,
      'disconnect',
      disconnect => {
        this.interrupt();
        this.onDisconnect();
        return disconnect();
      },
    );
    return (
      canDisconnect &&
      patch(
        'Redis settings',
        () => connector,
        'connect',
        async connect => {
          let isInterrupted = false;
          const interrupted = new Promise(resolve => {
            this.interrupt = () => resolve((isInterrupted = true));
          });
          try {
            await Promise.race([this.prepare(), interrupted]);
          } catch (error) {
            return failingSocket(error);
          }
          return isInterrupted ? failingSocket(undefined) : connect();
        },
      )
    );
  }
}

exports.ConnectGate = ConnectGate;
