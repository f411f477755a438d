// Serves bull-board for the queues whose names are in a JSON file. They share one connection, which is its fastest way.
//   node bull-board.js PORT REDIS-PORT FILE
'use strict';
const fs = require('fs');
const { Queue } = require('bullmq');
const { Redis } = require('ioredis');

// The type check lacks these packages, because only this script needs them.
const [{ createBullBoard }, { BullMQAdapter }, { ExpressAdapter }, express] = [
  '@bull-board/api',
  '@bull-board/api/bullMQAdapter',
  '@bull-board/express',
  'express',
].map(name => require(name));

const [port, redis, file] = process.argv.slice(2);
const connection = new Redis({ host: '127.0.0.1', port: Number(redis) }).setMaxListeners(Infinity);
/** @type {string[]} */
const names = JSON.parse(fs.readFileSync(file, 'utf8'));
const queues = names.map(name => new Queue(name, { connection, prefix: 'bull_shop:queue' }));

const serverAdapter = new ExpressAdapter();
createBullBoard({ queues: queues.map(queue => new BullMQAdapter(queue)), serverAdapter });
Promise.all(queues.map(queue => queue.waitUntilReady())).then(() =>
  express().use(serverAdapter.getRouter()).listen(Number(port), '127.0.0.1'),
);
