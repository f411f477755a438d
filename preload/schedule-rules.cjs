// Decides what a process does with a schedule, and with a tick that its code cannot run. No I/O.
//
// Several releases can share the queues for long: a paused worker, a canary, a stuck rollout. Each process applies
// these rules to the same list of releases, so all agree on one owner of each schedule, and none overwrites another.
'use strict';

/** A schedule looks missing for a moment while a worker adds its next job. Wait this long before restoring it. */
const CONFIRM_MS = 3000;

/** Time that the owner has to add a schedule. It may not serve that tenant. */
const OWNER_TIMEOUT_MS = 10000;

/** Longest wait of a new schedule for old pods. */
const ROLLOUT_TIMEOUT_MS = 45000;

/**
 * Time for which a tick that nobody declares stays in its queue. After an outage, pods need a moment to list
 * themselves.
 */
const UNCLAIMED_MS = { allKnown: 5000, someUnknown: 30000 };

/** Time for which the run of a rollout waits for the pods of that rollout. They may not serve that tenant. */
const ROLLOUT_RUN_TIMEOUT_MS = 60000;

/**
 * @typedef {object} Release Pods with the same code, as `agent/src/native/releases.rs` lists them.
 * @property {string} revision
 * @property {string} [workload]
 * @property {boolean} [outdated] Whether the workload has a newer revision.
 * @property {{image: number, revision: number}} [since] Seconds at which both first appeared. Absent until the operator
 *   has seen it.
 * @property {Record<string, string>} [schedules] Digest of each schedule's options. Absent if the pods are not ready.
 */

/**
 * @typedef {object} Peers The pods that take ticks from this server.
 * @property {Release[]} releases In the order in which they were listed.
 * @property {string[]} revisions All that have pods. A ready pod is not among `releases` if its app does not report
 *   its schedules, as without a working preload.
 */

/**
 * @typedef {object} Facts What a process knows of one schedule of one tenant.
 * @property {string} name
 * @property {'missing' | 'different' | 'jobless' | 'same'} state `jobless`: Redis has the schedule, but not its next
 *   job. `different`: with other options, in another queue, or at other times than before a move.
 * @property {number} ageMs Time since this process first saw that state.
 * @property {boolean} wasStored Whether this process has ever seen the schedule in Redis.
 * @property {boolean} isSettled Whether it has dealt with the schedule since its release was rolled out.
 * @property {boolean} isTenantEmpty Whether all schedules of the tenant are missing.
 * @property {boolean} hasEnded
 * @property {boolean} immediately
 */

/** @typedef {'keep' | 'confirm' | 'wait' | 'run' | 'add' | 'restore' | 'replace' | 'remove'} Step */

/** @type {(release: Release, name: string) => string | undefined} */
const digestOf = ({ schedules }, name) => schedules && schedules[name];

/** @type {(peers: Peers) => boolean} */
const hasUnlisted = ({ releases, revisions }) =>
  revisions.some(hash => !releases.some(({ revision }) => revision === hash));

/** @type {(one: Release, other: Release) => number} The image counts first, so a restart makes old code no newer. */
function byAge({ since: one }, { since: other }) {
  if (!one || !other) return Number(!one) - Number(!other);
  return one.image - other.image || one.revision - other.revision;
}

/**
 * Whether Redis must have the timetable of this process.
 * @type {(facts: Facts, own: Release, peers: Peers) => boolean}
 */
function isOwner({ name, state, isSettled }, own, peers) {
  const declaring = peers.releases.filter(release => digestOf(release, name));
  const isListed = declaring.some(
    release => release.revision === own.revision && digestOf(release, name) === digestOf(own, name),
  );
  // The newer pods may be invisible here.
  if (own.outdated && (!isListed || hasUnlisted(peers))) return false;
  // Nobody yields to a process that is not listed, so it overwrites only once.
  if (!isListed && isSettled && state === 'different') return false;
  if (!isListed) declaring.push(own);

  // After an undo, the older code has the newer revision.
  const current = declaring.filter(({ outdated }) => !outdated).map(({ workload }) => workload);
  const [newest] = declaring
    .filter(({ outdated, workload }) => !outdated || !current.includes(workload))
    .sort(byAge)
    .slice(-1);
  return digestOf(newest, name) === digestOf(own, name) && (!own.outdated || newest.revision === own.revision);
}

/** @type {(facts: Facts, own: Release, peers: Peers) => boolean} */
function waitsForRollout({ name, ageMs, wasStored, immediately }, own, peers) {
  if (wasStored) return false;
  const lacking = peers.releases.filter(release => release.schedules && !digestOf(release, name));
  const oldPodsLackIt = lacking.some(({ outdated }) => outdated);
  const isBeingRolledBack = Boolean(own.outdated) && lacking.length > 0;
  // Pods learn of an undo one by one, so for a moment neither revision of a workload may be outdated.
  const otherRevisionLacksIt =
    Boolean(own.workload) &&
    lacking.some(({ workload, revision }) => workload === own.workload && revision !== own.revision);
  return (oldPodsLackIt || isBeingRolledBack || otherRevisionLacksIt) && !immediately && ageMs < ROLLOUT_TIMEOUT_MS;
}

