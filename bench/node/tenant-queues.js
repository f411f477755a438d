// Gives each tenant of a Vona app its queues: `mail` with finished jobs, `render` with open ones, and a daily schedule.
//   node tenant-queues.js REDIS-PORT TENANTS QUEUE…
'use strict';
const { Queue, Worker } = require('bullmq');
const { Redis } = require('ioredis');

const [port, count, ...wanted] = process.argv.slice(2);
const connection = new Redis({ host: '127.0.0.1', port: Number(port), maxRetriesPerRequest: null });
const options = { connection, prefix: 'bull_shop:queue' };
const tenants = Array.from({ length: Number(count) }, (_, index) => `tenant-${index}`);

/** @param {Queue} queue */
async function addFinishedJobs(queue) {
  const worker = new Worker(queue.name, null, options);
  for (const hasFailed of [true, true, false]) {
    await queue.add('send', { to: 'ada@example.com' });
    const job = await worker.getNextJob('token');
    if (!job) throw new Error('the worker has got no job');
    if (hasFailed) await job.moveToFailed(new Error('connect ECONNREFUSED'), 'token');
    else await job.moveToCompleted('sent', 'token', false);
  }
  await worker.close();
}

/** @param {Queue} queue */
async function addOpenJobs(queue) {
  for (const delay of [0, 0, 86_400_000]) await queue.add('render', { report: 7 }, { delay });
}

/**
 * Lets BullMQ fill the queue of the first tenant, and copies its keys to the others.
 * @param {string} name
 * @param {(queue: Queue) => Promise<void>} addJobs
 */
async function fill(name, addJobs) {
  const queue = new Queue(`${tenants[0]}||shop.queue.${name}`, options);
  await addJobs(queue);
  for (const key of await connection.keys(queue.toKey('*'))) {
    const value = await connection.dumpBuffer(key);
    const copies = tenants.slice(1).map(tenant => key.replace(tenants[0], tenant));
    await Promise.all(copies.map(copy => connection.restore(copy, 0, value)));
  }
}

/** @param {string} instanceName */
async function addSchedule(instanceName) {
  const queue = new Queue(`${instanceName}||a-schedule.queue.schedule`, options);
  // No worker runs, so no tick may be due.
  const repeat = { pattern: `0 ${(new Date().getHours() + 12) % 24} * * *` };
  const scheduleName = 'shop-report:sync';
  const more = { dbInfo: { level: 1 }, instanceName, queueNameSub: scheduleName, jobOptions: { repeat } };
  const data = { queueName: 'a-schedule:schedule', data: { scheduleName }, options: more };
  await queue.upsertJobScheduler(`${instanceName}.shop-report.schedule.sync`, repeat, { data });
}

async function main() {
  connection.setMaxListeners(Infinity);
  if (wanted.includes('mail')) await fill('mail', addFinishedJobs);
  if (wanted.includes('render')) await fill('render', addOpenJobs);
  if (wanted.includes('schedule')) await Promise.all(tenants.map(addSchedule));
  connection.disconnect();
}

void main();
