// The real hold and runner in an app, with a stand-in for the agent.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

const RUNNER = new URL('../../preload/runner', import.meta.url).pathname;
const COMMAND = 'startup/migrate';

async function until(what, holds) {
  for (const end = Date.now() + 60000; !holds(); await sleep(20)) assert(Date.now() < end, what);
}

/** The kernel has delivered a signal when it is no longer pending. */
const untilDelivered = app => until('the signal', () => (
  (app.signalCode ?? app.exitCode) !== null || !/^ShdPnd:.*[1-9a-f]/m.test(fs.readFileSync(`/proc/${app.pid}/status`, 'utf8'))
));

/** Starts an app that counts as the first process of its container. */
function start(context, beforeBoot, script = '', flags = [], preload = '', pauseSeconds = 0) {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'hold-'));
  const file = name => path.join(dir, name);
  const commands = { [COMMAND]: ['sh', '-c', 'touch begun; until [ -e go ]; do sleep 0.1; done; touch done'], late: ['printenv', 'LATE'] };
  fs.writeFileSync(file('commands.json'), JSON.stringify({ commands, beforeBoot, pauseSeconds, graceSeconds: 600 }));
  fs.writeFileSync(file('first.cjs'), `require('${RUNNER}/container.cjs').mainAncestorOfSelf = () => process.pid;`);
  fs.writeFileSync(file('preload.cjs'), preload);
  const [runners, errors] = ['commands.sock', 'runner-reports.sock'].map(name => net.createServer().listen(file(name)));
  const main = `${script}; setInterval(() => {}, 1000); setImmediate(console.log, 'up')`;
  const app = spawn(
    process.execPath,
    [...flags, '-r', file('first.cjs'), '-r', `${RUNNER}/hold.cjs`, '-r', file('preload.cjs'), '-e', main],
    { cwd: dir, env: { ...process.env, CABLOY_STATE_DIR: dir, CABLOY_BOOT_DIR: dir }, stdio: ['ignore', 'pipe', 'pipe'] },
  );
  context.after(() => {
    app.kill('SIGKILL');
    runners.close();
    errors.close();
    fs.rmSync(dir, { recursive: true });
  });
  return { app, errors, file, runners, isUp: once(beforeBoot.length > 0 ? app.stderr : app.stdout, 'data') };
}

/** Starts the command. `exit` resolves with how the app has ended. */
async function startCommand({ app, file, isUp, runners }) {
  const [[runner]] = await Promise.all([once(runners, 'connection'), isUp]);
  const call = { command: COMMAND, name: COMMAND, id: 'run', deadline: 'first', leftMs: 60000, fifos: [] };
  runner.resume().write(`${JSON.stringify({ order: 'start', number: 1, call })}\n`);
  await until('the command', () => fs.existsSync(file('begun')));
  return { exit: once(app, 'exit').then(([code, cause]) => ({ end: code ?? cause, isDone: fs.existsSync(file('done')) })) };
}

/** Ends the pod during a migration. Returns how the app has ended. */
async function stopDuringMigration(pod, signal, meanwhile = () => {}) {
  const { app, file } = pod;
  const { exit } = await startCommand(pod);
  fs.writeFileSync(file('draining'), '');
  app.kill(signal);
  await untilDelivered(app);
  await meanwhile();
  fs.writeFileSync(file('go'), '');
  return exit;
}

