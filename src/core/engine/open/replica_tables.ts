/**
 * The tables of a replica (`replica.ts`). A table is built at its first read or WAL record.
 *
 * After a flush or another install in the holder, the replica gets a new offer, and reuses what it
 * can. Untouched tables are reused whole. A changed table keeps its remaining files and its
 * unflushed memstores. A store that has kept both is reused with its dead ranges.
 *
 * Invariant: an offer's tables never change, except that their memstores get later commits.
 */
import { joinHalves } from '../../../base/cell/index.ts';
import { canonicalTableName } from '../../../base/model/index.ts';
import type { Env } from '../../../io/index.ts';
import { Manifest, Packer, decodeEdits } from '../../../storage/manifest/index.ts';
import { Region, RegionVersion } from '../../../storage/region/index.ts';
import type { Memstore, Store, StoreFile } from '../../../storage/region/index.ts';
import type { Offer, OfferedTable } from '../install/offer.ts';
import { Catalog } from '../state/catalog.ts';
import { loadTable } from '../state/load_versions.ts';
import type { StoreFiles } from '../state/store_files.ts';
import { TableState } from '../state/table_state.ts';

/** One table between two of its installs. */
interface Slot {
  readonly offered: OfferedTable;
  readonly settings: Pick<Offer, 'tableDefaults'>;
  table: TableState | null;
  /** The number of catalogs that have it. */
  users: number;
}

/** The tables of one offer. `tables` lists only those that have been looked up here. */
export class OfferedCatalog extends Catalog {
  readonly slots: ReadonlyMap<number, Slot>;
  readonly #byName = new Map<string, Slot>();
  readonly #build: (slot: Slot) => TableState;

  constructor(slots: ReadonlyMap<number, Slot>, build: (slot: Slot) => TableState) {
    super();
    this.slots = slots;
    this.#build = build;
    for (const slot of slots.values()) this.#byName.set(slot.offered.name, slot);
  }

  override byId(id: number): TableState | undefined {
    return super.byId(id) ?? this.#take(this.slots.get(id));
  }

  override find(name: string): TableState | undefined {
    const found = super.find(name);
    if (found !== undefined) return found;
    const slot = this.#byName.get(name.startsWith('\0') ? name.slice(1) : canonicalTableName(name));
    if (slot !== undefined) this.byId(slot.offered.id);
    return super.find(name);
  }

  #take(slot: Slot | undefined): TableState | undefined {
    if (slot === undefined) return undefined;
    const table = slot.table ?? this.#build(slot);
    this.add(table);
    return table;
  }
}

export class ReplicaTables {
  /** The tables that have a TTL, or a cell that may have one. */
  readonly expiring: WeakSet<TableState> = new WeakSet();
  readonly #env: Env;
  readonly #storeFiles: StoreFiles;
  readonly #packer = new Packer();
  /** The files and memstores of the built tables, each with the number of tables that use it. */
  readonly #files = new Map<StoreFile, { readonly table: string; users: number }>();
  readonly #memstores = new Map<Memstore, number>();

  constructor(env: Env, storeFiles: StoreFiles) {
    this.#env = env;
    this.#storeFiles = storeFiles;
  }

