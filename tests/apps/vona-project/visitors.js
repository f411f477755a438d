// Customers of both tenants, who stay signed in and order without a break, and one who listens on a WebSocket.
// Port 8080 answers with what they have seen.
const http = require('node:http');
const { text } = require('node:stream/consumers');
const { setTimeout: sleep } = require('node:timers/promises');

const APP = process.env.APP_ADDRESS ?? 'shop-web';
const TEMPLATE_PASSWORD = '123456';
const TIMEOUT = 30000;

/** The host selects the tenant. */
const HOSTS = { default: 'localhost:8080', north: 'north.example.com' };

const seen = { purchases: [], messages: 0, sockets: 0, signOuts: 0, failures: [] };

function fail(message) {
  seen.failures.push(`${new Date().toISOString()} ${message}`);
}

/** Calls a route of the module, and returns the status and the text of its answer. */
function post({ tenant, token }, route, body) {
  const headers = { host: HOSTS[tenant], 'content-type': 'application/json' };
  if (token) headers.authorization = `Bearer ${token}`;
  const options = { method: 'POST', headers, signal: AbortSignal.timeout(TIMEOUT) };
  return new Promise((resolve, reject) => {
    const request = http.request(`http://${APP}/api/shop/order/shop/${route}`, options, response => {
      text(response).then(answer => resolve({ status: response.statusCode, answer }), reject);
    });
    request.on('error', reject).end(JSON.stringify(body));
  });
}

async function call(user, route, body) {
  const { status, answer } = await post(user, route, body);
  if (status === 401) seen.signOuts += 1;
  if (status !== 200) throw new Error(`${route} of ${user.tenant}: ${status} ${answer}`);
  return JSON.parse(answer).data;
}

async function signIn(tenant) {
  const { accessToken } = await call({ tenant }, 'signIn', { password: process.env.ADMIN_PASSWORD });
  const { status } = await post({ tenant }, 'signIn', { password: TEMPLATE_PASSWORD });
  if (status !== 401) fail(`the template's password of ${tenant} got ${status}`);
  // Otherwise an order would not prove that its sign-in still exists.
  const anonymous = await post({ tenant }, 'order', { name: 'anonymous' });
  if (anonymous.status !== 401) fail(`an order of ${tenant} without a sign-in got ${anonymous.status}`);
  return { tenant, token: accessToken };
}

async function repeat(step) {
  for (let number = 0; ; number++) {
    await step(number).catch(error => fail(error.message));
    await sleep(500);
  }
}

/** Each second job is delayed, so that some wait in Redis at any moment. */
async function order(user, number) {
  const name = `${user.tenant}-${number}`;
  await call(user, 'order', { name, delay: number % 2 ? 5000 : 0 });
  seen.purchases.push(name);
}

async function until(condition, what) {
  const deadline = Date.now() + TIMEOUT;
  while (!condition()) {
    if (Date.now() > deadline) throw new Error(`${what} did not arrive`);
    await sleep(20);
  }
}

/** Opens a WebSocket, and collects the events that Vona sends on it. */
async function listen() {
  const listener = { socket: new WebSocket(`ws://${APP}/ws/orders`), isReady: false, news: new Set() };
  listener.socket.onmessage = ({ data }) => {
    const [event, number] = JSON.parse(data.replace(/^_:/, ''));
    listener.isReady = true;
    if (event !== 'news') return;
    if (listener.news.has(number)) fail(`message ${number} arrived twice`);
    listener.news.add(number);
    seen.messages += 1;
  };
  await until(() => listener.isReady, 'the greeting of a WebSocket');
  seen.sockets += 1;
  return listener;
}

/** A pod that ends closes its sockets. On any other socket, each message must arrive, whichever pod sends it. */
function announce(user) {
  let listener;
  const isOpen = () => listener?.socket.readyState === WebSocket.OPEN;
  return repeat(async number => {
    if (!isOpen()) listener = await listen();
    await call(user, 'announce', { number });
    await until(() => listener.news.has(number) || !isOpen(), `message ${number}`);
  });
}

async function main() {
  const admin = await signIn('default');
  await call(admin, 'addTenant', { name: 'north' });
  const customers = [admin, await signIn('north')];
  for (const customer of customers) repeat(number => order(customer, number));
  announce(admin);
  http.createServer((request, response) => response.end(JSON.stringify(seen))).listen(8080);
}

main();
