// Keeps commands from using up the memory limit that they share with the app.
//
// With cgroup v2, the kernel kills all processes of a container that reaches its limit. So a command starts only if
// there is room, and is killed shortly before the limit. If the numbers cannot be read, neither rule applies.
'use strict';

const fs = require('fs');
const path = require('path');
const { processes, readProc, sleep } = require('./container.cjs');

const MIB = 2 ** 20;

/** Memory that a new command is expected to need. */
const RESERVED = 128 * MIB;

/** Time in which a command loads its code. After that, it counts with its real size. */
const STARTING_SECONDS = 15;

/** Free memory below which a command is killed. */
const MARGIN = 16 * MIB;

/** Memory can grow by about 1 MiB in a millisecond. This leaves room for four times as much. */
const GROWTH_PER_MS = 4 * MIB;

const MIN_POLL_MS = 4;
const MAX_POLL_MS = 100;

/** Maximum time for which the other commands are paused while the kernel frees the memory of a killed one. */
const RELEASE_MS = 1000;

/** cgroup v1 does not say which memory of the kernel is a cache. Up to this much is taken to be none. */
const KERNEL_MEMORY = 16 * MIB;

/** cgroup v1 shows a missing limit as a larger number. */
const MAX_LIMIT = 2 ** 60;

/** The files of each version, and the fields of `memory.stat` that the kernel can take back. */
const VERSIONS = [
  {
    folder: '',
    ownPath: /^0::(.*)/m,
    files: ['memory.max', 'memory.current', 'memory.stat'],
    reclaimable: /^(?:active_file|inactive_file|slab_reclaimable) (\d+)/gm,
  },
  {
    folder: 'memory',
    ownPath: /^\d+:memory:(.*)/m,
    files: ['memory.limit_in_bytes', 'memory.usage_in_bytes', 'memory.stat'],
    reclaimable: /^total_(?:active_file|inactive_file) (\d+)/gm,
  },
];

/** @typedef {import('./command.cjs').Command} Command */

/** @typedef {{limit: number, used: number, files: number}} Usage In bytes. `files` are those of volumes in memory. */

/** @type {(numbers: number[]) => number} */
const sum = numbers => numbers.reduce((total, number) => total + number, 0);

/** @returns {() => Usage | undefined} Reads the container's memory. It returns nothing if that has no limit. */
function openCgroup() {
  const root = process.env.CABLOY_CGROUP_DIR || '/sys/fs/cgroup';
  const buffer = Buffer.alloc(16 * 1024);
  /** @type {(fd: number) => string} */
  const read = fd => buffer.toString('latin1', 0, fs.readSync(fd, buffer, 0, buffer.length, 0));
  for (const { folder, ownPath, files, reclaimable } of VERSIONS) {
    // A privileged container sees the cgroups of the whole node.
    const [, own = ''] = ownPath.exec(readProc('self/cgroup')) || [];
    const dirs = [path.join(root, folder, own), path.join(root, folder)];
    const dir = dirs.find(candidate => files.every(file => fs.existsSync(path.join(candidate, file))));
    if (!dir) continue;

    const [limitFile, usageFile, statFile] = files.map(file => fs.openSync(path.join(dir, file), 'r'));
    const kernelPath = path.join(dir, 'memory.kmem.usage_in_bytes');
    const kernelFile = fs.existsSync(kernelPath) ? fs.openSync(kernelPath, 'r') : undefined;
    return () => {
      const limit = parseInt(read(limitFile), 10);
      if (!(limit < MAX_LIMIT)) return undefined;
      const stat = read(statFile);
      /** @type {(fields: RegExp) => number} */
      const total = fields => sum([...stat.matchAll(fields)].map(([, bytes]) => Number(bytes)));
      const kernelCache = kernelFile ? Math.max(0, parseInt(read(kernelFile), 10) - KERNEL_MEMORY - limit / 100) : 0;
      const used = parseInt(read(usageFile), 10) - total(reclaimable) - Math.round(kernelCache);
      return Number.isNaN(used) ? undefined : { limit, used, files: total(/^shmem (\d+)/gm) };
    };
  }
  return () => undefined;
}

