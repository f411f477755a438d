// An app with many tenants and a distant Redis. The tests count round trips, and measure no time.
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { World } from './schedule-world.mjs';

// The world must silence the log first.
const { Drain } = await import('../../preload/drain.cjs');
const { sideBySide } = await import('../../preload/side-by-side.cjs');
const { Startups } = await import('../../preload/startups.cjs');
const { hookTicks } = await import('../../preload/workers.cjs');

const release = { workload: 'web', revision: 'web1', since: { image: 1, revision: 1 } };
const names = (count, prefix = 't') => Array.from({ length: count }, (_, index) => `${prefix}${index}`);
const codeOf = count => Object.fromEntries(names(count, 's').map(name => [name, 1]));

/** Answers all calls that wait at once. Returns how often that was needed, and the most calls in one round trip. */
async function countRoundTrips(world, run) {
  const counts = { trips: 0, widest: 0 };
  let waiting = [];
  const answer = () => {
    counts.trips += 1;
    counts.widest = Math.max(counts.widest, waiting.length);
    waiting.forEach(resolve => resolve());
    waiting = [];
  };
  world.roundTrip = () => new Promise(resolve => {
    if (waiting.push(resolve) === 1) setImmediate(answer);
  });
  await run();
  return counts;
}

test('steps run side by side up to the limit, and an error stops no other', async () => {
  const world = {};
  const ended = [];
  const step = async item => {
    await world.roundTrip();
    if (item === 't1') throw new Error(item);
    ended.push(item);
    return item;
  };
  const counts = await countRoundTrips(world, () => assert.rejects(sideBySide(names(10), 4, step), /t1/));
  assert.deepEqual([counts, ended.length], [{ trips: 3, widest: 4 }, 9]);
  assert.deepEqual(await sideBySide(['slow', 'fast'], 2, async item => (item === 'slow' ? settle(item) : item)), ['slow', 'fast']);
});

test('50 tenants share their round trips, when schedules are written and when they are compared', async () => {
  const costs = [];
  for (const tenants of [1, 200, 2000]) {
    const world = new World(names(tenants));
    // The model has one queue for all tenants, and its set would grow with them.
    world.zrange = key => (key === 'repeat' ? [] : ['job']);
    world.start(release, codeOf(3));
    const write = await countRoundTrips(world, () => world.pass(1));
    assert.equal(new Set(world.writes).size, 3 * tenants);
    world.now += 60000;
    const compare = await countRoundTrips(world, () => world.pass(1));
    assert.equal(world.writes.length, 3 * tenants);
    assert.equal(compare.widest, 3 * Math.min(tenants, 50));
    // The lease takes one.
    costs.push([write.trips, compare.trips - 1]);
  }
  const [[write, compare]] = costs;
  assert.deepEqual(costs, [[write, 2], [4 * write, 4 * compare], [40 * write, 40 * compare]]);
});

test('the schedules of a tenant share their round trips and their reads, and are written in their order', async () => {
  const world = new World();
  world.start(release, codeOf(10));
  await world.pass(1);
  assert.deepEqual(world.writes, names(10, '/s').map(key => `${key} 1`));
  world.now += 60000;
  world.commands = 0;
  const { trips } = await countRoundTrips(world, () => world.pass(1));
  assert.deepEqual([trips, world.commands], [3, 3]);
});

test('all tenants share one search of the registry, and one that has failed is repeated', async () => {
  const world = new World(names(200));
  const { loop } = world.start(release, {});
  const [schedule] = world.declare({ bill: 1 });
  const of = tenant => ({ ...schedule.of(tenant), queue: { name: `${tenant}||q`, toKey: name => name }, removeFrom() {} });
  loop.declared = [{ ...schedule, of }];
  let searches = 0;
  world.roundTrip = async call => {
    await settle();
    if (call !== 'hscan') return;
    searches += 1;
    if (searches === 1) throw new Error('LOADING');
  };
  await world.pass(1);
  assert.deepEqual([searches, world.stored.size], [2, 150]);
  await world.pass(10);
  assert.equal(world.stored.size, 200);
});

for (const [what, change, undo] of [
  ['its pod is no longer ready', { ready: false }, { ready: true }],
  ['a schedule is taken over', { takenOver: ['bill'] }, { takenOver: [] }],
]) {
  test(`a comparison begins no further tenant when ${what}, and a later one has them all`, async () => {
    const world = new World(names(200));
    const { desired, loop } = world.start(release, { bill: 1 });
    world.roundTrip = call => call === 'add' && Object.assign(desired, change);
    await world.pass(1);
    assert.equal([...loop.tenants.values()].filter(({ entries }) => entries.size > 0).length, 50);
    await world.pass(1);
    world.roundTrip = () => {};
    Object.assign(desired, undo);
    await world.pass(1);
    assert.deepEqual([world.stored.size, world.writes.length], [200, 200]);
  });
}

