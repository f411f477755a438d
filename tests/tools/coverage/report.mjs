// Turns LLVM's report of each crate into a list of the code that no unit test reaches. It runs in the root of the
// checkout: `node tests/tools/coverage/report.mjs redlock engine`.
import { readFileSync, writeFileSync } from 'node:fs';
import { relative } from 'node:path';

import { gapsOf } from './gaps.mjs';

const TEST_FILE = /\/(tests|proptests|fixtures|testing)(\.rs$|\/)/;

for (const crate of process.argv.slice(2)) {
  const { files } = JSON.parse(readFileSync(`target/coverage/${crate}.json`, 'utf8')).data[0];
  const list = [];
  let conditions = 0;
  let taken = 0;
  for (const file of files) {
    const path = relative('.', file.filename);
    // The tests of another crate must not count, so neither does its code.
    if (!`/${path}`.includes(`/${crate}/src/`) || TEST_FILE.test(path)) continue;
    const found = gapsOf(file, readFileSync(path, 'utf8'));
    conditions += found.conditions;
    taken += found.taken;
    list.push(...found.gaps.map(gap => `${path}:${gap.line}: ${gap.what}: ${gap.code}\n`));
  }
  writeFileSync(`target/coverage/${crate}.txt`, list.join(''));
  const share = (100 * taken / conditions).toFixed(1);
  console.log(`${crate}: tests take ${taken} of ${conditions} conditions both ways (${share} %); see target/coverage/${crate}.txt`);
}
