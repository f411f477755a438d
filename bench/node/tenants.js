// Schedules of many tenants with their workers, as a Vona app has them. Each ticks once a minute.
//   node tenants.js PORT REDIS-PORT TENANTS SCHEDULES
'use strict';
const http = require('http');
const { Queue, Worker } = require('bullmq');

const [port, redis, tenants, schedules] = process.argv.slice(2).map(Number);
const options = { connection: { host: '127.0.0.1', port: redis }, prefix: 'bull_shop:queue' };

/** @param {string} instanceName */
async function start(instanceName) {
  const queue = new Queue(`${instanceName}||a-schedule.queue.schedule`, options);
  await Promise.all(
    Array.from({ length: schedules }, (_, index) => {
      const [scheduleName, repeat] = [`shop-report:task${index}`, { pattern: `${index % 60} * * * * *` }];
      const more = { dbInfo: { level: 1 }, instanceName, queueNameSub: scheduleName, jobOptions: { repeat } };
      const data = { queueName: 'a-schedule:schedule', data: { scheduleName }, options: more };
      return queue.upsertJobScheduler(`${instanceName}.shop-report.schedule.task${index}`, repeat, { data });
    }),
  );
  new Worker(queue.name, async () => {}, options);
}

Promise.all(Array.from({ length: tenants }, (_, index) => start(`tenant-${index}`))).then(() =>
  http.createServer((_, response) => response.end()).listen(port, '127.0.0.1'),
);
