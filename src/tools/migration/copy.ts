/** Copies the cells of a table with their timestamps, versions and delete markers. */
import type { Work } from '../common/index.ts';
import { equalBytes } from '../../base/cell/index.ts';
import type { RawCell } from '../../client/index.ts';
import { familySettings } from '../../base/model/index.ts';
import type { Cell, ScanOptions, Scanner, TableSchema } from '../../base/model/index.ts';

/** The limits of one write. */
export const BATCH_CELLS = 5_000;
export const BATCH_BYTES: number = 2 * 1024 * 1024;
/** How often a copy saves its position. */
export const SAVE_EVERY_MS = 1_000;

/** Reads every version, wide rows in parts, without filling the block cache. */
export const EVERY_VERSION: ScanOptions = { versions: Infinity, batch: 1_000, cacheBlocks: false };

/** One scan of a copy. */
export interface CopyPass {
  readonly families: readonly string[];
  readonly raw: boolean;
  /** The row at which an interrupted pass resumes. */
  readonly start?: Uint8Array;
}

/**
 * Returns the scans that copy a table. With NEW_VERSION_BEHAVIOR a marker hides only earlier writes,
 * and a scan does not return the order of writes, so such families are copied as readers see them.
 */
export function passesOf({ families }: TableSchema): CopyPass[] {
  return [true, false]
    .map((raw) => ({
      raw,
      families: families
        .filter((family) => familySettings(family).newVersionBehavior !== raw)
        .map(({ name }) => name),
    }))
    .filter((pass) => pass.families.length > 0);
}

export const sizeOf = ({ row, family, qualifier, value }: RawCell): number =>
  row.length + family.length + qualifier.length + value.length;

export const isSameColumn = (a: RawCell, b: RawCell): boolean =>
  a.family === b.family && equalBytes(a.qualifier, b.qualifier) && equalBytes(a.row, b.row);

/** Gives all cells of the scan to `write`, a batch at a time, and closes the scan. */
export async function copyCells(
  scanner: Scanner,
  write: (cells: readonly Cell[]) => Promise<void>,
  work: Work,
): Promise<void> {
  let batch: Cell[] = [];
  let bytes = 0;
  let last: Cell | undefined;
  const flush = async (): Promise<void> => {
    if (batch.length > 0) await write(batch);
    work.cells += batch.length;
    await work.step(bytes);
    batch = [];
    bytes = 0;
  };
  for await (const { cells, partial } of scanner) {
    for (const cell of cells) {
      // A raw scan returns an overwritten cell after the one that replaced it.
      if (last?.ts === cell.ts && last.type === cell.type && isSameColumn(last, cell)) continue;
      last = cell;
      batch.push(cell);
      bytes += sizeOf(cell);
      if (batch.length >= BATCH_CELLS || bytes >= BATCH_BYTES) await flush();
    }
    if (!partial) work.rows++;
  }
  await flush();
}
