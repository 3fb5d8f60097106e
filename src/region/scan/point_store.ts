/** One family as a point reader keeps it: finds a row in the fewest sources that can have cells of it. */
import { END, READY, u32 } from '../../cell/index.ts';
import type {
  CellSource,
  CellView,
  NewestTimestamp,
  SeekKey,
  SourceState,
} from '../../cell/index.ts';
import type { KeyHash } from '../../hfile/index.ts';
import { invariant } from '../../io/index.ts';
import { ALL_TIME, TTL_FOREVER } from '../../model/index.ts';
import type { FamilySettings } from '../../model/index.ts';
import { CachedRow } from '../cached_row.ts';
import type { FileRows } from '../file_rows.ts';
import type { FileWindow } from '../file_window.ts';
import { MemstoreCursor } from '../memstore/index.ts';
import type { CellTally } from './explain_cells.ts';
import { sameBytes, sameRowAs } from './keys.ts';
import type { KeptBytes } from './keys.ts';
import { MergeSource, mergeOf } from './merge_source.ts';
import { StoreScanner } from './store_scanner.ts';
import type { StoreScanSpec } from './store_scanner.ts';
import type { WarmStore, WarmStores } from './warm_stores.ts';

/** What a point reader reads of a family. */
export interface PointStoreParts {
  readonly settings: FamilySettings;
  /** Newest first. */
  readonly sources: readonly CellSource[];
  /** What the sources were made with: set for each read. */
  readonly window?: FileWindow;
  readonly tally?: CellTally | null;
  /** Where the sources are the memstores and then just these files, made with this hash. */
  readonly known?: KnownRows | null;
}

interface KnownRows {
  readonly rows: FileRows;
  readonly hash: KeyHash;
  readonly warm: WarmStores;
}

export class PointStore implements WarmStore {
  readonly settings: FamilySettings;
  readonly scanner: StoreScanner;
  readonly tally: CellTally | null;
  /** What the current spec reads of it; null for nothing. */
  spec: StoreScanSpec | null = null;
  readonly #row: KeptBytes;
  readonly #start: SeekKey;
  readonly #window: FileWindow | null;
  readonly #known: KnownRows | null;
  readonly #all: CellSource;
  readonly #memory: readonly MemstoreCursor[];
  readonly #fileSources: readonly CellSource[];
  readonly #cached: CachedRow = new CachedRow();
  /** A trimmed row would do for the read under way. */
  #takesTrimmed = false;
  /** The read under way searches the files; and whether the store is among the warm ones. */
  #isInFiles = false;
  #isWarm = false;
  /** Other merges of the same cursors, made when they are first needed. */
  #memoryAndCached: MergeSource | null = null;
  #files: MergeSource | null = null;

