/**
 * Builds the tables of a restore from copied files, and from gathered cells that are written into
 * new files. The files lie in the data folder, but the manifest names them
 * only when the tables are placed. After a crash before that, the next open sweeps them away.
 */
import { rowIn, forEachCell, greater, joinHalves, u64 } from '../../../base/cell/index.ts';
import type { CellSource, CellView } from '../../../base/cell/index.ts';
import { HFileWriter, familyFileOptions } from '../../../storage/hfile/index.ts';
import type { RowRange } from '../../../storage/hfile/index.ts';
import type { BackupHost } from '../../../core/engine/index.ts';
import { describeNewFile } from '../../../core/engine/index.ts';
import type { FileRecord } from '../../../storage/manifest/index.ts';
import { diskName, tablePath } from '../../../storage/manifest/index.ts';
import { familySettings } from '../../../base/model/index.ts';
import type { FamilySettings, TableSchema } from '../../../base/model/index.ts';
import { Memstore, regionIndexOf } from '../../../storage/region/index.ts';
import { syncFolders } from '../../common/checked_file.ts';
import { type Work, sideBySide } from '../../common/index.ts';
import { drainerOf, firstOfKeys, openCells } from '../../common/cell_files.ts';
import type { OpenedCells } from '../../common/cell_files.ts';
import { parentOf } from '../../../io/index.ts';

/** A file's record without the fields that placing the table assigns. */
export type FileFacts = Omit<FileRecord, 'id' | 'tableId' | 'regionId' | 'familyId' | 'addedTso'>;

export interface BuiltFile {
  readonly region: number;
  readonly family: string;
  readonly facts: FileFacts;
}

/** Memory of the cells gathered, over all tables, beyond which they are written. */
const GATHER_BYTES_DEFAULT: number = 48 * 1024 * 1024;

/** The cells of one family of one region, and where they go. */
interface Gathered {
  readonly region: number;
  readonly family: string;
  readonly memstore: Memstore;
}

/** A file that stays in its backup until it is clear that no rewrite replaces it. */
interface DeferredFile {
  /** Returns the verified original's path. */
  locate(): Promise<string>;
  copy(): Promise<void>;
}

type CellTest = (cell: CellView) => boolean;

export class BuiltTable {
  readonly schema: TableSchema;
  readonly startKeys: readonly Uint8Array[];
  readonly enabled: boolean;
  files: BuiltFile[] = [];
  /** The restore may have purged delete markers. */
  lacksMarkers = false;
  readonly #builder: TableBuilder;
  readonly #families: ReadonlyMap<string, FamilySettings>;
  readonly #regions: readonly { readonly startKey: Uint8Array }[];
  readonly #gathered = new Map<string, Gathered>();
  readonly #folders: string[] = [];

