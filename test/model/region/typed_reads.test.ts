/**
 * Typed reads answer as a sorted map does, over sparse rows, delete markers, TTLs, pins and scans
 * that outlive a compaction. With CELLAR_CHECKED, each of their rows is also compared with the matcher.
 */
import { expect, test } from 'vitest';
import { codecs, typedTable } from '../../../src/index.ts';
import { seeded } from '../../../src/io/index.ts';
import { TestMachine } from '../../../src/testing/test_machine.ts';
import { expectPagesIfChecked } from '../../support/page_hits.ts';
import { seeds } from '../../support/rounds.ts';

const FIELDS = {
  'f:n': codecs.int,
  'f:name': codecs.text,
  'f:names': codecs.text,
  'f:raw': codecs.bytes,
};
type Name = keyof typeof FIELDS;
const NAMES = Object.keys(FIELDS) as Name[];
const ROWS = 200;
const FAMILY_TTL_MS = 100_000;
const ROUND_MS = 30_000;
const CASES = [
  { blockCacheBytes: 1 << 24, FILE_LAYOUT: 'CELLAR', TTL: FAMILY_TTL_MS / 1000 },
  { blockCacheBytes: 1 << 24, FILE_LAYOUT: 'CELLAR', TTL: 'FOREVER' },
  { blockCacheBytes: 0, FILE_LAYOUT: 'CELLAR', TTL: 'FOREVER' },
  { blockCacheBytes: 20_000, FILE_LAYOUT: 'HBASE', TTL: FAMILY_TTL_MS / 1000 },
] as const;

interface Stored {
  readonly value: unknown;
  readonly expiresMs: number;
}

/** The newest value of each column. A value with a TTL of its own is its column's only one. */
class Model {
  readonly rows = new Map<string, Map<string, Stored>>();

  put(row: string, values: object, expiresMs: number): void {
    const cells = this.rows.get(row) ?? new Map<string, Stored>();
    for (const [name, value] of Object.entries(values)) cells.set(name, { value, expiresMs });
    this.rows.set(row, cells);
  }

  at(nowMs: number): [string, object][] {
    return [...this.rows]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([row, cells]): [string, object][] => {
        const live = [...cells].filter(([, { expiresMs }]) => expiresMs > nowMs);
        const values = Object.fromEntries(live.map(([name, { value }]) => [name, value]));
        return live.length === 0 ? [] : [[row, values]];
      });
  }
}

const pairsOf = (rows: { row: unknown; values: object }[]) => rows.map((r) => [r.row, r.values]);

async function setUp(seed: number, { blockCacheBytes, ...family }: (typeof CASES)[number]) {
  const random = seeded(seed);
  const machine = new TestMachine({ now: 1_700_000_000_000 });
  const db = await machine.open('/db', { autoCompact: false, blockCacheBytes });
  await db.admin.createTable({ name: 't', families: [{ name: 'f', BLOCKSIZE: 1024, ...family }] });
  const table = typedTable(db.table('t'), FIELDS);
  await table.saveTypes(db.admin);
  const model = new Model();
  const lifeMs = family.TTL === 'FOREVER' ? Infinity : FAMILY_TTL_MS;
  const anyRow = (): string => `row${random.int(ROWS)}`;
  const put = (row: string, values: object, ttlMs?: number): Promise<bigint> => {
    model.put(row, values, machine.clock.nowMs() + (ttlMs ?? lifeMs));
    return table.put(row, values, ttlMs === undefined ? undefined : { ttl: ttlMs });
  };
  const anyValues = (): object => ({
    'f:n': random.int(1000) - 500,
    ...(random.int(4) > 0 && { 'f:name': 'aé'[random.int(2)]!.repeat(random.int(90)) }),
    ...(random.int(8) === 0 && { 'f:names': '' }),
    ...(random.int(4) > 0 && { 'f:raw': Buffer.alloc(random.int(9), random.int(255)) }),
  });
  const write = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      const [row, kind] = [anyRow(), random.int(16)];
      const column = NAMES[random.int(NAMES.length)]!;
      if (kind > 3) await put(row, anyValues());
      else if (kind === 3) await table.raw.put(row, { 'f:undeclared': 'x' });
      else if (kind === 2) {
        model.rows.get(row)?.delete(column);
        await table.delete(row, { columns: [column] });
      } else {
        model.rows.delete(row);
        await table.delete(row);
        if (kind === 1) await put(row, anyValues(), 1.5 * ROUND_MS);
      }
    }
  };
  return { random, machine, db, table, model, anyRow, write };
}

expectPagesIfChecked();

test.each(seeds(2).flatMap((seed) => CASES.map((one) => ({ seed, one }))))(
  'seed $seed: $one',
  async ({ seed, one }) => {
    const { random, machine, db, table, model, anyRow, write } = await setUp(seed, one);
    const present = () => model.at(machine.clock.nowMs());
    await write(ROWS);
    const pins = [];
    for (let round = 0; round < 5; round++) {
      const before = present();
      pins.push({ pin: await db.snapshot(), rows: before });
      // Its pages are small, so that it goes on after the compaction.
      const outliving = table.scan({ maxResultSizeBytes: 2000 })[Symbol.asyncIterator]();
      const seen = [(await outliving.next()).value];
      await write(40);
      await db.admin.flush('t');
      if (round === 1 || round === 4) await db.admin.compact('t', { major: true });
      if (round === 2) await db.admin.split('t', 'row2');
      machine.clock.advance(ROUND_MS);
      await write(15);
      for await (const row of { [Symbol.asyncIterator]: () => outliving }) seen.push(row);
      expect(pairsOf(seen)).toEqual(before);
      const { pin, rows } = pins[random.int(pins.length)]!;
      const pinned = table.within(pin);
      expect(pairsOf(await pinned.scan().toArray())).toEqual(rows);
      const now = present();
      expect(pairsOf(await table.scan({ reversed: true }).toArray())).toEqual(now.toReversed());
      expect(await table.count()).toBe(now.length);
      for (let i = 0; i < 12; i++) {
        const [start, stop] = [anyRow(), anyRow()].sort() as [string, string];
        const valuesIn = (all: typeof now) => all.find(([row]) => row === start)?.[1] ?? null;
        // A record owns its bytes, so changing them must not reach the cache.
        (await table.get(start))?.['f:raw']?.fill(0xff);
        for (const { key, values } of await table.scan({ start, limit: 3 }).toArray())
          [key, values['f:raw']].forEach((bytes) => bytes?.fill(0xff));
        expect(await table.get(start)).toEqual(valuesIn(now));
        expect(await pinned.get(start)).toEqual(valuesIn(rows));
        // Parts have at most `batch` cells, and together those of the whole rows.
        const batch = 1 + random.int(6);
        const parts = await table.raw.scan({ start, limit: 9, batch }).toArray();
        const whole = await table.raw.scan({ start, limit: 9 }).toArray();
        expect(parts.flatMap(({ cells }) => cells)).toEqual(whole.flatMap(({ cells }) => cells));
        expect(parts.map(({ size, partial }) => [size, partial])).toEqual(
          whole.flatMap(({ size }) =>
            Array.from({ length: Math.ceil(size / batch) }, (_, at) => [
              Math.min(batch, size - at * batch),
              size > (at + 1) * batch,
            ]),
          ),
        );
        const limit = 1 + random.int(30);
        const want = now.filter(([row]) => row >= start && row < stop).slice(0, limit);
        expect(pairsOf(await table.scan({ start, stop, limit }).toArray())).toEqual(want);
      }
    }
    await db.close();
  },
);
