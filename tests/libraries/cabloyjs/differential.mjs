// Applies the same drawn operations to two apps, of which only one changes its servers, and compares them.
// tests/e2e/differential_moves.rs writes one command in each line, as `["name", argument]`, and reads its answer.
//   node differential.mjs '{"seed": 1, "library": "bullmq", "control": 6379, "hasLastingKeys": true}'
import { createRequire } from 'node:module';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

import { generator } from './random.mjs';

const { seed, library, control: CONTROL, hasLastingKeys } = JSON.parse(process.argv[2]);
const require = createRequire(path.join(process.env.NODE_PATH, 'from-here.js'));
const Redis = require('ioredis');
const below = generator(seed);
const oneOf = list => list[below(list.length)];

const HOUR = 3600000;
const ROLES = ['cart', 'session'];
const at = port => ({ host: '127.0.0.1', port });

async function until(what, check) {
  for (const end = Date.now() + 60000; Date.now() < end; await sleep(50)) if (await check()) return;
  throw new Error(`waited for ${await what()}`);
}

/** Opens a queue and its worker in the same way for each library. */
function openQueue(name, port, limiter) {
  if (library === 'bull') {
    const queue = new (require('bull'))(name, { redis: at(port), limiter }).on('error', () => {});
    return {
      queue,
      work: run => void queue.process('*', async job => run(job)),
      schedule: data => queue.add('tick', data, { repeat: { cron: '*/2 * * * * *' }, removeOnComplete: true }),
      close: () => queue.close(),
    };
  }
  const { Queue, Worker } = require(library);
  const queue = new Queue(name, { connection: at(port) }).on('error', () => {});
  let worker;
  return {
    queue,
    work: run => { worker = new Worker(name, async job => run(job), { connection: at(port), limiter }).on('error', () => {}); },
    schedule: data => queue.upsertJobScheduler('tick', { pattern: '*/2 * * * * *' }, { data, opts: { removeOnComplete: true } }),
    close: async () => { await worker?.waitUntilReady(); await worker?.close(); await queue.close(); },
  };
}

class App {
  clients = {};
  queues = {};
  /** Names of the jobs that have run. */
  runs = [];
  /** For each run of a tick: its due time, and whether a move has brought it from another server. */
  ticks = [];

  async use(ports, { hasLimiter = true } = {}) {
    for (const role of ROLES) {
      this.clients[role]?.disconnect();
      this.clients[role] = new Redis(at(ports[role]));
    }
    await Promise.all(Object.values(this.queues).map(({ close }) => close()));
    const limiter = hasLimiter ? { max: 2, duration: HOUR } : undefined;
    const [mail, limited, ticks] = [openQueue('mail', ports.queue), openQueue('limited', ports.queue, limiter), openQueue('ticks', ports.queue)];
    this.queues = { mail, limited, ticks };
    this.ports = ports;
    await ticks.schedule({ port: ports.queue });
    for (const { work } of [mail, limited]) work(job => void this.runs.push(job.name));
    ticks.work(job => void this.ticks.push({ due: Number(job.id.split(':').at(-1)), isMoved: job.data.port !== ports.queue }));
  }
}

const [control, moved] = [new App(), new App()];
const both = step => Promise.all([control, moved].map(step));

// With few names and values, a key often gets the value that it had before.
const value = () => oneOf(['a', 'b']);
let entries = 0;
const WRITES = {
  flag: () => ['SET', value(), ...oneOf([[], ['EX', 900]])],
  mark: () => ['SET', value(), 'KEEPTTL'],
  hash: () => oneOf([['HSET', value(), value()], ['HDEL', value()]]),
  list: () => oneOf([['RPUSH', value()], ['LPOP']]),
  set: () => [oneOf(['SADD', 'SREM']), value()],
  zset: () => oneOf([['ZADD', below(2), value()], ['ZREM', value()]]),
  stream: () => ['XADD', `1-${++entries}`, 'field', value()],
  big: () => ['HSET', ...Array.from({ length: 300 }, (_, field) => [field, 'a']).flat(), 0, value()],
};

/** Keys that are about to expire. Two servers would not do that at the same instant, so no operation touches them. */
const expiring = new Map();

async function changeKey() {
  const [role, type] = [oneOf(ROLES), oneOf(Object.keys(WRITES))];
  const key = `${role}:${type}`;
  const [name, ...args] = below(2) ? WRITES[type]() : oneOf([['DEL'], ['DEL'], ['EXPIRE', 300], ['EXPIRE', 900], ['PERSIST'], ['PEXPIRE', 1500]]);
  if (expiring.has(key)) return;
  if (name === 'PEXPIRE') expiring.set(key, role);
  await both(async ({ clients }) => {
    const steps = clients[role].multi().call(name, key, ...args);
    await (hasLastingKeys ? steps : steps.call('EXPIRE', key, 600, 'NX')).exec();
  });
}

const jobs = [];

