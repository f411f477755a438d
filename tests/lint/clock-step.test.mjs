// Tests tests/repeat-after-clock-step.sh with a `date` of its own, so that the machine's clock stays as it is.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'node:test';

const script = path.join(import.meta.dirname, '../repeat-after-clock-step.sh');
const onLinux = { skip: !fs.existsSync('/proc/uptime') };

/** Returns a folder for a test that moves the clock by `step` seconds, and ends with the next of its arguments. */
function setUp(step) {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'cabloy-clock-'));
  const date = '#!/bin/sh\nIFS=. read -r up _ </proc/uptime\necho $((1800000000 + up + $(cat offset)))\n';
  fs.writeFileSync(`${dir}/date`, date, { mode: 0o755 });
  fs.writeFileSync(`${dir}/offset`, '0');
  const body = `echo $(($(cat offset) + ${step})) >offset; echo >>runs; shift $(($(wc -l <runs) - 1)); exit $1`;
  const env = { PATH: `${dir}:${process.env.PATH}` };
  return { dir, body, env };
}

/** Runs that test, which ends with the next of `codes`. */
function run(step, codes) {
  const { dir, body, env } = setUp(step);
  const { status } = spawnSync(script, ['sh', '-c', body, '-', ...codes], { cwd: dir, env });
  const runs = fs.readFileSync(`${dir}/runs`).length;
  fs.rmSync(dir, { recursive: true });
  return { status, runs };
}

test('a failure with a steady clock is final', onLinux, () => {
  assert.deepEqual(run(0, [101, 0]), { status: 101, runs: 1 });
});

test('a test that fails while the clock jumps runs once more, and that result counts', onLinux, () => {
  assert.deepEqual(run(60, [101, 0]), { status: 0, runs: 2 });
  assert.deepEqual(run(-60, [101, 7, 0]), { status: 7, runs: 2 });
});

test('a test that passes runs once', onLinux, () => {
  assert.deepEqual(run(60, [0, 101]), { status: 0, runs: 1 });
});

/** Runs that test in a make target, inside another one. Returns the output after the last table. */
function endOfRun(step, codes) {
  const { dir, body, env } = setUp(step);
  const parts = path.join(import.meta.dirname, '../parts.sh');
  fs.writeFileSync(`${dir}/test.sh`, body);
  const rules = `outer:\n\t@'${parts}' inner\ninner:\n\t@'${script}' sh test.sh ${codes.join(' ')} >/dev/null 2>&1\n`;
  fs.writeFileSync(`${dir}/Makefile`, rules);
  const { stdout } = spawnSync(parts, ['outer'], { cwd: dir, env, encoding: 'utf8' });
  fs.rmSync(dir, { recursive: true });
  return stdout.split(/^outer .* s\n/m)[1];
}

test('a run lists at its end each test that ran again, whatever its result', onLinux, () => {
  const list = /^1 tests ran again after a step of the clock:\nRAN AGAIN: sh test.sh .*: the clock jumped by \d+ s\n$/;
  assert.match(endOfRun(60, [101, 0]), list);
  assert.match(endOfRun(60, [101, 7]), list);
  assert.equal(endOfRun(0, [101, 0]), '');
});
