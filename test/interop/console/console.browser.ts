/** The web console in Chromium, used as a person would use it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { startServer } from '../../../src/server/index.ts';
import type { ApiOptions } from '../../../src/server/index.ts';
import { button, checkPage, field, firstRow, keys, openPage } from './browser.ts';

const MARKUP = '<img src=x onerror="document.title=1"><script>document.title=1</script>';

/** Serves table `shop`: rows r000 to r059 in three regions, flushed, and a prepared transaction. */
async function shop(api: ApiOptions = {}) {
  const store = await openEmbedded('/data', { env: memoryEnv() });
  const families = [{ name: 'd', VERSIONS: 5 }, 'e'];
  await store.admin.createTable({ name: 'shop', families, SPLITS: ['r010', 'r040'] });
  const table = store.table('shop');
  for (let i = 0; i < 60; i++) {
    await table.put(`r${String(i).padStart(3, '0')}`, { 'd:n': BigInt(i), 'd:name': `item ${i}` });
  }
  await store.admin.flush('shop');
  const prepare = async (label: string) => {
    const transaction = store.transaction({ label });
    await transaction.begin();
    await transaction.load([{ table: 'shop', put: label, values: { 'd:name': label } }]);
    await transaction.prepare();
    return transaction;
  };
  const transaction = await prepare('load-1');
  const server = await startServer({ connection: store, http: { port: 0, api } });
  onTestFinished(async () => {
    await server.close();
    await store.close();
  });
  return { store, table, server, prepare, transaction, url: `${server.addresses.http}/` };
}

const go = (page: Page, name: string) => page.getByRole('link', { name, exact: true }).click();

async function scan(page: Page, fields: Record<string, string>) {
  for (const name of ['Prefix', 'Start row', 'Stop row', 'Columns', 'Filter']) {
    await field(page, name).fill(fields[name] ?? '');
  }
  await button(page, 'Scan').click();
}

test("the demo's banner leads to the view of the README's picture", async () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'cellar-console-'));
  const main = path.join(import.meta.dirname, '../../../dist/cli/main.cjs');
  const child = spawn(process.execPath, [
    main,
    'serve',
    dir,
    '--demo',
    '--port',
    '0',
    '--stop-with-input',
  ]);
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.stdin.end();
    await exited;
    rmSync(dir, { recursive: true });
  });
  let url = '';
  for await (const line of createInterface({ input: child.stderr })) {
    url = /^ +console +(\S+)/.exec(line)?.[1] ?? '';
    if (url !== '') break;
  }
  const page = await openPage(url);
  await keys(page).toHaveLength(50);
  expect(await page.locator('.grid tbody th').first().textContent()).toBe('9qbs');
  await page.getByText('5 versions').waitFor();
  await page
    .getByRole('img', { name: 'Plot of the versions of event:latestMag' })
    .locator('canvas')
    .waitFor();
  await checkPage(page, 'demo');
  await button(page, 'Build a filter').click();
  await page.getByRole('dialog').getByLabel('Column').fill('mag');
  await page.getByLabel('Operator').selectOption('>=');
  await field(page, 'Value').fill('6.0');
  await button(page, 'Use filter').click();
  await keys(page).toHaveLength(5);
  await scan(page, { Columns: 'event:mag', Filter: 'mag >= 6.0' });
  await expect
    .poll(async () => (await page.locator('.grid tbody td').allTextContents()).sort())
    .toEqual(['6', '6', '6.1', '6.1', '6.4']);
  const { headers } = await fetch(url);
  expect(headers.get('content-security-policy')).toMatch(/^default-src 'none'; script-src 'self';/);
  const licences = await (await fetch(new URL('console/LICENCES.txt', url))).text();
  expect(licences).toMatch(/^preact .*MIT[^]*^uplot .*MIT/m);
});