async function addJob() {
  const name = `job-${jobs.length}`;
  const queue = oneOf(['mail', 'mail', 'limited']);
  const options = { ...oneOf([{}, {}, { priority: 1 + below(2) }, { delay: HOUR }, { jobId: name }]), removeOnComplete: oneOf([true, false]) };
  jobs.push(name);
  await both(({ queues }) => queues[queue].queue.add(name, {}, options));
}

async function contentsOf(client, key) {
  const type = await client.type(key);
  const read = {
    none: async () => null, string: () => client.get(key), list: () => client.lrange(key, 0, -1), set: async () => (await client.smembers(key)).sort(),
    hash: async () => Object.entries(await client.hgetall(key)).sort().filter(([field]) => !(field > 0)),
    zset: () => client.zrange(key, 0, -1, 'WITHSCORES'), stream: () => client.xrange(key, '-', '+'),
  };
  return { text: JSON.stringify(await read[type]()), ttl: await client.ttl(key) };
}

async function withClient(port, use) {
  const client = new Redis(at(port));
  return use(client).finally(() => client.disconnect());
}

let probes = 0;

const commands = {
  use: ports => moved.use(ports),

  async work({ pauses }) {
    for (let count = 0; count < 24; count++) await changeKey();
    for (let count = below(5); count > 0; count--) await addJob();
    if (pauses && below(2)) {
      const step = await control.queues.mail.queue.isPaused() ? 'resume' : 'pause';
      await both(({ queues }) => queues.mail.queue[step]());
    }
    for (const [key, role] of expiring) {
      await until(() => `${key} to expire`, async () => !(await both(({ clients }) => clients[role].exists(key))).includes(1));
    }
    expiring.clear();
  },

  /** Writes a new value for each role. When it has arrived on another server, a pass of the copy has seen it. */
  async probe() {
    probes += 1;
    for (const role of ROLES) await both(({ clients }) => clients[role].set(`${role}:probe`, probes, 'EX', 900));
    return String(probes);
  },

  /** Returns what an app with these servers would find to be different from the control. */
  async differences(ports) {
    const found = [];
    for (const role of ROLES) {
      await withClient(ports[role], async client => {
        for (const key of Object.keys(WRITES).map(type => `${role}:${type}`)) {
          const [wanted, actual] = await Promise.all([contentsOf(control.clients[role], key), contentsOf(client, key)]);
          if (wanted.text !== actual.text || Math.abs(wanted.ttl - actual.ttl) > 20) found.push(`${key}: ${JSON.stringify({ wanted, actual })}`);
        }
      });
    }
    const isPaused = await withClient(ports.queue, client => client.hexists('bull:mail:meta', 'paused'));
    if (Boolean(isPaused) !== await control.queues.mail.queue.isPaused()) found.push(`paused: ${isPaused}`);
    return found;
  },

  /** Lets all jobs run, and fails unless each job and tick has run once. */
  async finish() {
    // A broken pause would run these at once, or lose them when it ends.
    const ran = moved.runs.length;
    await moved.queues.mail.queue.add('last', {});
    await control.queues.mail.queue.add('last', {});
    jobs.push('last');
    const seen = moved.ticks.length;
    await until(() => 'two more ticks', () => moved.ticks.length >= seen + 2);
    if (await control.queues.mail.queue.isPaused() && moved.runs.slice(ran).includes('last')) throw new Error('a paused queue has run a job');

    await both(async app => {
      await app.use(app.ports, { hasLimiter: false });
      await app.queues.mail.queue.resume();
      const missing = () => jobs.filter(name => !app.runs.includes(name));
      await until(() => `${missing()} of the ${app === moved ? 'moved app' : 'control'}`, async () => {
        for (const { queue } of [app.queues.mail, app.queues.limited]) {
          for (const job of await queue.getDelayed()) await job?.promote().catch(() => {});
        }
        return missing().length === 0;
      });
      await Promise.all(Object.values(app.queues).map(({ close }) => close()));
      if (app.runs.length !== jobs.length) throw new Error(`a job has run twice: ${app.runs.toSorted()}`);
    });
    // Each server may run a tick of its own scheduler, as in a plain Deployment.
    const twice = moved.ticks.find(tick => tick.isMoved && moved.ticks.some(other => other !== tick && other.due === tick.due));
    if (twice) throw new Error(`the move has repeated the tick of ${twice.due}`);
    if (library === 'bull' && await withClient(moved.ports.queue, client => client.exists('bull:mail:events'))) {
      throw new Error('a queue of Bull has a stream of events, so the agent takes it for one of BullMQ');
    }
  },
};

await control.use({ cart: CONTROL, session: CONTROL, queue: CONTROL });
for await (const line of createInterface({ input: process.stdin })) {
  const [name, argument] = JSON.parse(line);
  const answer = await commands[name](argument).then(result => ({ result }), error => ({ error: error.stack }));
  console.log(JSON.stringify(answer));
}
process.exit();
