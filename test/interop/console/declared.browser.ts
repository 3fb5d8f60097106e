/** The console on a declared table, and on a server that stops or stalls. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { codecs, declareTable, open, orderedKey, required } from '../../../src/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { button, checkPage, field, firstRow, keys, openPage } from './browser.ts';

const ORDER = { customer: 'ada', qty: 2, price: 1.5 };

const declare = (store) =>
  declareTable(store, {
    name: 'orders',
    key: orderedKey('text', 'int'),
    fields: { customer: required(codecs.text), qty: required(codecs.int), price: codecs.double },
    indexes: { byCustomer: { on: ['customer'] } },
  });

async function shop(count = 3) {
  const store = await open();
  const orders = await declare(store);
  for (let i = 1; i <= count; i++) await orders.put(['acme', i], ORDER);
  let server = await startServer({ connection: store, http: { port: 0 } });
  onTestFinished(() => server.close().then(() => store.close()));
  const url = server.addresses.http!;
  const start = async () => {
    server = await startServer({ connection: store, http: { port: Number(new URL(url).port) } });
  };
  return { store, orders, url, start, stop: () => server.close() };
}

const dialog = (page: Page) => page.getByRole('dialog');
const inDialog = (page: Page, name: string) =>
  dialog(page).getByRole('button', { name, exact: true });
const focused = (page: Page) =>
  expect.poll(() =>
    page.evaluate('document.activeElement.ariaLabel ?? document.activeElement.textContent'),
  );

async function expectRefusal(page: Page, action: string, message: string) {
  await inDialog(page, action).click();
  await dialog(page).getByRole('alert').getByText(message).waitFor();
}

async function openCell(page: Page, column: string, row = '[acme, 1]') {
  await button(page, row).click();
  await button(page, column).click();
  await page.getByRole('heading', { name: column, exact: true }).waitFor();
}

test('no edit breaks a record', async () => {
  const { url, orders } = await shop();
  const page = await openPage(`${url}/#/rows?table=orders&format=hex`);
  for (const [column, value, message] of [
    ['d:price', '\\x12', 'cannot decode'],
    ['d:price', 'cheap', 'not a number of type double'],
    ['d:qty', 'many', 'not a number of type int'],
    ['d:customer', 'a\\xFFb', 'cannot decode'],
  ] as const) {
    await openCell(page, column);
    await button(page, 'Put').click();
    await field(page, 'Value').fill(value);
    expect(await page.getByLabel('Store as').count()).toBe(0);
    await expectRefusal(page, 'Put', message);
    await inDialog(page, 'Cancel').click();
  }
  await button(page, 'Delete').click();
  await expectRefusal(page, 'Delete', 'it is a required field');
  await inDialog(page, 'Cancel').click();
  await button(page, 'Put a cell').click();
  await field(page, 'Row key').fill('[acme, 9]');
  await field(page, 'Column').fill('d:qty');
  await field(page, 'Value').fill('1');
  await expectRefusal(page, 'Put', 'required field d:customer');
  expect([await orders.raw.count(), await orders.get(['acme', 1])]).toEqual([3, ORDER]);
});

test("a cell that another client has broken is repaired in its field's type", async () => {
  const { url, orders } = await shop();
  await orders.raw.put((await orders.raw.scan().toArray())[0]!.row, { 'd:price': 'cheap' });
  const page = await openPage(`${url}/#/rows?table=orders`);
  await openCell(page, 'd:price');
  await button(page, 'Put').click();
  await field(page, 'Value').fill('4');
  await inDialog(page, 'Put').click();
  await dialog(page).waitFor({ state: 'detached' });
  expect(await orders.get(['acme', 1])).toEqual({ ...ORDER, price: 4 });
});

test("a declared field's type stays, and a narrow window shows the schema", async () => {
  const { url, store } = await shop();
  const before = (await store.admin.describeTable('orders')).attributes;
  const page = await openPage(`${url}/#/tables`, { viewport: { width: 375, height: 900 } });
  await page.getByText('double (declared)').waitFor();
  expect(await page.getByLabel('Type of d:price').count()).toBe(0);
  const name = page.getByRole('term').filter({ hasText: /^SPLIT_POLICY$/ });
  expect((await name.boundingBox())!.width).toBeGreaterThan(80);
  await checkPage(page, 'narrow-declared');
  await field(page, 'Column or family').fill('d:price');
  await button(page, 'Set type').click();
  await page.getByRole('alert').getByText('declares d:price as double').waitFor();
  expect((await store.admin.describeTable('orders')).attributes).toEqual(before);
});

test('a typed time applies to Scan and to Download, which writes records', async () => {
  const { url, orders } = await shop(1);
  const before = String(await orders.put(['acme', 1], ORDER));
  await orders.update(['acme', 1], { qty: 7 });
  const page = await openPage(`${url}/#/rows?table=orders`);
  await firstRow(page).toEqual(['ada', '1.5', '7']);
  await field(page, 'As of').fill(before);
  await button(page, 'Scan').click();
  await firstRow(page).toEqual(['ada', '1.5', '2']);
  await button(page, 'Now').click();
  await firstRow(page).toEqual(['ada', '1.5', '7']);
  await field(page, 'As of').fill(before);
  await button(page, 'Download rows').click();
  const [file] = await Promise.all([
    page.waitForEvent('download'),
    inDialog(page, 'Download').click(),
  ]);
  expect(readFileSync(await file.path(), 'utf8')).toBe(
    '_row,customer,price,qty\n"[acme, 1]",ada,1.5,2\n',
  );
});

test.for(['', '&reversed=true', '&index=byCustomer'])(
  'Previous works after a reload%s',
  async (order) => {
    const { url } = await shop(11);
    const page = await openPage(`${url}/#/rows?table=orders&limit=2${order}`);
    const pages = [1, 3, 5, 7].map((at) =>
      [at, at + 1].map((i) => `[acme, ${order.includes('reversed') ? 12 - i : i}]`),
    );
    for (const want of pages.slice(0, -1)) {
      await keys(page).toEqual(want);
      await button(page, 'Next').click();
    }
    for (const want of pages.slice(1).reverse()) {
      await page.reload();
      await keys(page).toEqual(want);
      await button(page, 'Previous').click();
    }
    await keys(page).toEqual(pages[0]);
    expect(await button(page, 'Previous').isDisabled()).toBe(true);
  },
);

test('a delete keeps the focus in the row or in the grid', async () => {
  const { url } = await shop();
  const page = await openPage(`${url}/#/rows?table=orders`);
  const remove = async (name: string) => {
    await button(page, name).press('Enter');
    await inDialog(page, 'Delete').press('Enter');
    await dialog(page).waitFor({ state: 'detached' });
  };
  await openCell(page, 'd:price', '[acme, 2]');
  await remove('Delete');
  await page.getByText('The row has no such cell.').waitFor();
  await focused(page).toBe('Row');
  await remove('Delete row');
  await keys(page).toEqual(['[acme, 1]', '[acme, 3]']);
  await focused(page).toBe('[acme, 3]');
  await page.keyboard.press('Enter');
  await remove('Delete row');
  await keys(page).toEqual(['[acme, 1]']);
  await focused(page).toBe('[acme, 1]');
  await page.keyboard.press('Enter');
  await remove('Delete row');
  await page.getByText('No rows match.').waitFor();
  await focused(page).toBe('Results');
});

test('a wrong filter or table name gets a remedy', async () => {
  const { url, store } = await shop();
  await store.admin.createTable({ name: 'plain', families: ['d'] });
  const page = await openPage(`${url}/#/rows?table=orders&filter=prise > 5`);
  await page.getByRole('alert').getByText('did you mean price?').waitFor();
  await page.goto(`${url}/#/rows?table=plain&filter=mag > 5`);
  await page.getByRole('alert').getByText('use Build a filter').waitFor();
  await page.getByRole('link', { name: 'Tables' }).click();
  await button(page, 'Create a table').click();
  await field(page, 'Name').fill('my table');
  await field(page, 'Family').fill('d');
  await expectRefusal(page, 'Create', 'Use letters, digits and _');
});

test('the Commit dialog names the tables, and publishes no delete', async () => {
  const { url, store } = await shop();
  for (const name of ['a', 'b']) await store.admin.createTable({ name, families: ['d'] });
  const transaction = store.transaction({ label: 'move' });
  await transaction.begin();
  await transaction.load([
    { table: 'a', delete: 'r' },
    { table: 'b', put: 'r', values: { 'd:q': 'v' } },
  ]);
  await transaction.prepare();
  const page = await openPage(`${url}/#/transactions`);
  await button(page, 'Commit move').click();
  await dialog(page).getByText('applies the puts and deletes of 2 rows in tables a, b,').waitFor();
});

test('a page that was opened during an outage loads after it', async () => {
  const { url, start, stop } = await shop();
  const page = await openPage(`${url}/#/overview`);
  for (const [click, shown] of [
    [page.getByRole('link', { name: 'Tables' }), 'Column types'],
    [page.getByRole('link', { name: 'Rows', exact: true }), '[acme, 3]'],
    [button(page, 'Scan'), '[acme, 3]'],
  ] as const) {
    await page.getByText('Healthy').waitFor();
    await stop();
    await page.getByText('Offline').waitFor();
    await click.click();
    await expect.poll(() => page.getByRole('alert').count()).toBe(2);
    await start();
    await page.getByText(shown, { exact: true }).waitFor();
    await expect.poll(() => page.getByRole('alert').count()).toBe(0);
  }
});

test('a suspended server is Offline, and gets no edit that was cancelled', async () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'cellar-console-'));
  const store = await open(dir);
  await (await declare(store)).put(['acme', 1], ORDER);
  await store.close();
  const main = path.join(import.meta.dirname, '../../../dist/cli/main.cjs');
  const child = spawn(process.execPath, [main, 'serve', dir, '--port', '0', '--stop-with-input']);
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGCONT');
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
  const posts: string[] = [];
  page.on('request', (one) => one.method() === 'POST' && posts.push(one.url()));
  await openCell(page, 'd:qty');
  await button(page, 'Put').click();
  await field(page, 'Value').fill('9');
  child.kill('SIGSTOP');
  await inDialog(page, 'Put').click();
  await dialog(page).getByText('Waiting for the server').waitFor();
  await page.getByText('Offline').waitFor({ timeout: 10_000 });
  await inDialog(page, 'Cancel').click();
  await button(page, 'Delete row').click();
  await expectRefusal(page, 'Delete', 'does not respond');
  await inDialog(page, 'Delete').click();
  await page.keyboard.press('Escape');
  await page.getByRole('link', { name: 'Overview' }).click();
  child.kill('SIGCONT');
  await page.getByText('Healthy').waitFor();
  expect(page.url()).toContain('#/overview');
  await page.getByRole('link', { name: 'Rows', exact: true }).click();
  await firstRow(page).toEqual(['ada', '1.5', '2']);
  expect(posts).toEqual([]);
});

test('a cancellation that comes too late says so', async () => {
  const { url } = await shop();
  const page = await openPage(`${url}/#/rows?table=orders`);
  await page.route('**/delete', () => undefined);
  await button(page, '[acme, 1]').click();
  await button(page, 'Delete row').click();
  await Promise.all([page.waitForRequest('**/delete'), inDialog(page, 'Delete').click()]);
  await expectRefusal(page, 'Cancel', 'may still take effect');
  await inDialog(page, 'Cancel').click();
  await dialog(page).waitFor({ state: 'detached' });
});