/** @type {(facts: Facts, own: Release, peers: Peers) => Step} */
function nextStep(facts, own, peers) {
  const { state, ageMs, wasStored, isSettled, isTenantEmpty, hasEnded, immediately } = facts;
  if (hasEnded && state !== 'different') return 'keep';
  if (state === 'same') return immediately && !isSettled && !own.outdated ? 'run' : 'keep';
  if (state === 'missing' && waitsForRollout(facts, own, peers)) return 'wait';

  if (!isOwner(facts, own, peers)) {
    // The owner may have removed it on purpose.
    if (state !== 'missing' || (wasStored && !isTenantEmpty)) return 'keep';
    if (ageMs < OWNER_TIMEOUT_MS) return 'confirm';
  }
  if ((isSettled || state === 'jobless') && ageMs < CONFIRM_MS) return 'confirm';
  if (state === 'different') return hasEnded ? 'remove' : 'replace';
  return wasStored && isSettled ? 'restore' : 'add';
}

/**
 * Returns the tick with which a new server continues an interval. A tick that is due already has its job on the old
 * server: an old pod runs that job, or the agent moves it.
 * @type {(oldTick: number, every: number, now: number) => number}
 */
function firstTickAfterMove(oldTick, every, now) {
  if (oldTick > now) return oldTick;
  return oldTick + (Math.floor((now - oldTick) / every) + 1) * every;
}

/**
 * Whether the next tick on the new server fits that on the old one. After a revert, the new server still has the
 * interval as the app once left it.
 * @type {(ticks: {tick: number, oldTick: number}, every: number, now: number) => boolean}
 */
function continuesInterval({ tick, oldTick }, every, now) {
  return (tick - oldTick) % every === 0 && tick >= oldTick && tick <= firstTickAfterMove(oldTick, every, now);
}

/** @type {(hash: string, peers: Peers) => boolean} Whether a ready pod of this revision has listed its schedules. */
const isKnown = (hash, { releases }) => releases.some(({ revision, schedules }) => revision === hash && schedules);

/**
 * Decides about a tick of a schedule that this process lacks. With `retire`, the framework deletes the schedule.
 * @type {(tick: {name: string, unclaimedMs: number}, own: Release, peers: Peers) => 'requeue' | 'offer' | 'skip' |
 *   'retire'}
 */
function tickStep({ name, unclaimedMs }, own, peers) {
  if (peers.releases.some(release => digestOf(release, name))) return 'requeue';
  const areAllKnown = [own.revision, ...peers.revisions].every(hash => isKnown(hash, peers));
  if (unclaimedMs < (areAllKnown ? UNCLAIMED_MS.allKnown : UNCLAIMED_MS.someUnknown)) return 'offer';
  return own.outdated && (hasUnlisted(peers) || !isKnown(own.revision, peers)) ? 'skip' : 'retire';
}

/**
 * Decides about the run that a rollout adds for a schedule with `immediately`. It belongs to the revision `addedBy`. A
 * paused worker is not outdated, and an old pod learns that late, so neither may conclude that the run is its own.
 * @type {(run: {name: string, addedBy?: string, ageMs: number, unclaimedMs: number}, own: Release, peers: Peers) =>
 *   'requeue' | 'offer' | 'run'}
 */
function rolloutRunStep({ name, addedBy, ageMs, unclaimedMs }, own, peers) {
  if (addedBy === own.revision) return 'run';
  const ready = peers.releases.filter(
    release => digestOf(release, name) && !release.outdated && release.revision !== own.revision,
  );
  // Outdated code leaves it to any current code, also if the framework has added it and so `addedBy` is absent.
  if (own.outdated && ready.length > 0) return 'requeue';
  if (!addedBy || !peers.revisions.includes(addedBy) || ageMs >= ROLLOUT_RUN_TIMEOUT_MS) return 'run';
  if (ready.some(({ revision }) => revision === addedBy)) return 'requeue';
  // The heartbeat that lists a pod as ready comes after its first writes.
  return !isKnown(addedBy, peers) && unclaimedMs < UNCLAIMED_MS.someUnknown ? 'offer' : 'run';
}

/**
 * Workloads that get the same image, or that are restarted in the same minute, make one rollout.
 * @type {(own: Release, rolledOut: Release[]) => boolean} `rolledOut` has the last release of each workload with pods.
 */
function startsRollout({ revision, workload, since }, rolledOut) {
  const previous = rolledOut.find(release => release.workload === workload);
  if (previous && previous.revision === revision) return false;
  if (!since) return true;
  const isRestart = Boolean(previous && previous.since && previous.since.image === since.image);
  return !rolledOut.some(other => {
    if (other === previous || !other.since || other.since.image !== since.image) return false;
    return !isRestart || Math.abs(other.since.revision - since.revision) < 60;
  });
}

module.exports = {
  CONFIRM_MS,
  continuesInterval,
  firstTickAfterMove,
  nextStep,
  rolloutRunStep,
  startsRollout,
  tickStep,
};
