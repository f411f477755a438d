// Each process of each pod could ask for the lease of the comparison each minute. Most of them must not.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import test from 'node:test';

const { ScheduleReconciler } = createRequire(import.meta.url)('../../preload/schedules.cjs');

const declared = [{ name: 'shop.bill', of: () => ({ queue: { opts: { prefix: 'bull_shop:queue' } } }) }];

/** Returns how often a process asks Redis, if it compares these lists of tenants in turn. */
async function requests({ leads, holds }, comparisons) {
  const reconciler = new ScheduleReconciler({ link: { orders: { leads } } });
  let count = 0;
  reconciler.redis = {
    async eval() {
      count += 1;
      return holds ? reconciler.id : 'another process';
    },
  };
  for (const tenants of comparisons) assert.equal(await reconciler.holdsLease(declared, tenants), holds);
  return count;
}

test('a process without the lease stands by, unless its agent leads or does not say', async () => {
  const thrice = [[''], [''], ['']];
  assert.equal(await requests({ leads: false, holds: false }, thrice), 1);
  assert.equal(await requests({ leads: true, holds: false }, thrice), 3);
  assert.equal(await requests({ leads: undefined, holds: false }, thrice), 3);
  assert.equal(await requests({ leads: false, holds: true }, thrice), 3);
});

test('a new tenant ends the standby, because it has another lease', async () => {
  assert.equal(await requests({ leads: false, holds: false }, [[''], ['', 'north']]), 2);
});