test('rows are paged, narrowed, formatted and explained', async () => {
  const { url, table } = await shop();
  await table.put('r000', { 'e:json': '{"a":[9007199254740993]}' });
  const page = await openPage(url);
  await keys(page).toHaveLength(50);
  await button(page, 'Next').click();
  await keys(page).toHaveLength(10);
  await button(page, 'Previous').click();
  await keys(page).toHaveLength(50);
  await scan(page, { 'Start row': 'r008', 'Stop row': 'r011' });
  await keys(page).toEqual(['r008', 'r009', 'r010']);
  await scan(page, { Filter: "ValueFilter(=, 'substring:item 42')" });
  await keys(page).toEqual(['r042']);
  await page.goBack();
  await keys(page).toEqual(['r008', 'r009', 'r010']);
  expect(await field(page, 'Filter').inputValue()).toBe('');
  await firstRow(page).toEqual(['8', 'item 8']);
  await page.getByLabel('Values as').selectOption('hex');
  await firstRow(page).toEqual(['00 00 00 00 00 00 00 08', '69 74 65 6d 20 38']);
  await button(page, 'Explain').click();
  await page.getByText('2 read, 1 ruled out').first().waitFor();
  await checkPage(page, 'explain');
  await page.getByLabel('Values as').selectOption('by column');
  await scan(page, { Columns: 'e' });
  await button(page, 'r000').click();
  await page.getByRole('heading', { name: 'd:n' }).waitFor();
  await button(page, 'e:json').click();
  await expect
    .poll(() => page.locator('td.whole').allTextContents())
    .toEqual(['{\n  "a": [\n    9007199254740993\n  ]\n}']);
  await scan(page, { Filter: 'Nonsense(' });
  await page.getByRole('alert').filter({ hasText: 'Filter' }).first().waitFor();
});

test('the keyboard opens a row, and the slider reads an earlier time', async () => {
  const { url, table } = await shop();
  const before = await table.put('r001', { 'd:name': 'before' }, { ts: 2n ** 62n });
  await table.put('r001', { 'd:name': 'after' }, { ts: 2n ** 62n + 1n });
  const page = await openPage(`${url}#/rows?table=shop&start=r001&columns=d:name`);
  await firstRow(page).toEqual(['after']);
  await button(page, 'Next').focus();
  for (const key of ['Tab', 'ArrowDown', 'Enter']) await page.keyboard.press(key);
  await page.getByRole('heading', { name: 'r002' }).waitFor();
  await expect.poll(() => page.evaluate('document.activeElement.ariaLabel')).toBe('Row');
  await page.keyboard.press('Escape');
  await page.getByRole('heading', { name: 'r002' }).waitFor({ state: 'detached' });
  expect(await page.evaluate('document.activeElement.textContent')).toBe('r002');
  await field(page, 'As of').fill(String(before));
  await page.keyboard.press('Enter');
  await firstRow(page).toEqual(['before']);
  expect(await button(page, 'Put a cell').isDisabled()).toBe(true);
  await page.getByRole('slider').press('End');
  await firstRow(page).toEqual(['after']);
  await page.getByRole('slider').press('Home');
  await page.waitForURL(/as_of=\d{4}-/);
  await firstRow(page).not.toEqual(['after']);
  expect(await page.getByRole('alert').count()).toBe(0);
});

test('an administrator puts and deletes, and stored markup stays text', async () => {
  const { url, table } = await shop();
  const page = await openPage(`${url}#/rows?table=shop&stop=r`);
  await button(page, 'Put a cell').click();
  await field(page, 'Row key').fill(MARKUP);
  await field(page, 'Column').fill(`d:${MARKUP}`);
  await field(page, 'Value').fill(MARKUP);
  await page.getByLabel('Store as').selectOption('long');
  await button(page, 'Put').click();
  await page.getByRole('alert').getByText('not a number of type long').waitFor();
  await checkPage(page, 'put');
  await page.getByLabel('Store as').selectOption('text');
  await button(page, 'Put').click();
  await keys(page).toEqual([MARKUP]);
  await firstRow(page).toEqual([MARKUP]);
  await page.getByText('1 version').waitFor();
  expect([await page.title(), await page.locator('main :is(img, script)').count()]).toEqual([
    'Rows · Cellar',
    0,
  ]);
  await page.getByRole('region', { name: 'Row' }).getByRole('button', { name: 'Put' }).click();
  await field(page, 'Column').fill('e:count');
  await page.getByLabel('Store as').selectOption('long');
  await field(page, 'Value').fill('-5');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'e:count' }).waitFor();
  expect((await table.get(MARKUP))!.int64('e:count')).toBe(-5n);
  const confirm = () => page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
  await button(page, 'Delete').click();
  await confirm();
  await expect.poll(async () => (await table.get(MARKUP))!.size).toBe(1);
  await button(page, 'Delete row').click();
  await confirm();
  await page.getByText('No rows match.').waitFor();
  expect(await table.get(MARKUP)).toBeNull();
});

