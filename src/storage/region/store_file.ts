/**
 * A store file as readers use it. It is opened on first use, so opening a store reads only the
 * manifest. Reads skip it by key range, time range or Bloom filter. It stays on disk while a reader
 * holds it.
 */
import { CellFields, END, READY, WAIT, compareRanges, maxMsOf } from '../../base/cell/index.ts';
import type {
  CellSource,
  CellView,
  NewestTimestamp,
  RunSink,
  SeekKey,
  SourceState,
} from '../../base/cell/index.ts';
import { isDamage, IoException, invariant } from '../../io/index.ts';
import type { FileSystem } from '../../io/index.ts';
import {
  ABSENT,
  HFileReader,
  NEEDS_BLOCK,
  PROBE_ABSENT,
  PROBE_WAIT,
  WatchedFile,
} from '../hfile/index.ts';
import type {
  BlockCache,
  BloomProbe,
  CacheFile,
  CacheSource,
  CursorOptions,
  HFileCursor,
  HFileReaderOptions,
  KeyHash,
  LookupResult,
  RowLookup,
} from '../hfile/index.ts';
import { ColumnFilter } from './column_filter.ts';
import type { SourceTally } from './explain_sources.ts';
import type { FileWindow } from './file_window.ts';
import type { SourceRuledOut } from '../../base/model/index.ts';
import { rowRangeOf } from './row_range_source.ts';
import { identityOf } from './store_file_info.ts';
import type { StoreFileInfo } from './store_file_info.ts';

/** The dependencies that all files of an engine share. */
export interface FileContext {
  readonly fs: FileSystem;
  readonly cache: BlockCache;
  readonly readerOptions: HFileReaderOptions;
  /** Called when a file's `wantsRewrite` becomes true. */
  onRewriteWanted?: () => void;
  /** As in `HFileReaderOptions`, for the files that are opened after it is set. */
  onBlockRead?: (file: StoreFile, plainBytes: number, wasCompressed: boolean) => void;
}

/** A read came to a file of a region that was replaced, or a table that was dropped, while the reader waited. */
export class RetiredFileException extends IoException {
  override readonly code: string = 'RetiredFileException';
  override readonly retryable: boolean = true;
}

/** An open costs little beside the writing of so many bytes. */
const OPEN_AHEAD_BYTES_MIN = 4 * 1024 * 1024;

export class StoreFile {
  readonly info: StoreFileInfo;
  /** The error with which the file was found damaged or missing; null if it never was. */
  damage: string | null = null;
  /** The file is not of our layout, and its blocks are read again and again. */
  wantsRewrite = false;
  readonly #context: FileContext;
  /** The file also has rows of other regions. */
  readonly #isPart: boolean;
  readonly #cache: CacheSource;
  /** Keeps the blocks that the parent of a split has cached until this part is opened. */
  #inherited: CacheFile | null;
  #reader: HFileReader | null = null;
  #opening: Promise<HFileReader> | null = null;
  #holders = 0;
  /**
   * Set when the file is removed from its store. It runs when the last holder releases the file.
   */
  #retire: (() => void) | null = null;
  /** `#retire` has run. The file may be deleted, and must not be read again. */
  #isDisposed = false;

  constructor(info: StoreFileInfo, context: FileContext) {
    this.info = info;
    this.#context = context;
    this.#isPart = info.fromRow.length + info.toRow.length > 0;
    // A stamp is written into the cached cells, so stamped files share nothing.
    const name = info.stamp === null ? info.path : null;
    this.#cache = { file: () => context.cache.file(name) };
    this.#inherited = this.#isPart ? this.#cache.file() : null;
  }

  /** The number of cursors and pins that hold the file. */
  get holders(): number {
    return this.#holders;
  }

  /** As `CellSource#hidesNothingOlder`. Such a marker makes the least timestamp 0. */
  get hidesNothingOlder(): boolean {
    return this.info.minTimestampHigh > 0 || this.info.minTimestampLow > 0;
  }

  get isOpen(): boolean {
    return this.#reader !== null;
  }

  /**
   * Returns a cursor over the file's rows of this region. It holds the file until it is closed. A
   * caller that passes a `window` must not read outside the window's rows.
   */
  cursor(
    options: CursorOptions = {},
    tally: SourceTally | null = null,
    window?: FileWindow,
  ): CellSource {
    this.#holders++;
    const source = new LazySource(this, options, tally);
    if (window?.liesWithin(this.info) === true) return source;
    return rowRangeOf(source, this.info.fromRow, this.info.toRow);
  }

