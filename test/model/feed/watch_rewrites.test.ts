/**
 * A watch's copy equals its table while values expire, and flushes and compactions drop cells. The
 * copies are compared after each step, so that no later write hides a missed event.
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { codecs, open } from '../../../src/index.ts';
import { memoryEnv, seeded } from '../../../src/io/index.ts';
import { TestClock } from '../../../src/testing/index.ts';
import { seeds } from '../../support/rounds.ts';
import { copyOf, holdInstall, watchOf } from '../../support/watch.ts';

const ROWS = 30;
const MINUTE = 60_000;
const ALARM_POLL_MS = 200;
const FAMILIES = [
  {},
  { VERSIONS: '2' },
  { TTL: '300' },
  { TTL: '300', VERSIONS: '2', MIN_VERSIONS: '1' },
  { KEEP_DELETED_CELLS: 'TRUE' },
  { NEW_VERSION_BEHAVIOR: 'true' },
];
const WATCHES = [
  { has: () => true },
  { where: { q: { lt: 'b' } }, has: ({ q }) => q < 'b' },
  { where: { r: { lt: 'c' } }, has: ({ r }) => r < 'c' },
  { where: { r: { exists: false } }, has: ({ r }) => r === undefined },
];

/** Returns the kinds of write of one phase. With all at once, the store would check every row. */
function pickWrites(table, random, clock, hasCellTtls: boolean) {
  const values = () => ({ [`f:${'qqr'[random.int(3)]}`]: 'abc'[random.int(3)] + random.int(1000) });
  const put = (row) => table.put(row, values());
  const others = [
    (row) => table.put(row, values(), { ts: clock.nowMs() - random.int(4 * MINUTE) }),
    (row) => table.delete(row),
    (row) => table.delete(row, { columns: ['f:q'] }),
    (row) => table.delete(row, { versions: ['f:q'] }),
  ];
  const brief = (row) => table.put(row, values(), { ttl: 1 + random.int(MINUTE) });
  return [put, ...others.filter(() => random.int(4) === 0), ...(hasCellTtls ? [brief] : [])];
}

const cases = FAMILIES.flatMap((family) => seeds(10).map((seed) => [family, seed] as const));

test.each(cases)('a copy follows rewrites and expiries: %j, seed %i', async (attributes, seed) => {
  const index = FAMILIES.indexOf(attributes);
  const random = seeded(seed * FAMILIES.length + index);
  const hasCellTtls = (seed + index) % 2 === 0;
  const clock = new TestClock();
  const env = memoryEnv(clock);
  const after = env.timers.after.bind(env.timers);
  const faster = vi
    .spyOn(env.timers, 'after')
    .mockImplementation((ms, run) => after(ms === ALARM_POLL_MS ? 1 : ms, run));
  const db = await open('/data', { env, logSegmentBytes: 65_536, autoCompact: false });
  onTestFinished(() => db.close().then(() => faster.mockRestore()));
  // A compaction that is not major then leaves files out.
  const CONFIGURATION = { 'hbase.hstore.compaction.min': '2', 'hbase.hstore.compaction.max': '2' };
  await db.admin.createTable({
    name: 't',
    families: [{ name: 'f', CONFIGURATION, ...attributes }],
  });
  const ttl = attributes.TTL && '5m';
  const declaration = { fields: { q: codecs.text, r: codecs.text }, ttl, expiry: 'value' };
  await watchOf(db, { declaration });
  const table = db.table('t');
  const copies = WATCHES.map(({ where }) => copyOf(db, { declaration, where }));
  const compare = async () => {
    const records = (await table.scan().toArray()).map((row) => ({
      row: row.rowText,
      q: row.text('f:q') ?? undefined,
      r: row.text('f:r') ?? undefined,
    }));
    const expected = WATCHES.map(({ has }) => records.filter(has).map(({ row, q }) => [row, q]));
    const check = () => {
      for (const [i, copy] of copies.entries()) {
        expect(copy).toMatchObject({ isReady: true, error: null, strays: [], resets: 0 });
        expect(copy.records).toEqual(new Map(expected[i]));
      }
    };
    await vi.waitFor(check, { interval: 2, timeout: 10_000 });
  };
  const write = async () => {
    const writes = pickWrites(table, random, clock, hasCellTtls);
    for (let i = 0; i < 2 * ROWS; i++) {
      clock.advance(random.int(3) * 100);
      await writes[random.int(writes.length)](`r${random.int(ROWS)}`);
    }
    await compare();
  };
  const wait = () => (clock.advance(random.int(2 * MINUTE)), compare());
  const rewrites = [
    () => db.admin.flush('t'),
    () => db.admin.compact('t'),
    () => db.admin.compact('t', { major: true }),
  ];
  for (let round = 0; round < 12; round++) {
    await write();
    const kind = random.int(rewrites.length);
    if (kind > 0) await db.admin.flush('t');
    const install = await holdInstall(env, rewrites[kind]);
    if (random.int(4) > 0) await write();
    if (kind > 0 && random.int(2) === 0) await db.admin.flush('t');
    if (random.int(2) === 0) await wait();
    await install();
    await compare();
  }
  // The last values expire too.
  for (let i = 0; i < 6; i++) {
    clock.advance(MINUTE);
    await compare();
  }
});
