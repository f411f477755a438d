// Starts OpenTelemetry's instrumentation of ioredis, and prints each span.
'use strict';

if (require('worker_threads').isMainThread) {
  const { IORedisInstrumentation } = require('@opentelemetry/instrumentation-ioredis');
  const { NodeTracerProvider } = require('@opentelemetry/sdk-trace-node');
  const printer = { onStart() {}, onEnd: span => console.log(`SPAN ${span.name}`), async forceFlush() {}, async shutdown() {} };
  const provider = new NodeTracerProvider({ spanProcessors: [printer] });
  provider.register();
  new IORedisInstrumentation().setTracerProvider(provider);
  // The instrumentation sees only what `require` loads.
  require('module').createRequire(`${process.cwd()}/`)('ioredis');
  process.on('SIGUSR1', () => provider.getTracer('shop').startActiveSpan('request', require('./request.js')));
}
