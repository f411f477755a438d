// Executes a run in parts, such as one for each tenant. Another attempt repeats only the parts that failed.
'use strict';

const { isAbortOf } = require('./abort');
const { answerTo, answerToError, json, refusal } = require('./answer');

/** Returns a name for people. The default tenant of CabloyJS has an empty name. */
const shown = name => name || '(default)';

/** Calls `fn` for each item, with at most `limit` calls at the same time. Returns the results in order. */
async function mapConcurrently(items, limit, fn) {
  const results = [];
  let next = 0;
  const work = async () => {
    while (next < items.length) {
      const index = next;
      next += 1;
      results[index] = await fn(items[index]);
    }
  };
  await Promise.all(Array.from({ length: Math.min(limit, items.length) }, work));
  return results;
}

/** Executes a part. Returns {name, answer}, with a 2xx answer if the part is done. Never rejects. */
async function runPart({ store, report, keepMs, progress, patiently }, run, name, fn) {
  if (Date.now() >= run.deadline.getTime()) return { name, answer: refusal(504, 'not started: the deadline has passed') };
  const skipped = { name, answer: refusal(503, 'not started: the run was aborted') };
  if (progress.stopped) return skipped;
  let claim;
  try {
    const { scope, token, key, attempt } = run;
    claim = await patiently(() => store.claim({ scope, token, key: `${key}#${name}`, attempt, keepMs }));
  } catch (error) {
    report(error);
    return { name, answer: refusal(503, 'not started: the app cannot check whether this run is already done') };
  }
  switch (claim.state) {
    case 'claimed': break;
    case 'done': return { name, answer: claim.answer };
    case 'running': return { name, answer: refusal(409, 'the run is in progress') };
    case 'stale': return { name, answer: json(412, { token: claim.highest }) };
    default: return { name, answer: refusal(503, 'not started: too many runs are in progress') };
  }
  const finish = async answer => {
    try {
      await patiently(() => claim.finish(answer, keepMs));
    } catch (error) {
      // The work is finished, so the result does not change.
      report(error);
    }
  };
  // Another part may have stopped during the claim.
  if (progress.stopped) {
    await finish();
    return skipped;
  }
  try {
    await fn(name);
  } catch (error) {
    // The signal alone must not stop the run. It also aborts if the agent restarts, and the next agent reads the result.
    if (isAbortOf(error, run)) progress.stopped = true;
    report(error);
    await finish();
    return { name, answer: answerToError(error) };
  }
  const done = answerTo();
  await finish(done);
  return { name, answer: done };
}

/** Combines the answers of all parts. */
function answerToParts(parts) {
  const isDone = ({ answer }) => answer.status < 300;
  const done = parts.filter(isDone).map(({ name }) => name);
  const open = parts.filter(part => !isDone(part));
  if (open.length === 0) return answerTo({ done });
  const stale = open.find(({ answer }) => answer.status === 412);
  if (stale) return stale.answer;
  // A part in progress has not failed. The agent asks again, or starts another attempt if other parts have failed.
  const failed = open.filter(({ answer }) => answer.status !== 409);
  if (failed.length === 0) return refusal(409, 'the run is in progress', { 'retry-after': '1' });
  const statuses = new Set(failed.map(({ answer }) => answer.status));
  const texts = failed.map(({ name, answer }) => ({ name, message: JSON.parse(answer.body).message }));
  const message = `${texts.map(({ name, message: text }) => `${shown(name)}: ${text}`).join('; ')}`;
  const counts = { 'parts-failed': `${failed.length}/${parts.length}` };
  // With different failures, another attempt may help at least one part.
  return json(statuses.size === 1 ? failed[0].answer.status : 500, { message, failed: texts, done }, counts);
}

module.exports = { answerToParts, mapConcurrently, runPart };
