// Gives a CabloyJS 4 or Vona app its configuration at startup. The operator stores this folder in the boot ConfigMap, and
// NODE_OPTIONS="--require …/preload.cjs" loads it in each Node.js process of the container. README.md lists what it
// patches. The scripts have no dependencies, work with Node.js 12 and later, and write no files.
'use strict';

const { StartupError, isApp, readBoot, resolveFileRefs } = require('./boot-files.cjs');
const { completeAddress, toRedisOptions } = require('./redis-options.cjs');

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
  if (boot && boot.borrowing) {
    const where = boot.borrowing.leaderFile;
    const toOptions = client => toRedisOptions(completeAddress(resolveFileRefs(client, where, new Set()), where, new Set()));
    const file = new (require('./leader-file.cjs').LeaderFile)(boot.borrowing, toOptions);
    require('./switchover.cjs').install(boot, file, app);
    require('./tick-claims.cjs').useLeaderFile(file);
  }
}

start();
