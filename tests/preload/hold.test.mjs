// The real hold and runner in an app, with a stand-in for the agent.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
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

/** Starts an app that counts as the first process of its container. */
function start(context, beforeBoot, script = '', flags = []) {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'hold-'));
  const file = name => path.join(dir, name);
  const commands = { [COMMAND]: ['sh', '-c', 'touch begun; until [ -e go ]; do sleep 0.1; done; touch done'] };
  fs.writeFileSync(file('commands.json'), JSON.stringify({ commands, beforeBoot, pauseSeconds: 0, graceSeconds: 600 }));
  fs.writeFileSync(file('first.cjs'), `require('${RUNNER}/container.cjs').mainAncestorOfSelf = () => process.pid;`);
  const [runners, errors] = ['commands.sock', 'runner-errors.sock'].map(name => net.createServer().listen(file(name)));
  const app = spawn(
    process.execPath,
    [...flags, '-r', file('first.cjs'), '-r', `${RUNNER}/hold.cjs`, '-e', `${script}; setInterval(() => {}, 1000); console.log('up')`],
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

/** Ends the pod during a migration. Returns how the app has ended. */
async function stopDuringMigration({ app, file, isUp, runners }, signal) {
  const [[runner]] = await Promise.all([once(runners, 'connection'), isUp]);
  const call = { command: COMMAND, name: COMMAND, id: 'run', deadline: 'first', leftMs: 60000 };
  runner.resume().write(`${JSON.stringify({ order: 'start', number: 1, call })}\n`);
  await until('the migration', () => fs.existsSync(file('begun')));
  const exit = once(app, 'exit').then(([code, cause]) => ({ end: code ?? cause, isDone: fs.existsSync(file('done')) }));
  fs.writeFileSync(file('draining'), '');
  app.kill(signal);
  // The kernel has delivered the signal when it is no longer pending.
  await until('the signal', () => app.signalCode || !/^ShdPnd:.*[1-9a-f]/m.test(fs.readFileSync(`/proc/${app.pid}/status`, 'utf8')));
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

  test('tells the agent why the runner cannot start', async context => {
    const flag = process.allowedNodeEnvironmentFlags.has('--permission') ? '--permission' : '--experimental-permission';
    const { errors } = start(context, [COMMAND], '', [flag, '--allow-fs-read=*']);
    const [socket] = await once(errors, 'connection');
    assert.match((await socket.toArray()).join(''), /--permission/);
  });
});