test('if Redis refuses our commands, the one startup of all tenants runs once', async () => {
  const world = new World(names(200));
  world.tenants.forEach(tenant => world.errors.set(tenant, new Error('NOPERM zrange')));
  const { loop } = world.start(release, { bill: 1 });
  let loads = 0;
  await loop.defer(undefined, () => settle(loads += 1));
  await world.pass(100);
  assert.equal(loads, 1);
});

test('writes that take longer than the lock keep it', async () => {
  const world = new World();
  const [, other] = [0, 1].map(() => world.start(release, codeOf(5)));
  world.roundTrip = async call => {
    if (call !== 'add' || other.isInRound) return;
    world.now += 10000;
    other.isInRound = true;
    await other.round();
    other.isInRound = false;
  };
  await world.pass(1);
  assert.deepEqual(world.writes, names(5, '/s').map(key => `${key} 1`));
});

test('a slow answer does not confirm that a schedule is lost', async () => {
  const world = new World();
  const { loop } = world.start(release, { bill: 1 });
  await world.pass(10);
  // Another writer removes the schedule, and adds it again.
  world.stored.clear();
  world.roundTrip = call => {
    if (call === 'time') world.now += 5000;
  };
  world.now += 60000;
  await world.pass(1);
  world.stored.set('/bill', 1);
  await world.pass(10);
  assert.deepEqual([world.writes.length, loop.report().restored], [1, []]);
});

test('a slow answer does not confirm that nobody declares a tick', async () => {
  const world = new World();
  const pod = world.start(release, { bill: 1 });
  const { loop } = pod;
  await world.pass(10);
  const job = { id: 'repeat:mail:1', opts: { repeat: {} } };
  const worker = { client: world.connect(), toKey: String, createJob: () => job, callProcessJob() {}, nextJobFromJobData: () => 'taken' };
  hookTicks(worker, { ...loop.startups, adapter: { scheduleOf: () => 'mail' }, schedules: loop });
  world.roundTrip = call => {
    if (call === 'time') world.now += 5000;
    world.beat(pod);
  };
  const take = () => worker.nextJobFromJobData({}, job.id);
  assert.deepEqual([await take(), await take(), await take()], [undefined, undefined, 'taken']);
});

/** A process whose agent names these tenants. `startup` is the work of one. The test runs the rounds itself. */
function startProcess(tenants, startup, main = []) {
  class Process extends Startups {
    scheduleRound() {}
  }
  const startups = new Process({
    isUp: () => true,
    checkWhenUp() {},
    mainTenants: () => main,
    declared: () => [],
    start: tenant => startups.ofTenant(tenant, () => startup(tenant)).then(() => true),
  });
  startups.link.desired = { watches: true, tenants };
  return startups;
}

test('four tenants start at once, and the error of one belongs to it', async () => {
  for (const [tenants, expected] of [[2, { trips: 1, widest: 2 }], [200, { trips: 50, widest: 4 }]]) {
    const world = {};
    const startups = startProcess(names(tenants), async tenant => {
      await world.roundTrip();
      if (tenant === 't0') throw new Error('no table');
    });
    assert.deepEqual(await countRoundTrips(world, () => startups.round()), expected);
    assert.deepEqual([startups.started.size, [...startups.failures.keys()]], [tenants - 1, ['t0']]);
  }
});

test('a slow database gets one more tenant after each timeout, and tenants that hang stop no other', async context => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const startups = startProcess(names(200), tenant => (names(6).includes(tenant) ? new Promise(() => {}) : settle()));
  for (const starting of [4, 5, 6]) {
    const round = startups.round();
    await settle();
    context.mock.timers.tick(30000);
    await settle();
    assert.equal(startups.starting.size, starting);
    await round;
  }
  await startups.round();
  assert.equal(startups.started.size, 194);
});

test('a process that shuts down finishes the tenants that it has begun, and begins no other', async () => {
  const drain = new Drain();
  drain.startups = startProcess(names(200), () => settle());
  const round = drain.startups.round();
  await Promise.all([drain.end(), round]);
  assert.deepEqual([...drain.startups.started], names(4));
});

test('a report stays short if all tenants fail, and has the failure that keeps the pod unready', async () => {
  const fail = () => Promise.reject(new Error('no table'));
  const startups = startProcess(names(5000), fail, ['t4999']);
  startups.link.desired.optionalStartups = ['shop:warm'];
  for (const tenant of names(5000)) {
    await startups.ofStartup('shop:warm', tenant, fail);
    await assert.rejects(startups.ofStartup('shop:seed', tenant, fail));
  }
  const { failures } = startups.report();
  assert.deepEqual(failures.filter(({ blocks }) => blocks).map(({ tenant }) => tenant), ['t4999']);
  assert.deepEqual([failures.length, failures.at(-1).startup], [101, 'shop:warm']);
});
