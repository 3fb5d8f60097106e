/** The methods of a Cellar table that indexes need. They are no part of the API. */
import type { ReadOptions, ScanOptions } from '../requests.ts';
import type { Result } from '../result.ts';

/** Reads of one table that all see the same state. They may return without a promise. */
export interface SteadyReads {
  getMany(
    rows: readonly Uint8Array[],
    options: ReadOptions,
  ): readonly (Result | null)[] | Promise<readonly (Result | null)[]>;
  scan(options: ScanOptions): Promise<Result[]>;
  /** Never throws. */
  release(): void;
}

/** One step of a build. */
export interface FillStep {
  readonly rows: number;
  /** The index is ready. */
  readonly isDone: boolean;
}

export interface IndexHost {
  /** Tells a connection that repeats writes that even a put of this table may be refused. */
  noteUniqueIndex?(): void;
  /** Returns reads at the current read point, which is pinned until their release. */
  atReadPoint(): SteadyReads | Promise<SteadyReads>;
  /**
   * Gives the next records their entries in this family, and after the last makes its index ready.
   * Returns null if no index is built in that family, or the table is absent. Throws
   * DuplicateValueException, and as `IndexEntries#rowOf` does.
   */
  fillIndex(family: string): Promise<FillStep | null>;
}
