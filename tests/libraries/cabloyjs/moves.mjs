// Builds random queues on two servers through the public API of BullMQ, and checks them after the move from the first
// server to the second one. agent/tests/it/moves/property.rs runs it, and writes its agent's port when the move is done.
//   node moves.mjs '{"seed": 1, "major": 5, "ports": [6379, 6380], "hasWorkers": false}'
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';

import { generator } from './random.mjs';

const { seed, major, ports: [OLD, NEW], hasWorkers } = JSON.parse(process.argv[2]);
const require = createRequire(path.join(process.env.NODE_PATH, 'from-here.js'));
const isV5 = major >= 5;
const { FlowProducer, Queue, Worker } = (isV5 ? require : createRequire(require.resolve('egg-born-backend/package.json')))(major === 6 ? 'bullmq-6' : 'bullmq');

const PREFIX = 'bull_shop:queue';
const NATIVE = isV5 ? '-||a-schedule.queue.schedule' : '-||a-base||schedule';
const WAITING = { 2: ['wait', 'paused'], 5: ['wait', 'paused', 'prioritized'], 6: ['wait', 'prioritized'] }[major];
const HOUR = 3600000;
const TOKEN = 'builder';

const below = generator(seed);
const oneOf = list => list[below(list.length)];
const times = async (count, step) => { for (let i = 0; i < count; i++) await step(i); };

async function until(what, check) {
  for (const end = Date.now() + 60000; Date.now() < end; await sleep(50)) if (await check()) return;
  throw new Error(`waited for ${what()}`);
}

const options = (port, prefix = PREFIX) => ({ prefix, connection: { host: '127.0.0.1', port } });
const names = ['-||shop||mail', 'south||shop||mail', '-||shop||render'].slice(0, 1 + below(3));
const open = port => Object.fromEntries([...names, NATIVE].map(name => [name, new Queue(name, options(port))]));
const [old, fresh] = [open(OLD), open(NEW)];
const flows = new FlowProducer(options(OLD));

// Jobs by their names, with what has to become of them: how often they run, and what they find then.
const expected = new Map();
// Pairs of names, of which exactly one runs.
const twins = [];
const repeats = [];
const paused = [];
const stay = { completed: 0, native: 0 };
let ids = 0;

function job(queueName, opts = {}) {
  const name = `job-${expected.size}`;
  const data = { name, text: oneOf(['', '中文😀', 'x'.repeat(5000)]) };
  expected.set(name, { queueName, data, runs: 1, logs: 0, children: [] });
  return { name, queueName, data, opts };
}

const anyOptions = () => ({
  ...oneOf([{}, {}, { priority: 1 + below(3) }, { delay: 1 + below(300) }, { delay: HOUR }, { lifo: true }]),
  ...oneOf([{}, {}, { jobId: `own-${ids++}` }]),
  ...oneOf([{}, { attempts: 2, backoff: { type: 'fixed', delay: HOUR } }]),
  ...(isV5 && below(5) === 0 ? { deduplication: { id: `group-${ids++}`, ...oneOf([{}, { ttl: HOUR }]) } } : {}),
});

async function add(queues, queueName, opts) {
  const { name, data } = job(queueName, opts);
  return queues[queueName].add(name, data, opts);
}

/** Returns a flow. IDs of the app's choice may be taken on the new server. */
function flow(depth, taken, width = 1 + below(3)) {
  const node = job(oneOf(names), below(3) ? {} : { jobId: `node-${ids++}` });
  if (node.opts.jobId && below(2)) taken.push(node);
  if (depth === 0) return { ...node, opts: { ...node.opts, ...oneOf([{}, { priority: 2 }, { delay: 200 }]) } };
  const children = Array.from({ length: width }, () => flow(below(depth), taken));
  expected.get(node.name).children.push(...children.map(child => child.name));
  return { ...node, children };
}

