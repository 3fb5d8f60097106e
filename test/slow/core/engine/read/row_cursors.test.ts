/** Plain and typed reads of the newest version answer as a sorted map does, wherever a row lies. */
import { afterEach, expect, test, vi } from 'vitest';
import { openEngine } from '../../../../../src/core/engine/index.ts';
import { typedTable } from '../../../../../src/records/typed_table.ts';
import { memoryEnv, seeded } from '../../../../../src/io/index.ts';
import { codecs } from '../../../../../src/base/model/index.ts';

/** Its name would end a string literal, and then run, if it were pasted into code. */
const ODD = 'f:"+process.exit()+"\\\n';
const FIELDS = { 'f:text': codecs.text, 'f:n': codecs.int, [ODD]: codecs.long };
type Fields = Record<string, string | number | bigint>;

afterEach(() => vi.unstubAllGlobals());

test.each([
  { seed: 1, blockCacheBytes: 1 << 24, mayGenerate: true, FILE_LAYOUT: 'CELLAR' },
  { seed: 2, blockCacheBytes: 0, mayGenerate: false, FILE_LAYOUT: 'CELLAR' },
  { seed: 3, blockCacheBytes: 20_000, mayGenerate: true, FILE_LAYOUT: 'HBASE' },
])('cache of $blockCacheBytes bytes, generated code: $mayGenerate', async (given) => {
  const { seed, blockCacheBytes, mayGenerate, FILE_LAYOUT } = given;
  const random = seeded(seed);
  const db = await openEngine('/data', { env: memoryEnv(), autoCompact: false, blockCacheBytes });
  await db.admin.createTable({
    name: 't',
    families: [{ name: 'f', BLOCKSIZE: 1024, FILE_LAYOUT }],
  });
  let refusals = 0;
  const refuse = (): never => {
    refusals++;
    throw new EvalError('Code generation from strings disallowed for this context');
  };
  if (!mayGenerate) vi.stubGlobal('Function', new Proxy(Function, { construct: refuse }));
  const table = typedTable(db.table('t'), FIELDS);
  const model = new Map<string, Fields>();
  const anyRow = (): string => `row${random.int(300)}`;
  const write = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      const row = anyRow();
      if (random.int(8) === 0) {
        await table.delete(row);
        model.delete(row);
        continue;
      }
      const values: Fields = { 'f:n': random.int(1000) - 500 };
      if (random.int(4) > 0) values['f:text'] = 'aé'[random.int(2)]!.repeat(random.int(200));
      if (random.int(4) > 0) values[ODD] = BigInt(i);
      await table.put(row, values);
      model.set(row, { ...model.get(row), ...values });
    }
  };
  const sorted = (): [string, Fields][] => [...model].sort(([a], [b]) => (a < b ? -1 : 1));
  const pairs = (rows: { row: unknown; values: object }[]) => rows.map((r) => [r.row, r.values]);
  for (let round = 0; round < 4; round++) {
    await write(round === 0 ? 300 : 40);
    const [before, asOf] = [sorted(), await db.tso()];
    const outliving = table.scan()[Symbol.asyncIterator]();
    const seen = [(await outliving.next()).value];
    await write(20);
    await db.admin.flush('t');
    if (round === 1) await db.admin.compact('t', { major: true });
    if (round === 2) await db.admin.split('t', 'row2');
    await write(10);
    for (let step = await outliving.next(); step.done !== true; step = await outliving.next())
      seen.push(step.value);
    expect(pairs(seen)).toEqual(before);
    expect(pairs(await table.scan({ asOf }).toArray())).toEqual(before);
    expect(pairs(await table.scan({ reversed: true }).toArray())).toEqual(sorted().reverse());
    expect(await table.count()).toBe(model.size);
    for (let i = 0; i < 30; i++) {
      const start = anyRow();
      // A result owns its bytes, so changing them must not reach the cache.
      (await table.raw.get(start))?.value('f:n')!.fill(0xff);
      expect(await table.get(start)).toEqual(model.get(start) ?? null);
      const want = sorted().filter(([row]) => row >= start);
      expect(pairs(await table.scan({ start, limit: 5 }).toArray())).toEqual(want.slice(0, 5));
    }
  }
  expect(refusals).toBe(mayGenerate ? 0 : 1);
  await db.close();
});

test("typed reads go through the get and the scan of a program's wrapper", async () => {
  const db = await openEngine('/data', { env: memoryEnv() });
  await db.admin.createTable({ name: 't', families: ['f'] });
  const raw = { ...db.table('t') };
  const table = typedTable(raw, FIELDS);
  await table.put('r', { 'f:n': 1 });
  const spies = [vi.spyOn(raw, 'get'), vi.spyOn(raw, 'scan')];
  expect(await table.get('r')).toEqual({ 'f:n': 1 });
  expect(await table.scan().toArray()).toHaveLength(1);
  for (const spy of spies) expect(spy).toHaveBeenCalledOnce();
  await db.close();
});

test('a loop over a hundred rows gets them all, although it closes the store', async () => {
  const db = await openEngine('/data', { env: memoryEnv() });
  await db.admin.createTable({ name: 't', families: ['f'] });
  const rows = Array.from({ length: 100 }, (_, i) => `r${100 + i}`);
  await db.table('t').batch(rows.map((put) => ({ put, values: { 'f:q': put } })));
  const seen = [];
  for await (const { rowText } of db.table('t').scan()) {
    seen.push(rowText);
    await db.close();
  }
  expect(seen).toEqual(rows);
});
