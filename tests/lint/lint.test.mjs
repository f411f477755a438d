import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

/** Runs a linter on these files of agent/src. Returns its complaints. */
function lint(script, files) {
  const root = mkdtempSync(join(tmpdir(), 'lint-'));
  try {
    for (const [name, text] of Object.entries(files)) {
      const path = join(root, 'agent/src', name);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, text);
    }
    const program = fileURLToPath(new URL(script, import.meta.url));
    const paths = script === 'words.mjs' ? Object.keys(files).map(name => `agent/src/${name}`) : ['agent/src'];
    const { status, stderr } = spawnSync(process.execPath, [program, ...paths], { cwd: root, encoding: 'utf8' });
    assert.equal(status, stderr ? 1 : 0);
    return stderr;
  } finally {
    rmSync(root, { recursive: true });
  }
}

test('a module may import lower layers', () => {
  const files = {
    'report/status.rs': 'use crate::{native::Native, runs::Runs};',
    'runs/gate.rs': 'use crate::pod::Pod;\nuse super::calls;',
    'config.rs': 'use crate::redis::Server;',
  };
  assert.equal(lint('imports.mjs', files), '');
});

for (const [file, code, complaint] of [
  ['runs/gate.rs', 'use crate::roles::Roles;', 'runs must not import roles'],
  ['native/guard/store.rs', 'use super::super::super::runs::Runs;', 'native must not import runs'],
  ['roles.rs', 'fn f() { crate::report::status(); }', 'roles must not import report'],
  ['pod/duty.rs', 'use crate::{app, runs::mailbox::Mailbox};', 'pod must not import runs'],
  ['redis/dial.rs', 'use crate::pod::Pod;', 'redis must not import pod'],
]) {
  test(complaint, () => assert.match(lint('imports.mjs', { [file]: code }), new RegExp(complaint)));
}

test('two modules must not import each other', () => {
  assert.match(lint('imports.mjs', { 'app.rs': 'use crate::config::A;', 'config.rs': 'use crate::app::B;' }), /circle/);
});

test('a retired word is refused in each form of a name, and in comments', () => {
  for (const code of ['fn is_senior() {}', 'struct SignsOfLife;', 'const MAX_OWED: u8 = 1;', '// No news yet.']) {
    assert.match(lint('words.mjs', { 'a.rs': `\n${code}` }), /a\.rs:2: ".*" is retired; write: /, code);
  }
});

test('JavaScript has the same retired words, and its texts do not count', () => {
  assert.match(lint('words.mjs', { 'a.cjs': '/**\n * The first orders.\n */' }), /"orders" is retired/);
  assert.equal(lint('words.mjs', { 'a.cjs': "log('no news', `no orders`, Math.floor(1));" }), '');
});

test('a stored name may keep a retired word, and a longer word may contain one', () => {
  const code = `#[serde(rename = "unproved")] // Stored as \`unproved\`.\nfn allowed() { ('"', r#"a "news" b"#, renews.floor()); }`;
  assert.equal(lint('words.mjs', { 'a.rs': code }), '');
});

test('a variable called it is refused, and the pronoun is not', () => {
  assert.match(lint('words.mjs', { 'a.rs': 'rows.map(|it| 1)' }), /name `it`/);
  assert.equal(lint('words.mjs', { 'a.rs': '// Drop it.\nrows.map(|item| "it")' }), '');
});

test('a line that rustfmt would skip is refused', () => {
  const line = columns => `"${'a'.repeat(columns - 2)}"`;
  assert.equal(lint('words.mjs', { 'a.rs': line(100) }), '');
  assert.match(lint('words.mjs', { 'a.rs': line(101) }), /more than 100 columns/);
});
