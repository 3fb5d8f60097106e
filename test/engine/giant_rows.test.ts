/** Rows too large to be handed out whole. */
import { expect, test, vi } from 'vitest';
import { open } from '../../src/embedded/index.ts';
import { CellBatch, PackedCell } from '../../src/region/index.ts';

const GIB = 1024 * 1024 * 1024;

/** The second cell that is collected from now on claims a gibibyte. */
function swellSecondCell(): void {
  const spy = vi.spyOn(CellBatch.prototype, 'append');
  spy.mockImplementationOnce(() => false);
  spy.mockImplementationOnce(function (this: CellBatch) {
    spy.mockRestore();
    return this.append(Object.assign(new PackedCell(), { length: GIB }));
  });
}

test.each(['get', 'getSync', 'scan'] as const)('%s refuses one, and reads others', async (way) => {
  await using store = await open();
  await store.admin.createTable({ name: 't', families: ['f'] });
  const table = store.table('t');
  await table.put('giant', { 'f:a': '1', 'f:b': '2', 'f:c': '3' });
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
