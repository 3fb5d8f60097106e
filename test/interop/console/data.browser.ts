/** The console as a data browser: column types, editing, filters, downloads and tables. */
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { declareTable, typedTable } from '../../../src/records/index.ts';
import { codecs, readColumnTypes } from '../../../src/base/model/index.ts';
import { mapOf, orderedKey } from '../../../src/records/types/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { button, checkPage, field, firstRow, keys, openPage } from './browser.ts';

const NOTE = 'Green tea,\r\n"loose" \\x41';

/** Serves `stock`, whose columns have types, and `t`, which is empty and has none. */
async function stock() {
  const store = await openEmbedded('/data', { env: memoryEnv() });
  await store.admin.createTable({ name: 'stock', families: ['d'] });
  await store.admin.createTable({ name: 't', families: ['f'] });
  const typed = typedTable(store.table('stock'), {
    'd:note': codecs.text,
    'd:price': codecs.double,
    'd:quantity': codecs.int,
    'd:tags': codecs.json(),
  });
  await typed.saveTypes(store.admin);
  await typed.put('a', { 'd:note': NOTE, 'd:price': 2.5, 'd:quantity': 6, 'd:tags': ['hot'] });
  await typed.put('b', { 'd:note': '=1+1', 'd:price': -0.5, 'd:quantity': -3, 'd:tags': {} });
  await typed.put('c', { 'd:note': '', 'd:price': 10, 'd:quantity': 300, 'd:tags': null });
  const server = await startServer({ connection: store, http: { port: 0 } });
  onTestFinished(async () => {
    await server.close();
    await store.close();
  });
  const typesOf = async (name: string) =>
    Object.fromEntries(readColumnTypes(await store.admin.describeTable(name)));
  return { store, typed, table: store.table('t'), typesOf, url: `${server.addresses.http}/#/` };
}

const dialog = (page: Page) => page.getByRole('dialog');
const storeAs = (page: Page) => expect.poll(() => page.getByLabel('Store as').inputValue());

async function confirm(page: Page, name: string) {
  await dialog(page).getByRole('button', { name, exact: true }).click();
  await dialog(page).waitFor({ state: 'detached' });
}

async function edit(page: Page, url: string, table: string, row: string, column: string) {
  await page.goto(`${url}rows?table=${table}&row=${row}&column=${column}`);
  await page.getByRole('heading', { name: column, exact: true }).waitFor();
  await button(page, 'Put').click();
  await dialog(page).waitFor();
}

async function downloaded(page: Page, click: () => Promise<void>) {
  const [file] = await Promise.all([page.waitForEvent('download'), click()]);
  return { name: file.suggestedFilename(), bytes: readFileSync(await file.path()) };
}

async function downloadRows(page: Page, kind: string, form?: string) {
  await button(page, 'Download rows').click();
  if (form !== undefined) await dialog(page).getByLabel('Rows as').selectOption(form);
  await dialog(page).getByLabel('File').selectOption(kind);
  return (await downloaded(page, () => confirm(page, 'Download'))).bytes.toString();
}

test('each column has its format, which an administrator can save in the table', async () => {
  const { url, store, table, typesOf } = await stock();
  await store.table('stock').put('d', { 'd:quantity': '1234', 'd:price': 'free' });
  await table.put('r', { 'f:n': codecs.int.encode(6), 'f:x': codecs.double.encode(1.5) });
  const page = await openPage(`${url}rows?table=stock`);
  await firstRow(page).toEqual(['2.5', '6', 'Green tea,\\x0D\\x0A"loose" \\x5Cx41', '["hot"]']);
  const misfits = page.getByTitle(/^Not of type/);
  expect(await misfits.allTextContents()).toEqual(['free', '\\x31\\x32\\x33\\x34']);
  await page.getByLabel('Table', { exact: true }).selectOption('t');
  await page.getByLabel('Format of f:n').selectOption('int');
  await page.getByText('f:n as int').waitFor();
  await page.getByLabel('Format of f:x').selectOption('double');
  await firstRow(page).toEqual(['6', '1.5']);
  await checkPage(page, 'formats');
  expect(await typesOf('t')).toEqual({});
  await button(page, 'Save as column types').click();
  await button(page, 'Reset').waitFor({ state: 'detached' });
  expect(await typesOf('t')).toEqual({ 'f:n': 'int', 'f:x': 'double' });
  await page.reload();
  await firstRow(page).toEqual(['6', '1.5']);
});

