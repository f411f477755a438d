import { BeanBase } from 'vona';
import { Schedule } from 'vona-module-a-schedule';

import { recordTick } from '../lib/record.ts';

/** The test suspends it. */
@Schedule({ repeat: { pattern: '*/2 * * * * *' } })
export class ScheduleDigest extends BeanBase {
  async execute(job) {
    await recordTick('digest', this.ctx.instanceName, job);
  }
}
