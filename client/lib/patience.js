// Waits for a store that is away for a moment, such as a Redis server that restarts.
'use strict';

const MAX_OUTAGE_MS = 30000;
const PAUSE_MS = 250;

/**
 * Returns a function that repeats a call of the store until it succeeds. All parts of a run share its time limit.
 * @param {Date} deadline
 * @returns {<T>(call: () => Promise<T>) => Promise<T>}
 */
function patience(deadline) {
  let giveUpAt = Infinity;
  return async call => {
    for (;;) {
      try {
        const value = await call();
        giveUpAt = Infinity;
        return value;
      } catch (error) {
        // The other half of the time is left for the answer, which names the parts.
        if (giveUpAt === Infinity)
          giveUpAt = Date.now() + Math.min(MAX_OUTAGE_MS, (deadline.getTime() - Date.now()) / 2);
        if (Date.now() + PAUSE_MS >= giveUpAt) throw error;
        await new Promise(resolve => {
          setTimeout(resolve, PAUSE_MS);
        });
      }
    }
  };
}

module.exports = { patience };
