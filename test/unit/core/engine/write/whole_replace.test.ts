/** A typed `replace` reads its row only if the put alone could leave something of it. */
import { expect, test } from 'vitest';
import { codecs, declareTable } from '../../../../../src/index.ts';
import { onStore } from '../../../../support/transactions.ts';

const fields = { a: codecs.text, b: codecs.text };
const WHOLE = { a: 'new', b: 'new' };

test.each([
  { name: 'all fields', reads: false },
  { name: 'a delete of another row', reads: false, deleted: 'other' },
  { name: 'a field left out', reads: true, values: { a: 'new' } },
  { name: 'several versions', reads: true, versions: 3 },
  { name: 'a cell ahead of the clock', reads: true, aheadMs: 500 },
  { name: 'a flushed cell ahead of the clock', reads: true, aheadMs: 900, flushes: true },
  { name: 'a delete of its row', reads: true, deleted: 'k' },
])('with $name, it reads: $reads', ({ values = WHOLE, versions = 1, aheadMs = -5, ...given }) =>
  onStore(1, async (db, { clock }) => {
    const table = await declareTable(db, { name: 'r', fields, versions });
    const nowMs = (): number => Math.floor(clock.nowMs());
    await table.raw.put('k', { 'd:a': 'old', 'd:b': 'old' }, { ts: nowMs() + aheadMs });
    if (given.flushes) await db.admin.flush('r');
    // The marker has the millisecond of the replace.
    const deleting = given.deleted && table.delete(given.deleted);
    const region = db.engine.catalog.get('r').regions[0]!;
    const readsBefore = region.readRequests;
    await Promise.all([deleting, table.replace('k', values)]);
    expect(region.readRequests > readsBefore).toBe(given.reads);
    expect(await table.get('k')).toEqual(values);
    const { cells } = (await table.raw.get('k', { versions: 3 }))!;
    expect(cells).toHaveLength(Object.keys(values).length);
  }),
);
