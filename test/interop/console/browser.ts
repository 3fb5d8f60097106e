/** One Chromium for a test file, and pages that fail their test on an error or a foreign request. */
import path from 'node:path';
import axe from 'axe-core';
import { chromium } from 'playwright-core';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';

/** Keep Chromium from calling any host on its own. */
const FLAGS = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

let browser: Browser;
beforeAll(async () => {
  browser = await chromium.launch({ executablePath: process.env['CHROMIUM']!, args: FLAGS });
});
afterAll(() => browser.close());

export async function openPage(url: string, options: BrowserContextOptions = {}) {
  const context = await browser.newContext({ viewport: { width: 1360, height: 820 }, ...options });
  const page = await context.newPage();
  page.setDefaultTimeout(20_000);
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(String(error.stack)));
  page.on('console', (message) => {
    // Violations of the Content-Security-Policy arrive here; so do refusals that tests ask for.
    const isRefusal = message.text().startsWith('Failed to load resource');
    if (message.type() === 'error' && !isRefusal) problems.push(message.text());
  });
  page.on('request', (request) => {
    if (new URL(request.url()).origin !== new URL(url).origin) problems.push(request.url());
  });
  onTestFinished(async () => {
    await context.close();
    expect(problems).toEqual([]);
  });
  await page.goto(url);
  return page;
}

/** Expects no finding of axe and no sideways scrolling of the page, and saves a picture if asked. */
export async function checkPage(page: Page, name: string) {
  const folder = process.env['SCREENSHOTS'];
  if (folder) await page.screenshot({ path: path.join(folder, `${name}.png`), caret: 'initial' });
  if (await page.evaluate('typeof axe === "undefined"')) await page.evaluate(axe.source);
  // Preloading would fetch the style sheet from a script, and only violations are wanted.
  const { violations } = await page.evaluate<axe.AxeResults>(
    'axe.run({ preload: false, resultTypes: ["violations"] })',
  );
  const findings = violations.map(
    ({ id, nodes }) => `${id}: ${nodes[0]!.html} ${nodes[0]!.failureSummary}`,
  );
  expect.soft(findings, name).toEqual([]);
  expect
    .soft(await page.evaluate('document.documentElement.scrollWidth - innerWidth'), name)
    .toBeLessThanOrEqual(0);
}

export const keys = (page: Page) =>
  expect.poll(() => page.locator('.grid tbody th').allTextContents());
export const firstRow = (page: Page) =>
  expect.poll(() => page.locator('.grid tbody tr:first-child td').allTextContents());
export const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
export const field = (page: Page, name: string) => page.getByRole('textbox', { name, exact: true });
