// Single stories of the loop that keeps native schedules in Redis.
import assert from 'node:assert/strict';
import test from 'node:test';
import rules from '../../preload/schedule-rules.cjs';
import { World } from './schedule-world.mjs';
import { bullName, VonaWorld } from './vona-world.mjs';

const release = (workload, image, revision = image) => ({ workload, revision: `${workload}${revision}`, since: { image, revision } });

for (const error of [new Error('no database'), new TypeError('odd data')]) {
  test(`the ${error.name} of one tenant is reported for it, and delays no other`, async () => {
    const world = new World(['a', 'b', 'c']);
    world.errors.set('b', error);
    const { loop } = world.start(release('web', 1), { bill: 1 });
    await world.pass(1);
    assert.deepEqual(world.writes, ['a/bill 1', 'c/bill 1']);
    assert.deepEqual(loop.report().missingSchedules, [{ schedule: 'bill', tenant: 'b', message: error.message }]);

    world.errors.clear();
    await world.pass(10);
    assert.deepEqual([world.stored.size, loop.report().missingSchedules], [3, []]);
  });
}

test('without the guard, the framework writes each tenant once, also after an error', async () => {
  const { loop, desired } = new World().start(release('web', 1), { bill: 1 });
  const calls = [];
  await loop.defer('a', async () => assert.notEqual(calls.push('a'), 1));
  await loop.defer('b', async () => calls.push('b'));
  desired.watches = false;
  await assert.rejects(loop.round());
  await loop.round();
  await loop.round();
  assert.deepEqual(calls, ['a', 'b', 'a']);
});

test('if Redis refuses our commands, the framework writes, and the report has the refusal', async () => {
  const world = new World();
  world.errors.set('', new Error('NOPERM zrange'));
  const { loop } = world.start(release('web', 1), { bill: 1 });
  await loop.defer('', async () => world.write('/bill', 1));
  await world.pass(100);
  assert.deepEqual([world.writes, loop.report().missingSchedules[0].message], [['/bill 1'], 'NOPERM zrange']);
});

test('a schedule with immediately runs once for each rollout', async () => {
  const world = new World();
  for (const [what, next, runs] of [
    ['the first pod', release('web', 0), 1],
    ['its worker', release('worker', 0), 0],
    ['a second pod', release('web', 0), 0],
    ['a deploy', release('web', 100), 1],
    ['the worker follows later', release('worker', 100, 200), 0],
    ['a restart', release('worker', 100, 300), 1],
    ['web restarts with it', release('web', 100, 301), 0],
    ['an undo', release('web', 0), 1],
  ]) {
    world.start(next, { rates: 1 });
    await world.pass(70);
    assert.equal(world.writes.splice(0).length, runs, what);
  }
});

test('a lost schedule returns, and is reported', async () => {
  const world = new World();
  const { loop } = world.start(release('web', 1), { bill: 1 });
  await world.pass(10);
  world.stored.clear();
  await world.pass(60);
  assert.deepEqual([world.writes.length, loop.report().restored], [2, ['bill']]);
  assert.deepEqual(world.restoreLog.map(({ key }) => key), ['/bill']);
});

test('an outdated pod with the same schedules does not keep a lost one from returning', async () => {
  const world = new World();
  const old = world.start(release('web', 1), { bill: 1, mail: 1 });
  await world.pass(70);
  old.desired.outdated = true;
  world.start(release('web', 2), { bill: 1, mail: 1 });
  await world.pass(70);
  world.stored.delete('/bill');
  await world.pass(70);
  assert(world.stored.has('/bill'));
});

test('a canary that has ended does not stand for a later rollout of its image', async () => {
  const world = new World();
  world.start(release('web', 1), { rates: 1 });
  const canary = world.start(release('canary', 2), { rates: 1 });
  await world.pass(70);
  world.stop(canary);
  await world.pass(70);
  world.writes.length = 0;
  world.start(release('web', 2, 500), { rates: 1 });
  await world.pass(70);
  assert.deepEqual(world.writes, ['/rates now']);
});

