/** The methods of a Cellar table that indexes need. They are no part of the API. */
import type { EntryScanOptions } from '../../read_spec.ts';
import type { ReadOptions } from '../../requests.ts';
import type { Result } from '../../result.ts';

/** Reads of one table that all see the same state. They may return without a promise. */
export interface SteadyReads {
  getMany(
    rows: readonly Uint8Array[],
    options: ReadOptions,
  ): readonly (Result | null)[] | Promise<readonly (Result | null)[]>;
  scan(options: EntryScanOptions): Promise<Result[]>;
  /** Never throws. */
  release(): void;
}

/** One step of a build. */
export interface FillStep {
  readonly rows: number;
  /** The index is ready or, for a step of its completion, complete. */
  readonly isDone: boolean;
}

/** The keys of two records that have the same values in a unique index. */
export type Duplicate = readonly [key: Uint8Array, other: Uint8Array];

/** A refresh walks the records, and then the entries. */
export interface RefreshPosition {
  readonly among: 'records' | 'entries';
  readonly after: Uint8Array;
}

export interface RefreshStep {
  /** The records that it has read. */
  readonly rows: number;
  readonly duplicates: readonly Duplicate[];
  /** Null after the last step. */
  readonly next: RefreshPosition | null;
}

export interface IndexHost {
  /**
   * Marks the table as having a unique index. Even a plain put can then fail as a duplicate, so a
   * connection that resends lost writes must treat it as a conditional write.
   */
  noteUniqueIndex?(): void;
  /**
   * Returns the result of `read` if that is short and needs no call to another process, and
   * otherwise that of `ask`. `read` may be abandoned halfway, so it must change nothing.
   */
  readLocally?<T>(read: (reads: SteadyReads) => T | Promise<T>, ask: () => Promise<T>): Promise<T>;
  /** Returns reads at the current read point, which is pinned until their release. */
  atReadPoint(): SteadyReads | Promise<SteadyReads>;
  /**
   * Takes one step of a build: writes the entries of the next records into this family, and marks
   * the index ready after the last record. Returns null if no index is built in that family, or the
   * table is absent. Throws DuplicateValueException, and as `IndexEntries#rowOf` does.
   */
  fillIndex(family: string): Promise<FillStep | null>;
  /**
   * Takes one step of the completion of a ready index: writes the next records' entries with absent
   * values, and marks it complete after the last. Returns and throws as `fillIndex` does.
   */
  completeIndex(family: string): Promise<FillStep | null>;
  /**
   * Takes one step of a rebuild in place, which writes the entry of every record and deletes stale
   * ones. The index keeps its state. `from` is null for the first step. Returns null as `fillIndex`
   * does, and throws as `IndexEntries#rowOf` does.
   */
  refreshIndex(family: string, from: RefreshPosition | null): Promise<RefreshStep | null>;
}
