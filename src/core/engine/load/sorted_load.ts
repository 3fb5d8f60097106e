/**
 * Writes rows in key order to one store file for each family and region, and adds all files to the
 * table in one commit. A region that the rows would make too large is split before they reach it,
 * so no compaction has to write them again.
 */
import { compareBytes, compareRanges, copyBytes } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import { HFileWriter, familyFileOptions } from '../../../storage/hfile/index.ts';
import type { WrittenFile } from '../admin/bulk_load.ts';
import type { RegionServer } from '../region_server.ts';
import { noteLoadFile, removeLoadFiles } from '../state/load_files.ts';
import type { TableState } from '../state/table_state.ts';
import { EditAppender } from './edit_appender.ts';
import {
  PACKED_KEY_AT,
  ROW_HEADER_SIZE,
  editEnd,
  editFamily,
  keyLengthAt,
  keyOf,
  type PackedRow,
} from './packed_row.ts';
import type { RowMerge } from './row_merge.ts';

/** The size of a write and its sync. No WAL sync waits behind it, so it may exceed a flush's. */
export const WRITE_STEP_BYTES: number = 2 * 1024 * 1024;

export class SortedLoad {
  /** The number of rows that were written, and their size as packed rows. */
  rowCount = 0;
  packedBytes = 0;
  readonly #engine: RegionServer;
  readonly #table: TableState;
  readonly #taggedFamilies: ReadonlySet<number>;
  readonly #appenders: readonly EditAppender[];
  /** The open files of the current region, by the index of their family. */
  readonly #writers: (HFileWriter | null)[];
  readonly #finished: WrittenFile[] = [];
  readonly #paths: string[] = [];
  /** The end of the current region. It is empty for the last one, and null before the first row. */
  #endKey: Uint8Array | null = null;
  /** The bytes of files that the current region may still get. */
  #spareBytes = Infinity;
  #splitRow: (row: Uint8Array) => Uint8Array = (row) => row;
  readonly #lastKey: Uint8Array = Buffer.allocUnsafeSlow(1 << 16);
  #lastKeyLength = 0;

  /** Only the families with the indexes in `taggedFamilies` may have cells with tags. */
  constructor(engine: RegionServer, table: TableState, taggedFamilies: ReadonlySet<number>) {
    this.#engine = engine;
    this.#table = table;
    this.#taggedFamilies = taggedFamilies;
    const nowMs = engine.reads.clock.followedMs();
    this.#appenders = table.families.map(({ settings }) => new EditAppender(settings, nowMs));
    this.#writers = table.families.map(() => null);
  }