test("the editor keeps a number's type, whether it is recorded or not", async () => {
  const { url, table, typed } = await stock();
  await table.put('r', { 'f:hits': 42n, 'f:int': codecs.int.encode(6) });
  const page = await openPage(url);
  await edit(page, url, 'stock', 'a', 'd:quantity');
  expect(await field(page, 'Value').inputValue()).toBe('6');
  await field(page, 'Value').fill('7');
  await confirm(page, 'Put');
  expect((await typed.get('a'))!['d:quantity']).toBe(7);

  await edit(page, url, 't&format=text', 'r', 'f:hits');
  expect(await field(page, 'Value').inputValue()).toBe('42');
  await field(page, 'Value').fill('43');
  await confirm(page, 'Put');
  expect((await table.increment('r', { 'f:hits': 1 })).result!.int64('f:hits')).toBe(44n);

  await button(page, 'Put a cell').click();
  await field(page, 'Row key').fill('r');
  await field(page, 'Column').fill('f:hits');
  await storeAs(page).toBe('long');
  await field(page, 'Value').fill('50');
  await confirm(page, 'Put');
  expect((await table.get('r'))!.int64('f:hits')).toBe(50n);

  await edit(page, url, 't', 'r', 'f:int');
  await field(page, 'Value').fill('7');
  await dialog(page).getByRole('button', { name: 'Put' }).click();
  await dialog(page).getByRole('alert').getByText('Choose').waitFor();
  await page.getByLabel('Store as').selectOption('int');
  await confirm(page, 'Put');
  expect(codecs.int.decode((await table.get('r'))!.value('f:int')!)).toBe(7);
});

test('text and JSON are edited in several lines, and long values as a whole', async () => {
  const { url, table, typed } = await stock();
  const long = 'x'.repeat(20_000);
  await table.put('r', { 'f:long': long, 'f:late': 'old' });
  await table.put('r', { 'f:late': 'future' }, { ts: 2n ** 50n });
  const page = await openPage(url);
  const append = async (text: string) =>
    field(page, 'Value').fill((await field(page, 'Value').inputValue()) + text);
  await edit(page, url, 'stock', 'a', 'd:note');
  await append('\nand more');
  await checkPage(page, 'edit-text');
  await confirm(page, 'Put');
  await edit(page, url, 'stock', 'a', 'd:tags');
  await append(',');
  await dialog(page).getByRole('button', { name: 'Put' }).click();
  await dialog(page).getByText('is not of type json').waitFor();
  await field(page, 'Value').fill('[\n"\\\\x41"\n]');
  await confirm(page, 'Put');
  expect(await typed.get('a')).toMatchObject({
    'd:note': `${NOTE}\nand more`,
    'd:tags': ['\\x41'],
  });
  await edit(page, url, 't', 'r', 'f:long');
  await append('y');
  await confirm(page, 'Put');
  expect((await table.get('r'))!.text('f:long')).toBe(`${long}y`);
  await edit(page, url, 't', 'r', 'f:late');
  await dialog(page).getByRole('button', { name: 'Put' }).click();
  await dialog(page).getByText('a version with a later timestamp hides it').waitFor();
});

test('no existing cell looks absent, and no two keys look alike', async () => {
  const { url, table } = await stock();
  const wide = Array.from({ length: 150 }, (_, i) => [`f:c${String(i).padStart(3, '0')}`, 'x']);
  await table.put('a', Object.fromEntries(wide.filter(([name]) => name !== 'f:c001')));
  const long = 'k'.repeat(120);
  const others = ['key', 'key ', 'key\u200b', 'kеy', `${long}1`, `${long}2`];
  for (const key of others) await table.put(key, { 'f:c001': ' ', 'f:c120': 'y' });
  const page = await openPage(`${url}rows?table=t`);
  await keys(page).toEqual([
    ...['a', 'key', 'key\\x20', 'key\\xE2\\x80\\x8B'],
    ...[`${long}1`, `${long}2`, 'k\\xD0\\xB5y'],
  ]);
  const cells = (row: number) => page.locator('.grid tbody tr').nth(row).locator('td');
  expect((await cells(0).allTextContents()).slice(0, 3)).toEqual(['', '(not read)', 'x']);
  expect(await cells(0).last().textContent()).toBe('111 more');
  expect(await cells(1).first().textContent()).toBe('\\x20');
  const isCut =
    '[...document.querySelectorAll(".grid th")].some((th) => th.scrollWidth > th.clientWidth)';
  expect(await page.evaluate(isCut)).toBe(false);
  await checkPage(page, 'keys');
  await cells(0).nth(1).click();
  await page.getByRole('table', { name: 'Versions' }).getByRole('cell', { name: 'x' }).waitFor();
  await button(page, 'key\\x20').click();
  await page.getByRole('heading', { name: 'key\\x20' }).waitFor();
  await page.goto(`${url}rows?table=stock&filter=ValueFilter(=, 'substring:t')`);
  await firstRow(page).toHaveLength(2);
  await page.goto(`${url}rows?table=stock&filter=ValueFilter(=, 'regexstring:tea|null')`);
  await firstRow(page).toEqual([expect.stringContaining('tea'), '(not read)']);
});

