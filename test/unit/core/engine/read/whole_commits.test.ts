/** A read has one read point across regions, which includes every acknowledged commit. */
import { expect, test } from 'vitest';
import { open } from '../../../../../src/index.ts';

const ROWS = ['a', 'b', 'm', 'z'];
const valuesOf = (results) => results.map((result) => result.int64('f:n'));

test('a read sees whole commits', async () => {
  await using db = await open();
  await db.admin.createTable({ name: 't', families: ['f'], SPLITS: ['k', 'x'] });
  const table = db.table('t');
  const setAll = (n: bigint) =>
    db.transact(async (tx) => ROWS.forEach((row) => tx.table('t').put(row, { 'f:n': n })));
  await setAll(0n);
  await using scanner = table.scan({ maxResultSizeBytes: 1 });
  for (let n = 1n; n <= ROWS.length; n++) {
    expect(valuesOf(await scanner.nextBatch(1))).toEqual([0n]);
    const [, during] = await Promise.all([setAll(n), table.getMany(ROWS)]);
    expect(new Set(valuesOf(during)).size).toBe(1);
    expect(valuesOf(await table.getMany(ROWS))).toEqual(ROWS.map(() => n));
    await db.admin.flush('t');
    await db.admin.compact('t', { major: true });
  }
});
