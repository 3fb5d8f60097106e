/** On a declared table, the console selects, shows, writes and downloads as the commands do. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { codecs, declareTable, mapOf, open, orderedKey, withDefault } from '../../../src/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { button, checkPage, field, firstRow, keys, openPage } from './browser.ts';

const MAIN = path.join(import.meta.dirname, '../../../dist/cli/main.cjs');

async function shops() {
  const dir = mkdtempSync(path.join(tmpdir(), 'cellar-console-'));
  const store = await open(dir);
  const table = await declareTable(store, {
    name: 'shops',
    key: orderedKey('text', 'int'),
    expiry: 'record',
    fields: {
      extra: withDefault(codecs.msgpack(), { a: [1] }),
      n: codecs.int,
      never: codecs.text,
      state: withDefault(codecs.text, 'open'),
      tags: mapOf(codecs.msgpack()),
    },
    indexes: { byN: { on: ['n'] } },
  });
  await table.put(['10115', 1], { n: 1 }, { ttl: 3_600_000 });
  await table.put(['4135', 1], { n: 2, state: 'done', extra: ['x', 7], tags: { k: true } });
  await table.put(['44135', 1], { n: 3, state: 'a and b', extra: new Date(0) });
  // Another client's record has no deadline cell.
  const row = Buffer.from('4zz\0+\x80\0\0\x01', 'latin1');
  await store.table('shops').put(row, { 'd:n': codecs.int.encode(4) }, { ttl: 3_600_000 });
  const server = await startServer({ connection: store, http: { port: 0 } });
  onTestFinished(async () => {
    await server.close();
    await store.close();
    rmSync(dir, { recursive: true });
  });
  const scan = async (...flags: string[]) => {
    const words = [MAIN, 'scan', 'shops', '--typed', '--data', dir, ...flags];
    return (await promisify(execFile)(process.execPath, words)).stdout;
  };
  return { table, scan, url: `${server.addresses.http}/#/rows?table=shops` };
}

const inDialog = (page: Page, name: string) =>
  page.getByRole('dialog').getByRole('button', { name, exact: true });
const alert = (page: Page, text: string) => page.getByRole('alert').getByText(text).waitFor();

async function download(page: Page, kind: string) {
  await button(page, 'Download rows').click();
  await page.getByRole('dialog').getByLabel('File').selectOption(kind);
  const [file] = await Promise.all([
    page.waitForEvent('download'),
    inDialog(page, 'Download').click(),
  ]);
  return readFileSync(await file.path(), 'utf8');
}

test('a bare prefix is the first part, and a bare bound is refused', async () => {
  const { url } = await shops();
  const page = await openPage(`${url}&prefix=44135`);
  await keys(page).toEqual(['[44135, 1]']);
  for (const bound of ['start', 'stop']) {
    await page.goto(`${url}&${bound}=${bound}`);
    await alert(page, `'${bound}' is not a key of this table: give its parts in brackets`);
  }
});

test('the grid shows defaults, and the filter is a where that tests them', async () => {
  const { url } = await shops();
  const page = await openPage(url);
  const date = expect.stringMatching(/^\d{4}-.*Z$/);
  await firstRow(page).toEqual(['{"a":[1]}', '1', 'open', date, '']);
  await button(page, 'Build a filter').click();
  await page.getByRole('dialog').getByLabel('Column').fill('d:state');
  await page.getByLabel('Operator').selectOption('!=');
  await field(page, 'Value').fill('done');
  await checkPage(page, 'where-builder');
  await button(page, 'Use filter').click();
  await keys(page).toEqual(['[10115, 1]', '[44135, 1]', '[zz, 1]']);
  await button(page, '[10115, 1]').click();
  await page.getByRole('region', { name: 'Row' }).getByRole('cell', { name: 'open' }).waitFor();
  await checkPage(page, 'where');
  await page.goto(`${url}&columns=n, tags&filter=state != "a and b" and n > 1`);
  await keys(page).toEqual(['[4135, 1]', '[zz, 1]']);
  await firstRow(page).toEqual(['2', 'k: true']);
  await page.goto(`${url}&index=byN&reversed=true&filter=state = open`);
  await keys(page).toEqual(['[zz, 1]', '[10115, 1]']);
});

test('a download is the file of scan --typed, also without a click on Scan', async () => {
  const { url, scan } = await shops();
  const page = await openPage(url);
  await keys(page).toHaveLength(4);
  expect(await download(page, 'CSV')).toBe(await scan('--format', 'csv'));
  expect(await download(page, 'JSON lines')).toBe(await scan('--format', 'jsonl'));
  for (const [name, flag, value] of [
    ['Prefix', '--prefix', '44135'],
    ['Prefix', '--prefix', 'none'],
    ['Filter', '--where', 'state = open'],
    ['Columns', '--columns', 'state,extra'],
  ] as const) {
    await field(page, name).fill(value);
    expect(await download(page, 'CSV')).toBe(await scan('--format', 'csv', flag, value));
    await field(page, name).fill('');
  }
});

test("a put takes a field's name and type, and refuses a column that is none", async () => {
  const { url, table } = await shops();
  const page = await openPage(url);
  const put = async (row: string, column: string, value: string) => {
    await field(page, 'Row key').fill(row);
    await field(page, 'Column').fill(column);
    await field(page, 'Value').fill(value);
    await inDialog(page, 'Put').click();
  };
  await button(page, 'Put a cell').click();
  for (const column of ['d:stat', 'stat']) {
    await put('[new, 1]', column, 'x');
    await alert(page, `no field ${column}.`);
  }
  await put('[4135, 1]', 'd::expiry', '5');
  await alert(page, 'To change a deadline');
  await put('[4135, 1]', 'extra', '7');
  await page.getByRole('heading', { name: 'd:extra' }).waitFor();
  expect([(await table.get(['4135', 1]))!.extra, await table.count()]).toEqual([7, 4]);
  await button(page, 'tags:k').click();
  await page.getByRole('heading', { name: 'tags:k' }).waitFor();
  await button(page, 'Put').click();
  await expect.poll(() => field(page, 'Value').inputValue()).toBe('true');
  await checkPage(page, 'put-field');
  await put('[4135, 1]', 'tags:k', '{"b": "é"}');
  await expect.poll(async () => (await table.get(['4135', 1]))!.tags).toEqual({ k: { b: 'é' } });
  await button(page, '[44135, 1]').click();
  await button(page, 'd:extra').click();
  await page.getByRole('heading', { name: 'd:extra' }).waitFor();
  await button(page, 'Put').click();
  await inDialog(page, 'Put').click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  expect((await table.get(['44135', 1]))!.extra).toEqual(new Date(0));
});

test('a deadline is a date without buttons', async () => {
  const { url } = await shops();
  const page = await openPage(url);
  await button(page, '[10115, 1]').click();
  await button(page, 'd::expiry').click();
  await page.getByRole('heading', { name: 'd::expiry' }).waitFor();
  expect(await page.locator('td.whole').textContent()).toMatch(/^\d{4}-.*Z$/);
  expect([await button(page, 'Put').count(), await button(page, 'Delete').count()]).toEqual([0, 0]);
});
