/** The console in an operator's hands: the keyboard, signing in, lists that follow, and upkeep. */
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { readColumnTypes, saveColumnTypes } from '../../../src/base/model/index.ts';
import { open } from '../../../src/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { button, checkPage, field, keys, openPage } from './browser.ts';

async function served(password?: string) {
  const store = await open();
  await store.admin.createTable({ name: 'orders', families: ['d'] });
  await store.table('orders').put('r', { 'd:a': 'x' });
  const start = (port: number, secret?: string) => {
    const users = secret === undefined ? [] : [{ name: 'ada', password: secret, admin: true }];
    return startServer({ connection: store, http: { port, api: { auth: { users } } } });
  };
  let server = await start(0, password);
  onTestFinished(() => server.close().then(() => store.close()));
  const url = server.addresses.http!;
  const restart = async (secret?: string) => {
    server = await start(Number(new URL(url).port), secret);
  };
  const prepare = async (label: string) => {
    const transaction = store.transaction({ label });
    await transaction.begin();
    await transaction.load([{ table: 'orders', put: label, values: { 'd:a': 'x' } }]);
    await transaction.prepare();
    return transaction;
  };
  return { store, url: `${url}/#/`, prepare, restart, stop: () => server.close() };
}

const focused = (page: Page) =>
  expect.poll(() =>
    page.evaluate('document.activeElement.ariaLabel ?? document.activeElement.tagName'),
  );

test("the arrow keys change a column's type only when that is confirmed", async () => {
  const { url, store } = await served();
  const types = async () => [...readColumnTypes(await store.admin.describeTable('orders'))];
  const before = [
    ['d:a', 'long'],
    ['d:b', 'long'],
  ] as const;
  await saveColumnTypes(store.admin, 'orders', new Map(before));
  const page = await openPage(`${url}tables`);
  await page.getByLabel('Type of d:a').focus();
  for (const key of ['ArrowDown', 'End', 'ArrowDown']) await page.keyboard.press(key);
  await checkPage(page, 'type-choice');
  expect(await types()).toEqual(before);
  for (const key of ['Tab', 'Enter']) await page.keyboard.press(key);
  await page.getByLabel('Type of d:a').waitFor({ state: 'detached' });
  expect([await types(), await page.getByLabel('Type of d:b').inputValue()]).toEqual([
    [before[1]],
    'long',
  ]);
  await focused(page).toBe('INPUT');
});

test('a refused user keeps the form, also while the server is away', async () => {
  const { url, restart, stop } = await served('first');
  const page = await openPage(`${url}overview`);
  await page.getByLabel('User').fill('ada');
  await page.getByLabel('Password or token').fill('first');
  await page.keyboard.press('Enter');
  await page.getByText('accepts writes').waitFor();
  await focused(page).toBe('MAIN');
  await stop();
  await restart('second');
  await button(page, 'Sign in').waitFor();
  await stop();
  for (let polls = 0; polls < 2; polls++) await page.waitForEvent('requestfailed');
  expect(await page.getByRole('heading').allTextContents()).toEqual(['Sign in']);
});

test('an outage is a gap in the charts, and the store accepts no writes meanwhile', async () => {
  const { url, restart, stop } = await served();
  const page = await openPage(`${url}overview`);
  await page.getByText('accepts writes').waitFor();
  for (let polls = 0; polls < 3; polls++) await page.waitForResponse('**/status');
  await stop();
  for (let polls = 0; polls < 5; polls++) await page.waitForEvent('requestfailed');
  expect(await page.getByText('accepts writes').count()).toBe(0);
  await restart();
  // Holds the page at the first sample after the outage.
  await page.waitForResponse('**/status');
  await page.route('**/status', () => undefined);
  await page.getByText('accepts writes').waitFor();
  const legend = page.getByRole('img', { name: /^Requests/ }).locator('.u-value');
  await expect.poll(async () => (await legend.allTextContents()).slice(1)).toEqual(['–', '–', '–']);
});

