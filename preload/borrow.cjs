// Hooks a client of ioredis, so that a twin has its commands until the switchover ends.
'use strict';

const { kindOf } = require('./redis-commands.cjs');
const { timeOutAfterReading } = require('./master-timeout.cjs');
const { Twin, ownCommands, sendDirectly } = require('./twin.cjs');

/** Commands with which ioredis sets up a connection, beside those that log in. */
const HANDSHAKE = /^(select|client|info)$/;

/**
 * @param {any} client
 * @param {any} command
 * @returns {boolean} Whether the command belongs to the client's own connection.
 */
function isOwn(client, command) {
  const { name, type } = kindOf(command);
  const isHandshake = client.status === 'connect' && command.pipelineIndex === undefined && HANDSHAKE.test(name);
  if (type === 'login' || isHandshake) return true;
  // ioredis sends our SELECT again after a reconnect, and then takes the database for selected. The twin needs it too.
  return type === 'setting' && name !== 'select' && ownCommands.has(command);
}

/**
 * Lets a new client use the old server until its switchover ends.
 * @param {any} client
 * @param {import('./twin.cjs').Borrower} borrower
 * @param {import('./connect-gate.cjs').ConnectGate} gate
 * @param {() => void} onBypass Called if this version of ioredis cannot borrow.
 */
function borrow(client, borrower, gate, onBypass) {
  const { switchover } = borrower;
  const { cursors, endListeners } = switchover;
  const ownHook = Object.getOwnPropertyDescriptor(client, 'sendCommand');
  /** @type {Twin | undefined} */
  let twin;
  let stopWaiting = () => {};
  // When a managed server announces a maintenance, ioredis 6 replaces socket and connector, and so drops the gate.
  // Without these notices, the client reconnects when that server closes the connection.
  if (client.options.maintNotifications) client.options.maintNotifications = 'disabled';

  const removeHook = () => {
    if (ownHook) Object.defineProperty(client, 'sendCommand', ownHook);
    else delete client.sendCommand;
  };
  const useOwnServer = () => {
    const last = twin;
    twin = undefined;
    stopWaiting();
    if (last) last.handOver();
  };
  // The app may connect the client again. Until then, nothing must keep it in memory.
  const closeTwin = () => {
    if (twin) twin.close();
    twin = undefined;
    endListeners.delete(useOwnServer);
  };

  gate.prepare = async () => {
    if (switchover.hasEnded) return;
    twin = twin || new Twin(client, borrower);
    endListeners.add(useOwnServer);
    const ended = new Promise(resolve => {
      stopWaiting = () => resolve(undefined);
    });
    await Promise.race([Promise.all([twin.open(), twin.member.joined]), ended]);
  };
  // A client that waits for its next attempt to connect emits no `end`. Its twin would keep the process alive.
  gate.onDisconnect = () => client.manuallyClosing && client.status === 'reconnecting' && closeTwin();
  // Listeners would be the app's to remove, and would come after an app that connects again at once.
  client.setStatus = (/** @type {string} */ status, /** @type {unknown} */ detail) => {
    Object.getPrototypeOf(client).setStatus.call(client, status, detail);
    if (status === 'end') closeTwin();
    else if (status === 'close' && twin) twin.onClose();
  };

  /** @type {(command: any, stream?: object) => any} */
  const sendAfterEnd = (command, stream) => {
    if (kindOf(command).type === 'scan' && cursors.restart(command)) {
      switchover.warnOnce(`a scan starts again on ${switchover.to.server}, so it returns some keys twice`);
    }
    if (cursors.open.size === 0) removeHook();
    return sendDirectly(client, command, stream);
  };
  client.sendCommand = (/** @type {any} */ command, /** @type {any} */ stream) => {
    if (client.options.cabloyMaster) command.setTimeout = timeOutAfterReading;
    if (switchover.hasEnded) return sendAfterEnd(command, stream);
    if (!gate.isInstalled) {
      removeHook();
      onBypass();
      return sendDirectly(client, command, stream);
    }
    if (isOwn(client, command)) return sendDirectly(client, command);
    if (twin && twin.takesCommands()) return twin.submit(command);
    // With a stream of its own, ioredis writes no command before the client is ready. Then it sends it again.
    return sendDirectly(client, command, { write: (/** @type {string | Buffer} */ data) => client.stream.write(data) });
  };
}

module.exports = { borrow };
