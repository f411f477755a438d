// The same world with the preload's real adapter for Vona, whose schedules have many options, and may choose a queue.
import { createRequire } from 'node:module';
import { World } from './schedule-world.mjs';

const { adapterOf } = createRequire(import.meta.url)('../../preload/vona-app.cjs');

const ROOT = 'bull_shop:queue:';

/** @type {(queue?: string) => string} Returns the name of a queue in BullMQ. */
export const bullName = (queue = 'a-schedule:schedule') => `-||${queue.replace(':', '.queue.')}`;

/** @type {(queueName: string, data: object, options: any) => object} */
const prepareJobInfo = (queueName, data, { dbInfo, jobOptions }) => ({ queueName, data, options: { dbInfo: { clientName: 'default', ...dbInfo }, jobOptions } });

/** `stored` has the options of each schedule by `<queue>/<name>`. */
export class VonaWorld extends World {
  /** @type {(name: string) => any[]} Returns the options with which each queue has this schedule. */
  versionsOf(name) {
    return [...this.stored].filter(([key]) => key.endsWith(`/${name}`)).map(([, options]) => options);
  }

  /** @type {(name: string, options: any) => void} As Vona, which looks only at the queue in these options. */
  addSchedule(name, options) {
    this.write(`${bullName(options.queue)}/${name}`, options);
  }

  /** @param {string} name */
  retire(name) {
    this.versionsOf(name).forEach(({ queue }) => this.stored.delete(`${bullName(queue)}/${name}`));
  }

  /** @type {(key: string, first: number, last: number, withScores?: string) => string[]} Each next tick is 1. */
  zrange(key, _first, _last, withScores) {
    const [queue, set] = key.slice(ROOT.length).split(':');
    const names = [...this.stored.keys()].filter(stored => stored.startsWith(`${queue}/`)).map(stored => stored.split('/')[1]);
    if (set === 'delayed') return names.map(name => `repeat:${name}:1`);
    return withScores ? names.flatMap(name => [name, '1']) : names;
  }

  /** @returns {any} The class of BullMQ. */
  queueClass() {
    const { stored, writes } = this;
    return class Queue {
      jobScheduler = { repeatStrategy() {} };
      client = {
        eval: async () => {},
        zscanStream: () => [],
        hmget: async hash => {
          const { data, opts } = this.template(hash.split(':').pop());
          return [JSON.stringify(data), JSON.stringify(opts)];
        },
      };

      constructor(name) {
        this.name = name;
      }

      template(key) {
        const { queue, repeat, dbInfo, templateOptions = {} } = stored.get(`${this.name}/${key}`);
        return { data: prepareJobInfo(queue, {}, { dbInfo, jobOptions: { repeat } }), opts: templateOptions };
      }

      toKey = type => `${ROOT}${this.name}:${type}`;
      getJobScheduler = async key => ({ template: this.template(key) });
      removeJobScheduler = async key => stored.delete(`${this.name}/${key}`);
      add = async key => writes.push(`${key} now`);
      close = async () => {};
    };
  }

  /** @param {Record<string, any>} code Options by name. */
  declare(code) {
    const Queue = this.queueClass();
    const services = {
      'a-queue.service.queue': { prepareJobInfo, getQueue: name => new Queue(bullName(name)) },
      'a-schedule.service.schedule': {
        scope: { config: { schedule: { templateOptions: {} } } },
        getScheduleKey: (_tenant, name) => name,
        addSchedule: async name => this.addSchedule(name, code[name]),
      },
      'a-instance.service.instance': { instanceStartupIsolate() {} },
    };
    const schedules = Object.entries(code).map(([name, options]) => ({ name, beanOptions: { options } }));
    const onion = {
      schedule: { getOnionsEnabledCached: () => schedules },
      startup: { getOnionsEnabledCached: () => [{ name: 'a-schedule:loadSchedules' }] },
    };
    this.registry = [...new Set([...this.registry, ...Object.values(code).map(({ queue }) => bullName(queue))])];
    return adapterOf({ meta: {}, bean: { onion, _getBean: name => services[name], executor: { newCtx: async use => use() } } }).declared();
  }
}
