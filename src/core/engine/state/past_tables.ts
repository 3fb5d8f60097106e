/**
 * Resolves tables for time-travel reads. A read as of a TSO finds the table that had the name then,
 * with the descriptor and families of that time. A dropped or truncated table stays here until its
 * history expires. A dropped family stays with its regions (`Region#formerStores`).
 */
import { compareBytes } from '../../../base/cell/index.ts';
import type { CellSource } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import { floorSetting, flushedKey, remove } from '../../../storage/manifest/index.ts';
import type { Edit, Manifest, SchemaVersion } from '../../../storage/manifest/index.ts';
import {
  NoSuchColumnFamilyException,
  TableNotFoundException,
  canonicalTableName,
  listFamilies,
} from '../../../base/model/index.ts';
import type { FamilySettings, TableDescription, TableSettings } from '../../../base/model/index.ts';
import { Region, Store } from '../../../storage/region/index.ts';
import type { RegionVersion, Skippable, SourceOptions } from '../../../storage/region/index.ts';
import { familiesOf, loadTable } from './load_versions.ts';
import type { Catalog } from './catalog.ts';
import { removeMarkerSettings } from './delete_markers.ts';
import type { HistoryFloor } from './history_floor.ts';
import type { VersionSources } from './load_versions.ts';
import { TableState } from './table_state.ts';
import type { FamilyState } from './table_version.ts';
import { tsoText } from './tso_text.ts';

/** A family of a region as a reader sees it. */
export interface ReadableFamily extends Skippable {
  readonly settings: FamilySettings;
  sources(options: SourceOptions): CellSource[];
}

/** A region as a reader sees it: a `Region` or a `PastRegion`. */
export interface ReadableRegion {
  readonly encodedName: string;
  readonly startKey: Uint8Array;
  readonly endKey: Uint8Array;
  readRequests: number;
  readonly stores: readonly ReadableFamily[];
  readonly current: RegionVersion;
}

/** A table as a reader sees it: a `TableState` or a `PastTable`. */
export interface ReadableTable {
  readonly id: number;
  readonly name: string;
  /** The current limits, which apply to time-travel reads too. */
  readonly settings: Pick<TableSettings, 'maxRowSizeBytes'>;
  readonly regions: readonly ReadableRegion[];
  regionOf(row: Uint8Array): ReadableRegion;
  /** Throws NoSuchColumnFamilyException. */
  familyIndex(name: string): number;
}

/** A table that was dropped or truncated. */
export interface DroppedTable {
  readonly table: TableState;
  readonly droppedTso: bigint;
}

export class PastTables {
  readonly floors: HistoryFloor;
  readonly #catalog: Catalog;
  readonly #manifest: Manifest;
  #dropped: readonly DroppedTable[] = [];
  /** Cached views, by the TSO of their descriptor. */
  readonly #views = new WeakMap<TableState, Map<bigint, PastTable>>();

  constructor(deps: {
    readonly catalog: Catalog;
    readonly manifest: Manifest;
    readonly floors: HistoryFloor;
  }) {
    this.#catalog = deps.catalog;
    this.#manifest = deps.manifest;
    this.floors = deps.floors;
  }

  /** Finds the dropped tables that are still kept, at open. */
  load(sources: VersionSources): void {
    for (const record of this.#manifest.all('table')) {
      if (record.droppedTso === null) continue;
      this.add(loadTable(sources, record), record.droppedTso);
    }
  }

  /** Keeps a table that has left the catalog. */
  add(table: TableState, droppedTso: bigint): void {
    this.#dropped = [...this.#dropped, { table, droppedTso }];
  }

  /** Removes a dropped table whose history has been deleted. */
  forget(table: TableState): void {
    this.#dropped = this.#dropped.filter((kept) => kept.table !== table);
  }

  get dropped(): readonly DroppedTable[] {
    return this.#dropped;
  }

  /**
   * The table of this name as a reader at `tso` sees it. Throws TableNotFoundException if there was none,
   * TableNotEnabledException if it is still there and disabled now, SnapshotTooOld if that is too long ago.
   */
  at(name: string, tso: bigint): ReadableTable {
    const live = this.#catalog.find(name);
    if (live !== undefined && live.createdTso <= tso) {
      this.#catalog.enabled(name);
      this.floors.check(live.id, tso, live.name);
      return this.asOf(live, tso);
    }
    const canonical = canonicalTableName(name);
    for (const { table, droppedTso } of this.#dropped) {
      if (table.name !== canonical || tso < table.createdTso || tso >= droppedTso) continue;
      this.floors.check(table.id, tso, table.name);
      return this.asOf(table, tso);
    }
    this.floors.check(null, tso, name);
    throw new TableNotFoundException(`Table '${name}' was not found as of TSO ${tsoText(tso)}`);
  }

