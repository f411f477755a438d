// An app whose schedules fail as `requests.js` needs it: node flaky-app.js PORT. `/calls` has the number of calls.
const http = require('node:http');

/** @type {Map<string, number>} Number of calls for each path and key. */
const calls = new Map();
/** @type {Record<string, number>} */
const ticks = { '/flaky': 0, '/six': 0 };

http
  .createServer((request, response) => {
    const path = request.url ?? '';
    if (path === '/calls') return response.end(JSON.stringify([...calls]));
    if (path === '/slow') return;
    const id = `${path} ${request.headers['idempotency-key']}`;
    calls.set(id, (calls.get(id) ?? 0) + 1);
    const number = path in ticks && calls.get(id) === 1 ? ++ticks[path] : Infinity;
    const fails = path === '/fails' || (path === '/six' ? number <= 6 : number <= 80 && number % 2 === 1);
    response.writeHead(fails ? 500 : 200).end();
  })
  .listen(Number(process.argv[2]), '127.0.0.1');
