// Finds what tests have not reached in one file of Rust, from LLVM's export in JSON.

/** A switch with which the simulator removes a rule. In the product it is a constant, and so no condition. */
const SWITCH = /^!?[\w.()]*\.holds?\(Rule::\w+\)$/;

/** @typedef {{line: number, what: string, code: string}} Gap */

/**
 * @param {{branches: number[][], segments: [number, number, number, boolean, boolean, boolean][]}} file
 * @param {string} source
 * @returns {{conditions: number, taken: number, gaps: Gap[]}} `taken` counts the conditions that were true and false.
 */
export function gapsOf(file, source) {
  const lines = source.split('\n');
  const isProduct = productLines(lines);

  // LLVM lists a condition once for each instance of a generic function.
  const conditions = new Map();
  for (const [line, column, endLine, endColumn, timesTrue, timesFalse] of file.branches) {
    if (!isProduct(line)) continue;
    const place = [line, column, endLine, endColumn].join();
    const code = lines[line - 1].slice(column - 1, line === endLine ? endColumn - 1 : undefined);
    if (SWITCH.test(code)) continue;
    const condition = conditions.get(place) ?? { line, code, wasTrue: false, wasFalse: false };
    condition.wasTrue ||= timesTrue > 0;
    condition.wasFalse ||= timesFalse > 0;
    conditions.set(place, condition);
  }

  const gaps = [];
  for (const { line, code, wasTrue, wasFalse } of conditions.values()) {
    if (!wasTrue && !wasFalse) gaps.push({ line, what: 'never evaluated', code });
    else if (!wasTrue) gaps.push({ line, what: 'never true', code });
    else if (!wasFalse) gaps.push({ line, what: 'never false', code });
  }
  const taken = conditions.size - gaps.length;

  // The arms of a `match` and closures are no conditions, so only their lines show them.
  const listed = new Set(gaps.map(gap => gap.line));
  let wasReached = true;
  for (const [line, column, count, hasCount, isStart] of file.segments) {
    if (!hasCount || !isStart || !isProduct(line)) continue;
    const code = lines[line - 1].slice(column - 1);
    if (count === 0 && wasReached && !listed.has(line) && /^[^?}]/.test(code)) {
      gaps.push({ line, what: 'not reached', code: lines[line - 1].trim() });
      listed.add(line);
    }
    wasReached = count > 0 || code.startsWith('?');
  }
  return { conditions: conditions.size, taken, gaps: gaps.sort((one, other) => one.line - other.line) };
}

/**
 * @param {string[]} lines
 * @returns {(line: number) => boolean} Whether a line is before the module of tests, which ends a file.
 */
function productLines(lines) {
  const tests = lines.findIndex((line, index) => line === '#[cfg(test)]' && /^(pub\S* )?mod \w+ \{$/.test(lines[index + 1]));
  return line => tests < 0 || line <= tests;
}
