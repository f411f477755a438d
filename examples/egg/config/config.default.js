'use strict';

exports.keys = process.env.EGG_KEYS;
// The agent has no CSRF token. The guard in app/router.js checks its signature instead.
exports.security = { csrf: { ignore: '/schedules' } };
