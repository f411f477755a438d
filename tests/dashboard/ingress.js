// Opens the team's dashboard through a proxy that does what its Ingress says: node ingress.js STORY SETTINGS
// SETTINGS is JSON with the `ingress`, its TLS `secret`, the `backend` at which its Service answers, and the `key`.
const assert = require('node:assert');
const { once } = require('node:events');
const http = require('node:http');
const https = require('node:https');
const { inBrowser, read } = require('./browser.js');

const story = process.argv[2];
const { ingress, secret, backend, key } = JSON.parse(process.argv[3]);
const [rule] = ingress.spec.rules;
const prefix = rule.http.paths[0].path;
const root = `https://${rule.host}${prefix}`;
const DAY = 86_400;

/** Ends TLS, and passes the requests of the rule on. */
function startProxy() {
  const [cert, key] = ['tls.crt', 'tls.key'].map(name => Buffer.from(secret.data[name], 'base64'));
  const proxy = https.createServer({ cert, key }, (request, response) => {
    const { method, headers, url } = request;
    if (headers.host !== rule.host || !url.startsWith(prefix)) return response.writeHead(404).end();
    const passed = http.request(`http://${backend}${url}`, { method, headers }, answer =>
      answer.pipe(response.writeHead(answer.statusCode, answer.rawHeaders)),
    );
    request.pipe(passed.on('error', () => response.writeHead(502).end()));
  });
  return proxy.listen(0, '127.0.0.1').unref();
}

async function enter(page, text) {
  await page.fill('input[name=key]', text);
  await Promise.all([page.waitForNavigation(), page.click('button')]);
}

const stories = {
  async signIn(page) {
    await enter(page, 'another key');
    assert.strictEqual(await page.innerText('[role=alert]'), 'The key is wrong.');
    await enter(page, key);
    await page.waitForSelector('#schedules');
    const first = page.url();
    assert.match(first, new RegExp(`^${root}/[\\w-]+_shop/$`));
    // The browser would fail here if it had to send a form again.
    await page.goBack();
    await page.waitForSelector('#schedules');

    await page.click('#schedules a:text-is("refuse")');
    await page.click('#history a');
    assert.match(await read(page, 'ingress-log'), /Log\s+[^]*start of \/refuse/);
    assert.match(await page.innerText('footer'), /Asia\/Shanghai/);

    const context = page.context();
    const [cookie] = await context.cookies();
    assert.deepStrictEqual([cookie.secure, cookie.httpOnly, cookie.path], [true, true, prefix]);
    assert.strictEqual(Math.round((cookie.expires - Date.now() / 1000) / DAY), 30);

    // The last seconds of these days. A page that keeps refreshing must not prolong them.
    await page.goto(first);
    await context.addCookies([{ ...cookie, expires: Date.now() / 1000 + 12 }]);
    await page.waitForSelector('input[name=key]');
    assert.deepStrictEqual(await context.cookies(), []);
    assert.doesNotMatch(await page.innerText('body'), /refuse|wrong/);
    await enter(page, key);
    assert.strictEqual(page.url(), first);
    await page.waitForSelector('#schedules');
  },

  async withoutRedis(page) {
    await enter(page, key);
    await page.waitForSelector('#problems:has-text("schedules cannot run")');
    assert.doesNotMatch(await read(page, 'ingress-no-redis'), /\bOK\b|in \d+ (s|days)\b/);
    await page.click('#schedules a:text-is("restock")');
    assert.match(await read(page, 'ingress-no-redis-schedule'), /redis-main[^]*cannot run[^]*restock Unknown/);
  },

  async withoutPods(page) {
    await enter(page, key);
    await page.waitForSelector('#last-restock:has-text("No pod")');
    await page.click('nav >> text=Pods and Redis');
    await page.waitForSelector('#load:has-text("no pod leads, because none runs the agent")');
    assert.match(await read(page, 'ingress-no-pod'), /the workloads have no pod/);
  },
};

async function main() {
  const proxy = startProxy();
  await once(proxy, 'listening');
  const route = `--host-resolver-rules=MAP ${rule.host} 127.0.0.1:${proxy.address().port}`;
  await inBrowser(
    async open => {
      // The browser does not know the authority of the test.
      const page = await open({ ignoreHTTPSErrors: true });
      await page.goto(root);
      await stories[story](page);
    },
    [route, '--no-proxy-server'],
  );
}

main();