test('an administrator flushes and compacts a table', async () => {
  const { url, store } = await served();
  const page = await openPage(`${url}tables`);
  await button(page, 'Flush').click();
  await page.getByText('1 file', { exact: true }).waitFor();
  await store.table('orders').put('s', { 'd:a': 'y' });
  await button(page, 'Flush').click();
  await page.getByText('2 files', { exact: true }).waitFor();
  await button(page, 'Compact').click();
  await page.getByText('The major compaction has finished.').waitFor();
  await checkPage(page, 'compacted');
  expect(await store.regions('orders')).toMatchObject([{ storeFiles: 1, memstoreCells: 0 }]);
  expect(await page.getByText('hbase:storefiles').count()).toBe(0);
});

test('the list of tables follows, and a dropped table loses its pages', async () => {
  const { url, store } = await served();
  const [tables, rows] = [
    await openPage(`${url}tables?table=orders`),
    await openPage(`${url}rows?table=orders`),
  ];
  await tables.getByText('Column types').waitFor();
  await keys(rows).toEqual(['r']);
  await store.admin.disableTable('orders');
  await store.admin.dropTable('orders');
  await store.admin.createTable({ name: 'other', families: ['d'] });
  await tables.getByRole('link', { name: 'other' }).waitFor();
  await tables.getByText('Column types').waitFor({ state: 'detached' });
  await rows.getByRole('alert').getByText('orders').waitFor();
  await keys(rows).toEqual([]);
});

test('committed transactions follow, newest first, and no page is empty', async () => {
  const { url, prepare } = await served();
  for (let i = 1; i <= 100; i++) await (await prepare(`t${i}`)).commit();
  const page = await openPage(`${url}transactions?state=COMMITTED`);
  const labels = () => expect.poll(() => page.locator('td.mono.label').allTextContents());
  const from = (newest: number) => Array.from({ length: 100 }, (_, i) => `t${newest - i}`);
  await labels().toEqual(from(100));
  expect(await page.getByText('Next page').count()).toBe(0);
  await (await prepare('t101')).commit();
  await labels().toEqual(from(101));
  await page.getByText('Next page').click();
  await labels().toEqual(['t1']);
});

test('a full last page of filtered rows has no Next', async () => {
  const { url, store } = await served();
  for (const row of ['a', 'b', 'c', 'd']) await store.table('orders').put(row, { 'd:a': 'y' });
  const page = await openPage(`${url}rows?limit=2&filter=ValueFilter(=, 'binary:y')`);
  await keys(page).toEqual(['a', 'b']);
  await button(page, 'Next').click();
  await keys(page).toEqual(['c', 'd']);
  expect(await button(page, 'Next').isDisabled()).toBe(true);
});

test('a long label leaves the buttons in sight, and a decision keeps the focus', async () => {
  const { url, prepare } = await served();
  const label = 'W'.repeat(128);
  await prepare(label);
  const page = await openPage(`${url}transactions`);
  const { x, width } = (await button(page, `Roll back ${label}`).boundingBox())!;
  expect(x + width).toBeLessThan(page.viewportSize()!.width);
  await checkPage(page, 'long-label');
  await button(page, `Commit ${label}`).press('Enter');
  await button(page, 'Commit').press('Enter');
  await page.getByText('There are no prepared transactions.').waitFor();
  await focused(page).toBe('Prepared');
});

test('a delete says that a cell of the future stays', async () => {
  const { url, store } = await served();
  await store.table('orders').put('r', { 'd:a': 'later' }, { ts: 2n ** 50n });
  const page = await openPage(`${url}rows?row=r`);
  for (const [name, what] of [
    ['Delete', 'column'],
    ['Delete row', 'row'],
  ] as const) {
    await button(page, name).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
    await page.getByRole('alert').getByText(`The ${what} stays`).waitFor();
    await button(page, 'Cancel').click();
  }
  await keys(page).toEqual(['r']);
});

test('a search opens the table of exactly that name, and a family needs a name', async () => {
  const { url, store } = await served();
  await store.admin.createTable({ name: 'Orders', families: ['d'] });
  const page = await openPage(`${url}tables`);
  await field(page, 'Find a table').fill('orders');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'orders', exact: true }).waitFor();
  await button(page, 'Create a table').click();
  await field(page, 'Name').fill('new');
  await field(page, 'Family').fill('d');
  await button(page, 'Add a family').click();
  await field(page, 'Versions').last().fill('3');
  await button(page, 'Create').click();
  await page.getByRole('alert').getByText('Give each family a name').waitFor();
  expect(await store.admin.tableExists('new')).toBe(false);
});
