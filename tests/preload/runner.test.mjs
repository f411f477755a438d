// The real runner of commands, with a stand-in for the agent.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { on, once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import readline from 'node:readline';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import container from '../../preload/runner/container.cjs';
import { missingVariables } from '../../preload/runner/environment.cjs';
import { slotsFor } from '../../preload/runner/memory.cjs';
import { lastLines, logTail } from '../../preload/runner/output.cjs';

const RUNNER = new URL('../../preload/runner/runner.cjs', import.meta.url).pathname;
const GRACE_MS = 10000;
const MIB = 2 ** 20;

/** Starts a grandchild, writes its ID to the file `pid`, and waits. Both note a SIGTERM in the file `term`. */
const FAMILY = ['sh', '-c', `sh -c 'trap "echo >> term; exit" TERM; echo $$ > pid.new; mv pid.new pid; while :; do sleep 0.1; done' & wait`];

async function until(what, holds) {
  for (const end = Date.now() + 60000; !holds(); await sleep(20)) assert(Date.now() < end, what);
}

async function start(context, commands, more = {}, variables = {}) {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'runner-'));
  const file = name => path.join(dir, name);
  fs.writeFileSync(file('commands.json'), JSON.stringify({ commands, beforeBoot: [], pauseSeconds: 0, graceSeconds: 30, ...more }));
  const server = net.createServer().listen(file('commands.sock'));
  const connections = on(server, 'connection');
  const pod = { file, output: '', number: 0 };
  const reports = net.createServer(async socket => Object.assign(pod, { state: JSON.parse((await socket.toArray()).join('')).runner }));
  reports.listen(file('runner-reports.sock'));
  pod.spawn = () => {
    const env = { ...process.env, CABLOY_CGROUP_DIR: dir, ...variables, CABLOY_STATE_DIR: dir, CABLOY_BOOT_DIR: dir, SECRET: 'of the app' };
    const runner = spawn(process.execPath, [RUNNER], { cwd: dir, env, stdio: ['ignore', 'pipe', 'inherit'] });
    runner.stdout.on('data', text => { pod.output = (pod.output + text).slice(-1000); });
    context.after(() => runner.kill());
    return runner;
  };
  pod.accept = async () => {
    [pod.socket] = (await connections.next()).value;
    pod.replies = readline.createInterface({ input: pod.socket })[Symbol.asyncIterator]();
  };
  pod.send = (order, call, number = pod.number += 1) => {
    const whole = { name: call.command, id: 'run', deadline: 'first', leftMs: 600000, fifos: [], ...call };
    pod.socket.write(`${JSON.stringify({ order, number, call: whole })}\n`);
  };
  pod.reply = async () => {
    const reply = JSON.parse((await pod.replies.next()).value);
    delete reply.number;
    return reply;
  };
  pod.run = call => {
    pod.send('start', call);
    return pod.reply();
  };
  pod.untilFile = name => until(name, () => fs.existsSync(file(name)));
  pod.isGrandchildAlive = () => container.processes().some(({ pid }) => pid === Number(fs.readFileSync(file('pid'))));
  context.after(() => {
    pod.socket.destroy();
    server.close();
    reports.close();
    fs.rmSync(dir, { recursive: true });
  });
  pod.runner = pod.spawn();
  await pod.accept();
  return pod;
}

/** Returns a folder that imitates the cgroup of a container with 256 MiB, and a function that sets its memory. */
function cgroup(context, version) {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), 'cgroup-'));
  context.after(() => fs.rmSync(root, { recursive: true }));
  const [dir, limit, usage, field] = version === 2
    ? [root, 'memory.max', 'memory.current', 'inactive_file']
    : [path.join(root, 'memory'), 'memory.limit_in_bytes', 'memory.usage_in_bytes', 'total_inactive_file'];
  fs.mkdirSync(dir, { recursive: true });
  fs.writeFileSync(path.join(dir, limit), `${256 * MIB}\n`);
  fs.writeFileSync(path.join(dir, usage), `${255 * MIB}\n`);
  fs.writeFileSync(path.join(dir, 'memory.stat'), '');
  // The page cache fills the rest. A write in place is never seen in part.
  const use = mib => fs.writeFileSync(path.join(dir, 'memory.stat'), `${field} ${(255 - mib) * MIB}`.padEnd(60), { flag: 'r+' });
  use(60);
  return { env: { CABLOY_CGROUP_DIR: root }, use, setLimit: text => fs.writeFileSync(path.join(dir, limit), text.padEnd(20), { flag: 'r+' }) };
}

