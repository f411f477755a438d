// Says how to rename each private name in the preload's tables, and what the status must then say.
//   node renamings.mjs vona|cabloy4
import hooks from '../../preload/hooks.cjs';
import tables from '../../preload/private-names.cjs';

const { BULLMQ, CABLOY4, IOREDIS, VONA } = tables;

/** Regular expressions for the names that the code does not spell as the tables do. */
const SPELLINGS = {
  'options.config': String.raw`(?<=app\.)options\.config\b|\b(?<shorthand>config)(?=,\s+env: env2)`,
  'options.env': String.raw`(?<=app\.|const env = )options\.env\b|\benv(?=: env2)`,
  'util.lock': String.raw`(?<=util\.|async )lock(?=\()`,
  'a-schedule:schedule': String.raw`\bQueueSchedule\b|a-schedule:schedule\b`,
  'a-base:schedule': String.raw`(?<=queueName: ')schedule\b|\bschedule(?=:\{bean:)`,
  'lib/module/startup.js': 'lib/module/startup.js',
};

/** Vona names a bean after its class, such as `StartupLoadSchedules`. BullMQ has scripts with the names of methods. */
function patternOf(name) {
  const inClass = `(?<=Startup|CacheRedis)${RegExp.escape(name[0].toUpperCase() + name.slice(1))}`;
  return SPELLINGS[name] ?? String.raw`(?:(?<!scripts\.)\b${RegExp.escape(name)}|${inClass})\b`;
}

const rowsOf = (table, files) => Object.entries(table).map(([name, { loses }]) => (
  { name, pattern: patternOf(name), files, losses: loses.map(part => hooks.LOSSES[part]) }
));

const bullmq = rowsOf(BULLMQ, String.raw`/bullmq/.*/classes/(worker|repeat|job-scheduler)\.js`);
const ioredis = rowsOf(IOREDIS, '/ioredis/');

// The app's own modules follow the framework.
const rows = {
  vona: [...rowsOf(VONA, '/node_modules/vona|/src/module/'), ...bullmq, ...ioredis],
  cabloy4: [
    ...rowsOf(CABLOY4, '/node_modules/egg-born-|/src/module/'),
    ...bullmq.filter(({ name }) => name !== '_getNextJob'),
    ...ioredis,
  ],
};
console.log(JSON.stringify(rows[process.argv[2]]));
