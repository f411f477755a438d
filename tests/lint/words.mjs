// Fails if Rust or JavaScript has a word of retired-words.txt or a variable `it`, or a line that rustfmt would skip.
// Usage: words.mjs FILE...
//
// It reads identifiers and comments. Strings do not count, because stored names and released messages never change.
import { readFileSync } from 'node:fs';

/** rustfmt leaves a whole statement as it is if one literal makes a line longer than this. */
const MAX_COLUMNS = 100;

const TOKEN = /\/\/.*|\bb?r(#*)"[^]*?"\1|"(?:[^"\\]|\\[^])*"|'(?:[^'\\\n]|\\.[^'\n]*)'|\w+/g;

/** JavaScript also has block comments, templates, and whole texts in single quotes. */
const JS_TOKEN = /\/\/.*|\/\*[^]*?\*\/|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`(?:[^`\\]|\\[^])*`|\w+/g;

/** Lines of retired-words.txt: the forms of a word, a colon, and what to write. */
const RETIRED = readFileSync(new URL('retired-words.txt', import.meta.url), 'utf8')
  .split('\n')
  .filter(line => line && !line.startsWith('#'))
  .map(line => line.split(': '))
  .map(([forms, advice]) => ({ pattern: new RegExp(`\\b(${forms.replaceAll(', ', '|')})\\b`), advice }));

/** Turns `isSenior`, `is_senior` and `IS_SENIOR` into "is senior". */
function wordsOf(text) {
  return text.replace(/([a-z\d])([A-Z])/g, '$1 $2').replaceAll('_', ' ').toLowerCase();
}

/** Returns the faults of one identifier or comment. */
function faultsOfToken(token) {
  if (token === 'it') return ['name `it` after the thing that it holds'];
  // A comment may quote a stored name.
  const words = wordsOf(token.replace(/`[^`]*`|"[^"]*"/g, ''));
  return RETIRED.flatMap(({ pattern, advice }) => {
    const found = words.match(pattern);
    return found ? [`"${found[0]}" is retired; write: ${advice}`] : [];
  });
}

/** Returns the faults of a file, each with its line. */
function faultsOf(file, text) {
  const faults = [];
  const isRust = file.endsWith('.rs');
  for (const { 0: token, index } of text.matchAll(isRust ? TOKEN : JS_TOKEN)) {
    const isLiteral = /^(b?r#*)?["'`]/.test(token);
    const isOfStd = /^(floor\(|floor_char_boundary)/.test(text.slice(index, index + 20));
    if (isLiteral || isOfStd) continue;
    for (const fault of faultsOfToken(token)) faults.push([text.slice(0, index).split('\n').length, fault]);
  }
  // Tests may have long lines of JSON.
  const isTest = /(^|\/)(\w*tests|bench|benches|fixtures|fake_api)(\.rs|\/)/.test(file);
  const lines = isTest || !isRust ? [] : text.split(/^mod tests \{/m)[0].split('\n');
  for (const [index, line] of lines.entries()) {
    if ([...line].length > MAX_COLUMNS && !line.trimStart().startsWith('//')) {
      faults.push([index + 1, `the line has more than ${MAX_COLUMNS} columns; continue a string with \\`]);
    }
  }
  return faults;
}

for (const file of process.argv.slice(2)) {
  for (const [line, fault] of faultsOf(file, readFileSync(file, 'utf8'))) {
    console.error(`${file}:${line}: ${fault}`);
    process.exitCode = 1;
  }
}
