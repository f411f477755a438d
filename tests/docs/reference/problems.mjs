// Renders the meaning of each problem, and what to do. The English text is the doc comment of the kind in
// `crates/model/src/problem.rs`. The Chinese text is that of the dashboard, with the links of the English one.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join, posix } from 'node:path';
import { ROOT, captures, prose, read } from '../manual.mjs';
import { chineseConditions, conditions } from './conditions.mjs';
import { LONGER_ADVICE } from './problems-chinese.mjs';

/** @typedef {{ name: string, severity: string, meaning: string, advice: string }} Kind */

const COLUMNS = 120;
const MAX_LINK_WORDS = 4;

/** A doc comment names a page or a section by its path, because rustdoc could not follow a link to it. */
const PAGE_PATH = /`(docs\/[^`]+)`/g;

/** Advice that many problems share. Their entries only say "Wait", and the page has the rest once. */
const USUAL_WAIT = /Wait, because this usually ends by itself\.(\sIf\sit\slasts,\srun\s`cabloy\sdoctor`\.)?/;
const ABOUT_WAITING =
  'If the advice is only "Wait", the problem usually ends by itself. If it lasts, run `cabloy doctor`.';
const CHINESE_USUAL_WAIT = /^通常稍后就会完成。(如果一直如此，请运行 cabloy doctor。)?/;
const CHINESE_ABOUT_WAITING = '如果处理办法只有“请等待”，问题通常会自行消失。如果一直如此，请运行 `cabloy doctor`。';

/** @type {Record<string, string>} */
const CHINESE_SEVERITIES = { Error: '错误', Transient: '暂时', Warning: '警告', Hint: '提示' };

/**
 * Returns the kinds in a part of the table.
 * @param {string} rows
 * @returns {Kind[]}
 */
function kindsOf(rows) {
  return [...rows.matchAll(/((?: +\/\/\/.*\n)+) +(\w+)(?: in \w+)?: (\w+),/g)].map(([, comment, name, severity]) => {
    const paragraphs = comment
      .replace(/^ +\/\/\/ ?/gm, '')
      .trim()
      .split('\n\n');
    assert.equal(paragraphs.length, 2, `the comment of ${name} needs two paragraphs: its meaning, and what to do`);
    const [meaning, advice] = paragraphs;
    return { name, severity, meaning, advice };
  });
}

/**
 * Returns a section for each condition, with an entry for each of its kinds.
 * @param {string} lastHeading heading of the kinds that no condition shows
 * @param {(kind: Kind) => string} entry
 */
function sections(lastHeading, entry) {
  const [declarations] = captures(read('crates/model/src/problem.rs'), /^problems! \{([^]*?)^\}/gm);
  const [ofConditions, ofCommand] = declarations.split(/^ {4};$/m);
  const groups = [...ofConditions.matchAll(/^ {4}(\w+) \{([^]*?)^ {4}\}/gm)].map(match => match.slice(1));
  return [...groups, [lastHeading, ofCommand]]
    .flatMap(([heading, rows]) => [`## ${heading}`, ...kindsOf(rows).map(kind => `### ${kind.name}\n\n${entry(kind)}`)])
    .join('\n\n');
}

/**
 * Returns the headings of a page.
 * @param {string} page
 */
const headingsOf = page => captures(prose(page), /^#+ (.+)/gm);

/**
 * Returns the anchor that GitHub gives a heading.
 * @param {string} heading
 */
const anchorOf = heading =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');

/**
 * Returns a link whose text is the heading of its section, or the title of its page if that heading is long.
 * @param {string} path English page, with or without an anchor
 * @param {string[]} paths all links of the entry. Two links to one page need their headings
 * @param {string} [target] that page or its translation, which has the same headings in the same order
 */
function link(path, paths, target) {
  const [english, anchor] = path.split('#');
  const page = target ?? english;
  const file = posix.relative('docs/reference', page);
  const [title] = headingsOf(page);
  if (!anchor) return `[${title}](${file})`;
  // Counts from the end, because the generated part of one of the two pages of problems may be outdated.
  const anchors = headingsOf(english).map(anchorOf);
  assert.ok(anchors.includes(anchor), `${path} does not exist`);
  const heading = headingsOf(page).at(anchors.indexOf(anchor) - anchors.length) ?? '';
  const isOnlyLink = paths.filter(it => it.startsWith(english)).length === 1;
  const isLong = anchor.split('-').length > MAX_LINK_WORDS && heading.length > title.length;
  const text = isOnlyLink && isLong ? title : heading;
  return `[${text}](${file}#${anchorOf(heading)})`;
}

/**
 * Returns a link to the translation of a page, or to the English page if it has none.
 * @param {string} path
 * @param {string[]} paths all links of the entry
 */
function chineseLink(path, paths) {
  const translation = path.replace(/\.md.*/, '.zh-CN.md');
  return existsSync(join(ROOT, translation)) ? link(path, paths, translation) : `${link(path, paths)}（英文）`;
}

/**
 * Breaks a paragraph into lines, but not within code or a link.
 * @param {string} text
 */
function wrap(text) {
  const lines = [];
  for (const word of captures(text, /((?:`[^`]*`|\[[^\]]*\]| %|\S)+)/g)) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && longer.length <= COLUMNS) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  return lines.join('\n');
}

/** Returns the English conditions and entries. */
export function problems() {
  const entries = sections('Found only by `cabloy`', ({ severity, meaning, advice }) => {
    const paths = captures(advice, PAGE_PATH);
    const linked = advice.replace(USUAL_WAIT, 'Wait.').replace(PAGE_PATH, (_, path) => link(path, paths));
    return `${wrap(`**${severity}.** ${meaning}`)}\n\n${wrap(linked)}`;
  });
  return `${conditions()}\n\n${ABOUT_WAITING}\n\n${entries}`;
}

/**
 * Returns the text for each kind in a function of `chinese.rs`.
 * @param {string} name of the function
 */
function chineseTexts(name) {
  const [body] = captures(read('crates/diagnosis/src/texts/chinese.rs'), new RegExp(`fn ${name}\\(([^]*?)^\\}`, 'gm'));
  const arms = [...body.matchAll(/((?:\w*Kind::\w+[\s|]*)+)=> \{?\s*"((?:.*\\\n)*.*)"/g)];
  return new Map(
    arms.flatMap(([, kinds, text]) => captures(kinds, /::(\w+)/g).map(kind => [kind, text.replace(/\\\n */g, '')])),
  );
}

/** Returns the Chinese conditions and entries, with one sentence in each line. */
export function chineseProblems() {
  const titles = chineseTexts('reason');
  const shortAdvice = chineseTexts('advice');
  const unknown = Object.keys(LONGER_ADVICE).filter(name => !titles.has(name));
  assert.deepEqual(unknown, [], 'problems-chinese.mjs names kinds that do not exist');
  const entries = sections('只有 `cabloy` 能发现的问题', ({ name, severity, advice }) => {
    const text = LONGER_ADVICE[name] ?? shortAdvice.get(name);
    assert.ok(titles.has(name) && text, `${name} lacks its Chinese name or advice`);
    const paths = captures(advice, PAGE_PATH);
    const links = paths.map(path => chineseLink(path, paths));
    const lines = text.replace(CHINESE_USUAL_WAIT, '请等待。').split(/(?<=。)/);
    if (links.length > 0) lines.push(`参见：${links.join('、\n')}。`);
    return `**${CHINESE_SEVERITIES[severity]}**：${titles.get(name)}。\n\n${lines.join('\n')}`;
  });
  return `${chineseConditions()}\n\n${CHINESE_ABOUT_WAITING}\n\n${entries}`;
}
