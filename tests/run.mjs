// Runs all test programs, two at a time, because most tests wait. `cargo test` runs one after another.
// Arguments are those of `cargo test`: `node tests/run.mjs --lib -- --ignored`. A command in THEN runs after them.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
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

const isLongSimulation = folder => basename(folder) === 'sim' && args.includes('--ignored');

// Runs a program, and prints each test when it has ended. The rest of the output follows at the end if a test failed.
const failed = [];
const run = async ({ folder, source, executable }) => {
  // Long simulations must not take the processor from tests that depend on time. Short ones keep their priority, because
  // they would hardly advance on a busy machine.
  const command = isLongSimulation(folder) ? ['nice', '-n', '19', executable] : [executable];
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
const queue = programs.filter(it => !ALONE.includes(it.name) && !isLongSimulation(it.folder)).sort(byLength);
const lane = async waiting => {
  while (waiting.length > 0) await run(waiting.shift());
};
// Long simulations use the processor whenever all else waits.
const simulations = lane(programs.filter(it => isLongSimulation(it.folder)));
await Promise.all([lane(queue), lane(queue)]);
for (const program of programs.filter(it => ALONE.includes(it.name))) await run(program);
if (process.env.THEN) {
  const [status] = await once(spawn(process.env.THEN, { shell: true, stdio: 'inherit' }), 'close');
  if (status !== 0) failed.push(process.env.THEN);
}
await simulations;

if (failed.length > 0) {
  console.log(`error: ${failed.length} test programs failed:\n${failed.map(it => `    ${it}\n`).join('')}`);
  process.exitCode = 1;
}
