// Gives the examples of all pages to `cabloy`.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { CORE_SCHEMA, load, loadAll } from 'js-yaml';
import { ROOT, blocks, captures, files, read, run, spans } from './manual.mjs';
import { SCHEMA } from './reference/fields.mjs';

const PAGES = files('*.md');
const BLOCKS = PAGES.flatMap(blocks);
const MINIMAL = load(read('examples/minimal.yaml'));
const CHART = load(read('charts/cabloy-operator/values.yaml'));

/** First keys of other YAML: values of the chart, and parts of a container, a ConfigMap or a file of Compose. */
const OTHER = [...Object.keys({ ...CHART, ...CHART.metrics.prometheusRule }), 'command', 'data', 'env', 'services'];

/**
 * Returns the fields of the spec that an example sets, or nothing if it is no part of a CabloyCluster.
 * @param {Record<string, any>} example
 */
function specOf(example) {
  if (example.kind) return example.kind === 'CabloyCluster' ? example.spec : undefined;
  if (example.spec) return example.spec;
  const [key] = Object.keys(example);
  const fields = SCHEMA.spec.properties ?? {};
  if (key in fields) return example;
  if (fields.schedules.items?.properties?.[key]) {
    return { schedules: [{ name: 'job', cron: '0 3 * * *', target: { http: { path: '/job' } }, ...example }] };
  }
  if (fields.redis.properties?.connections.additionalProperties?.properties?.[key]) {
    const host = example.secretRef || example.sentinel ? {} : { host: 'redis' };
    return { redis: { connections: { default: { ...host, ...example } } } };
  }
  // An unknown key is probably a typo, so `cabloy plan` gets it.
  return OTHER.includes(key) ? undefined : example;
}

test('each CabloyCluster, and each part of one, passes cabloy plan', () => {
  const results = BLOCKS.filter(it => it.language === 'yaml').flatMap(({ code, place }) =>
    loadAll(code, null, { filename: place, schema: CORE_SCHEMA }).flatMap((/** @type {any} */ example) => {
      const spec = specOf(example);
      if (!spec) return [];
      const base = example.kind ? example : MINIMAL;
      const whole = { ...base, spec: { ...MINIMAL.spec, ...spec, app: { ...base.spec.app, ...spec.app } } };
      // Only a file for `cabloy dev` may lack the workloads.
      const text = example.kind && spec.workloads ? code : JSON.stringify(whole);
      return [{ place, ...run('cabloy', ['plan', '--offline', '-'], text) }];
    }),
  );
  assert.ok(results.length > 30, `only ${results.length} examples`);
  const refused = results.filter(it => it.status !== 0).map(it => `${it.place}: ${it.stderr}`);
  assert.deepEqual(refused, []);
});

/**
 * Returns the complaint of the argument parser, if it has one.
 * @param {string} line
 */
function usageErrors(line) {
  const words = captures(line, /('[^']*'|"[^"]*"|\S+)/g).map(it => it.replace(/^(['"])(.*)\1$/, '$2'));
  const { stderr } = run('cabloy', words.slice(1));
  // Later failures, such as the missing cluster, begin with a capital letter.
  return stderr.startsWith('error:') ? [`${line}: ${stderr.split('\n')[0]}`] : [];
}

test('each cabloy line of a code block parses', () => {
  const lines = BLOCKS.flatMap(({ language, code }) => {
    const pattern = language === 'sh' ? /(?:^|[|&;(]) *(cabloy [^#|&;>)\n]+)/gm : /(?:^\$|again:) (cabloy .+)/gm;
    return captures(code.replaceAll('\\\n', ' '), pattern);
  });
  assert.ok(lines.length > 10, `only ${lines.length} lines`);
  assert.deepEqual([...new Set(lines)].flatMap(usageErrors), []);
});

// By default, zsh has no comments at its prompt: their words become arguments, and an apostrophe opens a quote.
test('no comment changes a command that is pasted into zsh', () => {
  const harmful = BLOCKS.filter(it => it.language === 'sh').flatMap(({ code, place }) =>
    captures(code, /^(.*\S +# .*| *# .*['"`$;&|<>].*)$/gm).map(line => `${place}: ${line}`),
  );
  assert.deepEqual(harmful, []);
});

test('each cabloy command in a sentence exists, with its options', () => {
  const lines = new Set(PAGES.flatMap(spans).filter(it => /^cabloy\s/.test(it)));
  assert.ok(lines.size > 10, `only ${lines.size} commands`);
  // A sentence may leave out arguments.
  const errors = [...lines].flatMap(usageErrors).filter(it => !/required arguments|value is required/.test(it));
  assert.deepEqual(errors, []);
});

test('a second `make try` gives the agents the port of its own app, and ends with them', () => {
  const runner = join(ROOT, 'examples/try/run.js');
  const agents = 'fetch(`http://127.0.0.1:${process.argv.at(-1)}/restock`).then(it => console.log(it.url, it.status))';
  // The first one stays while the second one runs as its command.
  const first = ['sh', '-c', 'echo "$3"; node "$0" node -e "$1" --; exit 7', runner, agents];
  const { status, stdout } = spawnSync(process.execPath, [runner, ...first], { encoding: 'utf8', timeout: 60_000 });
  const [, firstPort, secondPort] = /^(\d+)\nhttp:\/\/127.0.0.1:(\d+)\/restock 200\n$/.exec(stdout) ?? assert.fail(stdout);
  assert.notEqual(secondPort, firstPort);
  assert.equal(status, 7);
});