test('a reversed scan pages through the same range', async () => {
  const { url, table } = await stock();
  const all = Array.from({ length: 40 }, (_, i) => `r${i + 10}`);
  for (const key of [...all, 's']) await table.put(key, { 'f:q': 'x' });
  const page = await openPage(`${url}rows?table=t&prefix=r&start=r12&limit=25`);
  await keys(page).toEqual(all.slice(2, 27));
  await page.getByLabel('Reversed').click();
  await keys(page).toEqual(all.slice(15).reverse());
  await button(page, 'Next').click();
  await keys(page).toEqual(all.slice(2, 15).reverse());
  await page.getByLabel('Reversed').click();
  await keys(page).toEqual(all.slice(2, 27));
});

test('the builder compares numbers rightly, shows its filter, and warns about text', async () => {
  const { url } = await stock();
  const page = await openPage(`${url}rows?table=stock&columns=d:note`);
  const fill = async (number: number, column: string, operator: string, value: string) => {
    const row = page.getByRole('group', { name: `Condition ${number}` });
    await row.getByLabel('Column').fill(column);
    await row.getByLabel('Operator').selectOption(operator);
    await row.getByLabel('Value').fill(value);
  };
  await keys(page).toHaveLength(3);
  await button(page, 'Build a filter').click();
  await fill(1, 'd:note', '>', '9');
  await page.getByText('"10" is less than "9"').waitFor();
  await fill(1, 'd:quantity', '<', '7');
  await page.getByText('negative numbers come after').waitFor();
  const text = await page.getByLabel('Filter text').textContent();
  expect(text).toContain("('d', 'quantity', <, 'binary:\\x00\\x00\\x00\\x07', true, true)");
  await confirm(page, 'Use filter');
  await keys(page).toEqual(['a', 'b']);
  expect(await field(page, 'Filter').inputValue()).toBe(text);
  await button(page, 'Build a filter').click();
  await button(page, 'Add a condition').click();
  await fill(2, 'd:note', 'contains', 'TEA');
  await checkPage(page, 'builder');
  await confirm(page, 'Use filter');
  await keys(page).toEqual(['a']);
});

test('a result and a cell are downloaded without a change', async () => {
  const { url, table } = await stock();
  const bytes = Buffer.from(Array.from({ length: 50_000 }, (_, i) => i % 256));
  await table.put('r', { 'f:blob': bytes });
  const page = await openPage(`${url}rows?table=stock`);
  await keys(page).toHaveLength(3);
  expect(await downloadRows(page, 'CSV')).toBe(
    'row,d:note,d:price,d:quantity,d:tags\n' +
      'a,"Green tea,\r\n""loose"" \\x5Cx41",2.5,6,"[""hot""]"\nb,\\x3D1+1,-0.5,-3,{}\nc,"",10,300,null\n',
  );
  expect((await downloadRows(page, 'JSON lines')).split('\n')[1]).toBe(
    '{"row":"b","d:note":"=1+1","d:price":-0.5,"d:quantity":-3,"d:tags":"{}"}',
  );
  await page.goto(`${url}rows?table=t&row=r`);
  const cell = await downloaded(page, () => button(page, 'Download').click());
  expect([cell.name, cell.bytes.equals(bytes)]).toEqual(['t-r-f_blob.bin', true]);
});

test('a download of many pages is the table at one time, and leaves no pin', async () => {
  const { url, store, table } = await stock();
  const all = Array.from({ length: 2100 }, (_, i) => `r${i + 1000}`);
  await table.batch(all.map((key) => ({ put: key, values: { 'f:q': 'old' } })));
  await table.put('r3099', { 'f:late': 'x'.repeat(300) });
  const page = await openPage(`${url}rows?table=t&after=r2000`);
  await keys(page).toHaveLength(50);
  const overwrite = vi.fn(() => table.put('r3098', { 'f:q': 'new' }));
  await page.route(/pins\/renew/, (route) => overwrite().then(() => route.continue()));
  const lines = (await downloadRows(page, 'CSV')).trimEnd().split('\n');
  expect(lines).toEqual([
    'row,f:late,f:q',
    ...all.slice(0, -1).map((key) => `${key},,old`),
    `r3099,${'x'.repeat(300)},old`,
  ]);
  expect([overwrite.mock.calls.length, store.leasedPins.list()]).toEqual([2, []]);
});