/** Takes that much memory, writes the file with the name of its run, and ends when the file `go` exists. */
const holding = mib => [process.execPath, '-e', `
  const kept = Buffer.alloc(${mib * MIB}, 1);
  fs.writeFileSync(process.env.CABLOY_IDEMPOTENCY_KEY, '');
  setInterval(() => fs.existsSync('go') && process.exit(kept[0] - 1), 20)`];

describe('the runner', { concurrency: true, skip: process.platform !== 'linux' && 'pods run on Linux' }, () => {
  test('gives a command the variables of the app and of its run, and its arguments without a shell', async context => {
    const script = 'console.log(process.argv[1], ...["SECRET", "CABLOY_TICK", "CABLOY_FENCING_TOKEN"].map(name => process.env[name]))';
    const pod = await start(context, { report: [process.execPath, '-e', script, '$HOME; *'] });
    const line = '$HOME; * of the app noon 7';
    assert.deepEqual(await pod.run({ command: 'report', time: 'noon', token: '7' }), { end: 'exited', code: 0, line });
    await until('the log', () => pod.output === `${line}\n`);
  });

  test('lets a call select only a name', async context => {
    const pod = await start(context, { env: ['sh', '-c', 'echo "$#$NODE_OPTIONS$argv"'] });
    for (const command of ['true', 'constructor', ['env']]) assert.deepEqual(await pod.run({ command }), { end: 'unknownCommand' });
    assert.equal((await pod.run({ command: 'env', argv: ['true'], NODE_OPTIONS: '--inspect' })).line, '0');
  });

  test('names an exit code, a signal and a misspelt program', async context => {
    const pod = await start(context, { fails: ['sh', '-c', 'echo no ink >&2; exit 3'], dies: ['sh', '-c', 'kill -9 $$'], typo: ['knexx'] });
    assert.deepEqual(await pod.run({ command: 'fails' }), { end: 'exited', code: 3, line: 'no ink', log: 'no ink' });
    assert.deepEqual(await pod.run({ command: 'dies' }), { end: 'killed', signal: 'SIGKILL', line: '' });
    assert.deepEqual(await pod.run({ command: 'typo' }), { end: 'cannotStart', error: 'spawn knexx ENOENT', notFound: true });
  });

  for (const [cause, stop] of Object.entries({
    timeout: () => {},
    cancel: pod => pod.send('cancel', {}, pod.number),
    shutdown: pod => fs.writeFileSync(pod.file('draining'), ''),
  })) {
    test(`ends the whole group gently at a ${cause}`, async context => {
      const pod = await start(context, { family: FAMILY }, { graceSeconds: 12 });
      fs.writeFileSync(pod.file('ready'), '');
      pod.send('start', { command: 'family', leftMs: GRACE_MS + (cause === 'timeout' ? 5000 : 600000) });
      await pod.untilFile('pid');
      stop(pod);
      assert.equal((await pod.reply()).cause, cause);
      assert.deepEqual([pod.isGrandchildAlive(), fs.existsSync(pod.file('term'))], [false, true]);
      if (cause === 'shutdown') await until('the end of the runner', () => pod.runner.exitCode === 0);
    });
  }

  test('kills what ignores SIGTERM, and starts the next run only then', async context => {
    const pod = await start(context, { deaf: ['sh', '-c', 'if [ -e pid ]; then ! kill -0 $(cat pid); exit; fi; trap "" TERM; echo $$ > pid; sleep 600'] });
    pod.send('start', { command: 'deaf' });
    await pod.untilFile('pid');
    pod.send('cancel', {}, pod.number);
    pod.send('start', { command: 'deaf', id: 'next' });
    assert.deepEqual([(await pod.reply()).cause, (await pod.reply()).code], ['cancel', 0]);
  });

  test('lets a command outlive the agent, and gives its result to the next one', async context => {
    const pod = await start(context, { migrate: ['sh', '-c', 'echo >> starts; until [ -e go ]; do sleep 0.1; done'] });
    pod.send('start', { command: 'migrate' });
    await pod.untilFile('starts');
    pod.socket.destroy();
    await pod.accept();
    pod.send('query', { command: 'migrate' });
    pod.send('start', { command: 'migrate', deadline: 'second' });
    pod.send('query', { command: 'migrate', id: 'another' });
    assert.deepEqual(await pod.reply(), { end: 'unknownRun' });
    fs.writeFileSync(pod.file('go'), '');
    assert.deepEqual([(await pod.reply()).code, (await pod.reply()).code, fs.readFileSync(pod.file('starts'), 'utf8')], [0, 0, '\n']);
  });

  test('refuses an unknown request, also about a run that has succeeded', async context => {
    const pod = await start(context, { migrate: ['true'] });
    assert.equal((await pod.run({ command: 'migrate' })).code, 0);
    pod.send('repeat', { command: 'migrate' });
    assert.deepEqual(await pod.reply(), { end: 'cannotStart', error: 'the runner does not know the request "repeat"' });
  });

  test('exists once, and its successor first ends what it has left', async context => {
    const pod = await start(context, { family: FAMILY });
    assert.deepEqual(await once(pod.spawn(), 'exit'), [0, null]);
    pod.send('start', { command: 'family' });
    await pod.untilFile('pid');
    pod.runner.kill('SIGKILL');
    await once(pod.runner, 'exit');
    assert(pod.isGrandchildAlive());
    pod.spawn();
    await pod.accept();
    assert(!pod.isGrandchildAlive());
  });

  test('starts no migration that the startup probe could end, and lets one finish while its pod ends', async context => {
    const migrate = ['sh', '-c', 'touch draining; sleep 1'];
    const pod = await start(context, { migrate }, { beforeBoot: ['migrate'], startupSeconds: 600 });
    assert.match((await pod.run({ command: 'migrate', leftMs: 600000 })).error, /raise its failureThreshold/);
    assert.deepEqual(await pod.run({ command: 'migrate', leftMs: 300000 }), { end: 'exited', code: 0, line: '' });
  });

  test('starts a migration with a default timeout, and stops it before the startup probe would', async context => {
    const pod = await start(context, { migrate: ['sleep', '60'] }, { beforeBoot: ['migrate'], startupSeconds: 15 });
    const reply = await pod.run({ command: 'migrate', leftMs: 86400000, minLeftMs: 1000 });
    assert.deepEqual([reply.end, reply.cause], ['stopped', 'timeout']);
  });

  test('gives the grace period also to a startup task that runs beside the app', async context => {
    const pod = await start(context, { fill: ['sh', '-c', 'touch draining; sleep 1'] });
    assert.deepEqual(await pod.run({ command: 'fill' }), { end: 'exited', code: 0, line: '' });
  });

  test('asks for a restart of the container if an attempt would have fitted at its start', async context => {
    const pod = await start(context, { migrate: ['sh', '-c', 'sleep 2; exit 1'] }, { beforeBoot: ['migrate'], startupSeconds: 600 });
    assert.equal((await pod.run({ command: 'migrate', leftMs: 300000 })).code, 1);
    for (const leftMs of [598500, 300000]) assert.match((await pod.run({ command: 'migrate', leftMs })).why, /restarts first/);
    await until('the request', () => fs.readFileSync('/proc/net/unix', 'latin1').includes(`@cabloy-restart${pod.file('')}`));
  });

  test('also ends the processes that have left the group', async context => {
    const pod = await start(context, { family: ['setsid', '--fork', '--wait', ...FAMILY] });
    pod.send('start', { command: 'family' });
    await pod.untilFile('pid');
    pod.send('cancel', {}, pod.number);
    assert.equal((await pod.reply()).cause, 'cancel');
    assert(!pod.isGrandchildAlive());
  });

  test('keeps the options of Node.js for a command, other than the hold', async context => {
    const env = { CABLOY_NODE_OPTIONS: '--no-warnings --require /etc/cabloy/boot/hold.cjs' };
    const pod = await start(context, { env: ['printenv', 'NODE_OPTIONS'] }, {}, env);
    assert.equal((await pod.run({ command: 'env' })).line, '--no-warnings');
  });

  test('stops no command after a drain that was only the restart of the agent', async context => {
    const pod = await start(context, { report: ['sh', '-c', 'touch draining; sleep 1; rm draining; sleep 5'] }, { pauseSeconds: 5, graceSeconds: 10 });
    fs.writeFileSync(pod.file('ready'), '');
    assert.equal((await pod.run({ command: 'report' })).code, 0);
  });

  test('gives a command the grace period of its pod, and counts a failure in it as an interruption', async context => {
    const script = 'touch started$0; until [ -e draining ]; do sleep 0.1; done; sleep 2; exit $0';
    const pod = await start(context, { works: ['sh', '-c', script, '0'], fails: ['sh', '-c', script.replace('sleep 2', 'sleep 4'), '7'] });
    fs.writeFileSync(pod.file('ready'), '');
    for (const command of ['works', 'fails']) pod.send('start', { command, id: command });
    await Promise.all([pod.untilFile('started0'), pod.untilFile('started7')]);
    fs.writeFileSync(pod.file('draining'), '');
    assert.deepEqual([(await pod.reply()).end, (await pod.reply()).cause], ['exited', 'shutdown']);
  });

  test('gives a command pipes, and writes only its whole lines', async context => {
    const script = 'set -e; echo first; printf half; touch half; echo starts > /dev/stderr; until [ -e go ]; do sleep 0.1; done; printf " and whole" > /dev/stdout';
    const pod = await start(context, { backup: ['sh', '-c', script] });
    execFileSync('mkfifo', [pod.file('out'), pod.file('err')]);
    pod.send('start', { command: 'backup', fifos: ['out', 'err'] });
    await pod.untilFile('half');
    await until('the first line', () => pod.output === 'first\n');
    fs.writeFileSync(pod.file('go'), '');
    const { code, line } = await pod.reply();
    assert.deepEqual([code, line], [0, 'half and whole']);
    await until('the last line', () => pod.output === 'first\nhalf and whole\n');
  });

  for (const version of [1, 2]) {
    test(`starts a further command only if cgroup v${version} has room, and reports that`, async context => {
      const container = cgroup(context, version);
      const pod = await start(context, { report: holding(1) }, {}, container.env);
      pod.send('start', { command: 'report', id: 'first' });
      await until('the report', () => pod.state?.slots.used === 1);
      assert.equal(pod.state.slots.total, 1);
      assert.match((await pod.run({ command: 'report', id: 'second' })).why, /memory limit/);

      container.setLimit(version === 2 ? 'max' : '9223372036854771712');
      pod.send('start', { command: 'report', id: 'second' });
      await pod.untilFile('second');
      await until('the report', () => !pod.state.slots);
      fs.writeFileSync(pod.file('go'), '');
      assert.deepEqual([(await pod.reply()).code, (await pod.reply()).code], [0, 0]);
    });

    test(`kills the largest command near the limit of cgroup v${version}, and a migration last`, async context => {
      const container = cgroup(context, version);
      container.setLimit(`${1024 * MIB}`);
      const pod = await start(context, { 'startup/fill': holding(90), large: holding(60), small: holding(1) }, {}, container.env);
      for (const [command, id] of [['startup/fill', 'fill'], ['large', 'large'], ['small', 'small']]) {
        pod.send('start', { command, id });
        await pod.untilFile(id);
      }
      container.use(250);
      container.setLimit(`${256 * MIB}`);
      const { memory } = await pod.reply();
      container.use(170);
      assert(memory.command > 60 * MIB && memory.command < 90 * MIB && memory.app < 100 * MIB, JSON.stringify(memory));
      assert.equal(memory.limit, 256 * MIB);
      fs.writeFileSync(pod.file('go'), '');
      assert.deepEqual([(await pod.reply()).code, (await pod.reply()).code], [0, 0]);
    });
  }

  test('runs a small command in a container that files have filled, and counts no cache of the kernel', async context => {
    const container = cgroup(context, 1);
    container.use(250);
    const pod = await start(context, { tidy: ['sleep', '1'] }, {}, container.env);
    assert.equal((await pod.run({ command: 'tidy' })).code, 0);

    const cached = cgroup(context, 1);
    cached.setLimit(`${512 * MIB}`);
    cached.use(250);
    fs.writeFileSync(path.join(cached.env.CABLOY_CGROUP_DIR, 'memory/memory.kmem.usage_in_bytes'), `${200 * MIB}`);
    const other = await start(context, {}, {}, cached.env);
    await until('the report', () => other.state);
    assert.equal(other.state.slots.total, 3);
  });

  test('keeps only the end of an endless output', async context => {
    const pod = await start(context, { flood: ['sh', '-c', 'head -c 400000000 /dev/zero; echo; echo done'] });
    assert.equal((await pod.run({ command: 'flood' })).line, 'done');
    const peakKb = /VmHWM:\s+(\d+)/.exec(fs.readFileSync(`/proc/${pod.runner.pid}/status`, 'utf8'))[1];
    assert(peakKb < 200000, peakKb);
  });
});

