/**
 * An open table: its identity, its write barrier, its row intents and its current version. The
 * getters read the current version, so two of them agree only within one synchronous step. Code
 * that waits keeps `current` and compares it afterwards.
 */
import { highOf, isLess, lowOf } from '../../../base/cell/index.ts';
import { Mutex } from '../../../io/index.ts';
import type { Column, TableSchema, TableSettings, KeyedTable } from '../../../base/model/index.ts';
import type { MutationBuffer, Region, Store } from '../../../storage/region/index.ts';
import type { RowIntents } from './row_intents.ts';
import type { FamilyState, ResolvedColumn, TableVersion } from './table_version.ts';

export type { FamilyState, ResolvedColumn } from './table_version.ts';

export class TableState {
  readonly id: number;
  readonly name: string;
  readonly createdTso: bigint;
  /** The write barrier: set while the next version is being installed. Writers wait for it. */
  gate: Promise<void> | null = null;
  /** Rows that prepared transactions are going to write; null until the first one is prepared. */
  intents: RowIntents | null = null;
  /** Counts the regions that were emptied, which removes rows and writes no cell. */
  regionTruncations = 0;
  /** For `raisePurgedTso` only. */
  purgedTso: bigint | null = null;
  /** The steps of the table's index builds run one at a time, so that none repeats another's work. */
  readonly buildSteps: Mutex = new Mutex();
  /** The steps that are still to be short, because a build has seen other writers. */
  shortBuildSteps = 0;
  /** The running build step gets the cells of each commit here. It must not throw. */
  onWrite: ((mutation: MutationBuffer) => void) | null = null;
  #current: TableVersion;
  #gateClosers = 0;
  #openGate: () => void = () => undefined;

  constructor(id: number, createdTso: bigint, first: TableVersion) {
    this.id = id;
    this.name = first.schema.name;
    this.createdTso = createdTso;
    this.#current = first;
  }

  get current(): TableVersion {
    return this.#current;
  }

  /** For `engine/install` only. */
  replaceVersion(next: TableVersion): void {
    this.#current = next;
  }

  /**
   * Closes the write barrier until the returned function is called, once, and every other closer
   * has done the same. For `engine/install` only.
   */
  closeGate(): () => void {
    if (this.#gateClosers++ === 0) this.gate = new Promise((open) => (this.#openGate = open));
    return () => {
      if (--this.#gateClosers > 0) return;
      this.gate = null;
      this.#openGate();
    };
  }

  get describedTso(): bigint {
    return this.#current.describedTso;
  }

  get keyParts(): KeyedTable['keyParts'] {
    return this.#current.keyParts;
  }

  get schema(): TableSchema {
    return this.#current.schema;
  }

  get settings(): TableSettings {
    return this.#current.settings;
  }

  get enabled(): boolean {
    return this.#current.enabled;
  }

  get families(): readonly FamilyState[] {
    return this.#current.families;
  }

  get familyDurability(): readonly number[] {
    return this.#current.familyDurability;
  }

  get regions(): readonly Region[] {
    return this.#current.regions;
  }

  knownFamilyIndex(name: string): number {
    return this.#current.knownFamilyIndex(name);
  }

  /** Returns whether the table has this family, and it is an index's. */
  holdsEntries(name: string): boolean {
    return this.families[this.knownFamilyIndex(name)]?.settings.index !== undefined;
  }

  familyIndex(name: string): number {
    return this.#current.familyIndex(name);
  }

  column(column: Column): ResolvedColumn {
    return this.#current.column(column);
  }

  regionOf(row: Uint8Array): Region {
    return this.#current.regionOf(row);
  }

  /** Bytes of memory of all its memstores, indexes included. */
  get memstoreHeapBytes(): number {
    let bytes = 0;
    for (const region of this.regions) bytes += region.memstoreHeapBytes;
    return bytes;
  }

  /** Returns whether the table or its history has a cell of a later commit, apart from index entries. */
  hasCellAfter(tso: bigint): boolean {
    const [high, low] = [highOf(tso), lowOf(tso)];
    const isNewer = (store: Store): boolean =>
      store.hasFileAbove(high, low) ||
      store.memstores.some(({ stats }) => isLess(high, low, stats.maxWriteHigh, stats.maxWriteLow));
    return this.regions.some(({ stores }) =>
      stores.some((store) => store.settings.index === undefined && isNewer(store)),
    );
  }

  /** Returns false once the region was split, merged or truncated, or the table dropped. */
  holdsRegion(region: Region): boolean {
    return this.#current.droppedTso === null && this.regionOf(region.startKey) === region;
  }

  /** Returns the region's current store of a family, or null if region or family is gone. */
  liveStore(region: Region, familyId: number): Store | null {
    if (!this.holdsRegion(region)) return null;
    return region.stores.find((store) => store.familyId === familyId) ?? null;
  }
}