  /**
   * Returns a cursor for gets. Its `seek` returns END without reading a data block if the key
   * range, the `window` or a Bloom filter rules the file out. The caller sets `window` and `hash`
   * for the row before each seek.
   */
  pointCursor(
    options: CursorOptions = {},
    window: FileWindow | null = null,
    hash: KeyHash | null = null,
    tally: SourceTally | null = null,
  ): CellSource {
    this.#holders++;
    return new PointSource(this, options, window, hash, tally);
  }

  /** As `RowFinder#find`, for the rows of this region. A file that is not open NEEDS_BLOCK. */
  findRow(key: SeekKey, hash: KeyHash, lookup: RowLookup): LookupResult {
    const reader = this.#reader;
    // A whole file's row index makes the test of the key range unnecessary.
    const needsRange = reader === null || this.#isPart;
    if (needsRange && !this.mayHoldRow(key.row, key.rowAt, key.rowLength)) return ABSENT;
    try {
      return reader === null ? NEEDS_BLOCK : reader.rows.find(key, hash, lookup, this);
    } catch (error) {
      this.noteFailure(error);
      throw error;
    }
  }

  /** Loads what `findRow` needed, for a caller that holds the file. Rejects as `open` does. */
  async loadForRow(key: SeekKey, lookup: RowLookup): Promise<void> {
    try {
      await (this.#reader?.rows.load(key, lookup) ?? this.open());
    } catch (error) {
      this.noteFailure(error);
      throw error;
    }
  }

  /** As `loadForRow`, blocking the thread. Returns false if the file cannot be read that way. */
  loadForRowSync(key: SeekKey, lookup: RowLookup): boolean {
    try {
      return this.#reader?.rows.loadSync(key, lookup) ?? this.openSync();
    } catch (error) {
      this.noteFailure(error);
      throw error;
    }
  }

  /** The open reader, or null: `open` first. */
  get reader(): HFileReader | null {
    return this.#reader;
  }

  /** Opens the file. Rejects with RetiredFileException if it is retired and has no holder. */
  async open(): Promise<HFileReader> {
    this.#checkPresent();
    return (this.#opening ??= this.#open());
  }

  /**
   * Begins to open a large file that was just written. Otherwise each of the first gets would wait
   * for that with a reader of its own, and all would resume in one iteration of the event loop.
   */
  openAhead(): void {
    // The first read tries again, and reports the error.
    if (this.info.sizeBytes >= OPEN_AHEAD_BYTES_MIN) this.open().catch(() => undefined);
  }

  /** As `open`, blocking the thread. Returns false if the file cannot be opened that way. */
  openSync(): boolean {
    this.#checkPresent();
    const { fs } = this.#context;
    const cache = this.#cache;
    const reader = (this.#reader ??= HFileReader.openSync(
      fs,
      this.info.path,
      cache,
      this.#options,
    ));
    if (reader !== null) this.#opening ??= Promise.resolve(reader);
    return reader !== null;
  }

  #checkPresent(): void {
    const { path } = this.info;
    if (this.#isDisposed)
      throw new RetiredFileException(`${path} has left its region: try again`, path);
  }

  get #options(): HFileReaderOptions {
    const { stamp, inMemory } = this.info;
    const onConvertedOften = (): void => {
      this.wantsRewrite = true;
      this.#context.onRewriteWanted?.();
    };
    const identity = identityOf(this.info);
    const onBlockRead = this.#context.onBlockRead?.bind(null, this);
    const own = { stamp, inMemory, identity, onConvertedOften, onBlockRead };
    return { ...this.#context.readerOptions, ...own };
  }

  async #open(): Promise<HFileReader> {
    const { fs } = this.#context;
    const cache = this.#cache;
    let opened: HFileReader;
    try {
      opened = await HFileReader.open(fs, this.info.path, cache, this.#options);
      this.damage = null;
    } catch (error) {
      if (this.#reader !== null) return this.#reader;
      this.noteFailure(error);
      // Let the next reader retry, because the error may be transient.
      this.#opening = null;
      throw error;
    }
    // `openSync` may have opened the file in the meantime.
    const reader = (this.#reader ??= opened);
    if (reader !== opened) await opened.close();
    return reader;
  }

  /** Records the error of a read if it shows damage, so that the store's status reports it. */
  noteFailure(error: unknown): void {
    if (isDamage(error)) this.damage = error.message;
  }

  /** Keeps the file on disk until `released` is called. */
  hold(): void {
    this.#holders++;
  }

  released(): void {
    this.#holders--;
    invariant(this.#holders >= 0, 'a store file is released as often as it is held', this.info.id);
    this.#retireIfUnused();
  }

  /** The file has left its store: `done` runs once, when nobody holds it any more, perhaps at once. */
  retire(done: () => void): void {
    this.#retire = done;
    this.#retireIfUnused();
  }

  #retireIfUnused(): void {
    if (this.#holders > 0 || this.#retire === null || this.#isDisposed) return;
    this.#isDisposed = true;
    this.#reader = null;
    this.#retire();
  }

  async close(): Promise<void> {
    this.#inherited?.close();
    this.#inherited = null;
    const reader = this.#opening === null ? null : await this.#opening.catch(() => null);
    this.#opening = null;
    this.#reader = null;
    await reader?.close();
  }

  /** As `Store#mayHaveMarkerSince`. It uses only what is in memory. */
  mayHaveMarker(ts: number, row?: Uint8Array): boolean {
    const reader = this.#reader;
    if (reader?.properties.hasOnlyPuts === true || maxMsOf(this.info) < ts) return false;
    if (row === undefined) return true;
    if (!this.mayHoldRow(row, 0, row.length)) return false;
    return reader?.probe.mightContainRow(row, 0, row.length, null) !== PROBE_ABSENT;
  }

  /** False only if no row of the file can be this one, by its key range. */
  mayHoldRow(row: Uint8Array, rowAt: number, rowLength: number): boolean {
    const { firstRow, lastRow, fromRow, toRow } = this.info;
    if (firstRow === null || lastRow === null) return false;
    return (
      compareRanges(row, rowAt, rowLength, firstRow, 0, firstRow.length) >= 0 &&
      compareRanges(row, rowAt, rowLength, lastRow, 0, lastRow.length) <= 0 &&
      (fromRow.length === 0 ||
        compareRanges(row, rowAt, rowLength, fromRow, 0, fromRow.length) >= 0) &&
      (toRow.length === 0 || compareRanges(row, rowAt, rowLength, toRow, 0, toRow.length) < 0)
    );
  }
}

/** Opens its file when the first move needs it. */
class LazySource implements CellSource {
  readonly file: StoreFile;
  readonly newest: NewestTimestamp;
  readonly #options: CursorOptions;
  cell: CellView;
  cursor: HFileCursor | null = null;
  probe: BloomProbe | null = null;
  /** Collects the counters of an explained read. */
  readonly tally: SourceTally | null;
  #isClosed = false;

  constructor(file: StoreFile, options: CursorOptions, tally: SourceTally | null) {
    this.file = file;
    this.newest = { high: file.info.maxTimestampHigh, low: file.info.maxTimestampLow };
    this.#options = options;
    this.tally = tally;
    this.cell = this.attach() ? this.cursor!.cell : new CellFields();
  }

  /** True once the file is open. */
  attach(): boolean {
    if (this.cursor !== null) return true;
    const { reader } = this.file;
    if (reader === null) return false;
    const used = this.tally === null ? reader : new WatchedFile(reader, this.tally);
    this.cursor = used.cursor(this.#options);
    this.cell = this.cursor.cell;
    this.probe = used.probe;
    return true;
  }

  seek(key: SeekKey): SourceState {
    return this.attach() ? this.cursor!.seek(key) : WAIT;
  }

  seekToFirst(): SourceState {
    return this.attach() ? this.cursor!.seekToFirst() : WAIT;
  }

  next(): SourceState {
    return this.cursor!.next();
  }

  reseek(key: SeekKey): SourceState {
    return this.attach() ? this.cursor!.reseek(key) : WAIT;
  }

  openRow(sink: RunSink): boolean {
    return this.cursor!.openRow(sink);
  }

  passRow(): SourceState {
    return this.cursor!.passRow();
  }

  hidesNothingOlder(): boolean {
    return this.file.hidesNothingOlder;
  }

  seekBeforeRow(row: Uint8Array, rowAt: number, rowLength: number): SourceState {
    return this.attach() ? this.cursor!.seekBeforeRow(row, rowAt, rowLength) : WAIT;
  }

  seekToLastRow(): SourceState {
    return this.attach() ? this.cursor!.seekToLastRow() : WAIT;
  }

  async load(): Promise<void> {
    if (this.cursor === null) {
      if (this.tally !== null) this.tally.opened = true;
      await this.file.open();
      return;
    }
    try {
      await this.loadBlock();
    } catch (error) {
      this.file.noteFailure(error);
      throw error;
    }
  }

  loadSync(): boolean {
    try {
      return this.cursor === null ? this.file.openSync() : this.loadBlockSync();
    } catch (error) {
      this.file.noteFailure(error);
      throw error;
    }
  }

  /** Loads the block of the open file that the last move waits for. */
  protected loadBlock(): Promise<void> {
    return this.cursor!.load();
  }

  protected loadBlockSync(): boolean {
    return this.cursor!.loadSync();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.cursor?.close();
    this.file.released();
  }
}

/** A cursor for gets, which checks the key range and the Bloom filter before the block index. */
class PointSource extends LazySource {
  readonly #hash: KeyHash | null;
  readonly #window: FileWindow | null;
  #waitsForBloom = false;
  #waitsForColumns = false;
  #columns: ColumnFilter | null = null;
  #key: SeekKey | null = null;

  constructor(
    file: StoreFile,
    options: CursorOptions,
    window: FileWindow | null,
    hash: KeyHash | null,
    tally: SourceTally | null,
  ) {
    super(file, options, tally);
    this.#window = window;
    this.#hash = hash;
  }

  override seek(key: SeekKey): SourceState {
    this.#waitsForBloom = false;
    this.#waitsForColumns = false;
    const { row, rowAt, rowLength } = key;
    if (!this.file.mayHoldRow(row, rowAt, rowLength)) return this.#ruleOut('key range');
    const refused = this.#window === null ? null : this.#window.refusesTimes(this.file.info);
    if (refused !== null) return this.#ruleOut(refused);
    if (!this.attach()) return WAIT;
    const answer = this.probe!.mightContainRow(row, rowAt, rowLength, this.#hash);
    if (answer === PROBE_ABSENT) return this.#ruleOut('row Bloom filter');
    if (answer === PROBE_WAIT) {
      this.#waitsForBloom = true;
      this.#key = key;
      return WAIT;
    }
    if (this.probe!.knowsColumns && this.#window !== null) {
      const refusedColumns = this.#probeColumns(this.#window, key);
      if (refusedColumns !== READY) return refusedColumns;
    }
    return this.cursor!.seek(key);
  }

  /** Probes the ROWCOL Bloom filter. Returns READY if the file may have a wanted column. */
  #probeColumns({ qualifiers }: FileWindow, key: SeekKey): SourceState {
    const { row, rowAt, rowLength } = key;
    this.#columns ??= new ColumnFilter(this.probe!);
    const answer = this.#columns.mayHold(row, rowAt, rowLength, qualifiers);
    if (answer === PROBE_WAIT) {
      this.#waitsForColumns = true;
      this.#key = key;
      return WAIT;
    }
    if (answer !== PROBE_ABSENT) return READY;
    return this.#ruleOut('column Bloom filter');
  }

  protected override async loadBlock(): Promise<void> {
    if (this.#key === null || !(this.#waitsForBloom || this.#waitsForColumns))
      return super.loadBlock();
    const { row, rowAt, rowLength } = this.#key;
    const qualifiers = this.#window?.qualifiers ?? null;
    if (this.#waitsForColumns && qualifiers !== null) {
      return this.#columns!.load(row, rowAt, rowLength, qualifiers);
    }
    await this.probe!.loadForRow(row, rowAt, rowLength);
  }

  protected override loadBlockSync(): boolean {
    if (this.#key === null || !(this.#waitsForBloom || this.#waitsForColumns))
      return super.loadBlockSync();
    const { row, rowAt, rowLength } = this.#key;
    if (this.#waitsForBloom) return this.probe!.loadForRowSync(row, rowAt, rowLength);
    this.#columns!.giveUp(row, rowAt, rowLength, this.#window!.qualifiers!);
    return true;
  }

  rest(): void {
    this.cursor?.rest();
  }

  #ruleOut(why: SourceRuledOut): SourceState {
    if (this.tally !== null) this.tally.ruledOut = why;
    return END;
  }
}
