// Runs all test programs, two at a time, because most tests wait. `cargo test` runs one after another.
// Arguments are those of `cargo test`: `node tests/run.mjs --lib -- --ignored`.

import { spawn, spawnSync } from 'node:child_process';
import { basename, dirname, relative } from 'node:path';
import { createInterface } from 'node:readline';

const given = process.argv.slice(2);
const end = given.indexOf('--');
const [selected, args] = end < 0 ? [given, []] : [given.slice(0, end), given.slice(end + 1)];

// These programs run alone: one has limits in milliseconds, and the other needs a steady share of a core.
const ALONE = ['timing', 'soak'];

const options = ['--workspace', '--locked', '--no-run', '--message-format=json-render-diagnostics'];
const build = spawnSync('cargo', ['test', ...options, ...selected], {
  stdio: ['ignore', 'pipe', 'inherit'],
  maxBuffer: Infinity,
});
if (build.status !== 0) process.exit(1);

const programs = build.stdout
  .toString()
  .split('\n')
  .filter(line => line.startsWith('{'))
  .map(line => JSON.parse(line))
  .filter(it => it.reason === 'compiler-artifact' && it.profile.test && it.executable)
  .map(it => ({
    name: it.target.name,
    folder: dirname(it.manifest_path),
    source: relative('', it.target.src_path),
    executable: it.executable,
  }));

// Runs a program, and prints each test when it has ended. The rest of the output follows at the end if a test failed.
const failed = [];
const run = async ({ folder, source, executable }) => {
  // Long simulations must not take the processor from tests that depend on time. Short ones keep their priority, because
  // they would hardly advance on a busy machine.
  const isLongSimulation = basename(folder) === 'sim' && args.includes('--ignored');
  const command = isLongSimulation ? ['nice', '-n', '19', executable] : [executable];
  const [program, ...first] = [...command, ...args];
  const child = spawn(program, first, { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] });
  const status = new Promise((resolve, reject) => child.on('error', reject).on('close', resolve));
  const output = [];
  const read = async (stream, show) => {
    for await (const line of createInterface({ input: stream })) {
      const [, test] = line.match(/^test (.* \.\.\. .*)$/) ?? [];
      if (!show || !test) output.push(line);
      else if (!test.includes('... ignored')) console.log(`${basename(folder)}: ${test}`);
    }
  };
  await Promise.all([read(child.stdout, true), read(child.stderr, false)]);
  if ((await status) === 0) return;
  failed.push(`${source} (${relative('', executable)})`);
  console.log(output.join('\n'));
};

// The longest ones first: those of the agent, of the operator, and of the whole product.
const byLength = (a, b) => (b.name === 'it') - (a.name === 'it') || (a.source < b.source ? -1 : 1);
const queue = programs.filter(it => !ALONE.includes(it.name)).sort(byLength);
const lane = async () => {
  while (queue.length > 0) await run(queue.shift());
};
await Promise.all([lane(), lane()]);
for (const program of programs.filter(it => ALONE.includes(it.name))) await run(program);

if (failed.length > 0) {
  console.log(`error: ${failed.length} test programs failed:\n${failed.map(it => `    ${it}\n`).join('')}`);
  process.exitCode = 1;
}
