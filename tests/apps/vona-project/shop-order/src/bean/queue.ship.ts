import { setTimeout as sleep } from 'node:timers/promises';
import { BeanQueueBase, Queue } from 'vona-module-a-queue';

import { fileVersion, record } from '../lib/record.ts';

@Queue({ concurrency: true, options: { worker: { concurrency: 10 } } })
export class QueueShip extends BeanQueueBase {
  /** Takes so long that a pod has a job whenever it is told to stop. It fails if the column of its release is missing. */
  async execute({ name }) {
    await record('/ship', 'start', { key: name });
    await sleep(2000);
    await this.bean.model.builder('shopOrder').insert(fileVersion > 1 ? { name, coupon: 'spring' } : { name });
    await record('/ship', 'end', { key: name });
  }
}
