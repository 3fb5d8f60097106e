/**
 * Writes one table of one export, as puts and markers with their own timestamps. HFiles are bulk
 * loaded if nothing is filtered, renamed or indexed. An interrupted import resumes when the same
 * folder is imported into the same table again; its progress is a setting of the manifest. Writing a
 * cell twice is harmless, because it has its timestamp.
 *
 *     setting                       value
 *     import.<id of export>.<table> <file>:<cells of it that are written>:<table id>:<choice>
 *
 * `choice` is a digest of the source table, the filter and the renames. If it or the table id
 * differs, the import starts from the beginning.
 */
import { inspect } from 'node:util';
import { NO_BYTES, TIMESTAMP_SIZE, TYPE_PUT, u32 } from '../../../base/cell/index.ts';
import { KnownIndexes } from '../../../records/index.ts';
import type { RemoteConnection } from '../../../client/index.ts';
import { EmbeddedConnection, StagedRows, allowsStaging } from '../../../core/engine/index.ts';
import { filterMaker, isIncluded } from '../../../base/filter/index.ts';
import type { CellFilter } from '../../../base/filter/index.ts';
import {
  DoNotRetryIOException,
  NoSuchColumnFamilyException,
  TableNotEnabledException,
  familySettings,
  readIndexes,
  tableSettings,
} from '../../../base/model/index.ts';
import type {
  Connection,
  Durability,
  FilterInput,
  TableDescription,
  TableSchema,
} from '../../../base/model/index.ts';
import { PackedCell } from '../../../storage/region/index.ts';
import { SKIP_WAL } from '../../../base/mutation/index.ts';
import { CellWriter } from './cell_writer.ts';
import type { DeferredRows } from './deferred_rows.ts';
import { buildWhileFilling } from './early_builds.ts';
import { exportedOf } from './import_targets.ts';
import type { Chosen, TargetOptions } from './import_targets.ts';
import { LeftOutMarkers } from './markers.ts';
import { commitPlainPuts } from './plain_puts.ts';
import { StagedImport } from './staged_import.ts';
import type { ImportProgress } from './staged_import.ts';
import { InterruptedIOException } from '../../common/index.ts';
import type { ExportedTable } from '../formats/export_manifest.ts';
import { cellsIn, isSameRow } from '../formats/cell_block.ts';
import { shortDigest } from '../../common/short_digest.ts';
import { readBlocks, readCells } from '../formats/import_source.ts';
import type { ImportSource, SourceFile, SourceTable } from '../formats/import_source.ts';
import type { Work, WorkOptions } from '../../common/index.ts';

/** The options of {@link Backups.import}. */
export interface ImportOptions extends WorkOptions, TargetOptions {
  /** The number of tables, and over the network of parts, imported at a time. Default 2. */
  readonly parallel?: number;
  /** Rows and cells to take, as HBase's Import filters: by row key, then cell by cell. */
  readonly filter?: FilterInput;
  /** The durability of the writes. Default: that of the family, table or store. */
  readonly durability?: Durability;
  /** Cells written at once; default 2000. */
  readonly batch?: number;
  /**
   * Makes each table equal to its exports, in rows and schema, and empties it first if necessary. It
   * refuses to empty or alter a table that something else has written or altered. Default false.
   */
  readonly replace?: boolean;
  /** Skips the check of all checksums that precedes the first write. Default false. */
  readonly skipVerify?: boolean;
}

/** The counts of one imported table. */
export interface ImportedTable {
  readonly table: string;
  /** Set if the option `replace` has emptied the table first. */
  readonly emptied?: true;
  /** What the option `replace` has changed in the table's schema, if anything. */
  readonly altered?: readonly string[];
  /** Set if the table is known to differ from its source. A warning says how. */
  readonly diverged?: true;
  readonly puts: number;
  readonly deletes: number;
  /** Left out by the filter. */
  readonly filtered: number;
  /** Cells that an earlier run had written. */
  readonly resumed: number;
  /** Tags other than TTL, which cannot be written by clients. */
  readonly tagsLost: number;
  /** The table's indexes that the import has built, if any. */
  readonly builtIndexes?: readonly string[];
  /** Those that it has left unbuilt, if any. */
  readonly unbuiltIndexes?: readonly string[];
  /** Why the table may differ from its source, if there is a reason. */
  readonly warnings?: readonly string[];
}

