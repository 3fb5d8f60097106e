/**
 * Split, merge and truncation of regions. None of them rewrites cells on disk: the records of the
 * new regions name the old regions' files, each with the rows that count. One install replaces the
 * regions, so a crash leaves either the old ones or the new. The log needs no record of it, because
 * replay routes cells by row.
 *
 * The install redistributes what is left in memory, so most of that is flushed first. Writers wait
 * for one manifest commit. Open cursors keep their files. Compactions later give each daughter
 * files of its own.
 *
 * A split needs no TSO, because readers see the same cells. Its copy of the memstores takes
 * milliseconds, whereas shared memstores would put border checks into every flush and cursor.
 */
import {
  compareBytes,
  greater,
  joinHalves,
  lesserEnd,
  toStringBinary,
} from '../../../base/cell/index.ts';
import type { Env } from '../../../io/index.ts';
import { encodedRegionName, flushedKey, put, remove } from '../../../storage/manifest/index.ts';
import type { Edit, FileRecord, Manifest, RegionRecord } from '../../../storage/manifest/index.ts';
import {
  DoNotRetryIOException,
  RegionTooBusyException,
  checkSplitKeyLength,
} from '../../../base/model/index.ts';
import type { Region } from '../../../storage/region/index.ts';
import type { Background } from '../background/scheduler.ts';
import { STALE } from '../install/installer.ts';
import type { Install, Installer } from '../install/installer.ts';
import type { PastTables } from '../state/past_tables.ts';
import type { ReadPoint } from '../state/read_point.ts';
import type { SchemaChanges } from './schema_changes.ts';
import { rowsOf } from '../state/store_files.ts';
import { tsoFrom } from '../../../storage/tso/index.ts';
import { raisePurgedTso } from '../state/delete_markers.ts';
import type { TableState } from '../state/table_state.ts';

/** An install redistributes this much memstore data in milliseconds. More is flushed first. */
const REDISTRIBUTED_BYTES_MAX: number = 2 * 1024 * 1024;
const FLUSHES_MAX = 5;

interface RegionChangeDependencies {
  readonly manifest: Manifest;
  readonly readPoint: ReadPoint;
  readonly env: Env;
  readonly schema: SchemaChanges;
  readonly background: Background;
  readonly past: PastTables;
  readonly installer: Installer;
}

interface KeyRange {
  readonly startKey: Uint8Array;
  readonly endKey: Uint8Array;
}

export class RegionChanges {
  readonly #deps: RegionChangeDependencies;
  splits = 0;
  merges = 0;

  constructor(deps: RegionChangeDependencies) {
    this.#deps = deps;
  }