/** @type {(commands: Command[]) => number[]} Returns the memory of each, with that of its descendants. */
function sizesOf(commands) {
  const all = commands.length > 0 ? processes() : [];
  return commands.map(({ group }) => {
    const pids = new Set(all.filter(other => other.group === group).map(other => other.pid));
    // The loop also visits the entries that it adds.
    for (const pid of pids) all.filter(other => other.parent === pid).forEach(child => pids.add(child.pid));
    const fields = [...pids].flatMap(pid => [...readProc(`${pid}/status`).matchAll(/^Rss(?:Anon|Shmem):\s+(\d+)/gm)]);
    return sum(fields.map(([, kilobytes]) => Number(kilobytes) * 1024));
  });
}

/**
 * A container always runs one command, also with less than `RESERVED` free. Small commands must not take that away, so
 * one more starts beside them if it has more room than they use. It is then the largest when the memory runs out, and
 * they are not killed for it.
 * @param {Usage} usage
 * @param {{size: number, seconds: number}[]} commands Memory and age of those that run.
 * @returns {{total: number, used: number}}
 */
function slotsFor({ limit, used }, commands) {
  const free = limit - used;
  const starting = commands.filter(({ seconds }) => seconds < STARTING_SECONDS);
  const promised = sum(starting.map(({ size }) => Math.max(0, RESERVED - size)));
  const areSmall = starting.length === 0 && sum(commands.map(({ size }) => size)) < free - MARGIN;
  const further = Math.max(areSmall ? 1 : 0, Math.floor((free - promised) / RESERVED));
  return { total: Math.max(1, commands.length + further), used: commands.length };
}

class MemoryGuard {
  /**
   * @param {() => Command[]} running
   * @param {(error: unknown) => void} onError Called once, if the numbers cannot be read.
   */
  constructor(running, onError) {
    this.running = running;
    this.onError = onError;
    /** @type {(() => Usage | undefined) | undefined} */
    this.read = undefined;
    this.isWatching = false;
  }

  /** @returns {Usage | undefined} */
  usage() {
    try {
      this.read = this.read || openCgroup();
      return this.read();
    } catch (error) {
      this.read = () => undefined;
      this.onError(error);
      return undefined;
    }
  }

  /** Returns for how many commands the container has room, and how many run. Returns nothing without a limit. */
  slots() {
    const usage = this.usage();
    if (!usage) return undefined;
    const running = this.running();
    const sizes = sizesOf(running);
    const commands = running.map(({ startedAt }, index) => ({
      size: sizes[index],
      seconds: process.uptime() - startedAt,
    }));
    return slotsFor(usage, commands);
  }

  /** Polls the memory until no command runs. */
  async watch() {
    if (this.isWatching) return;
    this.isWatching = true;
    let margin;
    for (let usage = this.usage(); usage && this.running().length > 0; usage = this.usage()) {
      const free = usage.limit - usage.used;
      // In a container that is full already, a small command must still run. It may be the one that deletes files.
      margin = margin || Math.min(MARGIN, free / 2);
      if (free < margin) await this.killOne(usage, margin);
      await sleep(Math.min(MAX_POLL_MS, Math.max(MIN_POLL_MS, free / GROWTH_PER_MS)));
    }
    this.isWatching = false;
  }

  /** @type {(usage: Usage, margin: number) => Promise<void>} Kills the largest command, and a migration last. */
  async killOne(usage, margin) {
    const commands = this.running().filter(command => !command.shortage);
    if (commands.length === 0) return;
    // They would grow while they are measured.
    for (const command of commands) command.signalAll('SIGSTOP');
    const sizes = sizesOf(commands);
    const { limit, used, files } = this.usage() || usage;
    const [largest] = commands
      .map((command, index) => ({ command, size: sizes[index] }))
      .sort((one, other) => Number(one.command.isStartup) - Number(other.command.isStartup) || other.size - one.size);
    largest.command.kill({ command: largest.size, app: Math.max(0, used - sum(sizes) - files), files, limit });

    const isReleased = () => {
      const now = this.usage();
      return !now || now.limit - now.used >= margin;
    };
    for (const until = Date.now() + RELEASE_MS; !isReleased() && Date.now() < until;) await sleep(MIN_POLL_MS);
    for (const command of commands) command.signalAll('SIGCONT');
  }
}

module.exports = { MemoryGuard, slotsFor };