test('the tables page maps regions and lists files with their commits', async () => {
  const { url, store, table } = await shop();
  await table.put('r020', { 'e:late': 'x' });
  await store.admin.flush('shop');
  const page = await openPage(`${url}#/tables`);
  await page.getByText('VERSIONS = 5').waitFor();
  for (const { minTso, maxTso } of await store.files('shop')) {
    await page.getByText(`${minTso} – ${maxTso}`).waitFor();
  }
  await page.getByTitle(/^r010 to r040/).waitFor();
  await checkPage(page, 'tables');
  await page.getByTitle(/^r010 to r040/).click();
  await keys(page).toHaveLength(30);
});

test('the overview follows requests, lists slow ones and notices a stopped server', async () => {
  const { url, store, server } = await shop();
  const page = await openPage(`${url}#/overview`);
  await page.getByText('1 table, 3 regions').waitFor();
  vi.spyOn(store.admin, 'listTables').mockImplementationOnce(
    () => new Promise((resolve) => setTimeout(resolve, 150, [])),
  );
  await expect
    .poll(async () => {
      await (await fetch(`${url}api/tables?pattern=slow`)).text();
      return page.getByRole('img', { name: /^Requests.*HTTP (?!0,)/ }).count();
    })
    .toBe(1);
  await page.getByText('GET /api/tables?pattern=slow').first().waitFor();
  await checkPage(page, 'overview');
  await server.close();
  await page.getByText('Offline').waitFor();
});

test('prepared transactions are committed and rolled back', async () => {
  const { url, table, prepare, transaction } = await shop();
  const second = await prepare('load-2');
  const page = await openPage(`${url}#/transactions`);
  await page.getByText('Calibrated', { exact: true }).waitFor();
  await button(page, 'Commit load-1').waitFor();
  await checkPage(page, 'transactions');
  await button(page, 'Commit load-1').click();
  await button(page, 'Commit').click();
  await button(page, 'Commit load-1').waitFor({ state: 'detached' });
  await button(page, 'Roll back load-2').click();
  await button(page, 'Roll back').click();
  await page.getByText('There are no prepared transactions.').waitFor();
  expect([await table.exists('load-1'), (await second.status()).state]).toEqual([true, 'ABORTED']);
  await go(page, 'Committed');
  await page.getByRole('cell', { name: String((await transaction.status()).tso) }).waitFor();
});

test('a server with users asks for one, and a reader gets no controls that write', async () => {
  const users = [{ name: 'zoë', password: 'pässword' }];
  const { url } = await shop({
    auth: { users, tokens: [{ name: 'root', token: 'a+b/c=', admin: true }] },
  });
  const page = await openPage(url);
  const signIn = async (user: string, secret: string) => {
    await page.getByLabel('User').fill(user);
    await page.getByLabel('Password or token').fill(secret);
    await button(page, 'Sign in').click();
  };
  await signIn('zoë', 'wrong');
  await page.getByRole('alert').getByText('password is wrong').waitFor();
  await checkPage(page, 'sign-in');
  await signIn('zoë', 'pässword');
  await keys(page).toHaveLength(50);
  expect(await button(page, 'Put a cell').count()).toBe(0);
  await go(page, 'Tables');
  await page.getByText('The table records no types.').waitFor();
  await page.getByText('COMMIT_TSO range').waitFor();
  expect(
    await page.getByRole('button', { name: /Create a table|Set type|Flush|Compact/ }).count(),
  ).toBe(0);
  await go(page, 'Transactions');
  await page.getByText('Only administrators may see the oracle.').waitFor();
  await page.getByRole('cell', { name: 'load-1' }).waitFor();
  expect(await button(page, 'Commit load-1').count()).toBe(0);
  await button(page, 'Sign out zoë').click();
  await signIn('', 'a+b/c=');
  await button(page, 'Commit load-1').waitFor();
});

test('every page is accessible in dark colours on a narrow window', async () => {
  const { url } = await shop();
  const page = await openPage(url, { colorScheme: 'dark', viewport: { width: 360, height: 900 } });
  const background = () => page.evaluate('getComputedStyle(document.body).backgroundColor');
  for (const [name, query, text] of [
    ['rows', '?prefix=r00&row=r001', '1 version'],
    ['overview', '', 'Memstores'],
    ['tables', '', 'COMMIT_TSO range'],
    ['transactions', '', 'load-1'],
  ] as const) {
    await page.goto(`${url}#/${name}${query}`);
    await page.getByText(text).waitFor();
    await checkPage(page, `narrow-${name}`);
  }
  expect(await background()).toBe('rgb(17, 18, 23)');
  await page.getByLabel('Theme').selectOption('light');
  expect(await background()).toBe('rgb(245, 245, 247)');
});