async function addJobs(taken) {
  await times(below(60), async () => {
    const added = await add(old, oneOf(names), anyOptions());
    const logs = below(40) ? below(2) : 300;
    expected.get(added.name).logs = logs;
    await Promise.all(Array.from({ length: logs }, (_, line) => added.log(`line ${line}`)));
  });
  await times(below(4), () => flows.add(flow(1 + below(3), taken)));
  if (below(8) === 0) await flows.add(flow(1, taken, 300));
}

function addRepeat(queue, name, repeat, isScheduler) {
  const opts = { attempts: 2, backoff: { type: 'fixed', delay: HOUR } };
  return isScheduler ? queue.upsertJobScheduler(name, repeat, { name, opts }) : queue.add(name, {}, { ...opts, repeat });
}

/** Takes jobs as a worker does. They complete, fail or stall, and some add a child first. */
async function work(queueName) {
  const worker = new Worker(queueName, null, { ...options(OLD), lockDuration: HOUR });
  await times(below(25), async () => {
    if (await old[queueName].getJobCountByTypes('waiting', 'prioritized') === 0) return;
    const taken = await worker.getNextJob(TOKEN, { block: false });
    if (!taken) return;
    const known = expected.get(taken.name) ?? {};
    const fate = oneOf(['completes', 'completes', 'fails', 'stalls']);
    if (fate === 'completes') {
      await taken.moveToCompleted(taken.name, TOKEN, false);
      known.runs = 0;
      stay.completed++;
      return;
    }
    // BullMQ 2 lets no job fail that has unfinished children.
    if (known.children && (isV5 || fate === 'stalls') && below(2)) {
      const child = await add(old, oneOf(names), { parent: { id: taken.id, queue: `${PREFIX}:${queueName}` } });
      known.children.push(child.name);
      if (below(2) && await taken.moveToWaitingChildren(TOKEN)) return;
    }
    if (fate === 'stalls') {
      await taken.extendLock(TOKEN, 1 + below(1500));
      return;
    }
    await taken.moveToFailed(new Error('no'), TOKEN, false);
    if (await taken.isFailed()) known.hasFailed = true;
  });
  await worker.close(true);
}

/** Returns the names of the jobs that wait, in the order in which workers take them. */
async function order(queue) {
  const lists = await Promise.all(WAITING.map(list => queue.getJobs([list], 0, -1, true)));
  // BullMQ 2 has one list for all priorities. A child waits for its parent to move.
  const jobs = lists.flat().filter(it => it && expected.has(it.name) && !it.parentKey && !(it.opts.lifo || it.opts.delay));
  const byPriority = jobs.sort((one, other) => (one.opts.priority ?? 0) - (other.opts.priority ?? 0));
  return [...new Set(byPriority.map(it => it.name))];
}

async function build() {
  const taken = [];
  await addJobs(taken);
  await times(1 + below(3), async number => {
    const repeat = { name: `timer-${number}`, queueName: oneOf(names), isOften: below(3) > 0 };
    const timetable = repeat.isOften ? { every: 200 + below(300) } : { pattern: '0 3 1 1 *' };
    const isScheduler = major === 6 || isV5 && below(3) > 0;
    for (const queues of below(4) ? [old] : [old, fresh]) await addRepeat(queues[repeat.queueName], repeat.name, timetable, isScheduler);
    repeats.push(repeat);
  });
  stay.native = below(3);
  await times(stay.native, number => addRepeat(old[NATIVE], isV5 ? `.shop.schedule.n${number}` : `.shop.n${number}`, { pattern: '0 3 1 1 *' }, isV5));
  for (const name of names) await work(name);
  await addJobs(taken);

  // The app has used the new server too, so its counter issues the same IDs.
  await times(below(2) * below(80), () => add(fresh, oneOf(names), oneOf([{}, { delay: HOUR }])));
  for (const { queueName, opts } of taken) await add(fresh, queueName, { jobId: opts.jobId, delay: HOUR });
  const shared = [() => ({ jobId: `twin-${ids++}` }), ...(isV5 ? [() => ({ deduplication: { id: `twin-${ids++}` } })] : [])];
  await times(below(4), async () => {
    const [queueName, opts] = [oneOf(names), oneOf(shared)()];
    twins.push([(await add(old, queueName, opts)).name, (await add(fresh, queueName, { ...opts, delay: HOUR })).name]);
  });
  for (const name of names) if (below(4) === 0 || major === 6 && name === names[0]) paused.push(name);
  for (const name of paused) await old[name].pause();

  for (const port of [OLD, NEW]) {
    for (const prefix of ['bull_shop2:queue', 'bull_shop:queue2']) {
      const other = new Queue(names[0], options(port, prefix));
      await other.add('other', {});
      await addRepeat(other, 'other', { every: HOUR }, major === 6);
      await other.close();
    }
  }
  const orders = await Promise.all(names.map(name => order(old[name])));
  await Promise.all([flows, ...Object.values(old)].map(it => it.close()));
  return orders;
}

