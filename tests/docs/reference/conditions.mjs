// Renders the conditions with their problems. No program prints them, so this reads their declarations. A test in
// `crds/src/model/problem.rs` compares the result with the compiled list.
import { captures, read } from '../manual.mjs';
import { code, table } from './table.mjs';

const SEVERITIES = { 'Not ready': 'Error|Transient', Warnings: 'Warning', Hints: 'Hint' };

/** Returns a table with one row for each condition. */
export function conditions() {
  const types = read('crds/src/model/condition.rs');
  const [declarations] = captures(read('crds/src/model/problem.rs'), /^problems! \{([^]*?)^\}/gm);
  const rows = [...declarations.matchAll(/^ {4}(\w+) \{([^]*?)^ {4}\}/gm)].map(([, name, problems]) => {
    const [comment] = captures(types, new RegExp(`((?: +///.*\\n)+) +${name},`, 'g'));
    const lists = Object.values(SEVERITIES).map(it => captures(problems, new RegExp(`(\\w+): (?:${it}),`, 'g')));
    return [code(name), comment.replaceAll('///', '').trim(), ...lists.map(it => it.map(code).join(', '))];
  });
  return table(['Condition', 'When True', ...Object.keys(SEVERITIES)], rows);
}
