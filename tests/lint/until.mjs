// Code that only the rollout from the last release needs has a comment `Until X.Y:`, with the version that deletes it.
// This script fails when Cargo.toml has reached that version. It runs in the root of the checkout.
//
// It searches whole lines, so it needs to know no language's syntax for comments.
import { execFileSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';

const COMMENT = /\bUntil (\d+)\.(\d+):/g;

/** Markdown explains the rule, and the samples of releases have frozen copies of the preload. */
const NOT_SOURCE = /\.md$|^tests\/releases\//;

/** @typedef {{major: number, minor: number}} Version A pre-release counts as its release. */

/** @type {(match: RegExpMatchArray) => Version} */
const versionOf = ([, major, minor]) => ({ major: Number(major), minor: Number(minor) });

/** @type {(current: Version, end: Version) => boolean} */
function hasReached(current, end) {
  if (current.major !== end.major) return current.major > end.major;
  return current.minor >= end.minor;
}

/** @returns {Version} */
function currentVersion() {
  const match = readFileSync('Cargo.toml', 'utf8').match(/^version = "(\d+)\.(\d+)\./m);
  if (!match) throw new Error('the version in Cargo.toml is invalid: write one such as 1.2.3 or 1.2.3-rc.1');
  return versionOf(match);
}

/** @returns {string[]} Also those that are not committed yet. */
function sourceFiles() {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  return execFileSync('git', args, { encoding: 'utf8' })
    .split('\0')
    .filter(path => !NOT_SOURCE.test(path) && statSync(path, { throwIfNoEntry: false })?.isFile());
}

const current = currentVersion();
for (const path of sourceFiles()) {
  const text = readFileSync(path, 'utf8');
  for (const match of text.matchAll(COMMENT)) {
    const end = versionOf(match);
    if (!hasReached(current, end)) continue;
    const line = text.slice(0, match.index).split('\n').length;
    const cause = `this code was needed until ${end.major}.${end.minor}, and Cargo.toml has reached that version`;
    console.error(`${path}:${line}: ${cause}: delete the code and its comment`);
    process.exitCode = 1;
  }
}
