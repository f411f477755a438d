// Follows the guides as a new user does: each snippet is added to the file of the guides before it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CORE_SCHEMA, load } from 'js-yaml';
import { blocks, run } from './manual.mjs';

const GUIDES = ['docs/guides/schedules.md', 'docs/guides/migrations.md', 'docs/guides/redis-moves.md'];

const snippetsOf = page => blocks(page).filter(block => block.language === 'yaml');

const isMap = value => typeof value === 'object' && value !== null && !Array.isArray(value);

/** Adds the fields of a snippet, and keeps all fields that it does not name. */
function merge(written, snippet) {
  if (!isMap(written) || !isMap(snippet)) return snippet;
  const merged = Object.entries(snippet).map(([key, value]) => [key, merge(written[key], value)]);
  return { ...written, ...Object.fromEntries(merged) };
}

/** A reader either replaces the sections that a snippet shows, or adds its lines to them. */
const EDITS = { replaces: (written, snippet) => ({ ...written, ...snippet }), merges: merge };

for (const [name, edit] of Object.entries(EDITS)) {
  test(`the file of the first app stays valid for a reader who ${name} sections, guide after guide`, () => {
    const [start] = snippetsOf('docs/start/first-app.md');
    const file = load(start.code, { schema: CORE_SCHEMA });
    for (const guide of GUIDES) {
      const snippets = snippetsOf(guide);
      assert.ok(snippets.length > 0, `${guide} has no snippet`);
      for (const { code, place } of snippets) {
        const snippet = load(code, { schema: CORE_SCHEMA });
        file.spec = edit(file.spec, snippet.spec ?? snippet);
        const { status, stderr } = run('cabloy', ['plan', '--offline', '-'], JSON.stringify(file));
        assert.equal(status, 0, `${place}: ${stderr}`);
      }
    }
  });
}
