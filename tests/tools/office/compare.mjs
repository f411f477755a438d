// Gives each row first to the reference tool, and then to our program. `like_kubectl.rs` of the operator's tests starts
// this in new namespaces, in a folder with the login of an API server and a socket that leads to it.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import * as rows from './rows.mjs';

assert.equal(process.pid, 1, 'this changes the network and mounts, so it needs namespaces of its own');
const { arrived } = await import('./network.mjs');
const [cabloy, agentProgram, modules] = process.argv.slice(2);
const Redis = createRequire(import.meta.url)(`${modules}/ioredis`);
const bare = { PATH: process.env.PATH, HOME: process.cwd() };
const read = file => readFileSync(file, 'utf8');

function write(file, content) {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content));
}

const run = (program, args, env) =>
  new Promise(done => {
    execFile(program, args, { env: { ...bare, ...env }, timeout: 120_000 }, (error, out, errors) =>
      done({ works: !error, said: out + errors }),
    );
  });

/** Runs an agent until a request for `path` arrives, or until it names the cause. */
async function agent(id, { redis, env, notifications, cause, path }) {
  const retry = { limit: 0, initialDelayMs: 50, factor: 2, maxDelayMs: 1000 };
  const policy = { timeZone: 'UTC', overlap: 'Skip', jitterMs: 0, timeoutMs: 9000, onTimeout: 'Fail', suspend: false, retry };
  write(`${id}/config/agent.json`, {
    cluster: `office/app-${id}`,
    app: { name: `app-${id}`, framework: 'generic', port: 80, health: { tcp: {} } },
    election: { ttlMs: 3000 },
    schedules: [{ name: 'tick', everyMs: 1000, ...policy, target: { http: { path: `/tick-${id}`, method: 'POST' } } }],
    notifications,
  });
  write(`${id}/config/redis/redlock/client.json`, [redis]);
  const flags = ['run', '--name=pod', `--listen=127.0.0.1:${id}`, `--config-dir=${id}/config`, `--notify-dir=${id}`];
  const child = spawn(agentProgram, flags, { env: { ...bare, ...env }, stdio: 'ignore' });
  let said = '';
  for (let polls = 0; polls < 300 && !arrived.has(path) && !cause?.test(said); polls++) {
    await pause(200);
    const status = await fetch(`http://127.0.0.1:${id}/status`).then(answer => answer.json(), () => ({}));
    said = JSON.stringify([status.problems]);
  }
  child.kill('SIGKILL');
  return { works: arrived.has(path), said };
}

const LOCAL = { host: '127.0.0.1', port: 6379, db: 0 };
const admin = JSON.parse(read('admin'));
const { cluster } = admin.clusters[0];
write('api.crt', atob(cluster['certificate-authority-data']));
write('password', 'se@same');

/** Each returns the result of the reference tool, and then ours. */
const trials = {
  async kubectl({ script = 'true', flags = '' }, id) {
    const attempt = command => {
      write(`${id}.config`, {
        ...admin,
        clusters: [{ name: 'office', cluster: { ...cluster, server: 'https://127.0.0.1:6443' } }],
        users: [{ ...admin.users[0], name: 'me' }],
        contexts: [{ name: admin['current-context'], context: { cluster: 'office', user: 'me', namespace: read('namespace') } }],
      });
      return run('unshare', ['--mount', 'sh', '-ec', `${script}\n${command} ${flags}`], { KUBECONFIG: `${id}.config` });
    };
    return [await attempt('kubectl get cabloycluster shop'), await attempt(`${cabloy} status often`)];
  },

  async ioredis({ cause, ...options }, id) {
    const redis = { ...(options.sentinels ? { db: 0 } : LOCAL), ...options };
    const loaded = JSON.parse(JSON.stringify(redis), (_, value) => (value?.$file ? read(value.$file) : value));
    const client = new Redis({ ...loaded, maxRetriesPerRequest: cause ? 1 : 20 }).on('error', () => {});
    const said = await client.ping().catch(String);
    client.disconnect();
    const ours = await agent(id, { redis, cause, path: `/tick-${id}` });
    const probe = cause ? [] : [await run(agentProgram, ['probe', `--config-dir=${id}/config`])];
    return [{ works: said === 'PONG', said }, ours, ...probe];
  },

  async curl({ url, query = '', ca, proxy, headers, env, cause }, id) {
    const flags = [['--cacert', ca], ['--proxy', proxy], ['--header', headers]].filter(([, value]) => value).flat();
    const theirs = await run('curl', ['--fail', '-sS', ...flags, `${url}/${query}`], env);
    const keys = { url: `${url}/message-${id}${query}`, ca: ca && read(ca), proxy, headers };
    for (const [key, value] of Object.entries(keys)) if (value) write(`${id}/ops.${key}`, value);
    const notifications = { receivers: [{ name: 'ops', type: 'Webhook' }] };
    return [theirs, await agent(id, { redis: LOCAL, env, notifications, cause, path: `/message-${id}` })];
  },
};

const waiting = Object.entries(rows).flatMap(([tool, list]) => list.map(row => [tool, row])).entries();
async function work() {
  for (const [index, [tool, row]] of waiting) {
    const [theirs, ...ours] = await trials[tool](row, 20_000 + index);
    const agrees = ({ works, said }) => works === theirs.works && (works || row.cause.test(said)) && !/se(@|%40)same/.test(said);
    if (theirs.works === !row.cause && ours.every(agrees)) continue;
    console.error(tool, JSON.stringify({ row, theirs, ours }));
    process.exitCode = 1;
  }
}
await Promise.all(Array.from({ length: 6 }, work));
process.exit();
