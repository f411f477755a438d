// Fills a queue, or copies its jobs to another server in bulk, as a user of BullMQ would. Prints the seconds.
//   node move.js fill JOBS REDIS-PORT
//   node move.js copy JOBS OLD-PORT NEW-PORT
'use strict';
const { Queue } = require('bullmq');

const BULK = 1000;
const HOUR = 3600000;

/**
 * @param {string} port
 * @returns {Queue}
 */
const open = port =>
  new Queue('bench', { prefix: 'bull_bench:queue', connection: { host: '127.0.0.1', port: Number(port) } });

/**
 * Adds jobs: half of them plain, a quarter delayed, and a quarter with priorities.
 * @param {Queue} queue
 * @param {number} jobs
 * @returns {Promise<void>}
 */
async function fill(queue, jobs) {
  for (let first = 0; first < jobs; first += BULK) {
    await queue.addBulk(
      Array.from({ length: BULK }, (_, index) => {
        const number = first + index;
        const opts = [{ delay: HOUR + number }, { priority: 1 + (number % 7) }, {}, {}][number % 4];
        return { name: 'mail', data: { to: `user-${number}@example.com`, template: 'welcome' }, opts };
      }),
    );
  }
}

/**
 * Reads and adds all jobs. It removes none, and does not survive a crash.
 * @param {Queue} from
 * @param {Queue} to
 * @returns {Promise<void>}
 */
async function copy(from, to) {
  for (const state of /** @type {const} */ (['wait', 'prioritized', 'delayed'])) {
    const count = await from.getJobCountByTypes(state);
    for (let first = 0; first < count; first += BULK) {
      const jobs = await from.getJobs([state], first, first + BULK - 1, true);
      await to.addBulk(jobs.map(({ name, data, opts }) => ({ name, data, opts })));
    }
  }
}

/** @returns {Promise<void>} */
async function main() {
  const [command, jobs, ...ports] = process.argv.slice(2);
  const queues = ports.map(open);
  await Promise.all(queues.map(queue => queue.waitUntilReady()));
  const start = performance.now();
  await (command === 'fill' ? fill(queues[0], Number(jobs)) : copy(queues[0], queues[1]));
  const seconds = (performance.now() - start) / 1000;
  const count = await queues[queues.length - 1].count();
  if (count !== Number(jobs)) throw new Error(`${count} of ${jobs} jobs have arrived`);
  console.log(seconds);
  await Promise.all(queues.map(queue => queue.close()));
}

main();
