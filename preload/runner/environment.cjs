// Notices that commands run as another user than the app, or without its variables.
//
// Commands inherit both from the container's first Node.js process. That may be a helper or a wrapper, such as wait-on
// or dotenv, after which the start script changes them.
'use strict';

const { findRunner, readProc, sendReport } = require('./container.cjs');

/** A process that ends sooner is not the app. The agent forgets a report that is not repeated. */
const REPORT_MS = 10000;

const MAX_VARIABLES = 20;

/** Variables that shells, package managers and the start scripts of frameworks set for themselves. */
const OF_TOOLS = new RegExp(
  '^((npm|pnpm|yarn|berry|corepack|cabloy|egg|tsx)_.*|NODE(_OPTIONS|_PATH|_LOG_DIR)?|ENABLE_NODE_LOG|' +
    '(INIT|PROJECT)_CWD|(OLD)?PWD|PATH|HOME|SHLVL|_|(FORCE_)?COLOR|EDITOR)$',
  'i',
);

/**
 * Returns the names that the runner lacks or has otherwise.
 * @type {(own: NodeJS.ProcessEnv, ofRunner: string[]) => string[]}
 */
function missingVariables(own, ofRunner) {
  /** @type {(name: string) => boolean} */
  const isMissing = name => !ofRunner.includes(Buffer.from(`${name}=${own[name]}`).toString('latin1'));
  return Object.keys(own)
    .filter(name => !OF_TOOLS.test(name) && isMissing(name))
    .sort()
    .slice(0, MAX_VARIABLES);
}

/** @param {boolean} hasMigrations They run before the runner of a helper makes way for that of the app. */
function reportMismatch(hasMigrations) {
  const runner = findRunner();
  const user = runner && /^Uid:\s+(\d+)/m.exec(readProc(`${runner.pid}/status`));
  if (!runner || !user) return;
  const commandUser = Number(user[1]);
  // A worker process gets variables from the app itself. Those of another user are hidden.
  const ofRunner = process.send ? '' : readProc(`${runner.pid}/environ`);
  const variables = ofRunner ? missingVariables(process.env, ofRunner.split('\0')) : [];

  setInterval(() => {
    const appUser = /** @type {() => number} */ (process.getuid)();
    if (appUser === commandUser && variables.length === 0) return;
    const current = findRunner();
    const isReplaced = !current || current.pid !== runner.pid;
    if (isReplaced && !hasMigrations) return;
    sendReport({ mismatch: { program: runner.program, isReplaced, commandUser, appUser, variables } });
  }, REPORT_MS).unref();
}

module.exports = { missingVariables, reportMismatch };
