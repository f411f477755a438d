// Reads the files of the repository, and runs its built programs.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

const FENCE = /^ *```(\w*)\n([^]*?)^ *```$/gm;

/** @param {string} path from the root of the repository */
export const read = path => readFileSync(join(ROOT, path), 'utf8');

/**
 * Returns the files that match, also those that are not committed yet.
 * @param {string[]} patterns pathspecs of git
 */
export function files(...patterns) {
  const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', '--', ...patterns];
  const paths = execFileSync('git', list, { cwd: ROOT, encoding: 'utf8' }).split('\0');
  const found = paths.filter(path => path && existsSync(join(ROOT, path)));
  if (found.length === 0) throw new Error(`no file matches ${patterns}`);
  return found;
}

/**
 * Returns the code blocks of a page.
 * @param {string} page
 */
export function blocks(page) {
  const text = read(page);
  return [...text.matchAll(FENCE)].map(({ 1: language, 2: code, index }) => ({
    language,
    code,
    place: `${page}:${text.slice(0, index).split('\n').length}`,
  }));
}

/**
 * Returns a page without its code blocks.
 * @param {string} page
 */
export const prose = page => read(page).replace(FENCE, '');

/**
 * Returns the first group of each match.
 * @param {string} text
 * @param {RegExp} pattern
 */
export const captures = (text, pattern) => [...text.matchAll(pattern)].map(match => match[1]);

/**
 * Returns the inline code of a page.
 * @param {string} page
 */
export const spans = page => captures(prose(page), /`([^`]+)`/g);

/**
 * Runs a program in an empty folder and without a kubeconfig, so that no example reaches a cluster.
 * @param {string} program
 * @param {string[]} args
 */
export function run(program, args, input = '') {
  const cwd = mkdtempSync(join(tmpdir(), 'cabloy-docs-'));
  const env = { HOME: cwd, KUBECONFIG: join(cwd, 'absent') };
  const path = join(ROOT, 'target/debug', program);
  const result = spawnSync(path, args, { cwd, env, input, encoding: 'utf8', timeout: 60_000 });
  rmSync(cwd, { recursive: true });
  if (result.error) throw result.error;
  return result;
}
