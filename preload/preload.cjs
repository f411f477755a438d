// Gives a CabloyJS 4 or Vona app its configuration at startup. The operator stores this folder in the boot ConfigMap, and
// NODE_OPTIONS="--require …/preload.cjs" loads it in each Node.js process of the container. README.md lists what it
// patches. The scripts have no dependencies, work with Node.js 12 and later, and write no files.
'use strict';

const { StartupError, isApp, readBoot } = require('./boot-files.cjs');
const { onClient } = require('./hooks.cjs');

function start() {
  let boot;
  try {
    boot = readBoot();
  } catch (error) {
    if (!(error instanceof StartupError)) throw error;
  }
  const framework = boot && boot.framework;
  if (framework === 'generic') return;

  // If boot.json is unreadable, both frameworks install themselves, and report that at first use.
  const app = isApp(framework);
  if (framework !== 'vona') require('./cabloy4-config.cjs').install(boot, app);
  if (framework !== 'cabloy4') require('./vona-config.cjs').install(boot, app);
  if (!boot) return;
  if (app) require('./stop-signals.cjs').forwardStopSignals();

  const { configuredClients } = framework === 'vona' ? require('./vona.cjs') : require('./cabloy4-config.cjs');
  // A process that is not the app, such as an exec probe, should load as little as possible.
  let hook;
  onClient(client => {
    hook = hook || require('./clients.cjs').clientHook(boot, app, configuredClients);
    hook(client);
  });
}

start();
