/**
 * Collects the rows of a load or an import into an empty table, in any order, with their index
 * entries. A large load is sorted in bounded memory and becomes store files in one commit, which
 * bypasses the WAL and the memstores. A small one goes through the WAL as it was encoded.
 *
 * In any unusual case, such as a repeated row key, the caller falls back to ordinary writes, which
 * report the errors. It also does so if the disk is too full for the sort, unless those writes
 * certainly cannot fit either.
 */
import { laterCellsAt } from '../../../base/cell/index.ts';
import { toRow } from '../../../base/model/index.ts';
import type { Durability, PutOptions, Values } from '../../../base/model/index.ts';
import { RankedRecord } from '../../../base/model/saved_types/record_encoder.ts';
import { toDurability } from '../../../base/mutation/index.ts';
import { DiskFullException, StoreException, invariant } from '../../../io/index.ts';
import { MutationBuffer } from '../../../storage/region/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';
import { EmbeddedConnection } from '../api/connection.ts';
import { measureFreeBytes } from '../background/disk_space.ts';
import type { RegionServer } from '../region_server.ts';
import type { TableState } from '../state/table_state.ts';
import { CellEncoder } from '../write/encode_values.ts';
import { DiskMargin } from './disk_margin.ts';
import { LeastSize } from './least_size.ts';
import { fitsMemstores, logRows } from './logged_rows.ts';
import { NewEntries } from './new_entries.ts';
import { RowSorter } from './row_sorter.ts';
import { allowsStaging, largeBytesOf } from './rule.ts';
import { SortedLoad, WRITE_STEP_BYTES } from './sorted_load.ts';

/** The memory for sorting, unless the store's memstores, whose place it takes, may have less. */
const PIECE_BYTES: number = 48 * 1024 * 1024;
/** A row is in memory as a whole, and in several copies. */
const ROW_BYTES_MAX: number = 4 * 1024 * 1024;

/**
 * `repeated`: a row key or a unique value came twice. `no space`: the disk is too short for a sorted
 * load. `no memory`: the settings of memory do not let a small load go through the WAL as it is.
 */
type CommitOutcome = 'committed' | 'repeated' | 'no space' | 'no memory';

interface CommitOptions {
  /** Called now and then while store files are written. It may throw to cancel. */
  readonly onStep?: () => void;
  /** That of a small load. Default: that of the family, table or store. */
  readonly durability?: Durability | undefined;
}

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
  readonly #spillPath: string;
  readonly #sorter: RowSorter;
  readonly #margin: DiskMargin;
  readonly #encoder = new CellEncoder();
  readonly #row = new MutationBuffer();
  readonly #entries = new MutationBuffer();
  readonly #newEntries: NewEntries | null;
  readonly #taggedFamilies = new Set<number>();
  /** The size of the largest row with its entries, as KeyValues. */
  #recordBytesMax = 0;
  /** Null until the disk is short. From then on, rows are only measured. */
  #leastSize: LeastSize | null = null;

  /** Returns null unless this connection may stage rows for the table. Throws TableNotFoundException. */
  static async begin(store: object, tableName: string): Promise<StagedRows | null> {
    if (!(store instanceof EmbeddedConnection)) return null;
    const { engine } = store;
    const table = engine.catalog.get(tableName);
    if (!allowsStaging(engine, table) || engine.oracle.isClockBehind) return null;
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
    this.#spillPath = spillPath;
    // A small load has to stay in memory, where its rows take less than twice their edits.
    const wantedBytes = Math.max(settings.memstoreBytes, 2 * this.largeBytes);
    this.#sorter = new RowSorter(env.fs, spillPath, Math.min(PIECE_BYTES, wantedBytes));
    this.#margin = new DiskMargin(engine);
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
    this.#recordBytesMax = Math.max(this.#recordBytesMax, edits.size + this.#entries.size);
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

  /**
   * Moves the rows from memory to a temporary file. If the disk is too short for that, it drops them,
   * and `commit` will return `no space`. Throws DiskFullException once the rows so far certainly do
   * not fit, and IoException.
   */
  async spill(): Promise<void> {
    try {
      if (this.#leastSize === null)
        return await this.#sorter.spill((bytes) =>
          this.#margin.require(bytes, this.#sorter.sizeBytes),
        );
    } catch (error) {
      if (!(error instanceof DiskFullException)) throw error;
    }
    await this.#giveUp();
  }

  /** Measures and drops the staged rows. Throws as `LeastSize#requireSpace` does. */
  async #giveUp(): Promise<void> {
    const leastSize = await this.#measure();
    await this.discard();
    await leastSize.requireSpace(this.#spillPath);
  }

  async #measure(): Promise<LeastSize> {
    this.#leastSize ??= new LeastSize(this.#engine, this.table);
    await this.#leastSize.add(this.#sorter.merge(), this.#taggedFamilies, this.#recordBytesMax);
    return this.#leastSize;
  }

  /**
   * Commits all staged rows or, with another outcome, none. Only a large load into a table without
   * indexes takes further rows afterwards. Throws as `spill` and a commit do. A large load has then
   * committed nothing, and a small one may have committed its first rows.
   */
  async commit({ onStep, durability }: CommitOptions = {}): Promise<CommitOutcome> {
    try {
      if (this.#leastSize === null) {
        const outcome = await (this.isLarge
          ? this.#commitSorted(onStep)
          : this.#commitLogged(durability));
        if (outcome !== 'no space') return outcome;
      }
      await this.#giveUp();
      return 'no space';
    } finally {
      await this.discard();
    }
  }

  async #commitLogged(durability: Durability | undefined): Promise<CommitOutcome> {
    const [engine, sorter] = [this.#engine, this.#sorter];
    if (sorter.hasSpilled || !fitsMemstores(engine, this.#recordBytesMax)) return 'no memory';
    if (this.sizeBytes > (await measureFreeBytes(engine)))
      await (await this.#measure()).requireSpace(this.#spillPath);
    const rows = sorter.listDistinct();
    if (rows === null) return 'repeated';
    const count = await logRows(engine, this.table, rows, toDurability(durability));
    invariant(count === sorter.rowCount, 'all staged rows are logged', count, sorter.rowCount);
    return 'committed';
  }

  async #commitSorted(onStep: CommitOptions['onStep']): Promise<CommitOutcome> {
    const sorter = this.#sorter;
    const load = new SortedLoad(this.#engine, this.table, this.#taggedFamilies);
    const step = async (): Promise<void> => {
      onStep?.();
      // Without a spill file, batches would need more space than the load does.
      if (sorter.hasSpilled) await this.#margin.require(WRITE_STEP_BYTES, sorter.spilledBytes);
    };
    try {
      if (!(await load.write(sorter.merge(), step))) return 'repeated';
      const { rowCount, sizeBytes } = sorter;
      invariant(load.rowCount === rowCount, 'all staged rows are merged', load.rowCount, rowCount);
      invariant(
        load.packedBytes === sizeBytes,
        'rows are merged whole',
        load.packedBytes,
        sizeBytes,
      );
      await sorter.clear();
      await load.commit();
      return 'committed';
    } catch (error) {
      // A commit that may have reached the disk fails with another error.
      if (!(error instanceof DiskFullException)) throw error;
      await this.#measure();
      return 'no space';
    } finally {
      // The spill file goes first, because closing the load writes to the manifest.
      await this.discard();
      await load.close().catch((error: unknown) => this.#warnOfLeftovers(error));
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
