/** Rows too large to be handed out whole. */
import { describe, expect, test, vi } from 'vitest';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../../src/embedded/index.ts';
import { CellBatch } from '../../../../../src/storage/region/index.ts';

const GIB = 1024 * 1024 * 1024;

/** The second cell that is collected from now on claims a gibibyte. */
function swellSecondCell(): void {
  const addCell = Reflect.get(CellBatch.prototype, 'addCell');
  const spy = vi.spyOn(CellBatch.prototype, 'addCell');
  spy.mockImplementationOnce(addCell);
  spy.mockImplementationOnce(function (this: CellBatch) {
    spy.mockRestore();
    return this.addCell(GIB, 0, 0);
  });
}

test.each(['get', 'getSync', 'scan'] as const)('%s refuses one, and reads others', async (way) => {
  await using store = await openEmbedded();
  await store.admin.createTable({ name: 't', families: ['f'] });
  const table = store.table('t');
  await table.put('giant', { 'f:a': '1', 'f:b': '2', 'f:c': '3'.repeat(100_000) });
  await table.put('small', { 'f:q': 'v' });
  const read = async (row: string): Promise<string | undefined> => {
    if (way !== 'scan') return (await table[way](row))?.rowText;
    await using scanner = table.scan({ start: row });
    return (await scanner.nextBatch(1))[0]?.rowText;
  };
  swellSecondCell();
  await expect(read('giant')).rejects.toMatchObject({ code: 'RowTooBigException' });
  expect(await read('small')).toBe('small');
});

describe('hbase.table.max.rowsize', () => {
  const KEY = 'hbase.table.max.rowsize';
  /** Of a cell `r f:a` with 100 bytes, as HBase counts: 4, two lengths, a key of 12 + 3, the value. */
  const CELL_SIZE = 4 + 8 + 15 + 100;
  const TOO_BIG = { code: 'RowTooBigException' };

  /** Row `r` has exactly what is allowed, row `s` a byte more. */
  async function limited(where: string): Promise<StoreConnection> {
    const store = await openEmbedded();
    await store.admin.createTable({
      name: 't',
      families: ['f'],
      [where]: { [KEY]: 2 * CELL_SIZE },
    });
    await store.table('t').put('r', { 'f:a': new Uint8Array(100), 'f:b': new Uint8Array(100) });
    await store.table('t').put('s', { 'f:a': new Uint8Array(100), 'f:b': new Uint8Array(101) });
    return store;
  }

  test.each(['CONFIGURATION', 'METADATA'])('in %s holds for gets and scans', async (where) => {
    await using store = await limited(where);
    const table = store.table('t');
    const filter = "QualifierFilter(>=, 'binary:a')";
    const reads = [
      (row: string) => table.get(row),
      (row: string) => table.get(row, { filter }),
      async (row: string) => (await store.transact((tx) => tx.table('t').get(row))).value,
      async (row: string) => table.get(row, { asOf: await store.tso() }),
      async (row: string) =>
        (await store.transact((tx) => tx.table('t').scan({ prefix: row }))).value[0],
      async (row: string) => table.getSync(row),
      async (row: string) => table.getSync(row, { filter }),
      async (row: string) => (await Array.fromAsync(table.scan({ prefix: row })))[0],
    ];
    for (const read of reads) {
      await expect(read('s')).rejects.toMatchObject(TOO_BIG);
      expect((await read('r'))?.size).toBe(2);
    }
    await expect(table.explain({ get: 's' })).rejects.toMatchObject(TOO_BIG);
  });

  test('leaves the row to be read in parts, and follows the descriptor', async () => {
    await using store = await limited('CONFIGURATION');
    const table = store.table('t');
    expect(await Array.fromAsync(table.scan({ prefix: 's', batch: 1 }))).toHaveLength(2);
    expect((await table.get('s', { columns: ['f:b'] }))?.size).toBe(1);
    await expect(table.get('s')).rejects.toMatchObject(TOO_BIG);
    await store.admin.alterTable({ name: 't', CONFIGURATION: { [KEY]: null } });
    expect((await table.get('s'))?.size).toBe(2);
  });
});