test('a table is found, created and given types, and its Flink table is printed', async () => {
  const { url, store, typesOf } = await stock();
  const page = await openPage(`${url}tables?table=t`);
  const listed = () =>
    expect.poll(() =>
      page.getByRole('navigation', { name: 'Tables' }).getByRole('link').allTextContents(),
    );
  await field(page, 'Find a table').fill('TOC');
  await listed().toEqual(['stock']);
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'stock' }).waitFor();
  await page.getByText('Flink CREATE TABLE').click();
  await page.getByText(/`price` DOUBLE,\s+`quantity` INT/).waitFor();
  await checkPage(page, 'types');
  await button(page, 'Create a table').click();
  await field(page, 'Name').fill('stock');
  await field(page, 'Family').fill('d');
  await field(page, 'Versions').fill('3');
  await button(page, 'Add a family').click();
  await field(page, 'Family').last().fill('log');
  await field(page, 'Time to live').last().fill('7 DAYS');
  await field(page, 'Split keys').fill('g, \\x80');
  await button(page, 'Create').click();
  await dialog(page).getByRole('alert').waitFor();
  await checkPage(page, 'create');
  await field(page, 'Name').fill('orders');
  await confirm(page, 'Create');
  await listed().toEqual(['orders', 'stock', 't']);
  const { families, splits } = await store.admin.describeTable('orders');
  expect(families.map(({ attributes }) => attributes)).toEqual([
    { VERSIONS: '3' },
    { TTL: '604800' },
  ]);
  expect(splits.map((key) => [...key])).toEqual([[], [0x67], [0x80]]);
  await page.getByText('The table records no types.').waitFor();
  await field(page, 'Column or family').fill('log');
  await button(page, 'Set type').click();
  await expect.poll(() => typesOf('orders')).toEqual({ log: 'long' });
  await page.getByLabel('Type of log').selectOption('none');
  await button(page, 'Save').click();
  await page.getByText('The table records no types.').waitFor();
  await store.admin.modifyFamily('orders', { name: 'd', METADATA: { delimiter: 'a\0b' } });
  await page.reload();
  await page.getByText('delimiter = a\\x00b').waitFor();
});

test('the first table of an empty store is created in the console', async () => {
  const server = await startServer({ http: { port: 0 } });
  onTestFinished(() => server.close());
  const page = await openPage(`${server.addresses.http}/#/tables`);
  await button(page, 'Create a table').click();
  await field(page, 'Name').fill('first');
  await field(page, 'Family').fill('f');
  await confirm(page, 'Create');
  await page.getByRole('heading', { name: 'first' }).waitFor();
});

test.for([
  ['dark', 1360],
  ['dark', 360],
  ['light', 360],
] as const)(
  'the new views are accessible in %s colours at %i pixels',
  async ([colorScheme, width]) => {
    const { url } = await stock();
    const viewport = { width, height: 900 };
    const page = await openPage(`${url}rows?table=stock&as.d:price=hex`, { colorScheme, viewport });
    const check = (name: string) => checkPage(page, `${colorScheme}-${width}-${name}`);
    await keys(page).toHaveLength(3);
    await check('rows');
    await button(page, 'Build a filter').click();
    await dialog(page).getByLabel('Column').fill('d:price');
    await check('builder');
    await confirm(page, 'Cancel');
    await button(page, 'Download rows').click();
    await check('download');
    await confirm(page, 'Cancel');
    await edit(page, url, 'stock', 'a', 'd:note');
    await check('edit');
    await confirm(page, 'Cancel');
    await check('panel');
    await page.goto(`${url}tables?table=stock`);
    await page.getByText('Flink CREATE TABLE').click();
    await page.getByText('NOT ENFORCED').scrollIntoViewIfNeeded();
    await check('types');
  },
);