  /**
   * Writes the rows, whose edits are in the order of their families, and awaits `onStep` before each
   * write. Returns false at a row key that comes twice. Throws IoException, and what `onStep` throws.
   */
  async write(rows: RowMerge, onStep: () => Promise<void>): Promise<boolean> {
    for (let row; (row = rows.row) !== undefined;) {
      if (this.#isRepeated(row)) return false;
      await this.#prepare(row);
      this.#appendWhileReady(rows);
      await onStep();
      for (const writer of this.#writers) await writer?.drain();
    }
    await this.#finishFiles();
    return true;
  }

  /** Makes the rows durable and visible. Throws as `BulkLoad#adopt` does. */
  async commit(): Promise<void> {
    if (this.#finished.length > 0) await this.#engine.bulkLoad.adopt(this.#table, this.#finished);
  }

  /** Deletes the files, unless they are committed. Throws as `removeLoadFiles` does. */
  async close(): Promise<void> {
    const { env, layout, manifest } = this.#engine;
    // `removeLoadFiles` also deletes a file whose close fails, as it may on a full network disk.
    for (const writer of this.#writers) await writer?.abort().catch(() => undefined);
    await removeLoadFiles({ fs: env.fs, layout, manifest }, this.#paths);
  }

  /** Appends the current row, and further ones until one needs I/O. */
  #appendWhileReady(rows: RowMerge): void {
    for (let row = rows.row; row !== undefined;) {
      const isDue = this.#append(row);
      rows.next();
      row = rows.row;
      if (isDue || row === undefined || !this.#isReadyFor(row)) return;
    }
  }

  #isReadyFor(row: PackedRow): boolean {
    if (this.#isRepeated(row) || this.#leavesRegion(row)) return false;
    return this.#findUnopened(row) < 0 && this.#findSplitRow(row) === null;
  }

  /** Returns true if a writer's `drain` is due. */
  #append(row: PackedRow): boolean {
    const { buf, words, at } = row;
    const end = at + words.getInt32(at);
    let isDue = false;
    for (let from = at + ROW_HEADER_SIZE, to = from; from < end; from = to) {
      const family = editFamily(words, from);
      while (to < end && editFamily(words, to) === family) to = editEnd(words, to);
      const writer = this.#writers[family]!;
      const sizeBefore = writer.sizeBytes;
      if (this.#appenders[family]!.append(writer, row, from, to)) isDue = true;
      this.#spareBytes -= writer.sizeBytes - sizeBefore;
    }
    this.#lastKeyLength = keyLengthAt(buf, at);
    copyBytes(buf, at + PACKED_KEY_AT, this.#lastKey, 0, this.#lastKeyLength);
    this.packedBytes += end - at;
    this.rowCount++;
    return isDue;
  }

  #isRepeated(row: PackedRow): boolean {
    const order = compareKey(row, this.#lastKey, this.#lastKeyLength);
    invariant(order >= 0, 'merged rows are in the order of their keys');
    return order === 0;
  }

  #leavesRegion(row: PackedRow): boolean {
    const endKey = this.#endKey;
    return endKey === null || (endKey.length > 0 && compareKey(row, endKey, endKey.length) >= 0);
  }

  /** Returns the index of a family of the row that has no open file, or -1. */
  #findUnopened({ words, at }: PackedRow): number {
    const end = at + words.getInt32(at);
    for (let edit = at + ROW_HEADER_SIZE; edit < end; edit = editEnd(words, edit))
      if (this.#writers[editFamily(words, edit)] === null) return editFamily(words, edit);
    return -1;
  }

  /** Returns a key if the region is full, and its policy lets this row begin another; else null. */
  #findSplitRow(row: PackedRow): Uint8Array | null {
    if (this.#spareBytes > 0) return null;
    const key = this.#splitRow(copyKey(row));
    return compareBytes(key, this.#lastKey.subarray(0, this.#lastKeyLength)) > 0 ? key : null;
  }

  /** Opens the files that the row needs, in its region. */
  async #prepare(row: PackedRow): Promise<void> {
    const [{ splitter }, table, key] = [this.#engine, this.#table, copyKey(row)];
    const isLeaving = this.#leavesRegion(row);
    const splitRow = isLeaving ? null : this.#findSplitRow(row);
    if (isLeaving || splitRow !== null) {
      await this.#finishFiles();
      const isRefused =
        splitRow !== null &&
        !(await splitter.splitIfCan(table, table.regionOf(splitRow), splitRow));
      const region = table.regionOf(key);
      const growth = isRefused ? null : splitter.planGrowth(table, region);
      this.#endKey = region.endKey;
      this.#spareBytes = growth?.spareBytes ?? Infinity;
      if (growth !== null) this.#splitRow = growth.splitRow;
    }
    for (let family; (family = this.#findUnopened(row)) >= 0;) await this.#open(family, key);
  }

  async #open(familyIndex: number, firstRow: Uint8Array): Promise<void> {
    const { env, files, layout, manifest, oracle } = this.#engine;
    const table = this.#table;
    const family = table.families[familyIndex]!;
    const { path } = await files.place({ table, region: table.regionOf(firstRow), family });
    this.#paths.push(path);
    await manifest.commit([noteLoadFile(layout, path)]);
    this.#writers[familyIndex] = await HFileWriter.create(env.fs, path, {
      createdMs: oracle.nowMs(),
      ...familyFileOptions(family.settings),
      hasTags: this.#taggedFamilies.has(familyIndex),
      hasWriteNumbers: false,
      syncStepBytes: WRITE_STEP_BYTES,
    });
  }

  async #finishFiles(): Promise<void> {
    for (const [i, writer] of this.#writers.entries()) {
      if (writer === null) continue;
      const family = this.#table.families[i]!.settings.name;
      if (writer.cellCount === 0) await writer.abort();
      else this.#finished.push({ family, ...(await writer.finish()) });
      this.#writers[i] = null;
    }
  }
}

const compareKey = ({ buf, at }: PackedRow, key: Uint8Array, length: number): number =>
  compareRanges(buf, at + PACKED_KEY_AT, keyLengthAt(buf, at), key, 0, length);

const copyKey = (row: PackedRow): Uint8Array => Buffer.from(keyOf(row));