describe('the hold', { concurrency: 3, skip: process.platform !== 'linux' && 'pods run on Linux' }, () => {
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR2']) {
    test(`keeps a waiting app alive for its migration at ${signal}`, async context => {
      assert.deepEqual(await stopDuringMigration(start(context, [COMMAND]), signal), { end: 0, isDone: true });
    });
  }

  for (const [name, script, end] of [
    ['has no handler', '', 'SIGINT'],
    ['raises the signal again', "process.once('SIGINT', () => process.kill(process.pid, 'SIGINT'))", 'SIGINT'],
    ['exits in its handler', "process.on('SIGINT', () => process.exit(3))", 3],
  ]) {
    test(`delays the end of a running app that ${name}`, async context => {
      assert.deepEqual(await stopDuringMigration(start(context, [], script), 'SIGINT'), { end, isDone: true });
    });
  }

  test('lets the app answer its startup task while a signal waits', async context => {
    const pod = start(context, [], "require('http').createServer((_, response) => response.end('here')).listen('app.sock')");
    async function callApp() {
      const request = http.get({ socketPath: pod.file('app.sock'), signal: AbortSignal.timeout(20000) });
      const [response] = await once(request, 'response');
      assert.equal((await response.toArray()).join(''), 'here');
    }
    assert.deepEqual(await stopDuringMigration(pod, 'SIGTERM', callApp), { end: 'SIGTERM', isDone: true });
  });

  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) {
    test(`leaves ${signal} to the drain of Vona's preload, and then to the app`, async context => {
      const preload = `require('${RUNNER}/../vona.cjs').install(() => undefined, true)`;
      const script = `
        require('http').createServer((_, response) => {
          response.write('open');
          setInterval(() => require('fs').existsSync('answer') && response.end(), 20);
        }).listen('app.sock');
        process.on('SIGINT', () => process.exit(require('fs').existsSync('answer') ? 0 : 9));
        setInterval(() => process.listenerCount('SIGQUIT') > 1 && require('fs').writeFileSync('forwards', ''), 20)`;
      const pod = start(context, [], script, [], preload);
      const [[runner]] = await Promise.all([once(pod.runners, 'connection'), pod.isUp]);
      const [response] = await once(http.get({ socketPath: pod.file('app.sock'), agent: false }), 'response');
      const ends = Promise.all([once(pod.app, 'exit'), response.toArray()]);
      fs.writeFileSync(pod.file('draining'), '');
      await once(runner.resume(), 'close');
      await until('the drain', () => fs.existsSync(pod.file('forwards')));
      pod.app.kill(signal);
      await untilDelivered(pod.app);
      fs.writeFileSync(pod.file('answer'), '');
      const [exit] = await ends;
      assert.deepEqual(exit, [0, null]);
    });
  }

  for (const [name, script, end] of [
    ['has no handler', '', 'SIGTERM'],
    ['raises the signal again', "process.once('SIGTERM', () => process.kill(process.pid, 'SIGTERM'))", 'SIGTERM'],
    ['raises it later, as NestJS does', "process.once('SIGTERM', () => setTimeout(() => process.kill(process.pid, 'SIGTERM'), 10))", 'SIGTERM'],
    ['exits in its handler', "process.on('SIGTERM', () => process.exit(3))", 3],
    ['exits when its server has closed', "const server = net.createServer().listen('app.sock'); process.on('SIGTERM', () => server.close(() => process.exit(3)))", 3],
  ]) {
    for (const pauseSeconds of [0, 5]) {
      test(`keeps the container of a ready app that ${name} for its command, with a pause of ${pauseSeconds} s`, async context => {
        const notes = "setInterval(() => process.listenerCount('SIGQUIT') && fs.writeFileSync('listens', ''), 20)";
        const pod = start(context, [], `fs.writeFileSync('ready', ''); ${script}; setTimeout(() => ${notes}, 600)`, [], '', pauseSeconds);
        const { exit } = await startCommand(pod);
        if (pauseSeconds > 0) fs.writeFileSync(pod.file('draining'), '');
        await until('the listeners', () => fs.existsSync(pod.file('listens')));
        pod.app.kill('SIGTERM');
        await untilDelivered(pod.app);
        for (const name of ['draining', 'go']) fs.writeFileSync(pod.file(name), '');
        assert.deepEqual(await exit, { end, isDone: true });
      });
    }
  }

  test('closes the connections of an app that has exited while its command runs', async context => {
    const script = "fs.writeFileSync('ready', ''); net.createServer(client => client.on('data', () => process.exit(3))).listen('app.sock')";
    const pod = start(context, [], script);
    const { exit } = await startCommand(pod);
    fs.writeFileSync(pod.file('draining'), '');
    const client = net.connect(pod.file('app.sock')).resume();
    client.write('exit');
    await once(client, 'close');
    fs.writeFileSync(pod.file('go'), '');
    assert.deepEqual(await exit, { end: 3, isDone: true });
  });

  test('gives commands the variables of the app, and not those of a helper that has ended', async context => {
    const pod = start(context, [], "fs.writeFileSync('ready', ''); setInterval(() => fs.existsSync('end') && process.exit(), 20)");
    const [[first]] = await Promise.all([once(pod.runners, 'connection'), pod.isUp]);
    fs.writeFileSync(pod.file('end'), '');
    await once(pod.app, 'exit');
    const app = spawn(process.execPath, [...pod.app.spawnargs.slice(1, -1), 'setInterval(() => {}, 1000)'], {
      cwd: pod.file(''), env: { ...process.env, CABLOY_STATE_DIR: pod.file(''), CABLOY_BOOT_DIR: pod.file(''), LATE: 'set' }, stdio: 'ignore',
    });
    context.after(() => app.kill('SIGKILL'));
    const [[second]] = await Promise.all([once(pod.runners, 'connection'), once(first.resume(), 'close')]);
    const call = { command: 'late', name: 'late', id: 'run', deadline: 'first', leftMs: 60000, fifos: [] };
    second.write(`${JSON.stringify({ order: 'start', number: 1, call })}\n`);
    assert.equal(JSON.parse(await once(second, 'data')).line, 'set');
    fs.writeFileSync(pod.file('draining'), '');
    await once(second, 'close');
  });

  test('tells the agent why the runner cannot start', async context => {
    // Each app that serves needs the network, and the report needs the same permission.
    const { errors } = start(context, [COMMAND], '', ['--permission', '--allow-fs-read=*', '--allow-net']);
    const [socket] = await once(errors, 'connection');
    assert.match((await socket.toArray()).join(''), /--permission/);
  });
});

test('a runner that loads the hold starts no runner', { skip: process.platform !== 'linux' && 'pods run on Linux' }, context => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'hold-'));
  context.after(() => fs.rmSync(dir, { recursive: true }));
  fs.writeFileSync(path.join(dir, 'commands.json'), JSON.stringify({ commands: {}, beforeBoot: [] }));
  const script = `
    const container = require('${RUNNER}/container.cjs');
    container.mainAncestorOfSelf = () => process.pid;
    require('child_process').spawn = () => process.exit(3);
    if (process.env.IS_RUNNER) process.argv.push(container.LOCK);
    require('${RUNNER}/hold.cjs');`;
  for (const [IS_RUNNER, status] of [['', 3], ['yes', 0]]) {
    const env = { ...process.env, CABLOY_STATE_DIR: dir, CABLOY_BOOT_DIR: dir, IS_RUNNER };
    assert.equal(spawnSync(process.execPath, ['-e', script], { env }).status, status);
  }
});
