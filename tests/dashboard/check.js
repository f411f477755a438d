// Uses the dashboard of `cabloy dev` in Chromium: node check.js ADDRESS PID. It ends the process PID to see a page grow old.
const assert = require('node:assert');
const { AxeBuilder } = require('@axe-core/playwright');
const { chromium } = require('playwright-core');

const [address, pid] = process.argv.slice(2);
const base = address.replace(/\/\?key=.*/, '');
const PAGES = [
  '/shop/', '/shop/?q=none', '/shop/schedules/restock', '/shop/schedules/fails', '/shop/schedules/spare-1', '/shop/pods',
  '/shop/ask?do=run&name=restock', '/shop/ask?do=tick&name=restock', '/shop/ask?do=suspend', '/nowhere',
  '/shop/?state=attention', '/shop/schedules/fails?show=failed', '/shop/schedules/settle.1of2',
  '/shop/activity', '/shop/activity?period=hour&show=failed', '/shop/activity?q=none',
];

/** Timeout of each step, for a busy machine. */
const TIMEOUT = 120000;

/** Opens the dashboard. The page must not ask another server for anything. */
async function open(browser, options) {
  const page = await (await browser.newContext(options)).newPage();
  page.setDefaultTimeout(TIMEOUT);
  page.on('request', request => assert(request.url().startsWith(base), request.url()));
  await page.goto(address);
  return page;
}

async function isAccessible(browser) {
  const views = [['light', 1280, 'en-US'], ['dark', 1280, 'zh-CN'], ['light', 390, 'zh-CN'], ['dark', 390, 'en-US']];
  for (const [colorScheme, width, locale] of views) {
    const page = await open(browser, { colorScheme, locale, viewport: { width, height: 800 } });
    // A hidden page does not refresh. Otherwise it may change during a check.
    await page.addInitScript(() => Object.defineProperty(document, 'hidden', { value: true }));
    await page.goto(`${base}/shop/activity?q=fails`);
    for (const path of [await page.getAttribute('#runs a', 'href'), ...PAGES]) {
      await page.goto(base + path);
      const { violations } = await new AxeBuilder({ page }).analyze();
      const found = violations.map(it => `${it.id}: ${it.nodes[0].html}`);
      assert.deepStrictEqual(found, [], `${path} ${colorScheme} ${locale}`);
      const hidden = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      assert(hidden <= 0, `${path} is ${hidden} pixels wider than a window of ${width}`);
    }
    await page.context().close();
  }
}

/** Returns the schedules that the list shows. */
const listed = page => page.locator('th a[href*="/schedules/"]:visible').allTextContents();

async function worksWithoutJavaScript(browser) {
  const page = await open(browser, { javaScriptEnabled: false });
  await page.fill('input[type=search]', 'REST');
  await page.press('input[type=search]', 'Enter');
  await page.waitForURL(/q=REST/);
  assert.deepStrictEqual(await listed(page), ['restock']);
  await page.click('tr:has-text("restock") >> text=Run now');
  await page.click('button');
  await page.waitForURL(`${base}/shop/schedules/restock`);
  assert.match(await page.innerText('#receipt'), /accepted/);
  await page.context().close();
}

async function keepsWhatIsTyped(browser) {
  const page = await open(browser);
  const filter = 'input[type=search]:focus';
  await page.focus('input[type=search]');
  await page.keyboard.type('rest');
  assert.deepStrictEqual(await listed(page), ['restock']);
  const updated = await page.textContent('#updated');
  await page.waitForFunction(before => document.querySelector('#updated').textContent !== before, updated);
  assert.strictEqual(await page.inputValue(filter), 'rest');
  await page.reload();
  assert.deepStrictEqual(await listed(page), ['restock']);
  await page.context().close();
}

