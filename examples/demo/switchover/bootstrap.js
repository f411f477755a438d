// Sells numbered tickets as fast as it can, and counts each wrong result. It is no Vona app, but it gets its Redis
// clients as one does: the preload recognizes this file name, and provides the configuration in CABLOY_APP_CONFIG.
'use strict';

const http = require('http');
const { setTimeout: sleep } = require('timers/promises');
const { Redis } = require('ioredis');

let isStopping = false;

/**
 * Takes the lock, draws the next number, and signs a user in or out. The operator does not know the database of
 * `audit`, so that one never moves. It has the expected values and the results.
 * @param {Record<string, Redis>} clients
 */
async function sellTicket({ locks, cache, audit }) {
  if (!(await locks.set('lock', 'taken', 'PX', 30000, 'NX'))) return;
  const holders = await audit.incr('holders');
  const expected = await audit.hincrby('results', 'tickets', 1);

  const number = await cache.incr('ticket');
  // Odd tickets sign the user in, and even ones sign them out.
  const wasSignedIn = Boolean(await cache.exists('session'));
  await (expected % 2 === 1 ? cache.set('session', 'ann', 'EX', 600) : cache.del('session'));

  const isRight = holders === 1 && number === expected && wasSignedIn === (expected % 2 === 0);
  const wrong = await audit.hincrby('results', 'wrong', isRight ? 0 : 1);
  if (await audit.set('logged', 'yes', 'EX', 2, 'NX'))
    console.log(`${process.env.HOSTNAME} ticket ${number}, wrong results: ${wrong}`);
  await audit.decr('holders');
  await locks.del('lock');
}

/** @param {Record<string, import('ioredis').RedisOptions>} options Options of each role. */
async function sellTickets(options) {
  const clients = {
    locks: new Redis({ ...options.redlock, keyPrefix: 'redlock_tickets:' }),
    cache: new Redis({ ...options.cache, keyPrefix: 'cache_tickets:' }),
    audit: new Redis(String(process.env.AUDIT_URL)),
  };
  while (!isStopping) {
    await sellTicket(clients).catch(error => {
      console.error(error);
      return clients.audit.hincrby('results', 'wrong', 1);
    });
    await sleep(10);
  }
  await Promise.all(Object.values(clients).map(client => client.quit()));
}

const server = http.createServer((_, response) => response.end('ok')).listen(7102);
process.on('SIGTERM', () => {
  isStopping = true;
  server.close();
});

// The first pods start before the operator has changed their Deployment, and have no configuration.
const config = process.env.CABLOY_APP_CONFIG;
if (config) sellTickets(JSON.parse(config).redis.clients);
