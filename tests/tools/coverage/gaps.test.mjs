import assert from 'node:assert/strict';
import { test } from 'node:test';

import { gapsOf } from './gaps.mjs';

const SOURCE = `if a {}
if b {}
None => stop(),
#[cfg(test)]
mod tests {
if c {}`;

test('a condition counts once, and is taken if any instances have seen both outcomes', () => {
  const branches = [[1, 4, 1, 5, 1, 0], [1, 4, 1, 5, 0, 2], [2, 4, 2, 5, 0, 7]];
  assert.deepEqual(gapsOf({ branches, segments: [] }, SOURCE), {
    conditions: 2,
    taken: 1,
    gaps: [{ line: 2, what: 'never true', code: 'b' }],
  });
});

test('a switch of the simulator is no condition, but what stands beside it is', () => {
  const branches = [[1, 4, 1, 29, 0, 1], [1, 33, 1, 34, 1, 0]];
  const { conditions, gaps } = gapsOf({ branches, segments: [] }, 'if !self.rules.hold(Rule::A) || a {}');
  assert.deepEqual([conditions, gaps.map(gap => gap.code)], [1, ['a']]);
});

test('an arm that no test reaches is listed, but not the code of tests', () => {
  const segments = [[3, 9, 0, true, true, false], [5, 1, 1, true, true, false], [6, 4, 0, true, true, false]];
  assert.deepEqual(gapsOf({ branches: [[6, 4, 6, 5, 0, 0]], segments }, SOURCE), {
    conditions: 0,
    taken: 0,
    gaps: [{ line: 3, what: 'not reached', code: 'None => stop(),' }],
  });
});
