// A worker of the queue `images` that allows as many stalls as CabloyJS and Vona do, but notices them within a second.
// It first adds the jobs in its argument, each as [data, options]. A job does what its data says, unless FIXED is set.
//   NODE_PATH=… node worker.mjs LIBRARY PORT JOBS
import { createRequire } from 'node:module';
import path from 'node:path';

const [library, port, jobs] = process.argv.slice(2);
const loaded = createRequire(path.join(process.env.NODE_PATH, 'from-here.js'))(path.join(process.env.NODE_PATH, library));
const connection = { host: '127.0.0.1', port: Number(port) };
const prefix = 'bull_shop:queue';
const settings = { lockDuration: 500, lockRenewTime: 100, stalledInterval: 300, maxStalledCount: 1000 };

async function work({ data }) {
  if (process.env.FIXED) return;
  if (data.exits) process.exit(1);
  if (data.hangs) await new Promise(() => {});
  if (data.error) throw new Error(data.error);
}

if (library === 'bull') {
  const queue = new loaded('images', { redis: connection, prefix, settings });
  for (const [data, options] of JSON.parse(jobs)) await queue.add('convert', data, options);
  queue.process('convert', work);
} else {
  const queue = new loaded.Queue('images', { connection, prefix });
  for (const [data, options] of JSON.parse(jobs)) await queue.add('convert', data, options);
  new loaded.Worker('images', work, { connection, prefix, ...settings });
}
