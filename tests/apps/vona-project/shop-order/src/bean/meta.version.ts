import { BeanBase } from 'vona';
import { Meta } from 'vona-module-a-meta';

import { record } from '../lib/record.ts';

@Meta()
export class MetaVersion extends BeanBase {
  async update({ version }) {
    if (version === 1) {
      await this.bean.model.createTable('shopOrder', table => { table.string('name'); });
    } else if (version === 2) {
      await this.bean.model.alterTable('shopOrder', table => { table.string('coupon', 50); });
    } else {
      return;
    }
    await record('/update', 'end', { key: String(version) });
  }

  async init({ version }) {
    if (version > 0) await record(`/init/${this.ctx.instanceName}`, 'end', { key: String(version) });
  }
}
