// A generic app that needs the table of its release to boot, and whose worker takes jobs at once.
const http = require('node:http');
const net = require('node:net');
const { Queue, Worker } = require('bullmq');
const knex = require('knex')(require('./knexfile.js'));

const orders = () => knex(`orders_${process.env.VERSION}`);
const connection = { host: 'redis-main' };
const queue = new Queue('mails', { connection });

const worker = new Worker('mails', async ({ name, data }) => {
  if (name === 'poison') process.exit(1);
  if (name === 'invoice') return data.customer.name;
  return orders().insert({});
}, { connection, lockDuration: 2000, stalledInterval: 1000 });

// CabloyJS and Vona allow as many stalls.
const images = new Queue('images', { connection });
const converter = new Worker('images', async ({ name }) => {
  if (name === 'poison-image') process.exit(1);
}, { connection, lockDuration: 2000, stalledInterval: 4000, maxStalledCount: 1000 });

const server = http.createServer(async (request, response) => {
  const [, route, name] = request.url.split('/');
  let body = '';
  for await (const part of request) body += part;
  if (route === 'robot') console.log(body);
  if (route === 'order') await Promise.all([orders().insert({}), queue.add('order', {})]);
  if (route === 'add') await (name.endsWith('image') ? images : queue).add(name, { to: '<script>mei@example.com\u001b[2J', customer: null });
  if (!server.listening) response.shouldKeepAlive = false;
  response.end('{}');
});

orders().count().then(() => server.listen(7002));
// A generic app finishes its own requests. The `close` of HTTP would also cut idle connections, which a client may just use.
const finishRequests = () => new Promise(resolve => net.Server.prototype.close.call(server, resolve));
process.on('SIGTERM', () => Promise.all([finishRequests(), worker.close(), converter.close()]).then(() => process.exit()));
