/** Lets an export go around the rows that damaged store files make unreadable. */
import { compareBytes, isBeforeEnd } from '../../../base/cell/index.ts';
import { unreadableRows } from '../../../storage/check/index.ts';
import type { EmbeddedConnection } from '../../../core/engine/index.ts';
import { Work, type WorkOptions } from '../../common/index.ts';

/** Rows [from, to); an empty `to` is open. */
export interface SkippedRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

export interface SkippedRows extends SkippedRange {
  readonly table: string;
  /** The damaged file. */
  readonly path: string;
}

/** Verifies the files of the tables and returns the rows to leave out, in key order. */
export async function findSkippedRows(
  store: EmbeddedConnection,
  tables: readonly string[],
  asOf: bigint,
  options: WorkOptions,
): Promise<SkippedRows[]> {
  const { env, layout, manifest } = store.engine;
  const records = [...manifest.all('table')].filter(
    ({ name, createdTso, droppedTso }) =>
      tables.includes(name) && createdTso <= asOf && (droppedTso ?? Infinity) > asOf,
  );
  const names = new Map(records.map(({ id, name }) => [id, name]));
  const work = new Work(env, options);
  const tableIds = new Set(names.keys());
  const found = await unreadableRows(work, layout, manifest, { tableIds, asOf });
  return found
    .map(({ tableId, path, startRow, stopRow }) => ({
      table: names.get(tableId)!,
      path,
      from: startRow,
      to: stopRow,
    }))
    .sort((a, b) => compareBytes(a.from, b.from));
}

/** Returns what is left of `range` without the holes, which are bounded and in key order. */
export function without(range: SkippedRange, holes: readonly SkippedRange[]): SkippedRange[] {
  const left: SkippedRange[] = [];
  let { from } = range;
  for (const hole of holes.filter((one) => isBeforeEnd(one.from, range.to))) {
    if (compareBytes(from, hole.from) < 0) left.push({ from, to: hole.from });
    if (compareBytes(from, hole.to) < 0) from = hole.to;
  }
  return isBeforeEnd(from, range.to) ? [...left, { from, to: range.to }] : left;
}