  /** Returns the sorted table names at `tso`, including system tables. Throws SnapshotTooOld. */
  namesAt(tso: bigint): string[] {
    this.floors.check(null, tso, '*');
    const dropped = this.#dropped.filter(({ droppedTso }) => droppedTso > tso);
    return [...this.#catalog.tables(), ...dropped.map(({ table }) => table)]
      .filter(({ createdTso }) => createdTso <= tso)
      .map(({ name }) => name)
      .sort();
  }

  /** The table's descriptor at `tso`, with the regions that it has now, or had last. Throws as `at` does. */
  describeAt(name: string, tso: bigint): TableDescription {
    const table = this.at(name, tso);
    const splits = table.regions.map(({ startKey }) => startKey);
    return { ...this.#descriptor(table, tso).schema, enabled: true, splits };
  }

  /** The table with the descriptor that a reader at `tso` sees. */
  asOf(table: TableState, tso: bigint): ReadableTable {
    if (tso >= table.describedTso) return table;
    const version = this.#descriptor(table, tso);
    const views = this.#views.getOrInsertComputed(table, () => new Map());
    const known = views.get(version.tso);
    return known ?? views.getOrInsert(version.tso, new PastTable(table, familiesOf(version)));
  }

  /**
   * Returns the table and region as of `tso`. The table may have been altered since the reader
   * looked them up.
   */
  seenAt(
    table: ReadableTable,
    region: ReadableRegion,
    tso: bigint,
  ): { readonly table: ReadableTable; readonly region: ReadableRegion } {
    const isAltered =
      table instanceof TableState && region instanceof Region && tso < table.describedTso;
    if (!isAltered) return { table, region };
    const families = familiesOf(this.#descriptor(table, tso));
    return { table: new PastTable(table, families), region: new PastRegion(region, families) };
  }

  /** Returns the descriptor in effect at `tso`, or the oldest one if all are newer. */
  #descriptor(table: ReadableTable, tso: bigint): SchemaVersion {
    const record = this.#manifest.get('table', table.id);
    invariant(record !== undefined, `table ${table.name} has a record`);
    const version = record.schemas.findLast((candidate) => candidate.tso <= tso);
    return version ?? record.schemas[0]!;
  }
}

/** A table with an older descriptor, over the regions it has now. */
class PastTable implements ReadableTable {
  readonly id: number;
  readonly name: string;
  readonly #families: readonly FamilyState[];
  readonly #table: TableState;
  #tableRegions: readonly Region[];
  #regions: readonly PastRegion[];

  constructor(table: TableState, families: readonly FamilyState[]) {
    this.id = table.id;
    this.name = table.name;
    this.#table = table;
    this.#tableRegions = table.regions;
    this.#families = families;
    this.#regions = table.regions.map((region) => new PastRegion(region, families));
  }

  get settings(): TableSettings {
    return this.#table.settings;
  }

  /** The table's current regions, which took over the data of split and merged ones. */
  get regions(): readonly PastRegion[] {
    if (this.#tableRegions !== this.#table.regions) {
      this.#tableRegions = this.#table.regions;
      this.#regions = this.#tableRegions.map((region) => new PastRegion(region, this.#families));
    }
    return this.#regions;
  }

  regionOf(row: Uint8Array): ReadableRegion {
    const found = this.regions.findLast((region) => compareBytes(region.startKey, row) <= 0);
    invariant(found !== undefined, 'the first region starts at the empty key');
    return found;
  }

  familyIndex(name: string): number {
    const index = this.#families.findIndex(({ settings }) => settings.name === name);
    if (index >= 0) return index;
    const names = listFamilies(this.#families.map(({ settings }) => settings.name));
    throw new NoSuchColumnFamilyException(
      `Column family ${name} did not exist in table ${this.name} then; it had ${names}`,
    );
  }
}

class PastRegion implements ReadableRegion {
  readonly stores: readonly ReadableFamily[];
  readonly #region: Region;

  constructor(region: Region, families: readonly FamilyState[]) {
    this.#region = region;
    this.stores = families.map((family) => pastFamily(region, family));
  }

  get current(): RegionVersion {
    return this.#region.current;
  }

  get encodedName(): string {
    return this.#region.encodedName;
  }

  get startKey(): Uint8Array {
    return this.#region.startKey;
  }

  get endKey(): Uint8Array {
    return this.#region.endKey;
  }

  get readRequests(): number {
    return this.#region.readRequests;
  }

  set readRequests(count: number) {
    this.#region.readRequests = count;
  }
}

function pastFamily(region: Region, { id, settings }: FamilyState): ReadableFamily {
  // A dropped family without files has left no store.
  const sources = (options: SourceOptions): CellSource[] =>
    (region.current.storeOf(id) ?? Store.empty(id, settings)).sources(options);
  return { settings, sources };
}

/** Returns the edits that remove every record of a table. */
export function buildTableRemovals(manifest: Manifest, tableId: number): Edit[] {
  const edits: Edit[] = [remove('table', tableId), remove('setting', floorSetting(tableId))];
  edits.push(...removeMarkerSettings(tableId));
  const schemas = manifest.get('table', tableId)?.schemas ?? [];
  const familyIds = new Set(schemas.flatMap((version) => Object.values(version.familyIds)));
  for (const region of manifest.regionsOf(tableId)) {
    for (const { id } of manifest.filesOf(region.id)) edits.push(remove('file', id));
    for (const id of familyIds) edits.push(remove('flushed', flushedKey(region.id, id)));
    edits.push(remove('region', region.id));
  }
  return edits;
}
