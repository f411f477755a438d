// Checks that the pages of `cabloy dev` say what is so, and that each button does what its confirmation says.
//   node requests.js STORY ADDRESS APP_PORT REDIS_PORT
/* global document */
const assert = require('node:assert');
const { execFileSync } = require('node:child_process');
const { inBrowser, read } = require('./browser.js');

const [story, address, appPort, redisPort] = process.argv.slice(2);
const base = `${new URL(address).origin}/shop`;

const redis = (...command) => execFileSync('redis-cli', ['-p', redisPort, ...command.map(String)], { encoding: 'utf8' });
const failedJobs = queue => Number(redis('ZCARD', `bull:${queue}:failed`));

/** Lets jobs of a queue fail now. `error` gets the id of each. */
function fail(queue, count, error) {
  for (let added = 0; added < count; added++) {
    const id = Number(redis('INCR', `bull:${queue}:id`));
    const now = Date.now();
    redis('HSET', `bull:${queue}:${id}`, 'name', 'send', 'data', '{}', 'failedReason', error(id), 'finishedOn', now);
    redis('ZADD', `bull:${queue}:failed`, now, id);
    redis('XADD', `bull:${queue}:events`, '*', 'event', 'failed', 'jobId', id, 'failedReason', error(id));
  }
}

/** Returns the number of ticks of a path that the app has got more than once. */
async function repeats(path) {
  const calls = await (await fetch(`http://127.0.0.1:${appPort}/calls`)).json();
  return calls.filter(([id, count]) => id.startsWith(`${path} `) && count > 1).length;
}

