/**
 * The system tables hbase:meta, hbase:namespace and hbase:storefiles. They live in an in-memory
 * store of their own and are refreshed from the served store before each read, so every option of
 * a get or scan works on them. The server address in hbase:meta depends on the client, so there is
 * one copy of that table for each advertised address.
 */
import { Mutex } from '../../io/index.ts';
import { openEngine } from '../../core/engine/index.ts';
import type { EmbeddedConnection, RegionService, TableState } from '../../core/engine/index.ts';
import { encodedRegionName, regionName } from '../../storage/manifest/index.ts';
import { NoSuchColumnFamilyException, parseTable } from '../../base/model/index.ts';
import type { Operation, ScanSpec, TableSchema, TableSpec } from '../../base/model/index.ts';
import type { Region } from '../../storage/region/index.ts';
import { encodeNamespace, serverNameText } from '../../protocol/hbase/index.ts';
import type { RegionInfo, ServerName } from '../../protocol/hbase/index.ts';
import { fileRowOf } from './file_rows.ts';
import { metaRowsOf, regionInfosOf } from './meta_rows.ts';
import type { MetaRow, TableRows } from './meta_rows.ts';
import type { ServerPlace } from '../net/place.ts';
import type { BatchScanner, SystemRegion } from '../rpc/service.ts';
import { LateScanner, ChainedScanner, orderRows, toByteRanges } from './meta_scanner.ts';
import type { OrderedRows } from './meta_scanner.ts';
import { justAfterMetaRow } from './row_order.ts';

export const META_TABLE = 'hbase:meta';
export const NAMESPACE_TABLE = 'hbase:namespace';
export const FILES_TABLE = 'hbase:storefiles';
export const META_REGION_NAME = 'hbase:meta,,1';
/** HBase's fixed encoded name. Those of other regions are MD5 digests. */
export const META_ENCODED_NAME = '1588230740';
/** How far a client's clock may be behind. */
const CLOCK_SKEW_MS = 10_000;
/** Limits the copies of hbase:meta. Beyond it, the least recently used one is dropped. */
const VIEWS_MAX = 16;

export const META_REGION: RegionInfo = {
  table: META_TABLE,
  regionIdMs: 1,
  startKey: new Uint8Array(0),
  endKey: new Uint8Array(0),
};

/** The system tables that hbase:meta lists: all but itself. */
const LISTED: readonly string[] = [NAMESPACE_TABLE, FILES_TABLE];
const NO_ROWS: TableRows['regions'] = new Map();
const META_FAMILY = { VERSIONS: 3, IN_MEMORY: true, BLOCKSIZE: 8192, BLOOMFILTER: 'ROWCOL' };

function metaSpec(name: string): TableSpec {
  const families = ['info', 'rep_barrier', 'table'].map((family) => ({
    name: family,
    ...META_FAMILY,
  }));
  return { name, families, IS_META: true };
}

/** The copy of hbase:meta for one advertised server name. */
class MetaView {
  readonly tableName: string;
  readonly server: ServerName;
  readonly known = new Map<string, KnownTable>();
  readonly stamps = new Stamps();
  ordered: OrderedRows = { rows: [], places: null };

  constructor(tableName: string, server: ServerName) {
    this.tableName = tableName;
    this.server = server;
  }
}

/**
 * Issues increasing cell timestamps that lie in the past. A client reads a table's state with a
 * time range that ends at its own clock, exclusively, and would miss a cell with the current time.
 */
class Stamps {
  #last = 0;

  /** Returns the next timestamp. It is consumed only by `use`. */
  next(nowMs: number): number {
    return Math.max(this.#last + 1, nowMs - CLOCK_SKEW_MS);
  }

  use(ts: number): void {
    this.#last = ts;
  }
}

/** A table's state when its rows were built, to detect changes at the next refresh. */
interface KnownTable {
  readonly state: TableState;
  readonly regions: readonly Region[];
  readonly enabled: boolean;
  readonly schema: TableSchema;
  readonly rows: TableRows;
}

export class SystemTables {
  /** The store whose tables are listed. */
  readonly #served: RegionService;
  readonly #place: ServerPlace;
  readonly #store: EmbeddedConnection;
  readonly #metaSchema: TableSchema = parseTable(metaSpec(META_TABLE));
  readonly regions: readonly SystemRegion[];
  /** By server name, the least recently used first. */
  readonly #views = new Map<string, MetaView>();
  readonly #namespaces = new Map<string, string>();
  readonly #namespaceStamps = new Stamps();
  #fileRows: readonly MetaRow[] = [];
  readonly #fileStamps = new Stamps();
  #viewsMade = 0;
  readonly #mutex = new Mutex();

