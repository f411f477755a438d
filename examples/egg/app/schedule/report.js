'use strict';

// With `disable`, egg no longer runs the task in each pod. `app.runSchedule` still runs it.
exports.schedule = { cron: '0 0 3 * * *', type: 'worker', disable: true };

/** @returns {Promise<void>} */
exports.task = async () => {
  console.log('the report is sent');
};
