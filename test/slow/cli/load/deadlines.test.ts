/** The deadlines of records in the files of `scan`, and in `load`. */
import { expect, test } from 'vitest';
import { codecs, declareTable, mapOf, open, required } from '../../../../src/index.ts';
import { CliHarness, words } from '../../../support/cli.ts';

const { int, text } = codecs;
// A deadline must not be confused with fields of such names.
const fields = { user: required(text), expiry: text, _expiry: text, cart: mapOf(int) };
const RECORD = { user: 'ada', expiry: 'x', _expiry: 'y', cart: { tea: 2 } };
const MINUTE = 60_000;

/** Returns a store with the table `source`, which has four records, and the empty table `t`. */
async function store(target = { expiry: 'record', ttl: '600m' }) {
  const cli = new CliHarness(open);
  const { clock } = cli.env;
  const monotonicMs = () => clock.monotonicMs() + passedMs;
  let passedMs = 0;
  cli.env = { ...cli.env, clock: { nowMs: () => clock.nowMs() + passedMs, monotonicMs } };
  const pass = (ms) => (passedMs += ms);
  const declared = {};
  const on = async (name, more, work) => {
    await using db = await open('store', { env: cli.env, logSegmentBytes: 65_536 });
    declared[name] = { ...declared[name], ...more };
    return await work(await declareTable(db, { name, fields, ...declared[name] }));
  };
  await on('t', target, () => {});
  await on('source', { expiry: 'value' }, (table) =>
    table.put('older', RECORD, { ttl: 20 * MINUTE }),
  );
  await on('source', { expiry: 'record' }, async (table) => {
    await table.put('short', RECORD, { ttl: MINUTE });
    await table.put('long', RECORD, { ttl: 30 * MINUTE });
    await table.put('eternal', RECORD);
  });
  const read = (name) =>
    on(name, {}, async (table) => {
      const found = {};
      for await (const { row, values } of table.scan())
        found[row] = [values, await table.deadline(row)];
      return found;
    });
  const dump = async (flags) => (await cli.run(words(`scan source ${flags}`))).stdout;
  let files = 0;
  const load = async (content, flags = '--typed') => {
    await cli.writeFile(`/in${++files}`, content);
    return cli.run(words(`load t /in${files} ${flags}`));
  };
  return { cli, pass, on, read, dump, load };
}

test.each([
  '--typed --format csv',
  '--typed --format jsonl',
  '--format csv',
  '--format jsonl',
  '--json',
])(
  'a load of scan %s keeps the deadlines, and leaves out what has expired since',
  async (format) => {
    const { pass, on, read, dump, load } = await store();
    // Only --typed knows the deadline of a record from before the option.
    if (!format.includes('--typed')) await on('source', {}, (table) => table.delete('older'));
    const file = await dump(format);
    pass(2 * MINUTE);
    expect(await load(file)).toMatchObject({
      status: 0,
      stderr: expect.stringContaining('has passed'),
    });
    const copy = await read('t');
    expect(copy).toEqual(await read('source'));
    expect(copy).toMatchObject({ long: [RECORD, expect.any(Number)], eternal: [RECORD, Infinity] });
    expect(await on('t', {}, (table) => table.raw.get('short'))).toBe(null);
    pass(30 * MINUTE);
    expect(Object.keys(await read('t'))).toEqual(['eternal']);
  },
);

test("a line without a deadline gets the table's ttl, and one that has expired changes nothing", async () => {
  const { cli, read, load } = await store();
  await load('{"_row":"a","user":"ada"}\n');
  await load('_row,user,:expiry\nb,bo,\na,eve,2001-01-01T00:00:00Z\n');
  const deadline = expect.closeTo(cli.env.clock.nowMs() + 600 * MINUTE, -4);
  expect(await read('t')).toEqual({
    a: [{ user: 'ada', cart: {} }, deadline],
    b: [{ user: 'bo', cart: {} }, deadline],
  });
});

test('a deadline is kept without --typed, and a wrong one is refused', async () => {
  const { read, load } = await store();
  await load('_row,user,:expiry\na,ada,2999-01-01T00:00:00Z\n', '--family d');
  for (const wrong of ['soon', '\\x01'])
    expect((await load(`_row,user,:expiry\nb,bo,${wrong}\n`)).stderr).toContain(
      ':2: column :expiry',
    );
  expect(await read('t')).toEqual({ a: [{ user: 'ada', cart: {} }, Date.UTC(2999, 0)] });
});

test('a table without the option refuses deadlines, and takes records that have none', async () => {
  const { on, dump, load } = await store({});
  const refused = await load(await dump('--typed --format csv'));
  expect(refused).toMatchObject({ status: 1, stderr: expect.stringContaining("expiry: 'record'") });
  expect(await on('t', {}, (table) => table.count())).toBe(0);
  const taken = await load(await dump('--typed --format csv --prefix eternal'));
  expect(taken).toMatchObject({ status: 0, stderr: '' });
  expect(await on('t', {}, (table) => table.get('eternal'))).toEqual(RECORD);
});

test('a deadline that the table cannot keep refuses the whole file', async () => {
  const { on, read, dump, load } = await store({ ttl: '10m', expiry: 'value' });
  await on('t', { expiry: 'record', ttl: '10m' }, () => {});
  const [header, ...lines] = (await dump('--format csv --typed')).trimEnd().split('\n');
  const ran = await load([header, ...lines.reverse()].join('\n'), '--typed --batch 1');
  expect(ran).toMatchObject({ status: 1, stderr: expect.stringContaining('Cannot give a record') });
  expect(await read('t')).toEqual({});
});

test('a spreadsheet may move the deadline before the key, and change its case', async () => {
  const { read, load } = await store();
  await load(':EXPIRY,USER,_ROW\n2999-01-01T00:00:00Z,ada,a\n');
  expect(await read('t')).toEqual({ a: [{ user: 'ada', cart: {} }, Date.UTC(2999, 0)] });
});
