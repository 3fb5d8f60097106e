/** The one factory of point readers, so that every read of a single row has the row size limit. */
import { NEWEST } from '../../../base/cell/index.ts';
import { FileWindow, PointReader } from '../../../storage/region/index.ts';
import type { PointStoreDependencies, SourceOptions } from '../../../storage/region/index.ts';
import type { ReadableFamily } from '../state/past_tables.ts';

/** Source options for point lookups in the newest state. */
export const NEWEST_POINT_LOOKUP: SourceOptions = {
  high: NEWEST,
  low: NEWEST,
  points: true,
  cacheBlocks: true,
};

/**
 * Returns a reader over these stores, which it closes. It throws RowTooBigException for a row of
 * more than `rowBytesMax` bytes: the table's `maxRowSizeBytes` for any row that a user asked for.
 */
export function openPointReader(
  stores: readonly PointStoreDependencies[],
  rowBytesMax: number,
): PointReader {
  const reader = new PointReader(stores);
  reader.limitRows(rowBytesMax);
  return reader;
}

/** Opens the sources of one family for a point reader, which sets their window before each seek. */
export function pointStoreOf(
  store: ReadableFamily,
  options: SourceOptions,
): PointStoreDependencies {
  const window = new FileWindow();
  const { high, low, points, cacheBlocks, hash = null, tally = null } = options;
  return {
    settings: store.settings,
    sources: store.sources({ high, low, points, cacheBlocks, window, tally, hash }),
    window,
    dead: store.dead,
    ownWrites: store.ownWrites,
    cacheBlocks,
    tally: tally === null ? null : tally.cells,
  };
}