  constructor(
    builder: TableBuilder,
    schema: TableSchema,
    startKeys: readonly Uint8Array[],
    enabled: boolean,
  ) {
    this.#builder = builder;
    this.schema = schema;
    this.startKeys = startKeys.length === 0 ? [new Uint8Array(0)] : startKeys;
    this.enabled = enabled;
    this.#families = new Map(
      schema.families.map((family) => [family.name, familySettings(family)]),
    );
    this.#regions = this.startKeys.map((startKey) => ({ startKey }));
  }

  endKey(region: number): Uint8Array {
    return this.startKeys[region + 1] ?? new Uint8Array(0);
  }

  rowsOf(region: number): RowRange {
    return { fromRow: this.startKeys[region]!, toRow: this.endKey(region) };
  }

  /** Returns a new file path, relative to the data folder, and creates its folder. */
  async newPath(region: number, family: string, ending: string = ''): Promise<string> {
    const { env, layout } = this.#builder.engine;
    const hex = (): string => Buffer.from(env.random.bytes(16)).toString('hex');
    this.#folders[region] ??= hex();
    const folder = `data/${tablePath(this.schema.name)}/${this.#folders[region]}/${diskName(family)}`;
    await env.fs.ensureFolder(layout.resolve(folder));
    const path = `${folder}/${hex()}${ending}`;
    this.#builder.made(path);
    return path;
  }

  /** Gathers a cell, copying it. The family must be one of the table's. */
  gather(
    family: string,
    buf: Uint8Array,
    at: number,
    length: number,
    writeHigh: number,
    writeLow: number,
  ): void {
    const region = this.#regionOf(buf, at);
    const key = `${region}/${family}`;
    let gathered = this.#gathered.get(key);
    if (gathered === undefined) {
      gathered = { region, family, memstore: new Memstore() };
      this.#gathered.set(key, gathered);
    }
    const before = gathered.memstore.heapBytes;
    gathered.memstore.insert(buf, at, length, writeHigh, writeLow);
    this.#builder.gatheredBytes += gathered.memstore.heapBytes - before;
  }

  #regionOf(buf: Uint8Array, at: number): number {
    if (this.#regions.length === 1) return 0;
    return regionIndexOf(this.#regions, rowIn(buf, at));
  }

  /** Writes what was gathered. */
  async spill(): Promise<void> {
    for (const { region, family, memstore } of this.#gathered.values()) {
      const options = { hasTags: memstore.stats.tagCount > 0, keeps: () => true };
      await this.#write(region, family, memstore.cursor(), options);
    }
    this.#gathered.clear();
  }

  /**
   * Merges the files of each region and family into one, keeping the newest of equal keys. The
   * commit that places the table can then give all cells one write number.
   */
  mergeFiles(): Promise<void> {
    return this.#rewrite(() => true, firstOfKeys);
  }

  /** Drops the family's cells that have a timestamp before `ms` and were written before `tso`. */
  async purge(family: string, ms: bigint, tso: bigint): Promise<void> {
    await this.#builder.spill();
    const isOfFamily = (file: BuiltFile): boolean => file.family === family;
    if (!this.files.some((file) => isOfFamily(file) && file.facts.minTimestamp < ms)) return;
    const keeps: CellTest = ({ block, timestampAt, writeHigh, writeLow }) =>
      u64(block, timestampAt) >= ms || joinHalves(writeHigh, writeLow) > tso;
    await this.#rewrite(isOfFamily, () => keeps);
  }

  /** Merges the chosen files of each region and family, and keeps the cells that pass a test. */
  async #rewrite(isChosen: (file: BuiltFile) => boolean, newTest: () => CellTest): Promise<void> {
    const chosen = this.files.filter(isChosen);
    const groups = Map.groupBy(chosen, ({ region, family }) => `${region}/${family}`);
    for (const group of groups.values()) {
      const { region, family } = group[0]!;
      const { source, hasTags, close } = await this.#open(group);
      await this.#write(region, family, source, { hasTags, keeps: newTest() }).finally(close);
      await this.remove(group);
    }
  }

  /** Takes files out of the table, and deletes those that nothing else refers to. */
  async remove(gone: readonly BuiltFile[]): Promise<void> {
    this.files = this.files.filter((file) => !gone.includes(file));
    const writes = gone.map(({ facts }) => facts.maxWriteNumber);
    this.#builder.rewrittenTso = writes.reduce(greater, this.#builder.rewrittenTso);
    const old = new Set(gone.map(({ facts }) => facts.path));
    // One physical file may be part of several groups, and of a table's clone.
    for (const { files } of this.#builder.tables)
      for (const { facts } of files) old.delete(facts.path);
    for (const path of old) await this.#builder.unmake(path);
  }

  /**
   * Opens the merged cells of a region's family; null if it has no files. The caller closes them.
   */
  async open(region: number, family: string): Promise<OpenedCells | null> {
    const group = this.files.filter((file) => file.region === region && file.family === family);
    return group.length === 0 ? null : this.#open(group);
  }

  #open(group: readonly BuiltFile[]): Promise<OpenedCells> {
    const builder = this.#builder;
    const rows = this.rowsOf(group[0]!.region);
    const files = group.map(({ facts }) => facts);
    const locate = (path: string): Promise<string> => builder.locate(path);
    return openCells(builder.engine, files, ({ reference }) => reference ?? rows, locate);
  }

  /** Adds a file with the cells of `source`, unless that has none. */
  async #write(
    region: number,
    family: string,
    source: CellSource,
    { hasTags, keeps }: { readonly hasTags: boolean; readonly keeps: CellTest },
  ): Promise<void> {
    const { engine, work } = this.#builder;
    const path = await this.newPath(region, family);
    const writer = await HFileWriter.create(engine.env.fs, engine.layout.resolve(path), {
      createdMs: engine.env.clock.nowMs(),
      ...familyFileOptions(this.#families.get(family)!),
      hasTags,
    });
    const drain = drainerOf(work, writer);
    try {
      await forEachCell(source, (cell) => (keeps(cell) && writer.append(cell) ? drain() : null));
      if (writer.cellCount === 0) return;
      this.files.push({
        region,
        family,
        facts: { ...describeNewFile(await writer.finish()), path },
      });
    } finally {
      await writer.abort();
      source.close();
    }
  }
}

