// Real Redis, agents and Prometheus on loopback, with an app and a receiver of notifications.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { checkout, freePort, start, temporary, until, write } from './programs.mjs';

export const SCRAPE_INTERVAL_S = 0.5;

/** Starts a server that answers 200, or the status that `statuses` has for the path. */
export async function startApp(statuses) {
  const server = createServer((request, response) => {
    request.resume();
    response.writeHead(statuses[request.url] ?? 200).end();
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return server;
}

/** Starts Redis without persistence. */
export async function startRedis() {
  const port = await freePort();
  return { port, kill: start('redis-server', '--bind', '127.0.0.1', '--port', `${port}`, '--save', '') };
}

/** Returns a schedule of `agent.json` that calls `/<name>`. */
export const schedule = (name, everyMs, more) => ({
  name,
  everyMs,
  timeZone: 'UTC',
  overlap: 'Skip',
  jitterMs: 0,
  timeoutMs: 20_000,
  onTimeout: 'Fail',
  retry: { limit: 0, initialDelayMs: 50, factor: 2, maxDelayMs: 1000 },
  suspend: false,
  target: { http: { path: `/${name}`, method: 'POST' } },
  ...more,
});

/** Starts the agent of a pod. Each of its `receivers` is a webhook at `/<name>` of the app. */
export async function startAgent({ namespace, cluster, pod, app, redis, schedules, receivers = [], ...more }) {
  const appPort = app.address().port;
  write(`${pod}/config/agent.json`, {
    cluster: `${namespace}/${cluster}`,
    app: { name: cluster, framework: 'generic', port: appPort, health: { tcp: {} } },
    election: { ttlMs: 5000 },
    redisLoad: { prefixes: { redlock: [] } },
    schedules,
    queues: more.queues,
    notifications: { language: 'en', receivers: receivers.map(name => ({ name, type: 'Webhook' })) },
  });
  write(`${pod}/config/redis/redlock/client.json`, [{ host: '127.0.0.1', port: redis.port, db: 0 }]);
  if (more.queues) write(`${pod}/config/redis/queue/client.json`, { host: '127.0.0.1', port: redis.port, db: 0 });
  for (const name of receivers) write(`${pod}/notify/${name}.url`, `http://127.0.0.1:${appPort}/${name}`);
  const address = more.address ?? `127.0.0.1:${await freePort()}`;
  const kill = start(
    checkout('target/debug/cabloy-agent'),
    'run',
    `--name=${pod}`,
    `--listen=${address}`,
    `--config-dir=${temporary(`${pod}/config`)}`,
    `--secrets-dir=${temporary(`${pod}/secrets`)}`,
    ...(receivers.length > 0 ? [`--notify-dir=${temporary(`${pod}/notify`)}`] : []),
  );
  return { namespace, pod, podLabels: { 'cabloy.io/cluster': cluster }, address, kill };
}

/** Returns the labels that the Prometheus Operator gives to the target of a PodMonitor. */
function targetLabels({ metadata, spec }, { namespace, pod, podLabels }) {
  const copied = (spec.podTargetLabels ?? []).map(name => [name.replace(/\W/g, '_'), podLabels[name]]);
  const [{ port, path }] = spec.podMetricsEndpoints;
  return {
    job: `${metadata.namespace}/${metadata.name}`,
    namespace,
    pod,
    container: 'cabloy-agent',
    endpoint: port,
    __metrics_path__: path,
    ...Object.fromEntries(copied),
  };
}

/** Starts Prometheus, and returns a function that calls its API. */
export async function startPrometheus({ podMonitor, agents, rules }) {
  const interval = `${SCRAPE_INTERVAL_S * 1000}ms`;
  const targets = agents.map(it => ({ targets: [it.address], labels: targetLabels(podMonitor, it) }));
  const config = write('prometheus.json', {
    global: { scrape_interval: interval, scrape_timeout: interval },
    rule_files: [write('rules.json', rules)],
    scrape_configs: [{ job_name: 'agents', static_configs: targets }],
  });
  const address = `127.0.0.1:${await freePort()}`;
  start(
    'prometheus',
    `--config.file=${config}`,
    `--web.listen-address=${address}`,
    `--storage.tsdb.path=${temporary('tsdb')}`,
  );
  const api = async (path, parameters) => {
    const url = `http://${address}/api/v1/${path}?${new URLSearchParams(parameters)}`;
    const { status, error, data } = await (await fetch(url, { signal: AbortSignal.timeout(10_000) })).json();
    assert.equal(status, 'success', `${error}: ${parameters?.query}`);
    return data;
  };
  await until(() => api('query', { query: '1' }));
  return api;
}
