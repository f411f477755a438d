// Up to three workloads deploy, pause, scale to zero and undo, and any pod takes any tick. A release may change any
// option of a schedule. SEEDS and FROM select worlds.
import assert from 'node:assert/strict';
import test from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { VonaWorld } from './vona-world.mjs';

const NAMES = ['bill', 'mail', 'stock'];
const { SEEDS = 100, FROM = 0 } = process.env;

/** Each option of a schedule, with its values. The first one is the start. */
const OPTIONS = {
  timetable: [{ every: 1000 }, { every: 2000 }, { pattern: '0 3 * * *' }, { pattern: '0 4 * * *' }],
  tz: [undefined, 'Asia/Shanghai'],
  start: [{}, { startDate: 1 }, { immediately: true }],
  endDate: [undefined, 2e12],
  limit: [undefined, 1000],
  queue: [undefined, 'shop:slow', 'shop:fast'],
  dbInfo: [undefined, { clientName: 'reports' }],
  templateOptions: [undefined, { attempts: 3 }],
};

/** Returns the options as an app declares them. */
const optionsOf = ({ timetable, tz, start, endDate, limit, ...others }) => ({ repeat: { ...timetable, tz, ...start, endDate, limit }, ...others });

function randomOf(seed) {
  let state = seed;
  return count => {
    state = (state + 0x9e3779b9) | 0;
    const mixed = Math.imul(state ^ (state >>> 16), 0x21f0aaad);
    return (Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97) >>> 8) % count;
  };
}

/** The control: a pod writes once for each change of the old pods, and adds missing schedules each minute. */
function useNaiveRules(world, pod) {
  let written;
  pod.round = async () => {
    const old = world.pods.filter(({ desired }) => desired.outdated);
    const event = String(old.map(({ release }) => release.revision));
    for (const [name, options] of Object.entries(pod.desired.outdated || !pod.desired.ready ? {} : pod.code)) {
      const [stored] = world.versionsOf(name);
      const isDue = stored ? event !== written : old.every(({ code }) => name in code) && (event !== written || world.now % 60000 === 0);
      if (isDue && !isDeepStrictEqual(stored, options)) world.addSchedule(name, options);
    }
    written = event;
  };
  pod.foreignTick = async () => (pod.desired.outdated ? 'skip' : 'retire');
}

/** Returns the promises that a world breaks. */
async function violations(seed, adapt = () => {}) {
  const random = randomOf(seed);
  const pick = list => list[random(list.length)];
  const world = new VonaWorld();
  const broken = new Set();
  const ready = () => world.pods.filter(({ desired }) => desired.ready);
  const podsOf = workload => world.pods.filter(({ release }) => release.workload === workload.name);

  /** For each waiting tick, the time at which each pod first found it unclaimed. */
  const waiting = new Map();
  async function takeTicks() {
    for (const name of NAMES.filter(one => world.versionsOf(one).length > 0 && ready().length > 0)) {
      const pod = pick(ready());
      const seen = waiting.get(name) ?? new Map();
      waiting.delete(name);
      if (name in pod.code) continue;
      const step = await pod.foreignTick({ name, unclaimedMs: world.now - (seen.get(pod) ?? world.now) });
      if (step === 'requeue') seen.delete(pod);
      else if (!seen.has(pod)) seen.set(pod, world.now);
      if (step === 'requeue' || step === 'offer') waiting.set(name, seen);
      else if (ready().some(({ code }) => name in code)) broken.add('a declared tick is lost');
      if (step === 'retire') world.retire(name);
    }
  }

  const images = [];
  const choices = new Map(NAMES.map(name => [name, Object.fromEntries(Object.entries(OPTIONS).map(([option, [first]]) => [option, first]))]));
  function build() {
    for (const chosen of choices.values()) {
      for (let count = 1 + random(2); count > 0; count -= 1) {
        const option = pick(Object.keys(OPTIONS));
        chosen[option] = pick(OPTIONS[option]);
      }
    }
    const code = Object.fromEntries(NAMES.filter(() => random(4) > 0).map(name => [name, optionsOf(choices.get(name))]));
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
    for (const pod of old) pod.desired.outdated = pod.release !== release;
    for (let count = 1 + random(2); count > 0; count -= 1) {
      const pod = world.start(release, image.code);
      adapt(world, pod);
      pod.desired.ready = false;
      await world.pass(1 + random(10), takeTicks);
      pod.desired.ready = !image.isBroken;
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
    const isReplaced = pod => pod.desired.outdated && declaring.some(other => !other.desired.outdated && other.release.workload === pod.release.workload);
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
      const [stored, ...others] = world.versionsOf(name);
      if (others.length > 0) broken.add('a schedule is in two queues');
      else if (!isDeepStrictEqual(stored, expected(name))) broken.add(stored ? 'a wrong timetable stays' : 'a declared schedule is missing');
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

test('naive rules break these promises', async () => {
  const broken = new Set();
  for (let seed = 0; seed < 20; seed += 1) (await violations(seed, useNaiveRules)).forEach(promise => broken.add(promise));
  assert.deepEqual([...broken].sort(), ['a declared schedule is missing', 'a declared tick is lost', 'a schedule is in two queues', 'a wrong timetable stays', 'pods keep writing']);
});
