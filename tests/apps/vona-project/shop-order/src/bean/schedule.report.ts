import { BeanBase } from 'vona';
import { Schedule } from 'vona-module-a-schedule';

import { recordTick } from '../lib/record.ts';

/** Each of its ticks must run once. */
@Schedule({ repeat: { pattern: '*/2 * * * * *' } })
export class ScheduleReport extends BeanBase {
  async execute(job) {
    await recordTick('report', this.ctx.instanceName, job);
  }
}
