// Does one step for many items at once.
//
// An app may have thousands of tenants, and its Redis may be 30 ms away. A loop that awaits each answer would take
// minutes, and steps without a limit would compete with the app's requests.
'use strict';

/**
 * Starts the steps in the order of the items. An error stops no other step: the first one is thrown at the end.
 * @template Item, Result
 * @param {Item[]} items
 * @param {number} limit Maximum number of unfinished steps.
 * @param {(item: Item) => Promise<Result>} step It may start much later, so it must check whether it is still wanted.
 * @returns {Promise<Result[]>} The results, in the order of the items.
 */
async function sideBySide(items, limit, step) {
  /** @type {Result[]} */
  const results = [];
  /** @type {unknown[]} */
  const errors = [];
  // All loops share this iterator, so each item goes to one of them.
  const remaining = items.entries();
  async function work() {
    for (const [index, item] of remaining) {
      try {
        results[index] = await step(item);
      } catch (error) {
        errors.push(error);
      }
    }
  }
  await Promise.all(items.slice(0, limit).map(work));
  if (errors.length > 0) throw errors[0];
  return results;
}

/**
 * Waits for a step, but no longer than `ms`. A slow one continues by itself.
 * @param {number} ms
 * @param {Promise<unknown>} step
 * @returns {Promise<boolean>} Whether it has ended.
 */
function endsWithin(ms, step) {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, ms, false).unref();
    step.finally(() => clearTimeout(timer)).then(() => resolve(true), reject);
  });
}

module.exports = { endsWithin, sideBySide };
