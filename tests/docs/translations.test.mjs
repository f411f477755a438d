// Keeps the Chinese pages in step with the English ones.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blocks, captures, files, prose } from './manual.mjs';

/**
 * Returns the parts of a page that a translation keeps.
 * @param {string} page
 */
const skeleton = page => ({
  headings: captures(prose(page), /^(#+) /gm),
  tableRows: captures(prose(page), /^ *(\|)/gm).length,
  code: blocks(page).map(it => it.code.replace(/(^| +)# .*/gm, '')),
});

for (const page of files('*.zh-CN.md')) {
  test(`${page} is in step with the English page`, () => {
    const [chinese, english] = [page, page.replace('.zh-CN', '')].map(skeleton);
    assert.deepEqual(chinese, english);
  });
}
