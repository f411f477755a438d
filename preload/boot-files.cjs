// Reads and checks the files of the boot ConfigMap and the user's configuration. A wrong one stops the app.
// @ts-nocheck
'use strict';

const fs = require('fs');
const path = require('path');

/** Exit code for an invalid configuration (EX_CONFIG of sysexits.h). */
const EX_CONFIG = 78;

/** The environment. Its prototype may get more variables. */
const ENV = process.env;

/**
 * Reason why the app must not start: the place, the problem and the fix. Contains no values, because they may be
 * secret.
 */
class StartupError extends Error {
  constructor(where, what, remedy) {
    super(`cabloy: start refused: ${where}: ${what}; ${remedy}`);
  }
}

/** Calls `f`. Ends the process if it throws a StartupError. */
function orExit(f) {
  try {
    return f();
  } catch (error) {
    if (!(error instanceof StartupError)) throw error;
    try {
      // process.stderr is asynchronous in worker threads, and would lose the message.
      fs.writeSync(2, `${error.message}\n`);
    } catch (_) { /* Standard error is closed. */ }
    return process.exit(EX_CONFIG);
  }
}

const SEE_STATUS = 'see the conditions of the CabloyCluster (kubectl describe cabloycluster)';

const isObject = value => value !== null && typeof value === 'object' && !Array.isArray(value);

function readText(file, remedy) {
  try {
    return fs.readFileSync(file, 'utf8').replace(/^\uFEFF/, '');
  } catch (error) {
    throw new StartupError(file, error.code === 'ENOENT' ? 'is missing' : `cannot be read (${error.code})`, remedy);
  }
}

/** Parses JSON. The error has no text of the parser, which could contain passwords. */
function parseJson(text, where, remedy) {
  try {
    return JSON.parse(text);
  } catch (error) {
    const found = /position (\d+)/.exec(error.message);
    let at = '';
    if (found) {
      const before = text.slice(0, Number(found[1])).split('\n');
      at = ` (line ${before.length}, column ${before[before.length - 1].length + 1})`;
    }
    throw new StartupError(where, `is not valid JSON${at}`, remedy);
  }
}

const readJson = (file, remedy) => parseJson(readText(file, remedy), file, remedy);

function expectObject(value, where, remedy) {
  if (!isObject(value)) throw new StartupError(where, 'is not a JSON object', remedy);
  return value;
}

/**
 * Returns a copy of `value` with the trimmed text of the file for each {"$file": path}. Adds their keys to `secrets`.
 */
function resolveFileRefs(value, where, secrets, field = '', key = '') {
  if (Array.isArray(value)) return value.map((item, i) => resolveFileRefs(item, where, secrets, `${field}[${i}]`, key));
  if (!isObject(value)) return value;
  if ('$file' in value) {
    const file = value.$file;
    if (typeof file !== 'string' || !path.isAbsolute(file) || Object.keys(value).length !== 1) {
      throw new StartupError(where, `${field || 'the top'}: $file must be an absolute path, and alone in its object`, 'correct it');
    }
    const remedy = `create the Secret's key that ${field || 'the top'} of ${where} asks for, or name another one in the CabloyCluster`;
    const text = readText(file, remedy).trim();
    if (text === '') throw new StartupError(file, 'is empty', remedy);
    secrets.add(key);
    return text;
  }
  const copy = {};
  for (const name of Object.keys(value)) {
    if (name !== '__proto__') copy[name] = resolveFileRefs(value[name], where, secrets, field ? `${field}.${name}` : name, name);
  }
  return copy;
}

/** Merges configurations as egg does: objects deeply. Everything else is replaced, also arrays. */
function merge(target, source) {
  for (const key of Object.keys(source)) {
    target[key] = isObject(target[key]) && isObject(source[key]) ? merge(target[key], source[key]) : source[key];
  }
  return target;
}