test('a failure quotes its last three lines that are no stack', () => {
  const thrown = '/app/report.js:3\n  throw error;\n  ^\n\n\x1b[31mError: no ink\x1b[0m\n    at main (report.js:1:1)\n\nNode.js v20.1.0\n';
  const heap = `<--- JS stacktrace --->\n\nFATAL ERROR: out of memory\n----- Native stack trace -----\n\n${' 1: 0xb8a3ec node::Abort() [node]\n'.repeat(9)}`;
  for (const [output, lines] of [
    [`a\nb\nc\n${thrown}`, ['b', 'c', 'Error: no ink']],
    [`${thrown} ELIFECYCLE  Command failed.\n`, ['Error: no ink', 'ELIFECYCLE  Command failed.']],
    [`${thrown}error Command failed.\ninfo Visit yarnpkg.com\n`, ['Error: no ink', 'error Command failed.', 'info Visit yarnpkg.com']],
    [heap, ['FATAL ERROR: out of memory']],
    ['npm error Missing script: x\nnpm error\nnpm error To see a list:\nnpm error   npm run\nnpm error A log is in /x\n', ['npm error Missing script: x']],
    ['done\nnpm notice\nnpm notice New version\n', ['done']],
    ['Error: refused\nEmitted \'error\' event on Socket instance at:\n    at connect (net.js:1:1) {\n  errno: -111,\n  port: 5432\n}\n', ['Error: refused']],
  ]) {
    assert.deepEqual(lastLines(output), lines);
  }
});

