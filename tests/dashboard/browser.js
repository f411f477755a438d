// Runs one story of a script in Chromium. SCREENSHOTS names a folder for a picture of each page that it reads.
/* global document, innerWidth */
const assert = require('node:assert');
const { AxeBuilder } = require('@axe-core/playwright');
const { chromium } = require('playwright-core');

/** Timeout of each step, for a busy machine. */
const TIMEOUT = 120_000;

/**
 * Checks that the present page is accessible and fits its window. Returns its text.
 * @param {import('playwright-core').Page} page
 * @param {string} name
 */
async function read(page, name) {
  await page.waitForLoadState();
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png`, fullPage: true });
  const { violations } = await new AxeBuilder({ page }).analyze();
  assert.deepStrictEqual(violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`), [], name);
  assert(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is too wide`);
  return page.innerText('main');
}

/**
 * Gives a story the function that opens a new window, at the width of a phone.
 * @param {(open: (options?: object) => Promise<import('playwright-core').Page>) => Promise<void>} story
 * @param {string[]} args Further options of Chromium.
 */
async function inBrowser(story, args = []) {
  // Chromium refuses its sandbox to root.
  const browser = await chromium.launch({ executablePath: '/usr/bin/chromium', args: ['--no-sandbox', ...args] });
  try {
    await story(async options => {
      const context = await browser.newContext({ viewport: { width: 390, height: 800 }, ...options });
      context.setDefaultTimeout(TIMEOUT);
      return context.newPage();
    });
  } finally {
    await browser.close();
  }
}

module.exports = { inBrowser, read };
