// Renders the conditions with their problems. No program prints them, so this reads their declarations. A test in
// `crates/model/src/problem.rs` compares the result with the compiled list.
import assert from 'node:assert/strict';
import { captures, read } from '../manual.mjs';
import { CONDITIONS } from './problems-chinese.mjs';
import { code, table } from './table.mjs';

const SEVERITIES = { 'Not ready': 'Error|Transient', Warnings: 'Warning', Hints: 'Hint' };

/** Returns one row for each condition. */
function rows() {
  const types = read('crates/model/src/condition.rs');
  const [declarations] = captures(read('crates/model/src/problem.rs'), /^problems! \{([^]*?)^\}/gm);
  return [...declarations.matchAll(/^ {4}(\w+) \{([^]*?)^ {4}\}/gm)].map(([, name, problems]) => {
    const [comment] = captures(types, new RegExp(`((?: +///.*\\n)+) +${name},`, 'g'));
    const lists = Object.values(SEVERITIES).map(it => captures(problems, new RegExp(`(\\w+): (?:${it}),`, 'g')));
    return [code(name), comment.replaceAll('///', '').trim(), ...lists.map(it => it.map(code).join(', '))];
  });
}

/** Returns the English table. */
export const conditions = () => table(['Condition', 'When True', ...Object.keys(SEVERITIES)], rows());

/** Returns the Chinese table. */
export function chineseConditions() {
  const translated = rows().map(([name, , ...lists]) => {
    const meaning = CONDITIONS[name.replaceAll('`', '')];
    assert.ok(meaning, `problems-chinese.mjs lacks the condition ${name}`);
    return [name, meaning, ...lists];
  });
  return table(['Condition', '为 True 时', '未就绪', '警告', '提示'], translated);
}
