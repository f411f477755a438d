// Prints what commands through ioredis take, in microseconds. The preload recognizes a Vona app by this file name.
//   node --require PRELOAD bootstrap.js
//   node bootstrap.js REDIS-PORT
'use strict';
const { Redis } = require('ioredis');

const COMMANDS = 20000;
const AT_ONCE = 50;
const PIPELINE = 100;

/** @returns {import('ioredis').RedisOptions} */
function options() {
  const [port] = process.argv.slice(2);
  if (port) return { host: '127.0.0.1', port: Number(port) };
  return JSON.parse(process.env.CABLOY_APP_CONFIG || '').redis.clients.cache;
}

/**
 * @param {Redis} client
 * @returns {Promise<number>} Median time of a GET.
 */
async function latency(client) {
  await client.set('row', 'x'.repeat(100));
  const times = new Float64Array(COMMANDS);
  for (let index = 0; index < COMMANDS; index++) {
    const start = performance.now();
    await client.get('row');
    times[index] = (performance.now() - start) * 1000;
  }
  return times.sort()[COMMANDS / 2];
}

/**
 * @param {() => Promise<unknown>} load Sends `COMMANDS` commands.
 * @returns {Promise<number>} CPU time for each, after a round that lets V8 compile the code.
 */
async function cpuOf(load) {
  const rounds = 5;
  await load();
  const before = process.cpuUsage();
  for (let round = 0; round < rounds; round++) await load();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / rounds / COMMANDS;
}

async function main() {
  const client = new Redis({ ...options(), keyPrefix: 'cache_shop:' });
  /** @type {(index: number) => ['set', string, string] | ['get', string]} */
  const command = index => (index % 2 === 0 ? ['set', `key ${index}`, 'value'] : ['get', 'row']);
  const singly = () => {
    let left = COMMANDS;
    return Promise.all(
      Array.from({ length: AT_ONCE }, async () => {
        while (left > 0) {
          const [name, key, value] = command(left--);
          await (name === 'set' ? client.set(key, value) : client.get(key));
        }
      }),
    );
  };
  const inPipelines = async () => {
    for (let first = 0; first < COMMANDS; first += PIPELINE) {
      await client.pipeline(Array.from({ length: PIPELINE }, (_, index) => command(first + index))).exec();
    }
  };
  console.log(JSON.stringify([await latency(client), await cpuOf(singly), await cpuOf(inPipelines)]));
  await client.quit();
}

main();
