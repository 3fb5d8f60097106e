/** Computes the next `RegionVersion` from the current one. No function here installs it. */
import { READY, compareRanges, highOf, lowOf } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import type { Edit, FileRecord } from '../../../storage/manifest/index.ts';
import { Memstore, RegionVersion, Store } from '../../../storage/region/index.ts';
import type { Region, StoreFile } from '../../../storage/region/index.ts';
import type { StoreFiles } from '../state/store_files.ts';
import type { FamilyState } from '../state/table_version.ts';

/** The file records that a list of manifest edits adds and removes. */
export interface FileEdits {
  /** By region id, the last one added first. */
  readonly added: ReadonlyMap<number, readonly FileRecord[]>;
  readonly removedIds: ReadonlySet<number>;
}

/** Frozen memstores of one store whose cells are in files now. */
export interface FlushedStore {
  readonly region: Region;
  readonly familyId: number;
  readonly memstores: readonly Memstore[];
  /** Every commit to the store up to this TSO is in files. */
  readonly flushedTso: bigint;
}

/** The frozen memstores of a region, by family id. */
export type FrozenMemstores = ReadonlyMap<number, readonly Memstore[]>;

export function fileEditsOf(edits: readonly Edit[]): FileEdits {
  const added = new Map<number, FileRecord[]>();
  const removedIds = new Set<number>();
  for (const edit of edits) {
    if (edit.collection !== 'file') continue;
    if ('key' in edit) removedIds.add(edit.key);
    else if (edit.record.regionId !== null) {
      added.getOrInsert(edit.record.regionId, []).unshift(edit.record);
    }
  }
  return { added, removedIds };
}

/** Returns the region's version after these edits: the current one if they do not touch it. */
export function withFiles(
  region: Region,
  edits: FileEdits,
  flushes: readonly FlushedStore[],
  files: StoreFiles,
): RegionVersion {
  const isKept = ({ info }: StoreFile): boolean => !edits.removedIds.has(info.id);
  const added = edits.added.get(region.id) ?? [];
  const edited = (store: Store): Store => {
    const records = added.filter(({ familyId }) => familyId === store.familyId);
    if (records.length === 0 && store.allFiles.every(isKept)) return store;
    const made = files.make(records, store.settings, region);
    for (const file of made.files) file.openAhead();
    // A compaction's output takes the place of its newest input. Other files are the newest.
    const at = store.files.findIndex((file) => !isKept(file));
    return store.with({
      files: store.files.filter(isKept).toSpliced(Math.max(at, 0), 0, ...made.files),
      history: [...made.history, ...store.history.filter(({ file }) => isKept(file))],
    });
  };
  const own = flushes.filter((flush) => flush.region === region);
  const stores = region.stores.map((store) => withoutFlushed(edited(store), own));
  const former = region.formerStores.map(edited);
  if (isSame(stores, region.stores) && isSame(former, region.formerStores)) return region.current;
  return new RegionVersion(stores, former.filter(hasFiles));
}

function withoutFlushed(store: Store, flushes: readonly FlushedStore[]): Store {
  const flush = flushes.find(({ familyId }) => familyId === store.familyId);
  if (flush === undefined) return store;
  return store.with({
    frozen: store.frozen.filter((memstore) => !flush.memstores.includes(memstore)),
    flushedHigh: highOf(flush.flushedTso),
    flushedLow: lowOf(flush.flushedTso),
  });
}

/** Returns a version with one store per family. A dropped family keeps its files only. */
export function withFamilies(
  version: RegionVersion,
  families: readonly FamilyState[],
): RegionVersion {
  const stores = families.map(
    ({ id, settings }) => version.storeOf(id)?.with({ settings }) ?? Store.empty(id, settings),
  );
  const dropped = version.stores
    .filter(({ familyId }) => !families.some(({ id }) => id === familyId))
    .map((store) => store.with({ memstore: new Memstore(), frozen: [] }));
  return new RegionVersion(stores, [...version.formerStores, ...dropped.filter(hasFiles)]);
}

/** Freezes the memstores that hold cells. Returns a version with empty ones in their place. */
export function withFreshMemstores(version: RegionVersion): RegionVersion {
  const stores = version.stores.map((store) => {
    if (store.memstore.cellCount === 0) return store;
    store.memstore.freeze();
    return store.with({ memstore: new Memstore(), frozen: store.memstores });
  });
  return isSame(stores, version.stores) ? version : new RegionVersion(stores, version.formerStores);
}

/** Returns a version whose only cells in memory are these frozen ones, by family id. */
export function withOnlyFrozen(version: RegionVersion, frozenOf: FrozenMemstores): RegionVersion {
  const stores = version.stores.map((store) => {
    const frozen = frozenOf.get(store.familyId)!;
    const isKept = store.memstore.cellCount === 0 && store.frozen === frozen;
    return isKept ? store : store.with({ memstore: new Memstore(), frozen });
  });
  return isSame(stores, version.stores) ? version : new RegionVersion(stores, version.formerStores);
}

/** Copies the cells that `from` has in memory into the regions, in key order, that succeed it. */
export function redistribute(from: Region, regions: readonly Region[]): void {
  for (const store of from.stores) {
    const targets = regions.map((target) => {
      const found = target.current.storeOf(store.familyId);
      invariant(found !== null, 'a new region has the families of the old');
      return found;
    });
    for (const memstore of store.memstores) {
      const cursor = memstore.cursor();
      let at = 0;
      for (let state = cursor.seekToFirst(); state === READY; state = cursor.next()) {
        const { block, at: cellAt, length, rowAt, rowLength, writeHigh, writeLow } = cursor.cell;
        while (at < regions.length - 1 && !isBefore(block, rowAt, rowLength, regions[at]!.endKey)) {
          at++;
        }
        targets[at]!.memstore.insert(block, cellAt, length, writeHigh, writeLow);
      }
      cursor.close();
    }
  }
}

function isBefore(block: Uint8Array, rowAt: number, rowLength: number, end: Uint8Array): boolean {
  return compareRanges(block, rowAt, rowLength, end, 0, end.length) < 0;
}

const hasFiles = ({ files, history }: Store): boolean => files.length + history.length > 0;

const isSame = (a: readonly Store[], b: readonly Store[]): boolean =>
  a.every((store, i) => store === b[i]);