  private constructor(served: RegionService, place: ServerPlace, store: EmbeddedConnection) {
    this.#served = served;
    this.#place = place;
    this.#store = store;
    this.regions = [
      {
        table: META_TABLE,
        name: META_REGION_NAME,
        encodedName: META_ENCODED_NAME,
        justAfter: justAfterMetaRow,
        open: (spec, peer) => this.#openMeta(spec, peer),
      },
      this.#listedRegion(NAMESPACE_TABLE, () => this.#refreshNamespaces()),
      this.#listedRegion(FILES_TABLE, () => this.#refreshFiles()),
    ];
  }

  static async open(served: RegionService, place: ServerPlace): Promise<SystemTables> {
    const store = await openEngine();
    await store.admin.createTable({
      name: NAMESPACE_TABLE,
      families: [{ name: 'info', VERSIONS: 10, IN_MEMORY: true, BLOCKSIZE: 8192 }],
    });
    await store.admin.createTable({ name: FILES_TABLE, families: ['info'] });
    return new SystemTables(served, place, store);
  }

  async close(): Promise<void> {
    await this.#mutex.settled();
    await this.#store.close();
  }

  /** Descriptors of the system tables. */
  get schemas(): readonly TableSchema[] {
    return [this.#metaSchema, ...this.#listed().map(({ schema }) => schema)];
  }

  /**
   * Returns the system regions for cluster metrics: only those that HBase has, so that counts
   * agree.
   */
  regionInfos(): RegionInfo[] {
    return [META_REGION, this.regionInfo(NAMESPACE_TABLE)];
  }

  /** Returns the one region of a system table. */
  regionInfo(name: string): RegionInfo {
    if (name === META_TABLE) return META_REGION;
    return regionInfosOf(this.#store.service.manifest, this.#table(name))[0]!;
  }

  /**
   * Returns the listed system tables. A user's table of the same name hides one, and stays
   * readable.
   */
  #listed(): TableState[] {
    const names = LISTED.filter((name) => this.#served.catalog.find(name) === undefined);
    return names.map((name) => this.#table(name));
  }

  #table(name: string): TableState {
    return this.#store.service.catalog.get(name);
  }

  #openMeta(spec: ScanSpec, peer: { readonly localAddress: string }): BatchScanner {
    checkFamilies(this.#metaSchema, spec);
    const server = { ...this.#place.addressFor(peer), startCode: this.#place.startCode };
    return new LateScanner(async () => {
      const view = await this.#mutex.run(() => this.#freshView(server));
      return this.#scan(view.tableName, toByteRanges(view.ordered, spec), spec);
    });
  }

  #listedRegion(table: string, refresh: () => Promise<void>): SystemRegion {
    const info = this.regionInfo(table);
    return {
      table,
      name: Buffer.from(regionName(info)).toString('latin1'),
      encodedName: encodedRegionName(info),
      open: (spec) => {
        checkFamilies(this.#table(table).schema, spec);
        return new LateScanner(async () => {
          await this.#mutex.run(refresh);
          return this.#scan(table, [spec], spec);
        });
      },
    };
  }

  /** Returns a scanner that reads these ranges of rows in turn. */
  async #scan(
    name: string,
    ranges: readonly Pick<ScanSpec, 'from' | 'to'>[],
    spec: ScanSpec,
  ): Promise<BatchScanner> {
    const { reads } = this.#store.service;
    const own = { ...spec, asOf: null };
    const moment = await reads.moment(own, undefined);
    const table = this.#table(name);
    const openers = ranges.map(({ from, to }) => (limit: number) => {
      return reads.openRegion(table, table.regions[0]!, { ...own, from, to, limit }, moment);
    });
    return new ChainedScanner(openers, spec.limit);
  }

  async #freshView(server: ServerName): Promise<MetaView> {
    const key = serverNameText(server);
    let view = this.#views.get(key);
    if (view === undefined) view = await this.#addView(server);
    this.#views.delete(key);
    this.#views.set(key, view);
    await this.#refresh(view);
    return view;
  }

  async #addView(server: ServerName): Promise<MetaView> {
    if (this.#views.size >= VIEWS_MAX) {
      for (const [key, { tableName }] of [...this.#views].slice(0, 1)) {
        this.#views.delete(key);
        await this.#store.admin.disableTable(tableName);
        await this.#store.admin.dropTable(tableName);
      }
    }
    this.#viewsMade++;
    const name = this.#viewsMade === 1 ? META_TABLE : `${META_TABLE}.${this.#viewsMade}`;
    await this.#store.admin.createTable(metaSpec(name));
    return new MetaView(name, server);
  }

  /** Updates the view's rows from the catalogs. It is cheap if nothing has changed. */
  async #refresh(view: MetaView): Promise<void> {
    const operations: Operation[] = [];
    const ts = view.stamps.next(this.#served.env.clock.nowMs());
    for (const table of this.#tables()) {
      const known = view.known.get(table.name);
      if (
        known?.state === table &&
        known.regions === table.regions &&
        known.enabled === table.enabled &&
        known.schema === table.schema
      ) {
        continue;
      }
      const { manifest } = this.#ownerOf(table);
      // The rows of unchanged regions stay valid if only the list of regions has changed.
      const isSame = known?.enabled === table.enabled && known.schema === table.schema;
      const before = isSame ? known.rows.regions : NO_ROWS;
      const rows = metaRowsOf(manifest, table, view.server, before);
      const changes = changesOf(allOf(known?.rows ?? null), allOf(rows), ts);
      for (const change of changes) operations.push(change);
      const { regions, enabled, schema } = table;
      view.known.set(table.name, { state: table, regions, enabled, schema, rows });
    }
    for (const [name, { rows }] of view.known) {
      if (this.#served.catalog.find(name) !== undefined || LISTED.includes(name)) continue;
      for (const change of changesOf(allOf(rows), [], ts)) operations.push(change);
      view.known.delete(name);
    }
    if (operations.length === 0) return;
    view.stamps.use(ts);
    await this.#apply(view.tableName, operations);
    const rows = [...view.known.values()].flatMap((known) =>
      allOf(known.rows).map(({ row }) => row),
    );
    view.ordered = orderRows(rows);
  }

  *#tables(): Iterable<TableState> {
    yield* this.#listed();
    yield* this.#served.catalog.userTables();
  }

  #ownerOf(table: TableState): RegionService {
    return this.#store.service.catalog.find(table.name) === table
      ? this.#store.service
      : this.#served;
  }

