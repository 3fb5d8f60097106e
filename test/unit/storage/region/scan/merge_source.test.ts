/** A merge against sorting, over one source to many hundred: a large transaction has a source for each of its runs. */
import { describe, expect, it } from 'vitest';
import { END, WAIT } from '../../../../../src/base/cell/index.ts';
import type { CellSource, SourceState } from '../../../../../src/base/cell/index.ts';
import { mergeOf } from '../../../../../src/storage/region/scan/index.ts';
import { ArraySource, TYPES, compareTestCells, seeded } from './support.ts';
import type { TestCell } from './support.ts';

const FAMILY = 'f';

/** A cell that some other source may have, too: same key, perhaps the same write number. */
function randomCell(random: () => number, rows: number, source: number): TestCell {
  const below = (limit: number): number => Math.floor(random() * limit);
  return {
    row: `row-${String(below(rows)).padStart(4, '0')}`,
    qualifier: `q${below(2)}`,
    ts: 1 + below(2),
    type: TYPES.Put,
    value: String(source),
    write: 1 + below(3),
  };
}

async function valuesOf(source: CellSource): Promise<string[]> {
  const values: string[] = [];
  const made = async (move: () => SourceState): Promise<SourceState> => {
    let state = move();
    for (; state === WAIT; state = move()) await source.load();
    return state;
  };
  let state = await made(() => source.seekToFirst());
  while (state !== END) {
    const { block, valueAt, valueLength, rowAt, rowLength, qualifierAt, qualifierLength } =
      source.cell;
    const text = (at: number, length: number): string =>
      Buffer.from(block.subarray(at, at + length)).toString('latin1');
    const column = `${text(rowAt, rowLength)}/${text(qualifierAt, qualifierLength)}`;
    values.push(`${column}=${text(valueAt, valueLength)}`);
    state = await made(() => source.next());
  }
  return values;
}

describe('a merge gives the cells of all sources in order, of equal ones that of the newer source first', () => {
  const counts = [1, 2, 8, 9, 10, 17, 100, 700].map((count) => ({ count, rows: 5 * count }));
  for (const { count, rows } of [...counts, { count: 12, rows: 3 }, { count: 40, rows: 6 }]) {
    it(`${count} sources, ${rows} rows`, async () => {
      const random = seeded(count);
      // Few cells in some, so that sources end while others go on.
      const layers = Array.from({ length: count }, (_, source) =>
        Array.from({ length: Math.floor(random() * 12) }, () => randomCell(random, rows, source)),
      );
      const expected = layers
        .flatMap((cells, age) => [...cells].sort(compareTestCells).map((cell) => ({ cell, age })))
        .sort((a, b) => compareTestCells(a.cell, b.cell) || a.age - b.age)
        .map(({ cell }) => `${cell.row}/${cell.qualifier}=${cell.value}`);
      const merge = (): CellSource =>
        mergeOf(
          layers.map((cells) => new ArraySource(cells, FAMILY, random, 0.05)),
          false,
        );
      expect(await valuesOf(merge())).toEqual(expected);
    });
  }
});
