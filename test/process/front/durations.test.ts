/** Durations with a unit, and numbers that were meant as seconds. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { parseOptions } from '../../../src/embedded/index.ts';
import { codecs, declareTable, open, openShared } from '../../../src/index.ts';
import { IoException, memoryEnv } from '../../../src/io/index.ts';
import { scratchFolder } from '../../support/processes.ts';
import { DAY, MINUTE, Site, TO } from '../../support/scheduled.ts';
import { WAYS, reach } from '../../support/ways.ts';

const MONTH_IN_SECONDS = 30 * 86_400;
const REFUSED = { code: 'IllegalArgumentException', mistake: 'CELLAR_DURATION_IN_SECONDS' };
const EVENTS = { name: 'events', fields: { kind: codecs.text } };

/** Returns a function that counts the warnings of days in seconds so far. */
function countWarnings(): () => number {
  const spy = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => spy.mockRestore());
  return () => spy.mock.calls.filter(([text]) => `${text}`.includes('counts milliseconds')).length;
}

describe.each([...WAYS, 'native'] as const)('%s', (way) => {
  test("a write's ttl takes a unit", async () => {
    const table = (await reach(way)).table('t');
    const warnings = countWarnings();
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
    expect(warnings()).toBe(0);
  });
});

describe.each(['open', 'connect'] as const)('a declaration through %s', (way) => {
  test.each(['value', 'record'] as const)('with expiry %s keeps its records', async (expiry) => {
    const db = await reach(way);
    const warnings = countWarnings();
    const declare = (ttl: number | string) => declareTable(db, { ...EVENTS, expiry, ttl });
    await (await declare('30d')).put('e', { kind: 'order' }, { ttl: '1d' });
    const before = await db.admin.describeTable('events');
    await declare(30 * DAY);
    expect(warnings()).toBe(0);
    await expect(declare(MONTH_IN_SECONDS)).rejects.toMatchObject(REFUSED);
    await expect(declare('1.5s')).rejects.toThrow('whole seconds');
    expect(await db.admin.describeTable('events')).toEqual(before);
    await declare('2592s');
    // It shortens nothing now.
    expect(await (await declare(MONTH_IN_SECONDS)).count()).toBe(1);
    expect(warnings()).toBe(1);
  });
});

test('a table without records takes days in seconds, with a warning', async () => {
  const db = await reach('open');
  const warnings = countWarnings();
  await declareTable(db, EVENTS);
  await declareTable(db, { ...EVENTS, ttl: MONTH_IN_SECONDS });
  expect((await db.admin.describeTable('events')).families[0].attributes.TTL).toBe('2592');
  expect(warnings()).toBe(1);
});

test('days in seconds do not shorten the history', async () => {
  const env = memoryEnv();
  const warnings = countWarnings();
  const retentionAfter = async (options: object): Promise<number> => {
    await using db = await open('/data', { env, logSegmentBytes: 65_536, ...options });
    await db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
    return db.engine.settings.historyRetentionMs;
  };
  const slip = { historyRetentionMs: MONTH_IN_SECONDS };
  await expect(retentionAfter({ ...slip, strict: true })).rejects.toMatchObject(REFUSED);
  expect([await retentionAfter(slip), await retentionAfter(slip)]).toEqual([2_592_000, 2_592_000]);
  expect(warnings()).toBe(2);
  await retentionAfter({ historyRetentionMs: '2w' });
  await expect(retentionAfter(slip)).rejects.toMatchObject(REFUSED);
  expect(await retentionAfter({})).toBe(14 * DAY);
  expect(await retentionAfter(parseOptions([['history_retention_ms', '2592s']]))).toBe(2_592_000);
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
  await using db = await open(undefined, { transactions: { label_keep_max_second: '3d' } });
  expect(db.transactions.knobs.label_keep_max_second).toBe(259_200);
  await db.setKnob('label_keep_max_second', '2h');
  expect(db.transactions.knobs.label_keep_max_second).toBe(7200);
});

describe('backup.keep in seconds', () => {
  test('is refused where it would shorten what is kept', async () => {
    const warnings = countWarnings();
    const site = await Site.start({ keep: MONTH_IN_SECONDS });
    for (const keep of [MONTH_IN_SECONDS, '4w']) {
      await site.db.close();
      await site.open({ keep });
      await site.put(`${keep}`);
    }
    expect([warnings(), site.status.keepMs]).toEqual([2, 28 * DAY]);
    await site.db.close();
    await expect(site.open({ keep: MONTH_IN_SECONDS })).rejects.toMatchObject(REFUSED);
  });

  test("is refused for a caller that joins a shared folder's holder", async () => {
    countWarnings();
    const root = scratchFolder();
    const join = (keep: number | string) =>
      openShared(`${root}/store`, { backup: { to: `${root}/backups`, keep } });
    await using _ = await join('30d');
    await expect(join(MONTH_IN_SECONDS)).rejects.toMatchObject(REFUSED);
  });

  test('erases no earlier backup if the target was out of reach at the open', async () => {
    countWarnings();
    const site = await Site.start({ keep: '30d' });
    const [first] = await site.backups();
    await site.db.close();
    let isDown = true;
    site.fsOverrides = {
      list: (dir) =>
        isDown && dir === TO ? Promise.reject(new IoException('EIO', dir)) : site.fs.list(dir),
    };
    await site.open({ keep: MONTH_IN_SECONDS });
    isDown = false;
    for (let i = 0; i < 10; i++) {
      await site.put(`r${i}`);
      await site.pass(30 * MINUTE);
    }
    expect(await site.kinds()).toMatch(/f.*f/);
    expect((await site.backups())[0]!.id).toBe(first!.id);
  });
});
