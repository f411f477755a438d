// What a process concludes at adoption from an own server that does not let it in. Small TCP servers stand for Redis.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import test from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

/** The comparison blocks its process, so the servers need another one. */
const DECIDE = `
const { findKept } = require(process.argv[1]);
const { own, given, stays = false, names = ['cache', 'io', 'queue', 'redlock'] } = JSON.parse(process.argv[2]);
const framework = { given: new Map(names.map(name => [name, [given]])), ownOf: () => own };
try {
  const { kept } = findKept({ app: 'shop', roles: ['default', 'queue'] }, names.map(name => ({ name, stays })), framework);
  console.log(JSON.stringify([...kept.keys()]));
} catch (error) {
  console.log(JSON.stringify(error.message));
}`;

async function listen(context, onData) {
  const server = createServer(socket => socket.on('error', () => {}).on('data', () => onData(socket))).listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server.close());
  return { host: '127.0.0.1', port: server.address().port };
}

/** Returns the clients that stay, or the reason why the app does not start. The resource's server answers. */
async function decide(context, own, more = {}) {
  const given = await listen(context, socket => socket.write(':0\r\n+PONG\r\n'));
  const file = fileURLToPath(new URL('../../preload/adoption.cjs', import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, ['-e', DECIDE, file, JSON.stringify({ own, given, ...more })]);
  return JSON.parse(stdout);
}

test('only a real placeholder lets a client follow the resource', { concurrency: true }, async context => {
  const away = await listen(context, socket => socket.end());
  const silent = await listen(context, () => {});
  const refusing = await listen(context, socket => socket.write('-WRONGPASS invalid username-password pair\r\n'));
  // While a connection has this port, no server can get it.
  const holder = connect(silent);
  await once(holder, 'connect');
  context.after(() => holder.destroy());
  const closed = { host: '127.0.0.1', port: holder.localPort };

  const follows = { 'a reserved name': { host: 'image.invalid' }, 'a loopback address': closed, localhost: { ...closed, host: 'localhost' }, 'local sentinels': { sentinels: [closed], name: 'main' } };
  const undecided = { 'a closed connection': away, silence: silent, 'a refused login': refusing, 'a sentinel that is away': { sentinels: [closed, away], name: 'main' } };
  await Promise.all([
    ...Object.entries(follows).map(([name, own]) => context.test(name, async inner => {
      assert.deepEqual(await decide(inner, own), []);
    })),
    ...Object.entries(undecided).map(([name, own]) => context.test(name, async inner => {
      const message = String(await decide(inner, own));
      assert.match(message, /^cabloy: start refused: Redis client cache, io, queue: the app's own settings name \S*127\.0\.0\.1:\d+, which/);
      assert.match(message, /write move: None in redis\.roles\.default, redis\.roles\.queue, and run kubectl rollout restart$/);
    })),
    context.test('a server on which another process has found the data', async inner => {
      assert.deepEqual(await decide(inner, refusing, { stays: true }), ['cache', 'io', 'queue', 'redlock']);
    }),
    context.test('only the locks are left, whose role accepts no move', async inner => {
      assert.deepEqual(await decide(inner, refusing, { names: ['redlock'] }), []);
    }),
  ]);
});
