import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

/** Runs a linter in a new repository with these files. Returns its complaints. */
function lintRepository(script, files, args) {
  const root = mkdtempSync(join(tmpdir(), 'lint-'));
  try {
    for (const [name, text] of Object.entries(files)) {
      const path = join(root, name);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, text);
    }
    const program = fileURLToPath(new URL(script, import.meta.url));
    // In a hook of Git, the variables name the real repository.
    const options = { cwd: root, env: { PATH: process.env.PATH }, encoding: 'utf8' };
    execFileSync('git', ['init', '--quiet'], options);
    execFileSync('git', ['add', '.'], options);
    const { status, stderr } = spawnSync(process.execPath, [program, ...args], options);
    assert.equal(status, stderr ? 1 : 0);
    return stderr;
  } finally {
    rmSync(root, { recursive: true });
  }
}

/** Runs a linter on these files of agent/src. */
function lint(script, sources) {
  const files = Object.fromEntries(Object.entries(sources).map(([name, text]) => [`agent/src/${name}`, text]));
  return lintRepository(script, files, script === 'words.mjs' ? Object.keys(files) : ['agent/src']);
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

/** The comment is put together here, so that this file has none. */
const until = version => `Until ${version}: the last release reads it.`;

const lintUntil = (version, files) => lintRepository('until.mjs', { 'Cargo.toml': `version = "${version}"\n`, ...files }, []);

test('code for a rollout is refused from the version that its comment names', () => {
  for (const [version, end, isRefused] of [
    ['0.7.9', '0.8', false],
    ['0.8.0-rc.1', '0.8', true],
    ['0.8.0', '0.8', true],
    ['0.10.0', '0.9', true],
    ['0.9.0', '0.10', false],
    ['0.9.0', '1.0', false],
    ['1.0.0', '0.8', true],
  ]) {
    const complaint = `a.rs:2: this code was needed until ${end}, and Cargo.toml has reached that version: delete the code and its comment\n`;
    assert.equal(lintUntil(version, { 'a.rs': `\n// ${until(end)}` }), isRefused ? complaint : '', `${version} and ${end}`);
  }
});

test('such a comment counts in each language, but not in Markdown or the samples of releases', () => {
  const complaints = lintUntil('0.8.0', {
    'a.cjs': `/**\n * ${until('0.8')}\n */`,
    'a.lua': `call() -- ${until('0.8')}\n-- ${until('0.9')}\n-- ${until('0.7')}`,
    'a.tpl': `{{/* ${until('0.8')} */}}`,
    Makefile: `# ${until('0.8')}`,
    'a.md': until('0.8'),
    'tests/releases/a/objects.json': `"// ${until('0.8')}"`,
  });
  assert.deepEqual(complaints.match(/^\S+/gm), ['Makefile:1:', 'a.cjs:2:', 'a.lua:1:', 'a.lua:3:', 'a.tpl:1:']);
});

test('an unreadable version does not pass', () => {
  assert.match(lintUntil('next', {}), /the version in Cargo.toml is invalid/);
});
