// Checks that links and names of files lead somewhere.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { lint } from 'markdownlint-cli2/markdownlint/promise';
import style from './.markdownlint-cli2.mjs';
import { ROOT, blocks, captures, files, prose, read, spans } from './manual.mjs';

const PAGES = files('*.md');
const FILES = files();

test('each link and anchor exists', async () => {
  const results = await lint({
    files: PAGES.map(page => join(ROOT, page)),
    customRules: style.customRules,
    config: { default: false, 'relative-links': true, 'link-fragments': true },
    markdownItFactory: async () => (await import('markdown-it')).default({ html: true }),
  });
  const broken = Object.entries(results).flatMap(([page, errors]) =>
    errors.map(it => `${page}:${it.lineNumber}: ${it.errorDetail ?? it.errorContext}`),
  );
  assert.deepEqual(broken, []);
});

test('each file of the repository that a page names exists', () => {
  const folders = new Set(FILES.filter(it => it.includes('/')).map(it => it.split('/')[0]));
  /** @param {string} word */
  const isOurs = word => /^[\w./-]+$/.test(word) && (/\w\.(rs|lua)$/.test(word) || folders.has(word.split('/')[0]));
  // A page may leave out the first folders of a path.
  /** @param {string} path */
  const exists = path => FILES.some(file => `/${file}/`.includes(join('/', path, '/')));
  const missing = PAGES.flatMap(page => {
    const scripts = blocks(page).filter(it => it.language === 'sh');
    const words = [...spans(page), ...scripts.map(it => it.code)].join(' ').split(/\s+|PATH\/TO\/cabloy-operator\//);
    return words.filter(it => isOurs(it) && !exists(it)).map(it => `${page}: ${it}`);
  });
  assert.deepEqual(missing, []);
});

test('each page that a message or a comment names exists', () => {
  // The code for releases also reads the pages of earlier ones.
  const sources = files(':!*.md', ':!*.png', ':!target', ':!tests/src/releases*');
  const missing = sources.flatMap(file =>
    captures(read(file), /\b(docs\/[\w/.-]+\.md)/g)
      .filter(page => !PAGES.includes(page))
      .map(page => `${file}: ${page}`),
  );
  assert.deepEqual(missing, []);
});

test('the page that the alerts of the last release link to still exists', () => {
  const released = ['docs/guides/troubleshooting.md'];
  const missing = released.filter(page => !PAGES.includes(page));
  assert.deepEqual(missing, []);
});

test('no page for users links into the internals', () => {
  const forUsers = files('README*.md', 'docs/start', 'docs/guides', 'docs/operate', 'docs/reference');
  const linking = forUsers.filter(page => /\](\(|: )\S*internals\//.test(prose(page)));
  assert.deepEqual(linking, []);
});

const MANUAL = files('docs/*.md', ':!docs/*.zh-CN.md', ':!docs/README.md');

/**
 * Returns the Chinese version of a page, or the page itself if it has none.
 * @param {string} page
 */
function inChinese(page) {
  const translation = page.replace(/\.md$/, '.zh-CN.md');
  return PAGES.includes(translation) ? translation : page;
}

const INDEXES = { 'docs/README.md': MANUAL, 'docs/README.zh-CN.md': MANUAL.map(inChinese) };

for (const [index, pages] of Object.entries(INDEXES)) {
  test(`${index} lists each page of the manual`, () => {
    const listed = captures(prose(index), /^- \[[^\]]+\]\(([^)#]+)/gm).map(link => join('docs', link));
    const missing = pages.filter(page => !listed.includes(page));
    assert.deepEqual(missing, []);
  });
}
