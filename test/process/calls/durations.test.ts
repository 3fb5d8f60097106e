/** Durations with a unit. */
import { describe, expect, test } from 'vitest';
import { open } from '../../../src/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { DAY, MINUTE } from '../../support/scheduled.ts';
import { WAYS, reach } from '../../support/ways.ts';

const MONTH_IN_SECONDS = 30 * 86_400;

describe.each([...WAYS, 'native'] as const)('%s', (way) => {
  test("a write's ttl takes a unit", async () => {
    const table = (await reach(way)).table('t');
    const ts = Date.now() - 90 * MINUTE;
    await table.put('gone', { 'f:q': 'v' }, { ts, ttl: '1h' });
    await table.put('seconds', { 'f:q': 'v' }, { ts, ttl: MONTH_IN_SECONDS });
    await table.batch([{ put: 'kept', values: { 'f:q': 'v' }, options: { ts, ttl: '2h' } }]);
    await table.put('cell', [{ family: 'f', qualifier: 'q', value: 'v', ts, ttl: '1w' }]);
    await table.increment('count', { 'f:n': 1 }, { ttl: '1d' });
    for (const ttl of ['30', '0d', '1 month'])
      await expect(table.put('bad', { 'f:q': 'v' }, { ttl })).rejects.toThrow('such as 30d');
    const rows = await table.scan().toArray();
    expect(rows.map(({ row }) => Buffer.from(row).toString())).toEqual(['cell', 'count', 'kept']);
  });
});

test.each([
  ['2w', 14 * DAY],
  [MONTH_IN_SECONDS, 2_592_000],
])('historyRetentionMs %j is %i ms', async (historyRetentionMs, ms) => {
  await using db = await open('/data', { env: memoryEnv(), strict: true, historyRetentionMs });
  expect(db.engine.settings.historyRetentionMs).toBe(ms);
});

test("the feed's retention takes a unit", async () => {
  await using db = await open('/data', { env: memoryEnv(), oracle: { binlog_ttl_seconds: '1w' } });
  const seconds = (): unknown =>
    db.knobs().find(({ name }) => name === 'binlog_ttl_seconds')?.value;
  expect(seconds()).toBe(604_800);
  await db.setKnob('binlog_ttl_seconds', '2h');
  expect(seconds()).toBe(7200);
});

test('the retention of labels takes a unit', async () => {
  await using db = await open(undefined, {
    inMemory: true,
    transactions: { label_keep_max_second: '3d' },
  });
  expect(db.transactions.knobs.label_keep_max_second).toBe(259_200);
  await db.setKnob('label_keep_max_second', '2h');
  expect(db.transactions.knobs.label_keep_max_second).toBe(7200);
});
