// Compares the reference with the programs.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blocks, captures, files, read } from './manual.mjs';
import { PAGES, updated } from './reference.mjs';

for (const page of Object.keys(PAGES)) {
  test(`${page} is up to date`, () => {
    assert.ok(read(page) === updated(page), 'run node tests/docs/generate.mjs');
  });
}

// That page comes from running programs, which print a metric only while it has a series.
for (const [section, sources] of [
  ['Agent', 'agent/src/*/metrics.rs'],
  ['Operator', 'operator/src/metrics.rs'],
]) {
  test(`the metrics in section ${section} are the registered ones`, () => {
    // The registry adds prefix, unit and `_total`.
    /** @param {string[]} names */
    const stems = names => names.map(it => it.replace(/^cabloy_(agent|operator)_|_(total|seconds)$/g, '')).sort();
    const code = files(sources).map(file => read(file).split('#[cfg(test)]')[0]);
    const registered = captures(code.join(), /\(\s*"([a-z_]+)",\s*(?:"[A-Z1]|help,)/g);
    const text = read('docs/reference/metrics.md').split(`## ${section}\n`)[1].split('\n## ')[0];
    const documented = captures(captures(text, /^\| ([^|]+)/gm).join(), /`([a-z_]+)[`{]/g);
    assert.deepEqual(stems(documented), stems(registered));
  });
}

test('the table of annotations has each request', () => {
  const [list] = captures(read('crates/model/src/request.rs'), / ANNOTATIONS: .* = \[([^\]]*)\]/g);
  const constants = read('crates/model/src/object_names.rs');
  const accepted = captures(list, /(\w+)/g).flatMap(it => captures(constants, new RegExp(` ${it}: &str = "(.+)"`, 'g')));
  const documented = captures(read('docs/reference/commands.md'), /^\| `(cabloy\.io\/[a-z-]+)`/gm);
  const missing = accepted.filter(it => !documented.includes(it));
  assert.ok(accepted.includes('cabloy.io/trigger'));
  assert.deepEqual(missing, []);
});

// The agent's tests of the election and of moves log in with this ACL. This test also covers its other duties.
test('the ACL allows each command that the code of the agent names', () => {
  const [acl, sinceRedis74] = blocks('docs/guides/redis.md').filter(it => it.code.includes('ACL SETUSER'));
  // Sentinels have their own users.
  const allowed = [...captures(acl.code + sinceRedis74.code, /\+(\w+)/g), 'sentinel'];
  const code = files('agent/src/*.lua', 'agent/src/*.rs', ':!agent/src/*tests.rs').map(it => read(it).split('mod tests {')[0]);
  const used = new Set(captures(code.join(), /(?:redis\.p?call|\bcmd)\(['"](\w+)/g).map(it => it.toLowerCase()));
  assert.ok(used.has('hset'));
  const missing = [...used].filter(it => !allowed.includes(it));
  assert.deepEqual(missing, []);
});