  /**
   * Splits the region at `row` and returns the daughters. Throws DoNotRetryIOException if `row` is
   * its start key or outside it, or if the region was modified concurrently.
   */
  async split(table: TableState, region: Region, row: Uint8Array): Promise<readonly Region[]> {
    checkSplitRow(region, row);
    await this.#flushAhead(table, region);
    const { startKey, endKey } = region;
    const daughters = await this.#replace(
      table,
      [region],
      [
        { startKey, endKey: row },
        { startKey: row, endKey },
      ],
    );
    if (daughters === null) throw staleRegionError(table, region);
    this.splits++;
    for (const daughter of daughters) this.#deps.background.consider(table, daughter);
    return daughters;
  }

  /** Merges two adjacent regions. Throws DoNotRetryIOException, RegionTooBusyException. */
  async merge(table: TableState, one: Region, other: Region): Promise<Region> {
    const inOrder = compareBytes(one.startKey, other.startKey) <= 0;
    const [left, right] = inOrder ? [one, other] : [other, one];
    if (left === right || compareBytes(left.endKey, right.startKey) !== 0) {
      throw new DoNotRetryIOException(
        `Unable to merge non-adjacent regions ${left.encodedName} and ${right.encodedName} of table ${table.name}`,
      );
    }
    await this.#flushAhead(table, left);
    await this.#flushAhead(table, right);
    const merged = await this.#mergeFlushed(table, left, right);
    this.merges++;
    this.#deps.background.consider(table, merged);
    return merged;
  }

  /**
   * WAL replay uses one flushed TSO per store, so that TSO must hold for both regions. They are
   * flushed together, and the merge retries if one is flushed alone before the install. The last
   * attempt blocks the table's writers.
   */
  async #mergeFlushed(table: TableState, left: Region, right: Region): Promise<Region> {
    const { background } = this.#deps;
    const places = [left, right].map((region) => ({ table, region }));
    for (let attempt = 1; attempt <= FLUSHES_MAX; attempt++) {
      if (!table.holdsRegion(left)) throw staleRegionError(table, left);
      if (!table.holdsRegion(right)) throw staleRegionError(table, right);
      const ranges = [{ startKey: left.startKey, endKey: right.endKey }];
      const flush = async (): Promise<void> => {
        if (areEvenlyFlushed(left, right)) return;
        const regions = { left: left.encodedName, right: right.encodedName };
        const control = { kind: 'flushForMerge', table: table.name, ...regions } as const;
        await background.flusher.flushTogether(control, places);
      };
      const isLast = attempt === FLUSHES_MAX;
      if (!isLast) await flush();
      const merged = await this.#replace(
        table,
        [left, right],
        ranges,
        isLast ? { prepare: flush } : {},
      );
      if (merged !== null) return merged[0]!;
    }
    throw new RegionTooBusyException(
      `Regions ${left.encodedName} and ${right.encodedName} of table ${table.name} could not be flushed together`,
    );
  }

  /**
   * Replaces a region by an empty one. Reads of the table as of earlier TSOs then throw
   * SnapshotTooOld. Concurrent writes are kept. Throws DoNotRetryIOException if the region was
   * modified concurrently, or if a snapshot pins the table's history.
   */
  async truncate(table: TableState, region: Region): Promise<void> {
    const { background, past, installer } = this.#deps;
    const prepare = async (): Promise<void> => {
      if (!isServed(table, [region])) return;
      const { indexes } = table.current;
      if (indexes !== null) throw indexes.bypass(indexes.all[0]!.entries, 'Truncating a region');
      // Replay skips what has been flushed, so the log cannot bring the rows back.
      await background.flusher.flush(table, region);
      past.floors.checkNotPinned(table);
      // No delete markers are written, so a control record must notify the WAL's readers first.
      await installer.commitControl({ kind: 'truncateRegion', table: table.name }, () => []);
    };
    const made = await this.#replace(table, [region], [region], { prepare, isEmptied: true });
    if (made === null) throw staleRegionError(table, region);
  }

  async #flushAhead(table: TableState, region: Region): Promise<void> {
    const { flusher } = this.#deps.background;
    for (let i = 0; i < FLUSHES_MAX; i++) {
      let bytes = 0;
      for (const store of region.stores) bytes += store.memstoreCellBytes;
      const isSmall = bytes <= REDISTRIBUTED_BYTES_MAX && (i > 0 || bytes === 0);
      if (isSmall && !flusher.isFlushing(region)) return;
      await flusher.flush(table, region);
    }
  }

  /** Returns the new regions, or null if the old ones are gone or not evenly flushed. */
  #replace(
    table: TableState,
    old: readonly Region[],
    ranges: readonly KeyRange[],
    { isEmptied = false, ...steps }: Pick<Install, 'prepare'> & { isEmptied?: boolean } = {},
  ): Promise<readonly Region[] | null> {
    const { schema, installer } = this.#deps;
    const plan: Install['plan'] = () => {
      if (!isServed(table, old)) return STALE;
      if (old.length > 1 && !areEvenlyFlushed(old[0]!, old[1]!)) return STALE;
      const made = ranges.map((range) => this.#buildRecord(table, old, range));
      return {
        edits: isEmptied
          ? this.#buildTruncateEdits(table, old, made)
          : this.#buildEdits(table, old, made),
        installed: () => void (table.regionTruncations += Number(isEmptied)),
      };
    };
    return schema.inOrder(async () => {
      if (!(await installer.install({ tables: [table], changes: 'table', ...steps, plan })))
        return null;
      return ranges.map(({ startKey }) => table.regionOf(startKey));
    });
  }

  #buildRecord(
    table: TableState,
    old: readonly Region[],
    { startKey, endKey }: KeyRange,
  ): RegionRecord {
    const { manifest, env, readPoint } = this.#deps;
    const newest = Math.max(...old.map(({ id }) => manifest.get('region', id)?.regionIdMs ?? 0));
    // The name derives from the start key and this id, and must differ from the parent's.
    const regionIdMs = Math.max(env.clock.nowMs(), newest + 1);
    return {
      id: manifest.takeId('region'),
      tableId: table.id,
      encodedName: encodedRegionName({ table: table.name, startKey, regionIdMs }),
      regionIdMs,
      startKey,
      endKey,
      createdTso: joinHalves(readPoint.appliedHigh, readPoint.appliedLow),
      parents: old.map(({ id }) => id),
      state: 'open',
      removedTso: null,
    };
  }

  #buildEdits(table: TableState, old: readonly Region[], made: readonly RegionRecord[]): Edit[] {
    const { manifest } = this.#deps;
    const edits: Edit[] = [];
    for (const region of old) {
      for (const file of manifest.filesOf(region.id)) {
        edits.push(remove('file', file.id));
        for (const record of made) {
          const part = partOf(file, region, record);
          if (part !== null) {
            edits.push(
              put('file', { ...file, ...part, id: manifest.takeId('file'), regionId: record.id }),
            );
          }
        }
      }
      edits.push(remove('region', region.id));
    }
    for (const record of made) edits.push(put('region', record));
    for (const familyId of familyIdsOf(manifest, table)) {
      let flushed: bigint | null = null;
      for (const region of old) {
        const tso = manifest.flushedTo(region.id, familyId);
        edits.push(remove('flushed', flushedKey(region.id, familyId)));
        if (tso !== null && (flushed === null || tso > flushed)) flushed = tso;
      }
      if (flushed === null) continue;
      for (const { id } of made) {
        edits.push(put('flushed', { regionId: id, familyId, tso: flushed }));
      }
    }
    return edits;
  }

  /** As `#buildEdits`, but nothing of the files is kept. */
  #buildTruncateEdits(
    table: TableState,
    old: readonly Region[],
    made: readonly RegionRecord[],
  ): Edit[] {
    const { env, manifest, past, readPoint } = this.#deps;
    past.floors.checkNotPinned(table);
    const nowTso = joinHalves(readPoint.appliedHigh, readPoint.appliedLow);
    const edits = this.#buildEdits(table, old, made).filter(
      (edit) => !(edit.collection === 'file' && 'record' in edit),
    );
    // The truncation has no TSO of its own, and the last commit may be old.
    const purgedTso = greater(nowTso + 1n, tsoFrom(env.clock.nowMs()));
    const purge = raisePurgedTso(manifest, table, purgedTso);
    return [...edits, past.floors.raise(table.id, nowTso), purge];
  }
}

