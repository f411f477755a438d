import { BeanBase } from 'vona';
import { Startup } from 'vona-module-a-startup';

import { record } from '../lib/record.ts';

/** Only a startup task of the resource runs it, through the integration module. */
@Startup({ enable: false })
export class StartupSearch extends BeanBase {
  async execute() {
    await record('/search', 'end');
  }
}
