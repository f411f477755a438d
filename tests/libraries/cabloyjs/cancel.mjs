// node cancel.mjs PORT EVENTS_FILE: cancels runs of a bean in a real app of CabloyJS 4 or Vona, as the agent does.
// The app must run two tenants at the same time, so that the third one waits.
import assert from 'node:assert/strict';
import fs from 'node:fs';

import { headers, open, send, until } from '../../../client/test/call.js';

const [port, eventsFile] = process.argv.slice(2);
const PATH = '/api/cabloy/agent/run';
const TENANTS = ['', 'north', 'south'];

function hold(tenants) {
  fs.writeFileSync(`${eventsFile}.new`, tenants.map(name => `${name}\n`).join(''));
  fs.renameSync(`${eventsFile}.new`, `${eventsFile}.hold`);
}

/** Starts a run, and closes its connection while the bean is held for two tenants. */
async function cancelledRun(onAbort) {
  const id = `prod/shop/cancel@${onAbort}-${process.pid}`;
  const body = JSON.stringify({ module: 'fx-probe', name: 'schedule.report', instances: TENANTS, data: { onAbort } });
  const events = kind => fs.readFileSync(eventsFile, 'utf8').split('\n').slice(0, -1).map(line => JSON.parse(line))
    .filter(event => event.kind === kind && event.run?.key === id);
  const started = () => events('report').map(event => event.subdomain).sort();
  hold(['', 'north']);
  const request = open(port, PATH, headers({ id, body }), body);
  await until('two tenants to start', () => started().length === 2);
  request.destroy();
  await until('the signal to abort in both', () => events('aborted').length === 2);
  return {
    started,
    retry: () => send(port, PATH, headers({ id, body, attempt: 2 }), body),
    result: () => until('the run to finish', async () => {
      const answer = await send(port, PATH, headers({ id, body }, { 'only-if-known': '?1' }), body);
      return answer.status !== 409 && answer;
    }),
  };
}

const stopped = await cancelledRun('stop');
const failure = await stopped.result();
assert.deepEqual([failure.status, failure.headers['idempotent-replayed']], [500, 'true']);
assert.deepEqual(stopped.started(), ['', 'north']);
hold([]);
assert.equal((await stopped.retry()).status, 200);
assert.deepEqual(stopped.started(), ['', '', 'north', 'north', 'south']);

const ignored = await cancelledRun('continue');
hold([]);
const success = await ignored.result();
assert.deepEqual([success.status, JSON.parse(success.body)], [200, { data: { done: TENANTS } }]);
assert.deepEqual(ignored.started(), TENANTS);