function readBoot() {
  const dir = ENV.CABLOY_BOOT_DIR || __dirname;
  const file = path.join(dir, 'boot.json');
  const boot = expectObject(readJson(file, SEE_STATUS), file, SEE_STATUS);
  const strings = list => Array.isArray(list) && list.every(item => typeof item === 'string' && item !== '');
  const refuse = (field, what) => {
    throw new StartupError(file, `${field} ${what}`, SEE_STATUS);
  };
  if (boot.format > 2) refuse('format', `is ${boot.format}: a newer version wrote it, and this script reads up to format 2`);
  if (!strings([boot.app])) refuse('app', 'is not a name');
  if (!['cabloy4', 'vona', 'generic'].includes(boot.framework)) refuse('framework', 'is none of cabloy4, vona, generic');
  if (!strings(boot.roles)) refuse('roles', 'is not a list of names');
  if (boot.configFrom !== undefined && !strings(boot.configFrom)) refuse('configFrom', 'is not a list of folders');
  for (const field of ['configMerge', 'guardsStartups']) {
    if (boot[field] !== undefined && typeof boot[field] !== 'boolean') refuse(field, 'is neither true nor false');
  }
  if (boot.takesOver !== undefined && !strings(boot.takesOver)) refuse('takesOver', 'is not a list of schedules');
  if (boot.fixedPrefixes !== undefined && !strings(boot.fixedPrefixes)) refuse('fixedPrefixes', 'is not a list of names');
  const { app, framework, roles, configFrom = [], configMerge = false, guardsStartups = false, takesOver = [] } = boot;
  const { adoption, defaultRole, borrowing, fixedPrefixes = [] } = boot;
  return { dir, app, framework, roles, configFrom, configMerge, guardsStartups, takesOver, adoption, defaultRole, borrowing, fixedPrefixes };
}

/** Returns the user's configuration: the variable in the pod template, and over it the files of `configFrom`. */
function userConfig(boot, variable, secrets) {
  const config = {};
  const add = (value, where, remedy) => merge(config, resolveFileRefs(expectObject(value, where, remedy), where, secrets));
  // The prototype has the result of the merge.
  if (Object.prototype.hasOwnProperty.call(ENV, variable) && ENV[variable]) {
    const where = `environment variable ${variable}`;
    const remedy = 'correct it in the pod template';
    add(parseJson(ENV[variable], where, remedy), where, remedy);
  }
  for (const folder of boot.configFrom) {
    const remedy = 'create the Secret that spec.app.configFrom names, with a JSON object under each of its keys';
    for (const file of regularFiles(folder, remedy)) add(readJson(file, remedy), file, remedy);
  }
  return config;
}

/** Returns the files of a mounted Secret, sorted by name. Entries of kubelet begin with "..". */
function regularFiles(folder, remedy) {
  let names;
  try {
    names = fs.readdirSync(folder);
  } catch (error) {
    throw new StartupError(folder, error.code === 'ENOENT' ? 'is missing' : `cannot be read (${error.code})`, remedy);
  }
  const files = names.filter(name => !name.startsWith('..')).sort().map(name => path.join(folder, name))
    .filter(file => { try { return fs.statSync(file).isFile(); } catch (_) { return false; } });
  if (files.length === 0) throw new StartupError(folder, 'has no file', remedy);
  return files;
}

/** Returns a reader of boot.json for a framework. It returns nothing if the app has another one. */
const readFor = expected => () => {
  // Each user reads the configuration again. So errors appear there, and no password stays in memory.
  const now = readBoot();
  return now.framework === expected ? now : undefined;
};

/**
 * Returns whether this process is the app, or starts it. Such a process checks the configuration at once. Others check
 * it when they read it, so people can still use `node` and `npm` in the container.
 */
function isApp(framework) {
  if (process.argv.length < 2) return false;
  let script = process.argv[1];
  try {
    script = fs.realpathSync(script); // Files in node_modules/.bin are links.
  } catch (_) { /* The path lacks its extension, or is not a file. */ }
  const isEgg = /[\\/]start-cluster(\.js)?$/.test(script)
    || /egg-cluster[\\/]lib[\\/](agent|app)_worker\.js$/.test(script)
    || (/[\\/]egg-(born-)?(scripts|bin)(\.js)?$/.test(script) && /^(backend-)?(start|dev|debug)$/.test(process.argv[2]));
  const isVona = /[\\/]bootstrap\.[cm]?js$/.test(script);
  return ((framework !== 'vona' && isEgg) || (framework !== 'cabloy4' && isVona)) && require('worker_threads').isMainThread;
}

module.exports = { ENV, SEE_STATUS, StartupError, expectObject, isApp, isObject, merge, orExit, readBoot, readFor, readJson, resolveFileRefs, userConfig };