  /** The memory of the unflushed cells, in all catalogs that have not been released. */
  get heapBytes(): number {
    let bytes = 0;
    for (const memstore of this.#memstores.keys()) bytes += memstore.heapBytes;
    return bytes;
  }

  tableNameOf(file: StoreFile): string | undefined {
    return this.#files.get(file)?.table;
  }

  /**
   * Returns the tables of an offer that continues `earlier`, and the TSO after which their new
   * memstores may lack commits that the earlier ones had; null if they lack none. Throws if the
   * offer cannot be decoded. `release` the catalog.
   */
  next(
    offer: Offer,
    earlier: OfferedCatalog | null,
  ): { readonly catalog: OfferedCatalog; readonly lacksAfter: bigint | null } {
    const slots = new Map(earlier?.slots);
    const settings = { tableDefaults: offer.tableDefaults };
    let lacksAfter: bigint | null = null;
    for (const id of offer.droppedIds) slots.delete(id);
    for (const offered of offer.tables) {
      const slot: Slot = { offered, settings, table: null, users: 0 };
      const before = slots.get(offered.id)?.table ?? null;
      slots.set(offered.id, slot);
      // No record of a table that was never built has been replayed.
      if (before === null) continue;
      for (const { memstore, flushedHigh, flushedLow } of storesOf(this.#build(slot, before))) {
        const flushed = joinHalves(flushedHigh, flushedLow);
        const isNew = this.#memstores.get(memstore) === 1;
        if (isNew && (lacksAfter === null || flushed < lacksAfter)) lacksAfter = flushed;
      }
    }
    for (const slot of slots.values()) slot.users++;
    return { catalog: new OfferedCatalog(slots, (slot) => this.#build(slot, null)), lacksAfter };
  }

  /** Closes the files that no other catalog has. Nothing may read this one any more. */
  release({ slots }: OfferedCatalog): void {
    for (const slot of slots.values())
      if (--slot.users === 0 && slot.table !== null) this.#count(slot.table, -1);
  }

  #build(slot: Slot, before: TableState | null): TableState {
    const { offered, settings } = slot;
    const edits = decodeEdits(this.#packer, offered.edits, { path: offered.name, at: 0 });
    const manifest = Manifest.inMemory(this.#env, edits);
    const record = manifest.get('table', offered.id)!;
    const loaded = loadTable({ manifest, files: this.#storeFiles, settings }, record);
    const table = before === null ? loaded : inherit(loaded, before);
    this.#count(table, 1);
    if (table !== loaded) {
      for (const file of filesOf(loaded)) if (!this.#files.has(file)) this.#storeFiles.forget(file);
    }
    if (storesOf(table).some((store) => store.mayExpire)) this.expiring.add(table);
    return (slot.table = table);
  }

  #count(table: TableState, step: 1 | -1): void {
    for (const { memstore, pages } of storesOf(table)) {
      const users = (this.#memstores.get(memstore) ?? 0) + step;
      if (users === 0) pages?.close();
      if (users === 0) this.#memstores.delete(memstore);
      else this.#memstores.set(memstore, users);
    }
    for (const file of filesOf(table)) {
      const use = this.#files.getOrInsert(file, { table: table.name, users: 0 });
      if ((use.users += step) > 0) continue;
      this.#files.delete(file);
      this.#storeFiles.forget(file);
    }
  }
}

const storesOf = ({ regions }: TableState): Store[] => regions.flatMap(({ stores }) => stores);

const filesOf = ({ regions }: TableState): StoreFile[] =>
  regions.flatMap(({ current }) => current.files);

/** Returns `loaded` with all that it has in common with the same table before an install. */
function inherit(loaded: TableState, before: TableState): TableState {
  const versions = new Map(before.regions.map(({ id, current }) => [id, current]));
  const isAltered = loaded.describedTso !== before.describedTso;
  const regions = loaded.regions.map((region) => {
    const stores = region.stores.map((store) => {
      const old = versions.get(region.id)?.stores.find((one) => one.familyId === store.familyId);
      return old === undefined ? store : inheritStore(store, old, isAltered);
    });
    return new Region(region, new RegionVersion(stores, []));
  });
  return new TableState(loaded.id, loaded.createdTso, loaded.current.with({ regions }));
}

function inheritStore(loaded: Store, old: Store, isAltered: boolean): Store {
  const oldFiles = new Map(old.allFiles.map((file) => [file.info.id, file]));
  const isFlushed = loaded.flushedHigh !== old.flushedHigh || loaded.flushedLow !== old.flushedLow;
  const { allFiles } = loaded;
  const hasSameFiles =
    allFiles.length === oldFiles.size && allFiles.every(({ info }) => oldFiles.has(info.id));
  if (hasSameFiles && !isFlushed && !isAltered) return old;
  old.pages?.close();
  const kept = (file: StoreFile): StoreFile => oldFiles.get(file.info.id) ?? file;
  return loaded.with({
    memstore: isFlushed ? loaded.memstore : old.memstore,
    files: loaded.files.map(kept),
    history: loaded.history.map((history) => ({ ...history, file: kept(history.file) })),
  });
}
