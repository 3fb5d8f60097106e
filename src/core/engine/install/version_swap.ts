/**
 * The synchronous step of an install. It derives the next versions from manifest edits and makes
 * them current. It then drops pooled readers, retires the files that no current version names,
 * and updates the catalog and the memory accounting.
 */
import { highOf, lowOf } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import { droppedIdKey } from '../../../storage/manifest/index.ts';
import type { Edit, TableRecord } from '../../../storage/manifest/index.ts';
import { type DropRule, type Region, RegionVersion } from '../../../storage/region/index.ts';
import type { CommitQueue } from '../commit/commit_queue.ts';
import type { Reads } from '../read/reads.ts';
import type { Catalog } from '../state/catalog.ts';
import { descriptorOf, loadRegion, loadTable, regionRecordsOf } from '../state/load_versions.ts';
import type { VersionSources } from '../state/load_versions.ts';
import type { PastTables } from '../state/past_tables.ts';
import type { ReadPoint } from '../state/read_point.ts';
import type { TableState } from '../state/table_state.ts';
import type { TableVersion } from '../state/table_version.ts';
import { fileEditsOf, redistribute, withFamilies, withFiles } from './region_edits.ts';
import type { FileEdits, FlushedStore } from './region_edits.ts';

/** A change of versions, as a plan returns it. */
export interface VersionEdit {
  /** The next versions follow from the table, region and file records among these. */
  readonly edits: readonly Edit[];
  readonly flushes?: readonly FlushedStore[];
  /** Runs in the step of the swap, after it. Must not throw. */
  readonly installed?: () => void;
}

export interface SwapDependencies extends VersionSources {
  readonly catalog: Catalog;
  readonly past: PastTables;
  readonly queue: CommitQueue;
  readonly readPoint: ReadPoint;
  readonly reads: Reads;
}

/** The tables and regions that have a new version after a swap. */
interface Swapped {
  readonly tables: TableState[];
  readonly regions: Region[];
  /** The regions that got cells which did not pass through their memstores. */
  readonly loaded: { readonly table: TableState; readonly region: Region }[];
}

export class VersionSwap {
  readonly #deps: SwapDependencies;

  constructor(deps: SwapDependencies) {
    this.#deps = deps;
  }

  /** Gives a region a version that differs only in its memstores. */
  replaceMemstores(region: Region, next: RegionVersion): void {
    if (next === region.current) return;
    const bytesBefore = region.memstoreHeapBytes;
    this.#swapRegion(region, next);
    this.#account(region.memstoreHeapBytes - bytesBefore);
  }