const START: ImportProgress = { file: 0, cells: 0 };
const BATCH_CELLS = 2000;
/** Cells between two saves of the progress. */
const NOTE_EVERY = 50_000;

export type Counts = Omit<
  ImportedTable,
  'table' | 'emptied' | 'altered' | 'diverged' | 'builtIndexes' | 'unbuiltIndexes'
>;

export interface ImportContext {
  readonly store: Connection | RemoteConnection;
  readonly work: Work;
  readonly options: ImportOptions;
  /** The first source from which this run has written into each target. */
  readonly written: Map<string, ImportSource>;
  /** All that this run imports, in order. */
  readonly chosen: readonly Chosen[];
  /** The indexes of each target that were built together with its rows. */
  readonly built: Map<string, readonly string[]>;
  /** For each target that has a unique index or an expiry horizon. */
  readonly deferred: Map<string, DeferredRows>;
}

export const settingOf = ({ source, target }: Chosen): string => `import.${source.id}.${target}`;

/** Returns a digest of the source table, the filter and the renames. */
export function choiceOf(
  { name }: SourceTable,
  { filter, renameFamilies = {} }: ImportOptions,
): string {
  const whole = {
    depth: null,
    maxArrayLength: null,
    maxStringLength: null,
    sorted: true,
    customInspect: false,
  };
  return shortDigest(inspect([name, filter, renameFamilies], whole));
}

/** Returns whether some cells skip the WAL, so that a sync does not make them durable. */
function skipsLog({ engine }: EmbeddedConnection, target: string, options: ImportOptions): boolean {
  const { durability = 'USE_DEFAULT' } = options;
  if (durability !== 'USE_DEFAULT') return durability === 'SKIP_WAL';
  const isDefault = engine.settings.durability === 'SKIP_WAL';
  const { familyDurability } = engine.catalog.get(target);
  return familyDurability.some((own) => own === SKIP_WAL || (own === 0 && isDefault));
}

/** Resolves when the cells that were imported into `target` are on disk. */
export async function makeDurable(
  store: EmbeddedConnection,
  target: string,
  options: ImportOptions,
): Promise<void> {
  const { background, catalog } = store.engine;
  if (skipsLog(store, target, options)) await background.flushTable(catalog.get(target));
  await store.sync();
}

export class TableImport {
  readonly #store: Connection | RemoteConnection;
  readonly #work: Work;
  readonly #source: ImportSource;
  readonly #from: SourceTable;
  readonly #exported: ExportedTable | undefined;
  readonly #target: string;
  readonly #options: ImportOptions;
  readonly #written: ImportContext['written'];
  readonly #allChosen: ImportContext['chosen'];
  readonly #built: ImportContext['built'];
  readonly #setting: string;
  readonly #writer: CellWriter;
  readonly #deferred: DeferredRows | null;
  readonly #filter: CellFilter | null;
  readonly #view = new PackedCell();
  /** The table's id at the start. A truncation removes the imported cells, and changes the id. */
  readonly #tableId: number | null;
  readonly #leftOut = new LeftOutMarkers();
  /** Families of the target that have NEW_VERSION_BEHAVIOR. */
  #orderedFamilies: readonly string[] = [];
  /** A bulk load would bypass an index of the target. */
  #isIndexed = false;
  #filtered = 0;
  #resumed = 0;
  #row: Uint8Array = new Uint8Array(0);
  #isRowFiltered = false;

  constructor(context: ImportContext, chosen: Chosen) {
    const { store, work, options, deferred } = context;
    const { source, table, target } = chosen;
    this.#written = context.written;
    this.#allChosen = context.chosen;
    this.#built = context.built;
    this.#setting = settingOf(chosen);
    this.#store = store;
    this.#work = work;
    this.#source = source;
    this.#from = table;
    this.#exported = exportedOf(chosen);
    this.#target = target;
    this.#options = options;
    this.#deferred = deferred.get(target) ?? null;
    this.#writer = new CellWriter(store.table(target), options, this.#deferred);
    this.#tableId =
      store instanceof EmbeddedConnection ? store.engine.catalog.get(target).id : null;
    const { filter } = options;
    const random = (below: number): number => work.env.random.int(below);
    this.#filter = filter === undefined ? null : filterMaker(filter)({ reversed: false, random });
  }