const runs = new Map();
const ticks = new Map();
const wrong = [];

function startWorkers() {
  const run = async running => {
    const known = expected.get(running.name);
    if (!known) return ticks.set(running.name, [...ticks.get(running.name) ?? [], running.id]).size;
    runs.set(running.name, (runs.get(running.name) ?? 0) + 1);
    // A job that added a child before it stalled or failed may run before that child.
    await until(() => `the children of ${running.name}`, async () => (await running.getDependenciesCount()).unprocessed === 0);
    const children = Object.values(await running.getChildrenValues()).sort();
    const { count: logs } = await fresh[known.queueName].getJobLogs(running.id);
    assert.deepEqual({ data: running.data, children, logs }, { data: known.data, children: [...known.children].sort(), logs: known.logs });
    return running.name;
  };
  const noted = running => run(running).catch(error => wrong.push(`${running.name}: ${error.message}`));
  for (const name of names) new Worker(name, noted, { ...options(NEW), concurrency: 100 }).on('error', error => wrong.push(error.message));
}

/** Adds queues whose jobs a limit holds back. Returns them with the number of jobs that more workers could not exceed. */
async function addLimitedQueues() {
  const limits = [{ name: isV5 ? 'rate' : 'rate:colon', limiter: { max: 2, duration: HOUR }, backlog: isV5 ? 1 : 0 }];
  if (isV5) limits.push({ name: 'global-rate', set: queue => queue.setGlobalRateLimit(2, HOUR), backlog: 1 });
  if (isV5) limits.push({ name: 'concurrency', set: queue => queue.setGlobalConcurrency(2), backlog: 2, staysActive: true });
  return Promise.all(limits.map(async ({ name, limiter, set, backlog, staysActive }) => {
    const queue = new Queue(name, options(NEW));
    await set?.(queue);
    await times(6, () => queue.add('limited', {}));
    let started = 0;
    const run = async () => { started++; if (staysActive) await sleep(HOUR); };
    new Worker(name, run, { ...options(NEW), limiter, concurrency: 6 });
    await until(() => `two jobs of ${name}`, () => started === 2);
    return { queue, backlog };
  }));
}

/** Compares the agent's counts with those of BullMQ. Returns the failed jobs that trimming has left. */
async function checkCountsAndTrimming(agentPort, failed) {
  const isInOpenFlow = async it => it.parentKey || (await it.getDependenciesCount()).unprocessed > 0;
  const limited = await addLimitedQueues();
  let difference;
  const compare = async () => {
    const report = await (await fetch(`http://127.0.0.1:${agentPort}/queues?tenants=true`)).json();
    for (const { queue, backlog } of [...limited, ...names.map(name => ({ queue: fresh[name] }))]) {
      const ours = report.queues.find(row => (row.tenant ? `${row.tenant}||${row.name.replace('.', '||')}` : row.name) === queue.name);
      const count = async types => new Set((await queue.getJobs(types)).filter(Boolean).map(it => it.id)).size;
      // Due jobs count as waiting, although no worker has promoted them.
      assert.deepEqual(
        [queue.name, ours.waiting + ours.delayed, ours.active, ours.waitingChildren ?? 0, ours.failed, ours.paused],
        [queue.name, await count([...WAITING, 'delayed']), await count(['active']), await count(['waiting-children']), await count(['failed']), await queue.isPaused()]);
      assert.equal(ours.backlog, backlog ?? (ours.paused ? 0 : ours.waiting + ours.active), `the backlog of ${queue.name}`);
      assert.equal(ours.moreFailed ?? false, ours.failed > 0);
      for (const it of (await queue.getFailed()).slice(1)) assert.ok(await isInOpenFlow(it), `${it.name} is kept`);
    }
    return true;
  };
  await until(() => `equal counts: ${difference}`, () => compare().catch(error => { difference = error.message; return sleep(500); }));
  const left = [];
  for (const it of failed) {
    if (await it.isFailed()) left.push(it);
    else expected.get(it.name).runs = 0;
  }
  return left;
}

