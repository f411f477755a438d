import { BeanBase } from 'vona';
import { Schedule } from 'vona-module-a-schedule';

import { record } from '../lib/record.ts';

/** Only a schedule of the resource runs it, through the integration module. */
@Schedule({ repeat: { pattern: '0 3 * * *' }, enable: false })
export class ScheduleStock extends BeanBase {
  async execute({ agentRun }) {
    await record(`/stock/${this.ctx.instanceName}`, 'end', { key: agentRun.key });
  }
}
