// Starts Sentry so that each unhandled rejection ends the process. It sends nothing.
'use strict';

if (require('worker_threads').isMainThread) {
  const Sentry = require('@sentry/node');
  Sentry.init({
    dsn: 'http://key@127.0.0.1:1/1',
    tracesSampleRate: 1,
    integrations: [Sentry.onUnhandledRejectionIntegration({ mode: 'strict' })],
    transport: () => ({ send: async () => ({}), flush: async () => true }),
  });
  Sentry.getClient().on('spanEnd', span => console.log(`SPAN ${Sentry.spanToJSON(span).description || Sentry.spanToJSON(span).name}`));
  // Commands get a span only inside another one.
  process.on('SIGUSR1', () => Sentry.startSpan({ name: 'request' }, () => require('./request.js')()));
}
