// Holds a further container with the app's image until the migrations are done. The app's own container runs them, so
// this one starts no runner.
// Under `node --permission`, such a container starts only with `--allow-fs-read=*`, because this script reads /proc and
// the agent's files.
'use strict';

const { block, isDraining, log, mainAncestorOfSelf, mayBoot } = require('./container.cjs');

const POLL_MS = 100;

// A process of `kubectl exec`, of a probe or of a hook does not wait.
if (!mayBoot() && mainAncestorOfSelf()) {
  log('this container waits for the startup tasks; cabloy status shows how far they are');
  while (!mayBoot()) {
    if (isDraining()) {
      log('the pod ends, so this container does not start');
      process.exit(0);
    }
    block(POLL_MS);
  }
}
