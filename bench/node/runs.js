// Counts runs, and how late they started. A GET of /runs returns the figures since the previous one.
'use strict';
const http = require('http');

let late = [];
let since = performance.now();

exports.ran = tick => late.push(Date.now() - tick);

exports.serve = (port, work) => http.createServer((request, response) => {
  if (request.url !== '/runs') return work(request, response);
  const now = performance.now();
  late.sort((a, b) => a - b);
  const at = part => late[Math.floor(late.length * part)] ?? null;
  response.end(JSON.stringify({ perSecond: late.length / (now - since) * 1e3, p50: at(0.5), p99: at(0.99) }));
  late = [];
  since = now;
}).listen(port, process.env.LISTEN ?? '127.0.0.1');
