/** A batch keeps the order of a row's puts when one of them waits for the next millisecond. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { connect, realEnv, startServer } from '../../../src/index.ts';

const COLUMNS = ['one:q', 'many:q'];
const ROWS = ['a', 'b'];
const puts = fc.array(fc.tuple(fc.constantFrom(...ROWS), fc.subarray(COLUMNS, { minLength: 1 })), {
  minLength: 2,
  maxLength: 5,
});
const fill = (columns, value) => Object.fromEntries(columns.map((column) => [column, value]));

test.for([{ native: true }, { native: false }])('with %o', async (options) => {
  const real = realEnv({ workersMax: 0 });
  // The clock moves only at a chosen reading, so the batch meets the millisecond of the put before it.
  let ms = Date.now();
  let readings = 0;
  const nowMs = () => (--readings === 0 ? ++ms : ms);
  const clock = { nowMs, monotonicMs: () => real.clock.monotonicMs() };
  await using server = await startServer({ env: { ...real, clock } });
  await using db = await connect(`hbase+rpc://${server.addresses.rpc}`, options);
  await db.admin.createTable({ name: 't', families: ['one', { name: 'many', VERSIONS: 3 }] });
  const table = db.table('t');

  const property = fc.property(puts, fc.nat(12), async (batch, movesAt) => {
    ms += 2;
    const want = Object.fromEntries(ROWS.map((row) => [row, fill(COLUMNS, 'before')]));
    await table.batch(ROWS.map((put) => ({ put, values: want[put] })));
    readings = movesAt;
    const operations = batch.map(([put, columns], i) => ({ put, values: fill(columns, `${i}`) }));
    await table.batch(operations, { throwOnError: true });
    for (const { put, values } of operations) Object.assign(want[put], values);
    expect((await table.getMany(ROWS)).map((row) => row.toObject())).toEqual(Object.values(want));
  });
  await fc.assert(property, { numRuns: 150 });
});
