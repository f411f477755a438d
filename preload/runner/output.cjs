// The output of a command: it goes to the container's log in whole lines, and its end explains a failure.
'use strict';

const fs = require('fs');
const net = require('net');
const path = require('path');
const { STATE_DIR, log } = require('./container.cjs');

const NEWLINE = 10;

/** Number of bytes up to which Linux puts no other writer's bytes into a write to a pipe. */
const PIPE_BUF = 4096;

/** Number of bytes after which a line is written although it has not ended. */
const MAX_LINE = 256 * 1024;

/** Number of bytes that are kept to find the last lines. A native stack has several thousand. */
const MAX_TAIL = 32 * 1024;

const QUOTED_LINES = 3;
const MAX_QUOTED_CHARACTERS = 2000;

/** Limits of the lines that the history keeps. With the quoted lines, they fit into one message to the agent. */
const LOG_LINES = 50;
const MAX_LOG_LINE = 500;
const MAX_LOG = 4096;

/** What Node.js prints around an error. */
const STACK = [
  // The place of the error, its source, and carets.
  /^.*:\d+\n.*\n\s*\^+$/gm,
  // The last frame, and the properties of the error in braces.
  /^ +at .* \{\n[^]*?^\}/gm,
  /^[ \t]+at .*|^ *\d+: 0x[\da-f]+ .*|^(<---|-----) .* (--->|-----)$/gm,
  /^Node\.js v\d.*|^Emitted 'error' event.*/gm,
];

/** Lines without content, and a tool's notices about itself. */
const FILLER = /^[\s}\]]*$|^\S+ notice\b/;

/** A tool may start each line of one long error with its name. The first line then has the cause. */
const ERROR_TAG = /^\S+ (error|ERR!)(?= |$)/;

// eslint-disable-next-line no-control-regex
const COLOURS = /\x1b\[[0-9;]*[A-Za-z]/g;

/** @type {(output: string) => string[]} Returns the last lines that are no stack. */
function lastLines(output) {
  const text = STACK.reduce((rest, pattern) => rest.replace(pattern, ''), output.replace(COLOURS, ''));
  /** @type {(line: string | undefined) => string | undefined} */
  const tagOf = line => (ERROR_TAG.exec(line || '') || [])[0];
  return (
    text
      .split(/[\r\n]/)
      .filter(line => !FILLER.test(line))
      .filter((line, index, lines) => !tagOf(line) || tagOf(line) !== tagOf(lines[index - 1]))
      .slice(-QUOTED_LINES)
      // The conversion replaces half a surrogate pair, which the agent would refuse.
      .map(line => Buffer.from(line.trim().slice(0, MAX_QUOTED_CHARACTERS)).toString())
  );
}

/** @type {(output: string) => string} Returns the last lines with their stacks. */
function logTail(output) {
  const lines = output
    .replace(COLOURS, '')
    .trimEnd()
    .split(/\r\n|[\r\n]/)
    .slice(-LOG_LINES)
    .map(line => line.slice(0, MAX_LOG_LINE));
  while (lines.join('\n').length > MAX_LOG) lines.shift();
  // The conversion replaces half a surrogate pair, which the agent would refuse.
  return Buffer.from(lines.join('\n')).toString();
}

/** @type {(bytes: Buffer) => number} Returns the length of the next write, or 0 if its line has not ended yet. */
function nextWrite(bytes) {
  const shortLines = bytes.lastIndexOf(NEWLINE, PIPE_BUF - 1) + 1;
  if (shortLines > 0) return shortLines;
  const longLine = bytes.indexOf(NEWLINE) + 1;
  if (longLine > 0) return longLine;
  return bytes.length >= MAX_LINE ? bytes.length : 0;
}

/** @type {Promise<unknown>} Writes take turns, because Node.js would join those that wait into one long write. */
let lastWrite = Promise.resolve();

/** @type {(to: NodeJS.WriteStream, bytes: Buffer) => Promise<unknown>} It also resolves if nobody reads the log. */
function write(to, bytes) {
  lastWrite = lastWrite.then(
    () =>
      new Promise(resolve => {
        to.write(bytes, resolve);
      }),
  );
  return lastWrite;
}

/**
 * Opens a FIFO of the agent. Node.js would give the command a socket, which `/dev/stdout` cannot open.
 * @type {(name: string) => {reader: net.Socket, writer: number} | undefined}
 */
function openFifo(name) {
  // On macOS, a FIFO does not signal its end, and `/dev/stdout` opens a socket too.
  if (process.platform !== 'linux') return undefined;
  const file = path.join(STATE_DIR, path.basename(name));
  /** @type {net.Socket | undefined} */
  let reader;
  try {
    const fd = fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    reader = new net.Socket({ fd, readable: true, writable: false });
    return { reader, writer: fs.openSync(file, fs.constants.O_WRONLY) };
  } catch (error) {
    if (reader) reader.destroy();
    log(`warning: this command cannot open /dev/stdout and /dev/stderr: ${error}`);
    return undefined;
  }
}

class Output {
  /** @param {string[]} fifos Names of those for the standard output and error. Empty if the agent could make none. */
  constructor(fifos) {
    this.fifos = [0, 1].map(index => (fifos[index] ? openFifo(fifos[index]) : undefined));
    /** @type {Buffer[]} */
    this.tail = [];
    this.tailBytes = 0;
  }

  /**
   * Starts a process with this output.
   * @param {(stdio: import('child_process').StdioOptions) => import('child_process').ChildProcess} spawn
   * @returns {{child: import('child_process').ChildProcess, copied: Promise<unknown>}}
   */
  attach(spawn) {
    try {
      const child = spawn(['ignore', ...this.fifos.map(fifo => (fifo ? fifo.writer : /** @type {const} */ ('pipe')))]);
      const copies = [process.stdout, process.stderr].map((to, index) => {
        const fifo = this.fifos[index];
        const from = fifo ? fifo.reader : child.stdio && child.stdio[index + 1];
        return (
          from &&
          this.copy(/** @type {net.Socket} */ (from), to).catch(error => log(`warning: output is lost: ${error}`))
        );
      });
      return { child, copied: Promise.all(copies) };
    } finally {
      this.fifos.forEach(fifo => fifo && fs.closeSync(fifo.writer));
    }
  }

  /** @type {(from: net.Socket, to: NodeJS.WriteStream) => Promise<void>} A slow log slows the command down. */
  async copy(from, to) {
    let rest = Buffer.alloc(0);
    for await (const chunk of from) {
      rest = Buffer.concat([rest, chunk]);
      for (let length = nextWrite(rest); length > 0; length = nextWrite(rest)) {
        await write(to, this.keep(rest.subarray(0, length)));
        rest = rest.subarray(length);
      }
    }
    if (rest.length > 0) await write(to, this.keep(Buffer.concat([rest, Buffer.of(NEWLINE)])));
  }

  /** @type {(bytes: Buffer) => Buffer} */
  keep(bytes) {
    this.tail.push(bytes);
    this.tailBytes += bytes.length;
    while (this.tailBytes - this.tail[0].length >= MAX_TAIL) {
      this.tailBytes -= this.tail[0].length;
      this.tail.shift();
    }
    return bytes;
  }

  lastLines() {
    return lastLines(Buffer.concat(this.tail).toString());
  }

  logTail() {
    return logTail(Buffer.concat(this.tail).toString());
  }
}

exports.Output = Output;
exports.lastLines = lastLines;
exports.logTail = logTail;