async function check(orders, agentPort) {
  const all = async types => (await Promise.all(names.map(name => fresh[name].getJobs(types)))).flat().filter(it => it && expected.has(it.name));
  const dropped = new Set(twins.map(([one]) => one));
  for (const [index, name] of names.entries()) {
    assert.equal(await fresh[name].isPaused(), paused.includes(name), `the pause of ${name}`);
    if (hasWorkers && !paused.includes(name)) continue;
    const before = orders[index].filter(it => !dropped.has(it));
    assert.deepEqual((await order(fresh[name])).filter(it => before.includes(it)), before, `the order of ${name}`);
  }
  assert.deepEqual(await fresh[NATIVE][major === 6 ? 'getJobSchedulers' : 'getRepeatableJobs'](), []);
  let failed = await all(['failed']);
  assert.deepEqual(failed.map(it => it.name).sort(), [...expected].filter(([, it]) => it.hasFailed).map(([name]) => name).sort());

  await tell({ moved: true });
  if (!hasWorkers) {
    failed = await checkCountsAndTrimming(agentPort, failed);
    startWorkers();
  }
  for (const name of paused) await fresh[name].resume();
  for (const it of failed) await it.retry();
  for (const it of await all(['delayed'])) if (it.opts.delay === HOUR || it.attemptsMade > 0) await it.promote();
  const wanted = [...expected].filter(([name, it]) => it.runs && !dropped.has(name)).map(([name]) => name);
  const missing = () => wanted.filter(name => !runs.has(name));
  await until(() => `runs of ${inspect(missing())} ${wrong}`, () => missing().length === 0);
  await until(() => 'empty queues', async () => (await all(['wait', 'active', 'delayed', 'waiting-children', ...(isV5 ? ['prioritized'] : [])])).length === 0);
  // A busy worker of BullMQ 2.4 can miss the tick that it has added itself, and sleep until the next job arrives.
  if (!isV5) setInterval(() => names.forEach(name => fresh[name].add('wake', {})), 1000);
  for (const { name, queueName, isOften } of repeats) {
    const count = () => ticks.get(name)?.length ?? 0;
    const before = count();
    if (isOften) await until(() => `ticks of ${name} after ${ticks.get(name)?.slice(-3)}`, () => count() >= before + 3);
    else assert.equal((await fresh[queueName].getDelayed()).filter(it => it.name === name).length, 1, `the next tick of ${name}`);
    assert.equal(new Set(ticks.get(name)).size, count(), `ticks of ${name}: ${ticks.get(name)}`);
  }
  assert.deepEqual(wrong, []);
  assert.deepEqual(runs, new Map(wanted.map(name => [name, 1])));
  return { jobs: wanted.length, failed: failed.length };
}

const tell = line => new Promise(resolve => process.stdout.write(`${JSON.stringify(line)}\n`, resolve));
try {
  const orders = await build();
  if (hasWorkers) startWorkers();
  await tell({ stay });
  const [agentPort] = await once(process.stdin.on('end', () => process.exit(0)), 'data');
  await tell(await check(orders, Number(agentPort)));
} catch (error) {
  const counts = await Promise.all(names.map(name => fresh[name].getJobCounts()));
  await tell({ error: `${error.stack.slice(0, 3000)} ${JSON.stringify({ counts, paused, wrong })}` });
}
process.exit(0);
