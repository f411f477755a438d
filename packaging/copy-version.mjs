// Copies the version in Cargo.toml to the files that cannot derive it. With --check, it only lists outdated copies.
// It runs in the root of the checkout.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

const NUMBER = /\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?/;
/** Paths with copies, each with the text in front of a copy. */
const COPIES = [
  [/^charts\/[^/]+\/Chart\.yaml$/, /^(?:version: |appVersion: ")/],
  [/^(?:client|examples\/[^/]+-module)\/package\.json$/, /^ {2}"version": "/],
  // Tags of images, and names of the files of a release.
  [/\.md$|^examples\/.*\.ya?ml$/, /cabloy(?:-(?:operator|agent|agent-client|cli|\$\w+))?[:-]/],
];
/** Paths that describe earlier releases. */
const HISTORY = /^releases\/|^CHANGELOG/;

/**
 * Returns the text of a file with this version in each copy.
 * @param {string} text
 * @param {RegExp} prefix
 * @param {string} version
 */
function withVersion(text, prefix, version) {
  const copy = new RegExp(`(?<=${prefix.source})${NUMBER.source}`, 'gm');
  return text.replace(copy, version);
}

const version = readFileSync('Cargo.toml', 'utf8').match(new RegExp(`^version = "(${NUMBER.source})"$`, 'm'))?.[1];
if (!version) throw new Error('the version in Cargo.toml is invalid: write one such as 1.2.3 or 1.2.3-rc.1');
const paths = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
  encoding: 'utf8',
});
for (const path of paths.split('\0')) {
  const prefix = COPIES.find(([pattern]) => pattern.test(path))?.[1];
  if (!prefix || HISTORY.test(path) || !existsSync(path)) continue;
  const text = readFileSync(path, 'utf8');
  const updated = withVersion(text, prefix, version);
  if (updated === text) continue;
  if (process.argv.includes('--check')) {
    console.error(`${path} names another version than ${version} of Cargo.toml: run node packaging/copy-version.mjs`);
    process.exitCode = 1;
  } else {
    writeFileSync(path, updated);
    console.log(path);
  }
}