  async #refreshNamespaces(): Promise<void> {
    const { schema, manifest } = this.#served;
    const names = new Set(schema.namespaces());
    const operations: Operation[] = [];
    const ts = this.#namespaceStamps.next(this.#served.env.clock.nowMs());
    for (const name of names) {
      const configuration = manifest.get('namespace', name)?.configuration ?? {};
      const text = JSON.stringify(configuration);
      if (this.#namespaces.get(name) === text) continue;
      this.#namespaces.set(name, text);
      operations.push({
        put: name,
        values: { 'info:d': encodeNamespace({ name, configuration }) },
        options: { ts },
      });
    }
    for (const name of [...this.#namespaces.keys()].filter((known) => !names.has(known))) {
      this.#namespaces.delete(name);
      operations.push({ delete: name, spec: { ts } });
    }
    if (operations.length === 0) return;
    this.#namespaceStamps.use(ts);
    await this.#apply(NAMESPACE_TABLE, operations);
  }

  async #refreshFiles(): Promise<void> {
    const rows = this.#served.describeFiles(undefined).map(fileRowOf);
    const ts = this.#fileStamps.next(this.#served.env.clock.nowMs());
    const operations = changesOf(this.#fileRows, rows, ts);
    if (operations.length === 0) return;
    this.#fileStamps.use(ts);
    await this.#apply(FILES_TABLE, operations);
    this.#fileRows = rows;
  }

  async #apply(table: string, operations: readonly Operation[]): Promise<void> {
    await this.#store.table(table).batch(operations);
  }
}

/** Throws NoSuchColumnFamilyException. */
function checkFamilies(table: TableSchema, spec: ScanSpec): void {
  for (const { family } of spec.families ?? []) {
    if (table.families.some(({ name }) => name === family)) continue;
    throw new NoSuchColumnFamilyException(
      `Column family ${family} does not exist in table ${table.name}`,
    );
  }
}

function allOf(rows: TableRows | null): MetaRow[] {
  return rows === null ? [] : [rows.own, ...rows.regions.values()];
}

/** Returns the puts and deletes that turn the old rows into the next. */
function changesOf(old: readonly MetaRow[], next: readonly MetaRow[], ts: number): Operation[] {
  const gone = new Map(old.map((row) => [row.key, row]));
  const operations: Operation[] = [];
  for (const row of next) {
    const before = gone.get(row.key);
    gone.delete(row.key);
    if (before === row || (before !== undefined && hasSameValues(before, row))) continue;
    const columns = Object.keys(before?.values ?? {}).filter((column) => !(column in row.values));
    if (columns.length > 0) operations.push({ delete: row.row, spec: { columns, ts } });
    operations.push({ put: row.row, values: row.values, options: { ts } });
  }
  for (const { row } of gone.values()) operations.push({ delete: row, spec: { ts } });
  return operations;
}

function hasSameValues(a: MetaRow, b: MetaRow): boolean {
  if (Object.keys(a.values).length !== Object.keys(b.values).length) return false;
  return Object.entries(a.values).every(
    ([column, value]) => Buffer.compare(value, b.values[column] ?? new Uint8Array(0)) === 0,
  );
}

/** Returns the bytes of a region's full name. */
export function fullName(region: RegionInfo): Uint8Array {
  return region.table === META_TABLE ? Buffer.from(META_REGION_NAME) : regionName(region);
}