async function leadsFromTheTimelineToARun(browser) {
  const page = await open(browser);
  await page.goto(`${base}/shop/activity?period=hour`);
  assert.strictEqual(await page.textContent('.lane > a'), 'fails');
  await page.fill('input[type=search]', 'FAIL');
  await page.waitForFunction(() => document.querySelectorAll('.lane').length === 1);
  // The oldest runs may leave the history at any moment.
  await page.locator('.lane rect.failed').last().click();
  assert.match(await page.innerText('main'), /ServerError[^]*Attempts/);
  // It repeats what has failed, or the whole tick if the state does not list that yet.
  await page.click('a.button.first');
  assert.match(await page.innerText('h1'), /: fails/);
  await page.context().close();
}

async function keepsFocusSelectionAndScrollPosition(browser) {
  const page = await open(browser, { viewport: { width: 1280, height: 300 } });
  await page.goto(`${base}/shop/activity?q=fails`);
  const state = () => page.evaluate(() => ({
    focus: document.activeElement.getAttribute('href'),
    selection: getSelection().toString(),
    top: document.activeElement.getBoundingClientRect().top,
  }));
  await page.waitForSelector('#runs tbody tr:nth-child(12)');
  await page.evaluate(() => {
    const row = document.querySelector('#runs tbody tr:nth-child(4)');
    row.querySelector('a').focus();
    row.scrollIntoView();
    getSelection().selectAllChildren(row.querySelector('td small'));
  });
  const before = await state();
  // New runs are added above it.
  await page.waitForFunction(() => document.activeElement.closest('tr')?.sectionRowIndex !== 3);
  const after = await state();
  assert.deepStrictEqual({ ...after, top: before.top }, before);
  // Rows have fractions of a pixel, and the browser scrolls by whole ones. A row is 60 pixels high.
  assert(Math.abs(after.top - before.top) < 5, `${before.top} became ${after.top}`);
  assert(before.focus.includes('/runs/fails') && before.selection !== '', JSON.stringify(before));
  await page.context().close();
}

async function agesWhileRequestsHang(browser) {
  const page = await open(browser);
  await page.clock.install();
  await page.goto(`${base}/shop/`);
  await page.route('**/shop/', () => {});
  await page.clock.runFor(15_000);
  await page.waitForSelector('body.stale');
  const banner = await page.evaluate(() => getComputedStyle(document.querySelector('main'), '::before').content);
  assert.match(banner, /Not updated since \d\d:\d\d:\d\d/);
  await page.context().close();
}

async function showsTheRefusalOnceTheKeyHasExpired(browser) {
  const page = await open(browser);
  await page.goto(`${base}/shop/`);
  // The team's dashboard sends its form only to a request for a page.
  const refusal = page.waitForResponse(response => response.status() === 403);
  await page.context().clearCookies();
  assert.strictEqual((await refusal).request().headers().accept, 'text/html');
  await page.waitForSelector('#summary', { state: 'detached' });
  await page.context().close();
}

async function refreshes(browser) {
  const page = await open(browser);
  await page.goto(`${base}/shop/schedules/restock`);
  // While no agent leads, there is no history.
  const isOther = first => ![first, undefined].includes(document.querySelector('#history time')?.textContent);
  // A reload would lose the mark.
  await page.evaluate(() => { document.body.dataset.mark = 'same'; });
  await page.waitForFunction(isOther, await page.textContent('#history time'));
  assert.strictEqual(await page.getAttribute('body', 'data-mark'), 'same');
  process.kill(pid, 'SIGINT');
  await page.waitForSelector('body.stale');
  assert.match(await page.innerText('footer'), /^Not updated since \d\d:\d\d:\d\d/);
}

(async () => {
  // Chromium refuses its sandbox to root.
  const options = { executablePath: '/usr/bin/chromium', args: ['--no-sandbox'], timeout: TIMEOUT };
  const browser = await chromium.launch(options);
  await isAccessible(browser);
  await worksWithoutJavaScript(browser);
  await keepsWhatIsTyped(browser);
  await leadsFromTheTimelineToARun(browser);
  await keepsFocusSelectionAndScrollPosition(browser);
  await agesWhileRequestsHang(browser);
  await showsTheRefusalOnceTheKeyHasExpired(browser);
  await refreshes(browser);
  await browser.close();
})();
