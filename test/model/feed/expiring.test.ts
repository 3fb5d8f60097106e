/**
 * Concurrent writes of records with `expiry: 'record'` each have a commit, in the feed and in the
 * history. The model is a map that takes the writes in the order of their calls.
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import { codecs, connect, declareTable, required, startServer } from '../../../src/index.ts';
import { seeded } from '../../../src/io/index.ts';
import type { SeededRandom } from '../../../src/io/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { seeds } from '../../support/rounds.ts';

const fields = { user: required(codecs.text), role: codecs.text, hits: codecs.long };
const [SHORT_MS, LONG_MS] = [10_000, 600_000];
const ROWS = ['a', 'b'];

type Values = { user: string; role?: string; hits?: bigint };
type Model = Map<string, { values: Values; isShort: boolean }>;

/** Returns a write, with the record after it: null if deleted, and undefined if it is refused. */
function nextWrite(random: SeededRandom, model: Model, row: string, text: string) {
  const old = model.get(row);
  const isShort = random.chance(0.3);
  const options = { ttl: isShort ? SHORT_MS : LONG_MS };
  const changed = (values: object) => old && { ...old, values: { ...old.values, ...values } };
  const user = { user: text };
  const hit = [
    { increment: row, amounts: { hits: 1 } },
    changed({ hits: (old?.values.hits ?? 0n) + 1n }),
  ];
  const [operation, after] = [
    hit,
    hit,
    [{ update: row, values: { role: text } }, changed({ role: text })],
    [{ update: row, values: user }, changed(user)],
    [
      { put: row, values: user, options },
      { values: { ...old?.values, ...user }, isShort },
    ],
    [
      { replace: row, values: user, options },
      { values: user, isShort },
    ],
    [{ delete: row }, null],
  ][random.int(random.chance(0.5) ? 7 : 5)];
  if (after === null) model.delete(row);
  else if (after !== undefined) model.set(row, after);
  return { row, operation, record: after && after.values };
}

/** Resolves to the outcome. A lone `increment` returns no TSO, so it goes as a batch of one. */
function call(table, operation) {
  const { values, options, ...rest } = operation;
  const [[method, row]] = Object.entries(rest);
  if (method === 'increment')
    return table.batch([operation], { throwOnError: false }).then(([outcome]) => outcome);
  return table[method](row, values, options).then(
    (tso) => ({ ok: true, tso }),
    (error) => ({ ok: false, error }),
  );
}

/** Returns the record that a commit's cells put, or null if they only delete. */
function recordOf(cells): Values | null {
  const puts = cells
    .filter(({ type, family }) => type === 'Put' && family === 'd')
    .map(({ qualifier, value }) => [Buffer.from(qualifier).toString(), value])
    .filter(([name]) => name in fields)
    .map(([name, value]) => [name, (name === 'hits' ? codecs.long : codecs.text).decode(value)]);
  return puts.length === 0 ? null : Object.fromEntries(puts);
}

describe.each(['open', 'connect'])('on %s', (way) => {
  test.each(seeds(10))('each concurrent write has its own commit: seed %i', async (seed) => {
    const closing = (resource) => (onTestFinished(() => resource.close()), resource);
    const [random, machine] = [seeded(seed), new TestMachine()];
    const store = closing(await machine.open());
    const server = way === 'open' ? null : closing(await startServer({ connection: store }));
    const db = server ? closing(await connect(`hbase+rpc://${server.addresses.rpc}`)) : store;
    const indexes = seed % 2 === 1 ? { byUser: { on: ['user'], unique: true } } : {};
    const declaration = { name: 't', fields, expiry: 'record', ttl: `${LONG_MS}ms`, indexes };
    const table = await declareTable(db, declaration);
    const model: Model = new Map();
    for (let round = 0; round < 6; round++) {
      const writes = Array.from({ length: 2 + random.int(70) }, (_, i) =>
        nextWrite(random, model, ROWS[Number(random.chance(0.2))]!, `${round}-${i}`),
      );
      const from = await table.put('start', { user: 'start' });
      const outcomes = await (round % 2 === 0
        ? Promise.all(writes.map(({ operation }) => call(table, operation)))
        : table.batch(
            writes.map(({ operation }) => operation),
            { throwOnError: false },
          ));
      expect(outcomes.map(({ ok }) => ok)).toEqual(writes.map((one) => one.record !== undefined));

      const done = writes.map((one, i) => ({ ...one, ...outcomes[i] })).filter(({ ok }) => ok);
      const feed = [];
      for await (const { tso, cells = [] } of db.changes({ from, table: 't' }))
        if (tso > from && cells.length > 0) feed.push([tso, recordOf(cells)]);
      const inOrder = done.toSorted((a, b) => Number(a.tso - b.tso));
      expect(feed).toEqual(inOrder.map(({ tso, record }) => [tso, record]));
      if (random.chance(0.3)) await db.admin.flush('t');
      for (const { row, tso, record } of done)
        expect(await table.get(row, { asOf: tso })).toEqual(record);

      // No earlier write of a record may come back when its last one expires.
      machine.clock.advance(2 * SHORT_MS);
      for (const [row, { isShort }] of model) if (isShort) model.delete(row);
      expect(await table.getMany(ROWS)).toEqual(ROWS.map((row) => model.get(row)?.values ?? null));
      if (seed % 2 === 1) expect(await table.index('byUser').count()).toBe(model.size + 1);
    }
  });
});