test('other code leaves the run of a rollout to the release that has added it, as long as that can take it', () => {
  const [old, next] = [1, 2].map(image => ({ ...release('web', image), schedules: { rates: 'a' } }));
  const outdated = { ...old, outdated: true };
  const unready = { ...next, schedules: undefined };
  for (const [what, own, others, run, expected] of [
    ['its own run', next, [old], {}, 'run'],
    ['an old pod', outdated, [next], {}, 'requeue'],
    ['a paused worker, or an old pod with old files', old, [next], {}, 'requeue'],
    ['the heartbeat is still to come', outdated, [unready], {}, 'offer'],
    ['the new pod is no longer ready', outdated, [unready], { unclaimedMs: 30000 }, 'run'],
    ['the new pod is gone', outdated, [], {}, 'run'],
    ['the release is undone', old, [{ ...next, outdated: true }], {}, 'run'],
    ['a canary does not serve the tenant', old, [next], { ageMs: 60000 }, 'run'],
    ['the framework has added it', outdated, [next], { addedBy: undefined }, 'requeue'],
  ]) {
    const releases = [own, ...others];
    const peers = { releases, revisions: releases.map(({ revision }) => revision) };
    assert.equal(rules.rolloutRunStep({ name: 'rates', addedBy: next.revision, ageMs: 0, unclaimedMs: 0, ...run }, own, peers), expected, what);
  }
});

test('a schedule that an earlier release has left in two queues stays only in the declared one', async () => {
  const world = new VonaWorld();
  const [left, declared] = [undefined, 'shop:slow'].map(queue => ({ repeat: { every: 1000 }, queue }));
  [left, declared].forEach(options => world.addSchedule('bill', options));
  world.registry = [bullName(left.queue)];
  world.start(release('web', 1), { bill: declared });
  await world.pass(1);
  assert.deepEqual(world.versionsOf('bill'), [declared]);
});

test('an idle process without the lease asks for it every five minutes, unless its agent leads', async () => {
  for (const [leads, requests] of [[false, 2], [true, 10]]) {
    const world = new World();
    world.start(release('web', 1), { bill: 1, mail: 1 });
    world.start(release('web', 1), { bill: 1, mail: 1 }).desired.leads = leads;
    await world.pass(30);
    world.commands = 0;
    await world.pass(600);
    // Each minute, the holder renews the lease, and reads two sets.
    assert.equal(world.commands, 30 + requests);
  }
});

test('a new tenant has another lease, so it ends the standby', async () => {
  const world = new World();
  const [, { loop }] = [0, 1].map(() => world.start(release('web', 1), { bill: 1 }));
  await world.pass(70);
  loop.startups.started.add('north');
  await world.pass(5);
  world.stored.delete('north/bill');
  await world.pass(60);
  assert(world.stored.has('north/bill'));
});

test('a new schedule waits until the old pods that lack it have ended, for at most 45 s', async () => {
  for (const [what, meanwhile, seconds] of [
    ['they end', (world, old) => world.stop(old), 4],
    ['they stay', () => {}, 20],
  ]) {
    const world = new World();
    const old = world.start(release('web', 1), { bill: 1 });
    await world.pass(10);
    old.desired.outdated = true;
    await world.pass(1);
    const { loop } = world.start(release('web', 2), { bill: 1, mail: 1 });
    await world.pass(30);
    assert.deepEqual([world.stored.has('/mail'), loop.report().waitingSchedules], [false, ['mail']], what);
    meanwhile(world, old);
    await world.pass(seconds);
    assert(world.stored.has('/mail'), what);
  }
});

test('a new schedule keeps waiting if the old pod learns of an undo before the new one', async () => {
  const world = new World();
  const old = world.start(release('web', 1), { bill: 1 });
  old.desired.outdated = true;
  await world.pass(10);
  world.start(release('web', 2), { bill: 1, mail: 1 });
  await world.pass(10);
  old.desired.outdated = false;
  await world.pass(5);
  assert(!world.stored.has('/mail'));
});

test('a new schedule does not wait for another workload that lacks it', async () => {
  const world = new World();
  world.start(release('worker', 1), { bill: 1 });
  await world.pass(10);
  world.start(release('web', 2), { bill: 1, mail: 1 });
  await world.pass(1);
  assert(world.stored.has('/mail'));
});

test('pods that list no release keep their timetable after a rollback, and lose no tick', () => {
  const own = { ...release('web', 1), schedules: { bill: 'a' } };
  const old = { ...own, outdated: true };
  const beside = listed => [listed, { releases: [listed], revisions: ['web1', 'unlisted'] }];
  const facts = { name: 'bill', ageMs: 60000 };
  assert.equal(rules.nextStep({ ...facts, state: 'different' }, ...beside(old)), 'keep');
  assert.equal(rules.nextStep({ ...facts, state: 'different' }, ...beside(own)), 'replace');
  assert.equal(rules.tickStep({ name: 'mail', unclaimedMs: 20000 }, ...beside(own)), 'offer');
  assert.equal(rules.tickStep({ name: 'mail', unclaimedMs: 30000 }, ...beside(old)), 'skip');
});