  #account(grownBytes: number): void {
    const { queue } = this.#deps;
    if (grownBytes >= 0) queue.memory.grew(grownBytes);
    else queue.released(-grownBytes);
  }

  /** Applies an edit to the tables, and opens the tables that it creates. */
  apply(tables: readonly TableState[], isTableChange: boolean, edit: VersionEdit): Swapped {
    const { manifest } = this.#deps;
    const swapped: Swapped = { tables: [], regions: [], loaded: [] };
    const bytesBefore = heapBytesOf(tables);
    const fileEdits = fileEditsOf(edit.edits);
    for (const table of tables) {
      const record = manifest.get('table', table.id);
      if (record === undefined) this.#removeTable(table);
      else {
        if (isTableChange) this.#swapTable(table, this.#nextVersion(table, record, swapped));
        if (isTableChange) swapped.tables.push(table);
        this.#editFiles(table, fileEdits, edit.flushes ?? [], swapped);
      }
    }
    const created = this.#openCreated(tables, edit.edits);
    swapped.tables.push(...created);
    this.#account(heapBytesOf([...tables, ...created]) - bytesBefore);
    return swapped;
  }

  #editFiles(
    table: TableState,
    edits: FileEdits,
    flushes: readonly FlushedStore[],
    swapped: Swapped,
  ): void {
    // Regions that this edit creates were loaded with their files.
    const created = new Set(swapped.regions);
    for (const region of table.regions) {
      if (created.has(region)) continue;
      const next = withFiles(region, edits, flushes, this.#deps.files);
      if (next === region.current) continue;
      this.#swapRegion(region, next);
      swapped.regions.push(region);
      const stamps = (edits.added.get(region.id) ?? []).flatMap(({ stamp }) => stamp ?? []);
      for (const { writeNumber } of stamps)
        region.raiseNewestTso(highOf(writeNumber), lowOf(writeNumber));
      if (stamps.length > 0) swapped.loaded.push({ table, region });
    }
  }

  /** Returns the version that the table's records describe, and brings its regions in line. */
  #nextVersion(table: TableState, record: TableRecord, swapped: Swapped): TableVersion {
    const { manifest, readPoint } = this.#deps;
    const { current } = table;
    const isAltered = record.schemas.at(-1)?.tso !== current.describedTso;
    const described = isAltered ? current.with(descriptorOf(this.#deps, record)) : current;
    const leaving = new Map(current.regions.map((region) => [region.id, region]));
    const created: Region[] = [];
    const regions = regionRecordsOf(manifest, table.id).map((regionRecord) => {
      const kept = leaving.get(regionRecord.id);
      if (kept !== undefined) {
        leaving.delete(kept.id);
        if (isAltered) this.#swapRegion(kept, withFamilies(kept.current, described.families));
        return kept;
      }
      const region = loadRegion(this.#deps, regionRecord, described.families, record.schemas);
      // Transactions that began earlier must check the cells that it takes over.
      region.raiseNewestTso(readPoint.appliedHigh, readPoint.appliedLow);
      created.push(region);
      return region;
    });
    for (const region of leaving.values()) {
      redistribute(region, created);
      this.#retire(region.current, null);
    }
    swapped.regions.push(...created);
    return described.with({ enabled: record.enabled, droppedTso: record.droppedTso, regions });
  }

  #swapTable(table: TableState, next: TableVersion): void {
    const { catalog, past } = this.#deps;
    const wasLive = table.current.droppedTso === null;
    if (next.describedTso !== table.describedTso || next.enabled !== table.enabled)
      catalog.version++;
    table.replaceVersion(next);
    if (!wasLive || next.droppedTso === null) return;
    catalog.remove(table);
    past.add(table, next.droppedTso);
  }

  /** The table's records are gone: nothing of it is kept for time-travel reads. */
  #removeTable(table: TableState): void {
    const { manifest, past } = this.#deps;
    const dropped = manifest.get('droppedId', droppedIdKey('table', table.id));
    const droppedTso = table.current.droppedTso ?? dropped?.tso;
    invariant(droppedTso !== undefined, 'a table without a record was dropped', table.id);
    this.#swapTable(table, table.current.with({ droppedTso }));
    past.forget(table);
    for (const region of table.regions) this.#retire(region.current, null);
  }

  #openCreated(known: readonly TableState[], edits: readonly Edit[]): TableState[] {
    return edits.flatMap((edit) => {
      if (edit.collection !== 'table' || !('record' in edit)) return [];
      if (known.some(({ id }) => id === edit.record.id)) return [];
      const table = loadTable(this.#deps, edit.record);
      this.#deps.catalog.add(table);
      return [table];
    });
  }

  #swapRegion(region: Region, next: RegionVersion): void {
    const old = region.current;
    if (next === old) return;
    region.replaceVersion(next);
    this.#retire(old, next);
  }

  /** Releases what `old` has and its successor, if any, does not. Pinned files stay on disk. */
  #retire(old: RegionVersion, next: RegionVersion | null): void {
    this.#deps.reads.forget(old, next);
    const kept = new Set(next?.files);
    for (const file of old.files) if (!kept.has(file)) this.#deps.files.retire(file);
  }
}

/** Makes the reads of a family apply these rules. Only for a view, whose files never change. */
export function dropOnRead(region: Region, family: string, drops: readonly DropRule[]): void {
  const stores = region.stores.map((store) =>
    store.settings.name === family ? store.with({ drops }) : store,
  );
  region.replaceVersion(new RegionVersion(stores, region.formerStores));
}

/** The memstores of a dropped table do not count against the budget. */
function heapBytesOf(tables: readonly TableState[]): number {
  let bytes = 0;
  for (const table of tables)
    if (table.current.droppedTso === null) bytes += table.memstoreHeapBytes;
  return bytes;
}
