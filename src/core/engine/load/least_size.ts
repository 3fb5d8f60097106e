/**
 * When the disk is too full to sort a load, ordinary batches of writes may still fit. This file
 * computes a lower bound of the space that they need, so that a hopeless load is refused at once.
 * Every row is then in the WAL or in a store file, so the bound is the smaller of these two sizes.
 * The files are encoded and compressed as the table's, and are only measured.
 */
import { crc32c } from '../../../base/cell/index.ts';
import { TTL_FOREVER } from '../../../base/model/index.ts';
import { DiskFullException, yieldToLoop, parentOf } from '../../../io/index.ts';
import type { FileHandle, FileSystem } from '../../../io/index.ts';
import { HFileWriter, familyFileOptions } from '../../../storage/hfile/index.ts';
import { measureFreeBytes } from '../background/disk_space.ts';
import type { RegionServer } from '../region_server.ts';
import type { TableState } from '../state/table_state.ts';
import { EditAppender } from './edit_appender.ts';
import { EDIT_HEADER_SIZE, ROW_HEADER_SIZE, editEnd, editFamily, keyOf } from './packed_row.ts';
import type { PackedRow } from './packed_row.ts';
import type { RowMerge } from './row_merge.ts';

/** A bit for each hash of a key. A collision counts as an overwrite, which only lowers the bound. */
const KEY_BITS: number = 2 ** 27;
const PROBE_BYTES: number = 256 * 1024;

const done = (): Promise<void> => Promise.resolve();
/** As much of a file system as an HFileWriter uses. It keeps nothing. */
const NOWHERE = {
  open: (path: string) =>
    Promise.resolve({ path, write: done, sync: done, close: done } as unknown as FileHandle),
} as unknown as FileSystem;

export class LeastSize {
  readonly #engine: RegionServer;
  readonly #table: TableState;
  readonly #seenKeys = new Uint8Array(KEY_BITS / 8);
  #bytes = 0;

  constructor(engine: RegionServer, table: TableState) {
    this.#engine = engine;
    this.#table = table;
  }

  /**
   * Adds rows. One whose key came before is not counted, and may have replaced a record of up to
   * `recordBytesMax`. Throws IoException.
   */
  async add(
    rows: RowMerge,
    taggedFamilies: ReadonlySet<number>,
    recordBytesMax: number,
  ): Promise<void> {
    const { env, oracle } = this.#engine;
    const createdMs = oracle.nowMs();
    const { families } = this.#table;
    const appenders = families.map(({ settings }) => new EditAppender(settings, createdMs));
    const writers: HFileWriter[] = [];
    for (const [i, { settings }] of families.entries()) {
      const shape = { hasTags: taggedFamilies.has(i), hasWriteNumbers: false };
      const options = { createdMs, ...familyFileOptions(settings), ...shape };
      writers.push(await HFileWriter.create(NOWHERE, settings.name, options));
    }
    let walBytes = 0;
    for (let row; (row = rows.row) !== undefined; rows.next()) {
      if (!this.#isNew(row)) {
        this.#bytes -= recordBytesMax;
        continue;
      }
      const { words, at } = row;
      const end = at + words.getInt32(at);
      for (let from = at + ROW_HEADER_SIZE, to = from; from < end; from = to) {
        const family = editFamily(words, from);
        for (; to < end && editFamily(words, to) === family; to = editEnd(words, to))
          walBytes -= EDIT_HEADER_SIZE;
        walBytes += to - from;
        if (!appenders[family]!.append(writers[family]!, row, from, to)) continue;
        await writers[family]!.drain();
        await yieldToLoop(env.timers);
      }
    }
    let fileBytes = 0;
    for (const [i, writer] of writers.entries()) {
      // Cells that have expired would take no space after their flush.
      const mayExpire = families[i]!.settings.ttlSeconds !== TTL_FOREVER || taggedFamilies.has(i);
      if (writer.cellCount > 0 && !mayExpire) fileBytes += (await writer.finish()).sizeBytes;
    }
    this.#bytes += Math.min(walBytes, fileBytes);
  }

  /**
   * Throws DiskFullException if the rows so far certainly do not fit. Call it when the load has no
   * files on the disk. It may write and remove a file at `probePath`.
   */
  async requireSpace(probePath: string): Promise<void> {
    const { layout, log } = this.#engine;
    const freeBytes = await measureFreeBytes(this.#engine);
    const walBytes = log === null ? 0 : log.sizeBytes + log.spareBytes + log.aheadBytes;
    if (this.#bytes <= freeBytes + walBytes || (await this.#isCompressing(probePath, freeBytes)))
      return;
    const [needed, free] = [this.#bytes, freeBytes].map((bytes) => (bytes / 2 ** 20).toFixed(1));
    throw new DiskFullException(
      `did not begin to write the rows of table ${this.#table.name}: they need at least ${needed} MiB, and the disk of ${layout.dir} has ${free} MiB free`,
      layout.dir,
    );
  }

  #isNew(row: PackedRow): boolean {
    const key = keyOf(row);
    const bit = crc32c(key, 0, key.length) % KEY_BITS;
    const before = this.#seenKeys[bit >>> 3]!;
    return (this.#seenKeys[bit >>> 3] = before | (1 << (bit & 7))) !== before;
  }

  /** Returns whether the file system compresses, as ZFS and btrfs can. No size is certain then. */
  async #isCompressing(path: string, freeBytes: number): Promise<boolean> {
    const { fs } = this.#engine.env;
    try {
      await fs.ensureFolder(parentOf(path));
      const handle = await fs.open(path, 'create');
      const written = handle.write(new Uint8Array(PROBE_BYTES), 0).then(() => handle.sync());
      await written.finally(() => handle.close());
      return freeBytes - (await measureFreeBytes(this.#engine)) < PROBE_BYTES / 2;
    } catch (error) {
      if (error instanceof DiskFullException) return false;
      throw error;
    } finally {
      await fs.remove(path);
    }
  }
}
