/** A write that waits for a block succeeds, although another family is dropped meanwhile. */
import { describe, expect, test } from 'vitest';
import { WAIT } from '../../../../../src/base/cell/index.ts';
import { open } from '../../../../../src/index.ts';

/** Makes the next read of a column last until `meanwhile` has ended, as a slow disk would. */
function delayRead({ reads }, meanwhile) {
  reads.newestCell = function* (...given) {
    delete reads.newestCell;
    const cell = yield* reads.newestCell(...given);
    yield meanwhile();
    return cell;
  };
  // Otherwise a cached column is read without a wait.
  reads.newestCellSync = () => WAIT;
}

describe('while an earlier family is dropped', () => {
  test.each([
    ['an increment', (table) => table.increment('r', { 'f:m': 1, 'f:n': 1 }), '0000000000000002'],
    ['an append', (table) => table.append('r', { 'f:m': 'x', 'f:n': 'x' }), '000000000000000178'],
  ])('%s is applied once', async (_, write, wanted) => {
    await using db = await open();
    await db.admin.createTable({ name: 't', families: ['a', 'f'] });
    const table = db.table('t');
    await table.increment('r', { 'f:m': 1, 'f:n': 1 });
    let isAltered = false;
    delayRead(db.engine, async () => {
      await db.admin.dropFamily('t', 'a');
      isAltered = true;
    });
    await write(table);
    expect(isAltered).toBe(true);
    const { cells } = await table.get('r');
    expect(cells.map(({ value }) => Buffer.from(value).toString('hex'))).toEqual([wanted, wanted]);
  });
});
