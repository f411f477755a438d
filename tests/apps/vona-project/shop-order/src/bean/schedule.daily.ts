import { BeanBase } from 'vona';
import { Schedule } from 'vona-module-a-schedule';

import { recordTick } from '../lib/record.ts';

/** Without the preload, it runs whenever a pod starts. */
@Schedule({ repeat: { every: 24 * 3600 * 1000 } })
export class ScheduleDaily extends BeanBase {
  async execute(job) {
    await recordTick('daily', this.ctx.instanceName, job);
  }
}
