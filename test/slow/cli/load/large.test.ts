/** Loads of large files and of large values. */
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { EmbeddedTable, StagedRows } from '../../../../src/core/engine/index.ts';
import { codecs, declareTable, required } from '../../../../src/index.ts';
import { words } from '../../../support/cli.ts';
import { ToolCli } from '../../../support/tool_cli.ts';

const { text } = codecs;
const lines = (count, lineOf) => Array.from({ length: count }, (_, i) => `${lineOf(i)}\n`).join('');
const LARGE = `id,v\n${lines(5000, (i) => `k${i},value number ${i}`)}`;

async function prepared(content, declaration = {}) {
  const cli = new ToolCli();
  await cli.withStore((db) => declareTable(db, { name: 't', fields: { v: text }, ...declaration }));
  await cli.writeFile('f.csv', content);
  const load = async (flags = '', options = {}) => ({
    ...(await cli.run(words(`load t f.csv ${flags}`), options)),
    count: parseInt((await cli.run(words('count t'))).stdout),
  });
  return { cli, load };
}

test.each([
  ['', [5, 5, 2]],
  ['--batch 1000', [12]],
])('lines of a megabyte with the flags %j make batches of %j', async (flags, sizes) => {
  const { cli, load } = await prepared(`id,v\n${lines(12, (i) => `k${i},${'x'.repeat(1e6)}`)}`);
  await cli.run(words('put t old d:v x'));
  const batch = vi.spyOn(EmbeddedTable.prototype, 'tryBatch');
  onTestFinished(() => batch.mockRestore());
  expect(await load(flags)).toMatchObject({ status: 0, count: 13 });
  expect(batch.mock.calls.map(([all]) => all.length)).toEqual(sizes);
});

test.each(['--ts-column at', '--strict --header --columns HBASE_ROW_KEY,HBASE_TS_KEY,d:v'])(
  'a future timestamp of an indexed column refuses the whole file: %s',
  async (flags) => {
    const content = `id,at,v\n${lines(2500, (i) => `k${i},${i === 1700 ? 2300 : 2001}-01-01,x`)}`;
    const ran = await (await prepared(content, { indexes: { byV: { on: ['v'] } } })).load(flags);
    expect(ran).toMatchObject({ status: 1, count: 0 });
    expect(ran.stderr).toMatch(/nothing was loaded[^]*f.csv:1702: .* ahead of the clock/);
    // The column is neither indexed nor declared.
    const beside = { fields: { w: text }, indexes: { byW: { on: ['w'] } } };
    expect(await (await prepared(content, beside)).load(flags)).toMatchObject({
      status: 0,
      count: 2500,
    });
  },
);

test('a line whose deadline has passed holds no unique value', async () => {
  const declaration = { expiry: 'record', indexes: { byV: { on: ['v'], unique: true } } };
  const { load } = await prepared('id,v,:expiry\na,x,2001-01-01\nb,x,never\n', declaration);
  expect(await load('--typed')).toMatchObject({ status: 0, count: 1 });
});

test('Ctrl-C cancels a direct load, which can then be repeated', async () => {
  const { cli, load } = await prepared(LARGE);
  const ran = await load('', { onInterrupt: (handler) => handler() });
  expect(ran).toMatchObject({ status: 130, count: 0 });
  expect(ran.stdout).toContain('Interrupted: t has 0 lines');
  expect(await load()).toMatchObject({ status: 0, count: 5000 });
  expect(await cli.hasDirectFiles()).toBe(true);
});

test('a direct load shows its progress', async () => {
  const { cli, load } = await prepared(LARGE);
  const { clock } = cli.env;
  let [passedMs, stepMs] = [0, 0];
  cli.env = {
    ...cli.env,
    clock: {
      nowMs: () => clock.nowMs(),
      monotonicMs: () => clock.monotonicMs() + (passedMs += stepMs),
    },
  };
  const { stderr } = await load('', { onInterrupt: () => (stepMs = 5000) });
  stepMs = 0;
  expect(stderr).toMatch(/loading: \d+%, 4000 lines, 0 bad/);
  expect(await cli.hasDirectFiles()).toBe(true);
});

test.each(['', 'CHANGE_BEFORE=true'])(
  'a small load gives the change events of batches: %j',
  async (attribute) => {
    const eventsOf = async (flags) => {
      const indexes = { byV: { on: ['v'], unique: true } };
      const { cli, load } = await prepared('id,v\nb,x\na,y\nc,z\n', { indexes });
      if (attribute !== '') expect((await cli.run(words(`alter t ${attribute}`))).stderr).toBe('');
      await load(flags);
      const { stdout } = await cli.run(words('changes --table t --format debezium'));
      const events = stdout
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line));
      return events.filter(({ op }) => op).map(({ op, before, after }) => ({ op, before, after }));
    };
    const events = await eventsOf('');
    expect(events).toHaveLength(3);
    expect(events).toEqual(await eventsOf('--batch 1000'));
  },
);

test('a file that is cut off loads nothing', async () => {
  const ran = await (await prepared(gzipSync(LARGE).subarray(0, -9))).load();
  expect(ran).toMatchObject({ status: 1, count: 0 });
  expect(ran.stderr).toContain('not a complete gzip file');
});

test('a pipe that is streamed is read only once', async () => {
  const { cli } = await prepared('');
  const ran = await cli.run(words('load t - --columns HBASE_ROW_KEY,d:v'), {
    stdin: 'a\t1\nb\t2\n',
  });
  expect(ran.stdout).toContain('Loaded 2 lines');
});

test('a field cannot be required again after a direct load has left it out', async () => {
  const strict = { name: 't', fields: { v: text, w: required(text) } };
  const { cli, load } = await prepared(LARGE, strict);
  await cli.withStore((db) => declareTable(db, { name: 't', fields: { v: text, w: text } }));
  expect(await load()).toMatchObject({ status: 0, count: 5000 });
  expect(await cli.hasDirectFiles()).toBe(true);
  await expect(cli.withStore((db) => declareTable(db, strict))).rejects.toThrow(/\bw\b/);
});

test('Ctrl-C is not lost while a direct load gives way to batches', async () => {
  const { load } = await prepared(`${LARGE}k4999,again\n`);
  let interrupt;
  const discard = vi.spyOn(StagedRows.prototype, 'discard');
  onTestFinished(() => discard.mockRestore());
  discard.mockImplementationOnce(async () => interrupt());
  const ran = await load('--duplicates', { onInterrupt: (handler) => (interrupt = handler) });
  expect(ran).toMatchObject({ status: 130, count: 0 });
});
