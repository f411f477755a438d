// Says on stdout, in one line of JSON, what an app's process sees.
'use strict';

const fs = require('fs');
const { execFileSync } = require('child_process');

const show = (_, value) => (typeof value === 'function' ? '<function>' : value);

module.exports = (kind, config) => {
  const facts = {
    kind,
    pid: process.pid,
    node: process.versions.node.split('.')[0],
    redis: config.redis.clients,
    queue: config.queue,
    mysql: config.mysql,
    list: config.list,
    env: process.env.EGG_APP_CONFIG,
    environ: process.platform === 'linux' ? fs.readFileSync('/proc/self/environ', 'utf8').split('\0') : [],
    inherited: execFileSync('/usr/bin/env', { encoding: 'utf8' }).split('\n'),
  };
  fs.writeSync(1, `FACTS ${JSON.stringify(facts, show)}\n`);
};