test('a new command counts with 128 MiB until it has more, and one always runs', () => {
  for (const [limit, used, sizes, total] of [[128, 120, [], 1], [256, 66, [], 1], [1024, 66, [], 7], [1024, 76, [10], 7], [1024, 866, [800], 2]]) {
    const slots = slotsFor({ limit: limit * MIB, used: used * MIB }, sizes.map(size => ({ size: size * MIB, seconds: 1 })));
    assert.deepEqual(slots, { total, used: sizes.length });
  }
});

test('a command that has stayed small leaves room for another, also beside an app of 150 MiB', () => {
  for (const [limit, app, commands, total] of [
    [256, 150, [[1, 14]], 1],
    [256, 150, [[1, 15]], 2],
    [256, 150, [[40, 900]], 2],
    [256, 150, [[50, 900]], 1],
    [256, 150, [[1, 900], [1, 1]], 2],
    [256, 150, [[1, 900], [1, 900]], 3],
    [256, 245, [[1, 900]], 1],
    [1024, 150, [[700, 900]], 2],
    [1024, 150, [[1, 900], [1, 900]], 8],
  ]) {
    const used = commands.reduce((all, [size]) => all + size, app);
    const slots = slotsFor({ limit: limit * MIB, used: used * MIB }, commands.map(([size, seconds]) => ({ size: size * MIB, seconds })));
    assert.deepEqual(slots, { total, used: commands.length }, JSON.stringify([limit, app, commands]));
  }
});