const isServed = (table: TableState, regions: readonly Region[]): boolean =>
  table.enabled && regions.every((region) => table.holdsRegion(region));

/** Throws DoNotRetryIOException, IllegalArgumentException. HBase: SplitTableRegionProcedure#checkSplittable. */
export function checkSplitRow(region: Region, row: Uint8Array): void {
  checkSplitKeyLength(row);
  const shown = toStringBinary(row);
  if (compareBytes(row, region.startKey) === 0) {
    throw new DoNotRetryIOException(
      `Split row is equal to startkey: ${shown} of region ${region.encodedName}`,
    );
  }
  if (!region.contains(row)) {
    throw new DoNotRetryIOException(
      `Split row is not inside region key range splitKey: ${shown}, region: ${region.encodedName}`,
    );
  }
}

/** Returns the error for a change whose region was replaced while it waited. */
export function staleRegionError(table: TableState, region: Region): DoNotRetryIOException {
  return new DoNotRetryIOException(
    `Region ${region.encodedName} of table ${table.name} was modified concurrently, or the table was disabled`,
  );
}

/**
 * Returns whether, for each family, the later of the two flushed TSOs holds for both regions:
 * neither has a cell at or below it in memory.
 */
function areEvenlyFlushed(left: Region, right: Region): boolean {
  return left.stores.every((store, i) => {
    const other = right.stores[i]!;
    const flushed = [store, other].map((each) => joinHalves(each.flushedHigh, each.flushedLow));
    const latest = flushed[0]! > flushed[1]! ? flushed[0]! : flushed[1]!;
    return [...store.memstores, ...other.memstores].every(
      ({ cellCount, stats }) =>
        cellCount === 0 || joinHalves(stats.minWriteHigh, stats.minWriteLow) > latest,
    );
  });
}

/** Every family that the table has or had. */
function familyIdsOf(manifest: Manifest, table: TableState): Set<number> {
  const schemas = manifest.get('table', table.id)?.schemas ?? [];
  return new Set(schemas.flatMap(({ familyIds }) => Object.values(familyIds)));
}

/** Returns the part of an old region's file that belongs to a new region, or null. */
function partOf(
  file: FileRecord,
  old: Region,
  made: RegionRecord,
): Pick<FileRecord, 'reference' | 'sizeBytes' | 'cellCount'> | null {
  const { firstRow, lastRow, sizeBytes, cellCount } = file;
  // The old region used these rows of the file. Some may lie outside the new region.
  const { fromRow, toRow } = rowsOf(file, old);
  const least = firstRow !== null && compareBytes(firstRow, fromRow) > 0 ? firstRow : fromRow;
  const isBelow = made.endKey.length > 0 && compareBytes(least, made.endKey) >= 0;
  const isAbove =
    (lastRow !== null && compareBytes(lastRow, made.startKey) < 0) ||
    (toRow.length > 0 && compareBytes(toRow, made.startKey) <= 0);
  if (isBelow || isAbove) return null;
  const from = compareBytes(fromRow, made.startKey) >= 0 ? fromRow : made.startKey;
  const to = lesserEnd(toRow, made.endKey);
  const isWhole =
    firstRow !== null &&
    lastRow !== null &&
    compareBytes(firstRow, from) >= 0 &&
    (to.length === 0 || compareBytes(lastRow, to) < 0);
  if (isWhole) {
    return {
      reference: fromRow.length + toRow.length > 0 ? { fileId: file.id, fromRow, toRow } : null,
      sizeBytes,
      cellCount,
    };
  }
  const isCut = compareBytes(from, fromRow) !== 0 || compareBytes(to, toRow) !== 0;
  return {
    reference: { fileId: file.id, fromRow: from, toRow: to },
    // The true share is unknown. Assume half, as HBase does.
    sizeBytes: isCut ? Math.ceil(sizeBytes / 2) : sizeBytes,
    cellCount: isCut ? Math.ceil(cellCount / 2) : cellCount,
  };
}