/** Builds tables for one store. */
export class TableBuilder {
  readonly engine: BackupHost;
  readonly work: Work;
  readonly tables: BuiltTable[] = [];
  readonly #gatherBytesMax: number;
  readonly #made = new Set<string>();
  readonly #deferred = new Map<string, DeferredFile>();
  /** Memory of the cells gathered. */
  gatheredBytes = 0;
  /** The greatest write number in files that were rewritten, whose cells may be gone. */
  rewrittenTso: bigint = 0n;

  constructor(engine: BackupHost, work: Work, gatherBytesMax: number = GATHER_BYTES_DEFAULT) {
    this.engine = engine;
    this.work = work;
    this.#gatherBytesMax = gatherBytesMax;
  }

  table(schema: TableSchema, startKeys: readonly Uint8Array[], enabled: boolean): BuiltTable {
    const table = new BuiltTable(this, schema, startKeys, enabled);
    this.tables.push(table);
    return table;
  }

  /** Notes a file that is to be removed if the tables are not placed. */
  made(path: string): void {
    this.#made.add(path);
  }

  /** Notes that the file `path` does not exist before `copyDeferred`. */
  defer(path: string, file: DeferredFile): void {
    this.#deferred.set(path, file);
  }

  /** Returns where a file of a table can be read. Throws CorruptionException. */
  async locate(path: string): Promise<string> {
    return (await this.#deferred.get(path)?.locate()) ?? this.engine.layout.resolve(path);
  }

  /** Copies the deferred files that the tables still have. */
  async copyDeferred(parallel: number): Promise<void> {
    await sideBySide([...this.#deferred.values()], parallel, (file) => file.copy());
    this.#deferred.clear();
  }

  async unmake(path: string): Promise<void> {
    this.#deferred.delete(path);
    await this.engine.env.fs.remove(this.engine.layout.resolve(path));
    this.#made.delete(path);
  }

  /** Writes the gathered cells if they exceed their memory limit. */
  async relieve(): Promise<void> {
    if (this.gatheredBytes > this.#gatherBytesMax) await this.spill();
  }

  async spill(): Promise<void> {
    for (const table of this.tables) await table.spill();
    this.gatheredBytes = 0;
  }

  /** Syncs the folders of all new files. */
  async sync(): Promise<void> {
    const { env, layout } = this.engine;
    const paths = [...this.#made].map((path) => layout.resolve(path));
    if (paths.length > 0) await syncFolders(env, paths.map(parentOf), layout.dir);
  }

  /** Notes that the store owns the files now, so that `discard` keeps them. */
  placed(): void {
    this.#made.clear();
  }

  /** Removes the files of tables that were not placed. */
  async discard(): Promise<void> {
    // Only the next open can tell whether the commit is on disk. It sweeps unrecorded files.
    if (this.engine.manifest.hasFailed) return;
    // The WAL may have failed after the manifest commit that placed them.
    const named = new Set([...this.engine.manifest.all('file')].map(({ path }) => path));
    for (const path of [...this.#made]) if (!named.has(path)) await this.unmake(path);
  }
}
