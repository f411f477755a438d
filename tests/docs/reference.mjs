// The pages of the manual that have a generated part.
import assert from 'node:assert/strict';
import { read } from './manual.mjs';
import { agentCommands, commands } from './reference/commands.mjs';
import { fields } from './reference/fields.mjs';
import { chineseProblems, problems } from './reference/problems.mjs';

const GENERATED = /(<!-- Start of the output .*-->)[^]*(<!-- End of the output)/;

/** @type {Record<string, () => string>} */
export const PAGES = {
  'docs/internals/agent.md': agentCommands,
  'docs/reference/commands.md': commands,
  'docs/reference/fields.md': fields,
  'docs/reference/problems.md': problems,
  'docs/reference/problems.zh-CN.md': chineseProblems,
};

/**
 * Returns a page with a new generated part.
 * @param {string} page
 */
export function updated(page) {
  const text = read(page);
  assert.ok(GENERATED.test(text), `${page} lacks the comments around its generated part`);
  return text.replace(GENERATED, (_, start, end) => `${start}\n\n${PAGES[page]()}\n\n${end}`);
}
