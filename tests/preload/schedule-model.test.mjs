// Up to three workloads deploy, pause, scale to zero and undo, and any pod takes any tick. SEEDS and FROM select worlds.
import assert from 'node:assert/strict';
import test from 'node:test';
import { World } from './schedule-world.mjs';

const NAMES = ['bill', 'mail', 'stock'];
const { SEEDS = 100, FROM = 0 } = process.env;

function randomOf(seed) {
  let state = seed;
  return count => {
    state = (state + 0x9e3779b9) | 0;
    const mixed = Math.imul(state ^ (state >>> 16), 0x21f0aaad);
    return (Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97) >>> 8) % count;
  };
}

/** The control: a pod of 0.4.0 writes once for each change of the old pods, and adds missing schedules each minute. */
function useFormerRules(world, pod) {
  let written;
  pod.round = async () => {
    const old = world.pods.filter(({ orders }) => orders.outdated);
    const event = String(old.map(({ release }) => release.revision));
    for (const [name, every] of Object.entries(pod.orders.outdated || !pod.orders.ready ? {} : pod.code)) {
      const stored = world.stored.get(`/${name}`);
      const isDue = stored ? event !== written : old.every(({ code }) => name in code) && (event !== written || world.now % 60000 === 0);
      if (isDue && stored !== every) world.write(`/${name}`, every);
    }
    written = event;
  };
  pod.foreignTick = async () => (pod.orders.outdated ? 'skip' : 'retire');
}

/** Returns the promises that a world breaks. */
async function violations(seed, adapt = () => {}) {
  const random = randomOf(seed);
  const pick = list => list[random(list.length)];
  const world = new World();
  const broken = new Set();
  const ready = () => world.pods.filter(({ orders }) => orders.ready);
  const podsOf = workload => world.pods.filter(({ release }) => release.workload === workload.name);

  /** For each waiting tick, the time at which each pod first found it unclaimed. */
  const waiting = new Map();
  async function takeTicks() {
    for (const name of NAMES.filter(one => world.stored.has(`/${one}`) && ready().length > 0)) {
      const pod = pick(ready());
      const seen = waiting.get(name) ?? new Map();
      waiting.delete(name);
      if (name in pod.code) continue;
      const step = await pod.foreignTick({ name, unclaimedMs: world.now - (seen.get(pod) ?? world.now) });
      if (step === 'requeue') seen.delete(pod);
      else if (!seen.has(pod)) seen.set(pod, world.now);
      if (step === 'requeue' || step === 'offer') waiting.set(name, seen);
      else if (ready().some(({ code }) => name in code)) broken.add('a declared tick is lost');
      if (step === 'retire') world.stored.delete(`/${name}`);
    }
  }

  const images = [];
  function build() {
    const code = Object.fromEntries(NAMES.filter(() => random(4) > 0).map(name => [name, 1 + random(3)]));
    images.push({ code, number: images.length, isBroken: images.length > 0 && random(6) === 0 });
    return images.at(-1);
  }
  let revisions = 0;
  function revise(workload, image) {
    revisions += 1;
    workload.history.push({ image, release: { revision: `r${revisions}`, workload: workload.name, since: { image: image.number, revision: revisions } } });
  }
  /** A rollout that is paused, or whose pods never become ready, keeps its old pods. */
  async function roll(workload, { isPaused = random(4) === 0 } = {}) {
    const { image, release } = workload.history.at(-1);
    const old = podsOf(workload);
    for (const pod of old) pod.orders.outdated = pod.release !== release;
    for (let count = 1 + random(2); count > 0; count -= 1) {
      const pod = world.start(release, image.code);
      adapt(world, pod);
      pod.orders.ready = false;
      await world.pass(1 + random(10), takeTicks);
      pod.orders.ready = !image.isBroken;
      await world.pass(1 + random(10), takeTicks);
    }
    if (!isPaused && !image.isBroken) old.forEach(pod => world.stop(pod));
  }
  const operations = [
    workload => revise(workload, build()),
    workload => revise(workload, pick(images)),
    ({ history }) => history.push(history.at(-2) ?? history[0]),
    () => 'scales up',
  ].map(edit => workload => {
    edit(workload);
    return roll(workload);
  });
  operations.push(workload => podsOf(workload).forEach(pod => world.stop(pod)));

  function expected(name) {
    const declaring = ready().filter(({ code }) => name in code);
    const isReplaced = pod => pod.orders.outdated && declaring.some(other => !other.orders.outdated && other.release.workload === pod.release.workload);
    const newest = Math.max(...declaring.filter(pod => !isReplaced(pod)).map(({ release }) => release.since.image));
    return images[newest]?.code[name];
  }

  build();
  const workloads = ['web', 'worker', 'canary'].slice(0, 1 + random(3)).map(name => ({ name, history: [] }));
  for (const workload of workloads) {
    revise(workload, images[0]);
    await roll(workload);
  }
  for (let round = 0; round < 4; round += 1) {
    for (let count = 1 + random(3); count > 0; count -= 1) await pick(operations)(pick(workloads));
    await world.pass(60, takeTicks);
    for (const name of ready().length > 0 ? NAMES : []) {
      const stored = world.stored.get(`/${name}`);
      if (stored !== expected(name)) broken.add(stored ? 'a wrong timetable stays' : 'a declared schedule is missing');
    }
    const writes = world.writes.length;
    await world.pass(random(130), takeTicks);
    if (world.writes.length > writes) broken.add('pods keep writing');
    if (world.pods.some(({ loop }) => loop.report().restoredAt)) broken.add('a false alarm');
  }
  return [...broken];
}

test('within a minute, Redis has the newest timetables of the ready pods, and no tick is lost', async () => {
  for (let seed = Number(FROM); seed < Number(FROM) + Number(SEEDS); seed += 1) {
    assert.deepEqual(await violations(seed), [], `FROM=${seed} SEEDS=1`);
  }
});

test('the rules of 0.4.0 break these promises', async () => {
  const broken = new Set();
  for (let seed = 0; seed < 20; seed += 1) (await violations(seed, useFormerRules)).forEach(promise => broken.add(promise));
  assert.deepEqual([...broken].sort(), ['a declared schedule is missing', 'a declared tick is lost', 'a wrong timetable stays', 'pods keep writing']);
});
