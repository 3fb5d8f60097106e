/** Finds in the manifest what an incremental backup needs besides the WAL: tables and files. */
import { ARCHIVED_FLAG } from '../../../core/engine/index.ts';
import type { StoreParts } from '../../../core/engine/index.ts';
import type { RegionRecord } from '../../../storage/manifest/index.ts';
import { SYSTEM_NAMESPACE, parseTableName } from '../../../base/model/index.ts';
import { archivedFor } from '../../../core/two_phase/index.ts';
import type { BackedRecord, BackupCatalog, SkippedRange } from './format.ts';
import { describeStore } from './store_wide.ts';

/** Returns the tables that exist, or were dropped after `from`. */
export function incrementalCatalog(
  engine: StoreParts,
  names: readonly string[] | null,
  from: bigint,
): BackupCatalog {
  const { manifest } = engine;
  const tables = [...manifest.all('table')].filter(
    ({ name, droppedTso }) =>
      (droppedTso === null || droppedTso > from) &&
      (names === null ? parseTableName(name).namespace !== SYSTEM_NAMESPACE : names.includes(name)),
  );
  return {
    ...describeStore(manifest),
    tables: tables.map((record) => ({ record, regions: regionsOf(engine, record.id) })),
  };
}

/** Returns the table's current regions, in key order. */
export function regionsOf({ manifest }: StoreParts, tableId: number): RegionRecord[] {
  return [...manifest.regionsOf(tableId)]
    .filter(({ removedTso }) => removedTso === null)
    .sort((a, b) => Buffer.compare(a.startKey, b.startKey));
}

/** Returns the files added in (from, to] by bulk loads, clones, restores and staged commits. */
export function loadedFiles(
  { manifest }: StoreParts,
  tableIds: ReadonlySet<number>,
  from: bigint,
  to: bigint,
): BackedRecord[] {
  return [...manifest.all('file')]
    .filter(
      ({ kind, flags, addedTso, tableId }) =>
        kind === 'reference' &&
        flags.includes(ARCHIVED_FLAG) &&
        archivedFor({ flags }) === null &&
        tableIds.has(tableId) &&
        addedTso > from &&
        addedTso <= to,
    )
    .map((record): BackedRecord => ({ role: 'loaded', record }));
}

/**
 * Returns the files with commits of these ranges. History files and dropped tables count, because
 * the cells may have moved there.
 */
export function coveringRecords(
  { manifest }: StoreParts,
  tableIds: ReadonlySet<number>,
  skipped: readonly SkippedRange[],
): BackedRecord[] {
  return [...manifest.all('file')]
    .filter(
      ({ kind, tableId, stamp, removedTso, minWriteNumber, maxWriteNumber }) =>
        (kind === 'store' || kind === 'history') &&
        tableIds.has(tableId) &&
        stamp === null &&
        removedTso === null &&
        skipped.some(({ first, last }) => maxWriteNumber >= first && minWriteNumber <= last),
    )
    .map((record): BackedRecord => ({ role: 'covering', record }));
}