  /**
   * Throws what the target would refuse, and writes nothing. The cells are read only if the export's
   * manifest leaves a doubt; without a manifest, unless `skipVerify`. `planned` is the schema that
   * the target is about to get.
   */
  async check(planned?: TableSchema): Promise<void> {
    const described = await this.#describeTarget(planned);
    const { enabled, families } = described;
    const [index] = KnownIndexes.of(this.#store, this.#target, described).maintained;
    if (index !== undefined) {
      throw new DoNotRetryIOException(
        `cannot import into ${this.#target}: on Apache HBase that would bypass index ${index.index.name}. Drop it, and declare it again afterwards`,
      );
    }
    if (!enabled) {
      throw new TableNotEnabledException(`cannot import into ${this.#target}: it is disabled`);
    }
    if (tableSettings(described).readOnly) {
      throw new DoNotRetryIOException(`cannot import into ${this.#target}: it is read only`);
    }
    const has = (family: string): boolean => families.some(({ name }) => name === family);
    const exported = this.#exported;
    const isSettled =
      exported === undefined
        ? this.#options.skipVerify === true || this.#loadingStore() !== null
        : exported.schema.families.every(({ name }) => has(this.#renamed(name))) &&
          (exported.deletes === 0 || this.#orderedFamilies.length === 0);
    if (isSettled) return;
    for (const file of this.#from.files) {
      for await (const cells of readCells(this.#work.env, this.#from.format, file)) {
        const lacking = this.#admit(cells).find((cell) => !has(this.#familyOf(cell)));
        if (lacking !== undefined) {
          throw new NoSuchColumnFamilyException(
            `cannot import into ${this.#target}: it has no family ${this.#familyOf(lacking)}; add it, or use --rename-family`,
          );
        }
        this.#work.check();
      }
    }
  }

  async #describeTarget(planned?: TableSchema): Promise<TableDescription> {
    const described = { ...(await this.#store.admin.describeTable(this.#target)), ...planned };
    this.#orderedFamilies = described.families
      .filter((family) => familySettings(family).newVersionBehavior)
      .map(({ name }) => name);
    this.#isIndexed = readIndexes(described).some(({ state }) => state !== 'unbuilt');
    return described;
  }

  /** Returns the store if it takes the files by a bulk load. A server cannot see them. */
  #loadingStore(): Connection | null {
    const store = this.#store;
    const isWhole = this.#from.format === 'hfile' && this.#takesCellsAsTheyAre();
    return isWhole && !this.#isIndexed && !('kind' in store) ? store : null;
  }

  async run(): Promise<Counts> {
    await this.#describeTarget();
    const store = this.#loadingStore();
    if (store !== null) await this.#bulkLoad(store);
    else await this.#writeAll();
    const { puts, deletes, tagsLost } = this.#writer;
    if (puts + deletes > 0 && !this.#written.has(this.#target)) {
      this.#written.set(this.#target, this.#source);
    }
    return { puts, deletes, filtered: this.#filtered, resumed: this.#resumed, tagsLost };
  }

  async #bulkLoad({ admin }: Connection): Promise<void> {
    // A table without rows has no folder.
    if (this.#from.files.length === 0) return;
    const { cells } = await admin.bulkLoad(this.#target, this.#from.dir);
    const counted = this.#exported;
    this.#writer.puts = counted?.puts ?? cells;
    this.#writer.deletes = counted?.deletes ?? 0;
  }

  async #writeAll(): Promise<void> {
    const saved = this.#progress();
    const isResumed = saved.file + saved.cells > 0;
    const began = isResumed ? saved : await this.#writeStaged();
    for (const [index, file] of this.#from.files.entries()) {
      if (index < began.file) {
        if (isResumed) this.#resumed += this.#exported?.files[index]?.cells ?? 0;
        continue;
      }
      const skip = index === began.file ? began.cells : 0;
      if (isResumed) this.#resumed += skip;
      await this.#writeFile(index, file, skip);
      await this.#note(index + 1, 0);
    }
  }

  /** Stages and commits the rows, if the store allows it. Returns where ordinary writes go on. */
  async #writeStaged(): Promise<ImportProgress> {
    const [store, target] = [this.#store, this.#target];
    const isSteered = this.#options.batch !== undefined || this.#work.isPaced;
    if (isSteered || !this.#takesCellsAsTheyAre() || !(store instanceof EmbeddedConnection))
      return START;
    if (!allowsStaging(store.engine, store.engine.catalog.get(target))) return START;
    const sources = this.#allChosen.flatMap((one) => (one.target === target ? one.source : []));
    // Tables of one export that are renamed to the same target write it side by side.
    if (sources.filter((source) => source === this.#source).length > 1) return START;
    // A later export may pass through a state that an index would refuse.
    if (sources.at(-1) !== this.#source) return this.#stage();
    let end = START;
    const fill = async (): Promise<boolean> =>
      (end = await this.#stage()).file === this.#from.files.length;
    this.#built.set(target, await buildWhileFilling(store, target, fill));
    return end;
  }

  async #stage(): Promise<ImportProgress> {
    const staged = await StagedRows.begin(this.#store, this.#target);
    if (staged === null) return START;
    const save = ({ file, cells }: ImportProgress): Promise<void> => this.#note(file, cells, true);
    const saving = { durability: this.#options.durability, save };
    const part = await new StagedImport(staged, this.#work, this.#from, saving).run();
    this.#writer.puts += part.cells - part.deletes;
    this.#writer.deletes += part.deletes;
    return part.end;
  }

  #takesCellsAsTheyAre(): boolean {
    return this.#filter === null && Object.keys(this.#options.renameFamilies ?? {}).length === 0;
  }

  /** Writes the cells of a file after the first `skip`. */
  async #writeFile(index: number, file: SourceFile, skip: number): Promise<void> {
    const { batch = BATCH_CELLS } = this.#options;
    let seen = 0;
    let noted = skip;
    let pending: Uint8Array[] = [];
    let count = 0;
    /** The block and the offset of the last cell that was taken. */
    let [last, lastAt] = [NO_BYTES, 0];
    const write = (): Promise<void> => {
      const block = pending.length === 1 ? pending[0]! : Buffer.concat(pending);
      const written = this.#write(block, count);
      [pending, count] = [[], 0];
      return written;
    };
    for await (const block of readBlocks(this.#work.env, this.#from.format, file)) {
      let from = 0;
      for (let at = 0; at < block.length; at += 4 + u32(block, at)) {
        // A full batch takes the rest of its record, so that a duplicate leaves no half record.
        const isFull = count >= batch + (this.#deferred === null ? 0 : BATCH_CELLS);
        if (isFull || (count >= batch && !isSameRow(last, lastAt, block, at))) {
          pending.push(block.subarray(from, at));
          from = at;
          await write().catch(async (error: unknown) => {
            // A cancellation is noticed only after the write, so that progress is saved.
            if (error instanceof InterruptedIOException) await this.#note(index, seen, true);
            throw error;
          });
          if (seen - noted >= NOTE_EVERY) await this.#note(index, (noted = seen));
        }
        if (++seen > skip) count++;
        else from = at + 4 + u32(block, at);
        last = block;
        lastAt = at;
      }
      if (from < block.length) pending.push(block.subarray(from));
    }
    await write();
  }

  /** Where an earlier run stopped. */
  #progress(): ImportProgress {
    if (!(this.#store instanceof EmbeddedConnection)) return START;
    // An older export that was written again may have brought back cells that this one deletes.
    if ((this.#written.get(this.#target) ?? this.#source) !== this.#source) return START;
    const value = this.#store.engine.manifest.get('setting', this.#setting)?.value;
    const match = /^(\d+):(\d+):(\d+):(\w+)$/.exec(value ?? '');
    // A table that was dropped or truncated since has lost the imported cells.
    if (match === null || Number(match[3]) !== this.#tableId) return START;
    if (match[4] !== choiceOf(this.#from, this.#options)) return START;
    return { file: Number(match[1]), cells: Number(match[2]) };
  }

  async #note(file: number, cells: number, isLast: boolean = false): Promise<void> {
    if (!(this.#store instanceof EmbeddedConnection)) return;
    // A resumed import must read the deferred rows again.
    if (this.#deferred?.isEmpty === false) return;
    // The saved progress must be on disk. With SKIP_WAL that takes a flush, which would cost more
    // than it gains, so only the last progress is saved.
    if (!isLast && skipsLog(this.#store, this.#target, this.#options)) return;
    await makeDurable(this.#store, this.#target, this.#options);
    const value = `${file}:${cells}:${this.#tableId}:${choiceOf(this.#from, this.#options)}`;
    await this.#store.engine.manifest.saveSetting(this.#setting, value);
  }

  /** Returns the cells that the filter keeps. Throws for a marker that the target cannot take. */
  #admit(cells: readonly Uint8Array[]): readonly Uint8Array[] {
    if (this.#orderedFamilies.length > 0) for (const cell of cells) this.#refuseOrderedMarker(cell);
    return this.#filter === null ? cells : cells.filter((cell) => !this.#isFiltered(cell));
  }

  #renamed(family: string): string {
    const { renameFamilies = {} } = this.#options;
    return Object.hasOwn(renameFamilies, family) ? renameFamilies[family]! : family;
  }

  /** Returns the family of the target that a cell goes to. */
  #familyOf(cell: Uint8Array): string {
    this.#view.setKeyValue(cell, 0, cell.length);
    const { rowAt, rowLength, qualifierAt } = this.#view;
    const name = cell.subarray(rowAt + rowLength + 1, qualifierAt);
    return this.#renamed(Buffer.from(name).toString('latin1'));
  }

  async #write(block: Uint8Array, count: number): Promise<void> {
    const { durability } = this.#options;
    const isPlain = this.#deferred === null && this.#takesCellsAsTheyAre();
    const done =
      isPlain && this.#store instanceof EmbeddedConnection
        ? await commitPlainPuts(this.#store, this.#target, block, durability)
        : 0;
    const cells = cellsIn(block.subarray(done));
    this.#writer.puts += count - cells.length;
    const kept = this.#admit(cells);
    this.#filtered += cells.length - kept.length;
    await this.#writer.write(kept);
    this.#work.cells += count;
    await this.#work.step(block.length - 4 * count);
  }

  #isFiltered(cell: Uint8Array): boolean {
    const filter = this.#filter!;
    this.#view.setKeyValue(cell, 0, cell.length);
    const { rowAt, rowLength } = this.#view;
    const row = cell.subarray(rowAt, rowAt + rowLength);
    if (Buffer.compare(row, this.#row) !== 0) {
      this.#row = row;
      filter.reset();
      this.#leftOut.reset();
      this.#isRowFiltered = filter.filterRowKey(this.#view);
    }
    if (this.#isRowFiltered || this.#leftOut.hides(this.#view)) return true;
    if (isIncluded(filter.filterCell(this.#view))) return false;
    this.#leftOut.add(cell);
    return true;
  }

  /**
   * Refuses a marker for a family with NEW_VERSION_BEHAVIOR. An export has a marker before the puts
   * that it hides, and written in that order it would hide none of them.
   */
  #refuseOrderedMarker(cell: Uint8Array): void {
    this.#view.setKeyValue(cell, 0, cell.length);
    if (cell[this.#view.timestampAt + TIMESTAMP_SIZE] === TYPE_PUT) return;
    const family = this.#familyOf(cell);
    if (!this.#orderedFamilies.includes(family)) return;
    throw new DoNotRetryIOException(
      `cannot import delete markers into table ${this.#target}: family ${family} has NEW_VERSION_BEHAVIOR, so deleted cells would come back; export without raw`,
    );
  }
}