test('keys of several parts and dates are shown, and taken in prefixes, bounds and puts', async () => {
  const { url, store } = await stock();
  const fields = { euros: codecs.long, expires: codecs.date };
  const budgets = await declareTable(store, {
    name: 'budgets',
    key: orderedKey('text', 'int'),
    fields,
  });
  await budgets.put(['web', 1], { euros: 500n, expires: new Date('2030-12-31') });
  await budgets.put(['web, two', 2], { euros: 1n });
  const page = await openPage(`${url}rows?table=budgets&prefix=web`);
  await keys(page).toEqual(['[web, 1]']);
  await firstRow(page).toEqual(['500', '2030-12-31T00:00:00.000Z']);
  expect(await downloadRows(page, 'CSV', 'Cells')).toBe(
    'row,d:euros,d:expires\n4web\\x00+\\x80\\x00\\x00\\x01,500,2030-12-31T00:00:00.000Z\n',
  );
  expect(await downloadRows(page, 'CSV', 'Records')).toBe(
    '_row,euros,expires\n"[web, 1]",500,2030-12-31T00:00:00.000Z\n',
  );
  const scan = async (prefix: string) => {
    await field(page, 'Prefix').fill(prefix);
    await button(page, 'Scan').click();
  };
  await scan('[web, x]');
  await page.getByText('does not fit the key [text, int]').waitFor();
  await scan('\\x34we');
  await keys(page).toEqual(['[web, 1]', '["web, two", 2]']);
  await page.goto(`${url}rows?table=budgets&start=[web]&reversed=true`);
  await keys(page).toEqual(['["web, two", 2]', '[web, 1]']);
  await button(page, 'Put a cell').click();
  await field(page, 'Row key').fill('ops');
  await field(page, 'Column').fill('d:expires');
  await page.getByText('declares this field as date').waitFor();
  await field(page, 'Value').fill('1969-07-20');
  await button(page, 'Put').click();
  await page.getByText('give its parts in brackets').waitFor();
  await field(page, 'Row key').fill('[ops, -7]');
  await confirm(page, 'Put');
  expect(await budgets.get(['ops', -7])).toEqual({ expires: new Date('1969-07-20') });
  await page.getByRole('heading', { name: '[ops, -7]' }).waitFor();
  await checkPage(page, 'typed');
  await button(page, 'Delete row').click();
  await confirm(page, 'Delete');
  expect(await budgets.count()).toBe(2);
});

test('a map is one column of the grid', async () => {
  const { url, store } = await stock();
  const fields = { owner: codecs.text, metrics: mapOf(codecs.double) };
  const devices = await declareTable(store, { name: 'devices', fields });
  await devices.put('fridge', { owner: 'ada', metrics: { volts: 230, watts: -1.5 } });
  const page = await openPage(`${url}rows?table=devices`);
  await firstRow(page).toEqual(['ada', 'volts: 230, watts: -1.5']);
});

test("a table's indexes are listed, order its rows, and refuse a duplicate", async () => {
  const { url, store } = await stock();
  const tools = await declareTable(store, {
    name: 'tools',
    fields: { serial: codecs.text, owner: codecs.text, year: codecs.int },
    indexes: {
      bySerial: { on: ['serial'], unique: true },
      byOwner: { on: ['owner', 'year desc'] },
    },
  });
  await tools.put('axe', { serial: 'S-3', owner: 'bo', year: 2020 });
  await tools.put('drill', { serial: 'S-2', owner: 'ada', year: 2021 });
  await tools.put('saw', { serial: 'S-1', owner: 'ada', year: 2024 });
  const page = await openPage(`${url}tables?table=tools`);
  await page.getByText('owner, year desc').scrollIntoViewIfNeeded();
  expect(await page.getByText('CELLAR_INDEX').count()).toBe(0);
  await checkPage(page, 'indexes');
  await page.getByRole('link', { name: 'byOwner' }).click();
  await keys(page).toEqual(['saw', 'drill', 'axe']);
  await field(page, 'Prefix').fill('[ada]');
  await button(page, 'Scan').click();
  await keys(page).toEqual(['saw', 'drill']);
  await checkPage(page, 'index-rows');
  expect(await downloadRows(page, 'CSV')).toMatch(/\nsaw,.*\ndrill,.*\n$/);
  await page.getByLabel('Order').selectOption('bySerial');
  await keys(page).toEqual(['saw', 'drill', 'axe']);
  await edit(page, url, 'tools', 'axe', 'd:serial');
  await keys(page).toEqual(['axe', 'drill', 'saw']);
  await field(page, 'Value').fill('S-1');
  await dialog(page).getByRole('button', { name: 'Put', exact: true }).click();
  await page.getByText("has the same values as record 'saw'").waitFor();
  await checkPage(page, 'index-duplicate');
  await field(page, 'Value').fill('S-0');
  await confirm(page, 'Put');
  expect((await tools.index('bySerial').get(['S-0']))?.row).toBe('axe');
});
