/**
 * The rows of a large load or import. They come in any order, are sorted in bounded memory together
 * with their index entries, and become store files in one commit. They pass neither the WAL nor a
 * memstore. Whatever is unusual is left to the caller's ordinary writes, which have the messages.
 */
import { laterCellsAt } from '../../../base/cell/index.ts';
import { toRow } from '../../../base/model/index.ts';
import type { PutOptions, Values } from '../../../base/model/index.ts';
import { RankedRecord } from '../../../base/model/records/record_encoder.ts';
import { StoreException } from '../../../io/index.ts';
import { MutationBuffer } from '../../../storage/region/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';
import { EmbeddedConnection } from '../api/connection.ts';
import type { RegionServer } from '../region_server.ts';
import type { TableState } from '../state/table_state.ts';
import { CellEncoder } from '../write/encode_values.ts';
import { NewEntries } from './new_entries.ts';
import { RowSorter } from './row_sorter.ts';
import { allowsRuns, largeBytesOf } from './rule.ts';
import { SortedRun } from './sorted_run.ts';

/** The memory for sorting, unless the store's memstores, whose place it takes, may have less. */
const PIECE_BYTES: number = 48 * 1024 * 1024;
/** A row is in memory as a whole, and in several copies. */
const ROW_BYTES_MAX: number = 4 * 1024 * 1024;

/** `small`: the rows belong in the WAL. `repeated`: a row key or a unique value came twice. */
type RunOutcome = 'committed' | 'small' | 'repeated';

/** @internal Its methods must not overlap, and nothing else may write the table meanwhile. */
export class StagedRows {
  readonly table: TableState;
  /** The timestamp of the cells that have none. */
  readonly nowMs: number;
  /** The size of row edits from which a load is large. */
  readonly largeBytes: number;
  /** The size of all row edits so far, with their entries. */
  sizeBytes = 0;
  readonly #engine: RegionServer;
  readonly #sorter: RowSorter;
  readonly #encoder = new CellEncoder();
  readonly #row = new MutationBuffer();
  readonly #entries = new MutationBuffer();
  readonly #newEntries: NewEntries | null;
  readonly #taggedFamilies = new Set<number>();

  /** Returns null unless this connection may write the table's files directly. Throws TableNotFoundException. */
  static async begin(store: object, tableName: string): Promise<StagedRows | null> {
    if (!(store instanceof EmbeddedConnection)) return null;
    const { engine } = store;
    const table = engine.catalog.get(tableName);
    if (!allowsRuns(engine, table) || engine.oracle.isClockBehind) return null;
    await engine.queue.rowTimes.pass();
    return new StagedRows(engine, table, physicalMsOf(await engine.tso()));
  }

  private constructor(engine: RegionServer, table: TableState, nowMs: number) {
    const { env, layout, settings } = engine;
    const { indexes } = table.current;
    // `sweepTmp` removes such a name after a crash.
    const spillPath = `${layout.tmp}/bulk/${Buffer.from(env.random.bytes(16)).toString('hex')}`;
    this.table = table;
    this.nowMs = nowMs;
    this.largeBytes = largeBytesOf(engine);
    this.#engine = engine;
    this.#sorter = new RowSorter(env.fs, spillPath, Math.min(PIECE_BYTES, settings.memstoreBytes));
    this.#newEntries = indexes && new NewEntries(indexes, nowMs);
  }

  get isLarge(): boolean {
    return this.sizeBytes >= this.largeBytes;
  }

  /** Whether `spill` is due. */
  get isFull(): boolean {
    return this.#sorter.isFull;
  }

  /** As `add`, for the values of a put. A RankedRecord takes no options. */
  put(row: Uint8Array, values: RankedRecord | Values, options?: PutOptions): boolean {
    const edits = this.#row;
    edits.clear();
    try {
      const key = toRow(row);
      if (values instanceof RankedRecord) this.#encoder.putRecord(edits, this.table, key, values);
      else this.#encoder.put(edits, this.table, key, values, options);
    } catch (error) {
      if (error instanceof StoreException) return false;
      throw error;
    }
    return this.add(edits);
  }

  /** Returns whether `add` takes a row of this size. */
  fits(edits: MutationBuffer): boolean {
    return edits.size <= ROW_BYTES_MAX;
  }

  /**
   * Copies all edits of one row, whose cells fit the table, and adds its index entries. It may change
   * `edits`. Returns false, with nothing staged, for a row that needs an ordinary write.
   */
  add(edits: MutationBuffer): boolean {
    if (edits.count === 0 || !this.fits(edits)) return false;
    edits.stamp(this.nowMs);
    if (this.#newEntries !== null) {
      const entries = this.#entries;
      entries.clear();
      if (!this.#newEntries.add(edits, entries)) return false;
      entries.stamp(this.nowMs);
      for (let i = 0; i < entries.count; i++) this.#stage(entries, i, i + 1);
    }
    edits.settle(true);
    this.#stage(edits, 0, edits.count);
    return true;
  }

  #stage(edits: MutationBuffer, from: number, to: number): void {
    for (let i = from; i < to; i++) {
      const at = edits.at[i]!;
      const length = edits.length[i]!;
      if (edits.cells[i] === 1 && laterCellsAt(edits.buf, at) < at + length)
        this.#taggedFamilies.add(edits.family[i]!);
      this.sizeBytes += length;
    }
    this.#sorter.add(edits, from, to);
  }

  /** Moves the rows from memory to a temporary file. Throws IoException. */
  spill(): Promise<void> {
    return this.#sorter.spill();
  }

  /**
   * Writes and commits the staged rows: all of them, or with another outcome or an error none. Only a
   * table without indexes takes further rows afterwards. `onStep` gets the share that is written, and
   * may throw to cancel. Throws IoException, and what a commit throws.
   */
  async commit(onStep?: (share: number) => void): Promise<RunOutcome> {
    if (!this.isLarge) return 'small';
    const sorter = this.#sorter;
    const run = new SortedRun(this.#engine, this.table, this.#taggedFamilies);
    try {
      const report = (bytes: number): void => onStep?.(bytes / sorter.sizeBytes);
      if (!(await run.write(sorter.merge(), report))) return 'repeated';
      await sorter.clear();
      await run.commit();
      return 'committed';
    } finally {
      await this.discard();
      await run.close().catch((error: unknown) => this.#warnOfLeftovers(error));
    }
  }

  /** Drops the rows that are not committed. Idempotent, and never throws. */
  discard(): Promise<void> {
    return this.#sorter.clear().catch((error: unknown) => this.#warnOfLeftovers(error));
  }

  #warnOfLeftovers(err: unknown): void {
    const fields = { err, table: this.table.name };
    this.#engine.logger.warn(fields, 'failed to clean up after a load: the next open will');
  }
}
