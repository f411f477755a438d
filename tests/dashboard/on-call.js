// Follows an incident in Chromium, at the width of a phone. SCREENSHOTS names a folder for a picture of each page.
//   node on-call.js job ADDRESS      from the queues to a poison job, and removes it
//   node on-call.js stalls ADDRESS   from the queues to a job that keeps ending its process, and cancels it
//   node on-call.js team LINK KEY    from the link in a message to the error of a run
/* global document */
const assert = require('node:assert');
const browser = require('./browser.js');

const [story, address, key] = process.argv.slice(2);
const FAILED_JOBS = 'tr:has-text("mails") a[aria-label^="Failed jobs"]';

const read = (page, name) => browser.read(page, `${story}-${name}`);

const stories = {
  async job(open) {
    const page = await open();
    await page.goto(address);
    await page.click('nav >> text=Queues');
    await read(page, 'queues');
    await page.click(FAILED_JOBS);
    assert.match(await read(page, 'list'), /Errors of all \d+ jobs/);
    await page.click('a:has-text("Cannot read")');
    assert.match(await read(page, 'cause'), /Failed jobs: 12\s+Retry these/);
    await page.click('text=All failed jobs');
    assert.strictEqual(await page.innerText('nav [aria-current]'), 'Queues');
    await page.click('tr:has-text("poison") a');
    const text = await read(page, 'job');
    assert.match(text, /may have ended its process/);
    assert.match(text, /<script>mei@example\.com/);
    await page.click('.button.first:text("Remove")');
    await read(page, 'question');
    await page.click('button');
    await page.waitForSelector('#receipt:has-text("Jobs removed: 1.")', { timeout: 90000 });
    assert.match(await read(page, 'result'), /Failed jobs: 12/);
  },

  async stalls(open) {
    const page = await open();
    await page.goto(address);
    await page.click('nav >> text=Queues');
    await page.waitForSelector('tbody tr:first-child:has-text("has stalled")');
    await page.click('a:text-is("images")');
    assert.match(await read(page, 'queue'), /poison-image/);
    await page.click('a:has-text("has stalled")');
    assert.match(await read(page, 'job'), /keeps vanishing/);
    await page.click('.button.first:text("Cancel")');
    await read(page, 'question');
    await page.click('button');
    await page.waitForSelector('h1 .state:text-is("Failed")', { timeout: 180000 });
  },

  async team(open) {
    const stranger = await open();
    const refusal = await stranger.request.get(address);
    assert.deepStrictEqual([refusal.status(), await refusal.text()], [401, '']);

    const page = await open();
    await page.goto(address);
    await page.fill('input[name=key]', key);
    await Promise.all([page.waitForNavigation(), page.click('button')]);
    const text = await read(page, 'run');
    assert.match(text, /the printer has no ink/);
    assert.match(text, /cabloy run fails.* --namespace/);
    assert.match(text, /shows no logs/);
    for (const [name, link] of [
      ['schedule', 'h1 a'], ['schedules', 'nav >> text=Schedules'], ['migration', 'a:text-is("migrate")'],
      ['activity', 'nav a >> nth=1'], ['pods', 'nav >> text=Pods'], ['queues', 'nav >> text=Queues'],
      ['list', FAILED_JOBS], ['job', '.jobs a >> nth=0'],
    ]) {
      await page.click(link);
      assert.doesNotMatch(await read(page, name), /example\.com/);
      assert.strictEqual(await page.locator('.button, button').count(), 0, name);
      assert.strictEqual(await page.evaluate(() => document.styleSheets[0].cssRules.length > 0), true, name);
    }
    assert.strictEqual((await page.request.post(new URL('ask', page.url()).href, { form: { do: 'suspend' } })).status(), 405);
  },
};

browser.inBrowser(stories[story]);