const stories = {
  async schedules(visit) {
    const page = await visit('/schedules/held');
    await page.click('.button:text-is("Resume")');
    assert.match(await read(page, 'resume'), /Nothing was changed[^]*`suspend: true` for held: change it there/);
    await page.click('.button:text-is("Back")');
    await page.waitForURL(`${base}/schedules/held`);

    await page.goto(`${base}/schedules/slow`);
    await page.click('text=Run now');
    assert.doesNotMatch(await read(page, 'run'), /You made such a request/);
    await page.click('button');
    await page.waitForSelector('text=Cancel the run');
    await page.goBack();
    assert.match(await read(page, 'run-again'), /You made such a request \d+ s ago/);
    await page.goForward();
    await page.click('text=Cancel the run');
    assert.match(await read(page, 'cancel'), /Runs to cancel: 1/);
    await page.click('button');
    await page.waitForSelector('h1 .state:text-is("Cancelled")');
    await read(page, 'cancelled');

    await page.goto(`${base}/schedules/six?show=failed`);
    await page.waitForSelector('#count-failed:text-is("6")');
    await page.click('#history tr:nth-child(3) a');
    await page.click('text=Repeat this tick');
    assert.match(await read(page, 'one-tick'), /Repeat this tick: six, \d{4}-[^]*Ticks to repeat: 1\n/);
    await page.click('button');
    await page.waitForSelector('#failed-ticks p:nth-of-type(2)');
    assert.strictEqual(await repeats('/six'), 1);
    await page.click('text=Repeat what failed');
    assert.match(await read(page, 'other-ticks'), /Ticks to repeat: 5\n/);
    await page.click('button');
    await page.waitForSelector('#failed-ticks h2', { state: 'detached' });
    assert.strictEqual(await repeats('/six'), 6);
  },

  async jobs(visit) {
    fail('mails', 12, () => 'Request failed with status code 503');
    fail('mails', 8, () => 'Request failed');
    fail('orders', 10, id => `order ${id}: Request failed with status code 503`);
    fail('orders', 5, id => `order ${id}: Request failed with status code 404`);
    fail('letters', 3, () => 'no ink');
    const page = await visit('/queues');
    await page.click('tr:has-text("mails") a[aria-label^="Failed jobs"]');
    await page.click('table:first-of-type a:text-is("Request failed")');
    assert.doesNotMatch(await read(page, 'cause'), /503/);
    await page.click('text=Remove these');
    assert.match(await read(page, 'remove-cause'), /Remove these: mails\n[^]*Failed jobs: 8\n/);
    await page.click('button');
    await page.waitForSelector('#receipt:has-text("Jobs removed: 8.")');
    assert.strictEqual(failedJobs('mails'), 12);

    await page.goto(`${base}/failed?name=orders`);
    await page.click('text=Remove all');
    assert.match(await read(page, 'status-codes'), /Failed jobs: 15\n10: .*503\n5: .*404\n/);

    await page.goto(`${base}/failed?name=letters`);
    fail('letters', 4, () => 'no ink');
    await page.click('text=Remove all');
    assert.match(await read(page, 'remove-all'), /Failed jobs: 7\n/);
    fail('letters', 2, () => 'no ink');
    await page.click('button');
    await page.waitForSelector('#receipt:has-text("Jobs removed: 7.")');
    assert.strictEqual(failedJobs('letters'), 2);

    await page.goto(`${base}/jobs?name=letters&job=1`);
    assert.match(await read(page, 'removed-job'), /no such job/);
    await page.click('.button:text-is("Back")');
    await page.waitForURL(`${base}/failed?name=letters`);
  },

  async overflow(visit) {
    const page = await visit('/schedules/flaky');
    await page.waitForSelector('#failed-ticks:has-text("8 ticks failed or missed earlier")');
    await page.click('text=Repeat what failed');
    assert.match(await read(page, 'overflow'), /Ticks to repeat: 32\n[^]*8 ticks failed or missed earlier/);
    await page.click('button');
    await page.waitForSelector('#failed-ticks h2');
    await page.waitForSelector('text=Repeat what failed', { state: 'detached' });
    assert.strictEqual(await repeats('/flaky'), 32);
    assert.match(await read(page, 'left-out'), /8 ticks failed or missed earlier/);

    // The advice leads to the oldest failure.
    await page.click('.choices >> text=Failed or missed');
    await page.click('#history tr:nth-child(40) a');
    await page.click('text=Run again');
    await page.click('button');
    await page.waitForSelector('#history tr:has-text("started by dev")');
    await page.click('text=Dismiss');
    assert.match(await read(page, 'dismiss'), /Ticks to dismiss: 8\n/);
    await page.click('button');
    await page.waitForSelector('#receipt:has-text("accepted")');
    await page.waitForSelector('#failed-ticks h2', { state: 'detached' });
  },

  // The test stops Redis before this story, and starts it again when it reads the line `waiting`.
  async outage(visit) {
    const first = await visit('/');
    await first.waitForSelector('#problems:has-text("schedules cannot run")');
    assert.doesNotMatch(await read(first, 'outage'), /\bOK\b|in \d+ s\b|is the app running/);
    const pages = [];
    for (const [name, path] of Object.entries({
      schedule: '/schedules/six',
      activity: '/activity?period=hour&show=failed&q=six',
      queues: '/queues',
      agents: '/pods',
      jobs: '/failed?name=orders',
    })) {
      const page = await visit(path);
      assert.match(await read(page, `outage-${name}`), /Queues[^]*127\.0\.0\.1:\d+[^]*schedules cannot run/, name);
      pages.push(page);
    }
    // A row stands for a period only if it has more than ten ticks.
    await first.waitForFunction(since => Date.now() > since + 15_000, Date.now());
    console.log('waiting');

    for (const page of pages) await page.waitForSelector('#outage .problem', { state: 'detached' });
    await pages[4].waitForSelector('text=Remove all');
    await pages[1].waitForSelector('#runs:has-text("ticks, the first at")');
    assert.match(await read(pages[1], 'activity'), /Dotted line/);
  },

  async seldom(visit) {
    const page = await visit('/');
    await page.clock.install();
    // The page of an active job has this interval in a cluster.
    await page.route(`${base}/pods`, async route => {
      if (route.request().resourceType() !== 'document') return;
      const response = await route.fetch();
      await route.fulfill({ response, body: (await response.text()).replace(/data-every="\d+"/, 'data-every="15"') });
    });
    await page.goto(`${base}/pods`);
    await page.clock.pauseAt(await page.evaluate(() => Date.now() + 17_000));
    await page.clock.runFor(1000);
    assert.strictEqual(await page.evaluate(() => document.body.className), '');
    await page.clock.runFor(10_000);
    await page.waitForSelector('body.stale');
  },
};

inBrowser(open =>
  stories[story](async (path, options) => {
    const page = await open(options);
    await page.goto(address);
    await page.goto(base + path);
    return page;
  }),
);
