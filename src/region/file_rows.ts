/**
 * What is known of rows in one set of store files without a search in any of them: by the row cache, and by their Bloom filters
 * together. Shared by all readers of a store for as long as it has these files.
 */
import { READY, WAIT } from '../cell/index.ts';
import type { CellSource, SeekKey } from '../cell/index.ts';
import { RowFilters } from '../hfile/index.ts';
import type { HFileReader, KeyHash } from '../hfile/index.ts';
import type { CachedRow } from './cached_row.ts';
import type { RowCache } from './row_cache.ts';
import { CellBatch } from './scan/cell_batch.ts';
import { sameRowAs } from './scan/keys.ts';
import type { KeptBytes } from './scan/keys.ts';
import type { StoreFile } from './store_file.ts';

/** Keeps equal rows of different stores apart in the cache's table. */
const SPREAD = 0x9e3779b1;

/** `hash` is the row's in every call. */
export class FileRows {
  readonly files: readonly StoreFile[];
  readonly #cache: RowCache;
  readonly #owner: number;
  readonly #seed: number;
  readonly #collected: CellBatch = new CellBatch();
  /** Of all files; null: not made yet, false: they have none that can be asked together. */
  #filters: RowFilters | null | false = null;
  #isForgotten = false;

  /** `storeId` stays when the files change, so that a row which was hot before a flush is kept at its first read after it. */
  constructor(files: readonly StoreFile[], storeId: number, cache: RowCache) {
    this.files = files;
    this.#cache = cache;
    this.#owner = cache.newOwner();
    this.#seed = Math.imul(storeId, SPREAD);
  }

  /** Points `found` at all that the files have of the row, which may be nothing. False: they have to be searched. */
  find(row: KeptBytes, hash: KeyHash, found: CachedRow): boolean {
    if (this.#cache.find(this.#owner, hash.first ^ this.#seed, row, found)) return true;
    found.count = 0;
    const filters = this.#filters ?? this.#openFilters();
    return filters !== false && filters.excludes(row.buf, 0, row.length, hash);
  }

  /** Counts a search for the row. True: it is time to `keep` it. */
  searched(hash: KeyHash): boolean {
    return !this.#isForgotten && this.#cache.missed(hash.first ^ this.#seed);
  }

  /**
   * Puts the row that begins at `start` into the cache, if it is small enough and all of it is in memory. `source` has every cell
   * of the files; a move of it that meets WAIT is not made again.
   */
  keep(row: KeptBytes, hash: KeyHash, source: CellSource, start: SeekKey): void {
    const cache = this.#cache;
    const cells = this.#collected;
    cells.dropRow();
    let state = source.seek(start);
    while (state === READY && sameRowAs(source.cell, row.buf, 0, row.length)) {
      if (!cache.takes(row, cells.openCells, cells.openBytes + source.cell.length)) return;
      cells.append(source.cell);
      state = source.next();
    }
    if (state === WAIT || !cache.takes(row, cells.openCells, cells.openBytes)) return;
    cache.put(this.#owner, hash.first ^ this.#seed, row, cells.openPiece(), cells.openCells);
  }

  /** The store has other files now. */
  forget(): void {
    this.#isForgotten = true;
    this.#cache.forget(this.#owner);
  }

  /** Made once all files are open. */
  #openFilters(): RowFilters | false {
    const readers: HFileReader[] = [];
    for (const { reader } of this.files) {
      if (reader === null) return false;
      readers.push(reader);
    }
    this.#filters = RowFilters.of(readers) ?? false;
    return this.#filters;
  }
}
