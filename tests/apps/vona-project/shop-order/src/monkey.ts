import { BeanSimple } from 'vona';

import { record } from './lib/record.ts';

export class Monkey extends BeanSimple {
  /** Joins Vona's own election, and records when this process begins and ceases to lead. */
  async appStarted() {
    let isLeader = false;
    const obtain = async () => {
      isLeader = true;
      await record('/election', 'start');
    };
    // Vona also calls it in a process that has never led.
    const release = async () => {
      if (isLeader) await record('/election', 'end');
    };
    this.app.scope('shop-order').election.obtain('cashier', obtain, release);
  }
}
