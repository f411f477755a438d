// A request of a Vona app that catches an error of Redis.
'use strict';

module.exports = async () => {
  const cache = globalThis.__app__.bean.redis.get('cache');
  await cache.set('word', 'text');
  await cache.incr('word').catch(error => console.log(`CAUGHT ${error.message}`));
  await cache.ping();
  console.log('ANSWERED');
};
