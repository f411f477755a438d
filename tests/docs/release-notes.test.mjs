// Runs the commands of the release notes with stubs, so that none of them reaches a registry or a cluster.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT, captures, read } from './manual.mjs';

const [VERSION] = captures(read('Cargo.toml'), /^version = "(.+)"$/gm);
const FORK = 'https://github.com/Acme/Fork';
const STUBS = ['cosign', 'curl', 'grep', 'helm', 'sha256sum', 'sudo'];

/**
 * Returns the release notes of a repository.
 * @param {string} registry
 * @param {string} repository
 */
function notes(registry, repository) {
  const env = { PATH: process.env.PATH, REGISTRY: registry, REPOSITORY_URL: repository };
  return execFileSync(join(ROOT, 'packaging/release-notes.sh'), { env, encoding: 'utf8', stdio: 'pipe' });
}

/**
 * Runs the commands of a fork's notes, and returns each call with its arguments.
 * @param {string} [failing] the program that exits with an error
 */
function calls(failing) {
  const stubs = STUBS.map(name => `${name}() { echo ${name} "$@"; return ${name === failing ? 1 : 0}; }`);
  const commands = captures(notes('ghcr.io/Acme', FORK), /^```sh\n([^]*?)^```$/gm);
  const script = [...stubs, ...commands].join('\n');
  const { stdout, stderr } = spawnSync('/bin/sh', ['-uc', script], { env: { PATH: '/dev/null' }, encoding: 'utf8' });
  assert.equal(stderr, '');
  return stdout;
}

test('the notes name the repository as it is written, and its registry in lower case', () => {
  const output = calls();
  const identity = `--certificate-identity ${FORK}/.github/workflows/release.yml@refs/tags/v${VERSION} `;
  const expected = [
    `cosign verify ghcr.io/acme/cabloy-agent:${VERSION} ${identity}`,
    `helm install cabloy-operator oci://ghcr.io/acme/charts/cabloy-operator --version ${VERSION} `,
    `${FORK}/releases/download/v${VERSION}/cabloy-${VERSION}-linux-amd64.tar.gz\n`,
    `cosign verify-blob SHA256SUMS --bundle SHA256SUMS.sigstore.json ${identity}`,
  ];
  for (const call of expected) assert.ok(output.includes(call), `${call} is missing in:\n${output}`);
});

test('the command is installed only if signature and checksum are valid', () => {
  assert.match(calls(), /^sudo tar/m);
  assert.doesNotMatch(calls('cosign'), /^sudo tar/m);
  assert.doesNotMatch(calls('sha256sum'), /^sudo tar/m);
});

test('the script refuses to print notes without a repository', () => {
  assert.throws(() => notes('ghcr.io/acme', ''), /REPOSITORY_URL is not set/);
});

test('CONTRIBUTING.md has the text of the notes', () => {
  const example = notes('ghcr.io/owner', 'https://github.com/owner/name');
  const text = example.replace('## Install\n', '').replace(VERSION, 'X.Y.Z');
  assert.ok(read('CONTRIBUTING.md').includes(text), `write this into CONTRIBUTING.md:\n${text}`);
});