  /** `row` and its `start` are the reader's, set for each read. */
  constructor(parts: PointStoreParts, row: KeptBytes, start: SeekKey) {
    const { settings, sources, window = null, known = null, tally = null } = parts;
    this.settings = settings;
    this.tally = tally;
    this.#row = row;
    this.#start = start;
    this.#window = window;
    this.#known = known;
    this.#memory = sources.filter((source) => source instanceof MemstoreCursor);
    this.#fileSources = sources.slice(this.#memory.length);
    invariant(
      known === null || known.rows.files.length === this.#fileSources.length,
      'cached rows stand for all files that are read',
    );
    this.#all = mergeOf(sources, false, tally);
    this.scanner = new StoreScanner(this.#all, row, 'point');
  }

  get fileCount(): number {
    return this.#fileSources.length;
  }

  /** Brings the scanner's source to the row's first cell; END if it has none. After WAIT: `load`, then `seek`. */
  find(spec: StoreScanSpec, readHigh: number, readLow: number, nowMs: number): SourceState {
    const known = this.#known;
    if (known !== null) {
      const row = this.#row;
      known.hash.set(row.buf, 0, row.length);
      const isKnown = known.rows.find(row, known.hash, this.#cached);
      if (isKnown && !this.#cached.isTrimmed) return this.#findBesideCached();
      this.#takesTrimmed = this.#readsNewest(spec) && known.rows.seesCovers(readHigh, readLow);
      if (isKnown && this.#takesTrimmed) return this.#findBesideCached();
    }
    if (this.#window !== null) {
      this.#window.setTimes(this.settings, spec.timeRange, false, nowMs);
      this.#window.qualifiers = spec.qualifiers;
    }
    this.#isInFiles = true;
    this.scanner.readFrom(this.#all);
    return this.seek();
  }

  /**
   * The newest applied cell of a column of the row, if memory alone tells: a put that never expires, with no marker in memory,
   * above every timestamp in the files. Null says nothing. `column` is the place before its versions.
   */
  newestInMemory(column: SeekKey): CellView | null {
    const cursor = this.#memory[0];
    const { newVersionBehavior, ttlSeconds } = this.settings;
    if (cursor === undefined || this.#memory.length > 1 || cursor.hasMarkers) return null;
    if (newVersionBehavior || ttlSeconds !== TTL_FOREVER || cursor.seek(column) !== READY)
      return null;
    const { cell } = cursor;
    const { block, qualifierAt, qualifierLength } = cell;
    const isOfColumn =
      qualifierLength === column.qualifierLength &&
      sameBytes(block, qualifierAt, column.qualifier!, column.qualifierAt, qualifierLength) &&
      sameRowAs(cell, this.#row.buf, 0, this.#row.length);
    if (!isOfColumn || cell.tagsLength > 0) return null;
    for (const { newest } of this.#fileSources) if (!newest || !isAbove(cell, newest)) return null;
    return cell;
  }

  /** Goes on with `find`. */
  seek(): SourceState {
    const { source } = this.scanner;
    const state = source.seek(this.#start);
    const row = this.#row;
    return state === READY && !sameRowAs(source.cell, row.buf, 0, row.length) ? END : state;
  }

  /** The row is read. If the files were searched for it, and not for the first time, what they have goes to the row cache. */
  finish(): void {
    const known = this.#known;
    if (known === null || !this.#isInFiles) return;
    if (known.rows.searched(known.hash)) this.#keep(known);
    this.#leaveFiles();
  }

  #keep(known: KnownRows): void {
    if (this.#window !== null) {
      this.#window.setTimes(this.settings, ALL_TIME, true, 0);
      this.#window.qualifiers = null;
    }
    this.#files ??= new MergeSource(this.#fileSources);
    known.rows.keep(this.#row, known.hash, this.#files, this.#start, this.#takesTrimmed);
    this.#files.reset();
  }

  #leaveFiles(): void {
    this.#isInFiles = false;
    if (this.#isWarm) return;
    this.#isWarm = true;
    this.#known?.warm.add(this);
  }

  rest(): void {
    this.#isWarm = false;
    if (!this.#isInFiles) for (const source of this.#fileSources) source.rest?.();
  }

  /** Fetches what the last WAIT wanted. */
  load(): Promise<void> {
    return this.#all.load();
  }

  /** As `CellSource#loadNow`. */
  loadNow(): boolean {
    return this.#all.loadNow?.() === true;
  }

  /** Gives up a move that met WAIT. */
  abandon(): void {
    if (this.#all instanceof MergeSource) this.#all.reset();
    if (this.#isInFiles) this.#leaveFiles();
  }

  close(): void {
    this.#isInFiles = false;
    this.#known?.warm.delete(this);
    this.#all.close();
    this.#cached.close();
  }

  /** One version of any time is wanted, and no marker in memory could take the newest away and leave an older one. */
  #readsNewest({ settings, versions, timeRange }: StoreScanSpec): boolean {
    if (!timeRange.isAllTime || settings.newVersionBehavior) return false;
    if (Math.min(versions, settings.versions) !== 1) return false;
    return !this.#memory.some((cursor) => cursor.hasMarkers);
  }

  #findBesideCached(): SourceState {
    const memory = this.#memory;
    const cached = this.#cached;
    if (memory.length === 1 && memory[0]!.isEmpty) {
      this.scanner.readFrom(cached);
      return cached.seekToFirst();
    }
    this.scanner.readFrom((this.#memoryAndCached ??= new MergeSource([...memory, cached])));
    return this.seek();
  }
}

function isAbove({ block, timestampAt }: CellView, { high, low }: NewestTimestamp): boolean {
  const own = u32(block, timestampAt);
  return own > high || (own === high && u32(block, timestampAt + 4) > low);
}