test('the variables of the app that commands lack are those that no tool has set', () => {
  const own = { SAME: 'ü', NODE_ENV: 'production', DATABASE_URL: 'db', PATH: '/app', npm_lifecycle_event: 'start', INIT_CWD: '/app' };
  assert.deepEqual(missingVariables(own, ['SAME=Ã¼', 'NODE_ENV=test']), ['DATABASE_URL', 'NODE_ENV']);
});

test('only the first process of the container and its descendants are held', () => {
  const table = rows => rows.map(([pid, parent]) => ({ pid, parent, startedAt: pid }));
  const own = table([[1, 0], [7, 1], [9, 7], [20, 0], [21, 20]]);
  const shared = table([[1, 0], [5, 0], [7, 0], [9, 7], [20, 0]]);
  for (const [pid, all, main] of [[1, own, 1], [9, own, 1], [21, own, undefined], [9, shared, 7], [20, shared, undefined]]) {
    assert.equal(container.mainAncestor(pid, all, other => all === own || other > 5), main, String(pid));
  }
});

test('the log of a failure has the last 50 lines with their stacks, within a fixed size', () => {
  const numbers = Array.from({ length: 60 }, (_, number) => `    at ${number}`);
  assert.equal(logTail(`${numbers.join('\n')}\n`), numbers.slice(10).join('\n'));
  const long = logTail(`${`${'x'.repeat(9000)}\n`.repeat(60)}\x1b[31mno ink\x1b[0m\n`);
  assert(long.length <= 4096 && long.endsWith('x\nno ink'), long);
});
