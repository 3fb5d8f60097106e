/** The public types of the change feed. */
import type { Bytes } from './requests.ts';
import type { TemporalDuration } from './temporal.ts';

/** The type of a cell in the change feed: a put, or one of HBase's delete markers. */
export type ChangeType = 'Put' | 'Delete' | 'DeleteColumn' | 'DeleteFamily' | 'DeleteFamilyVersion';

/** One cell of a commit. The consumer may keep the bytes. */
export interface ChangeCell {
  readonly table: string;
  readonly row: Uint8Array;
  readonly family: string;
  readonly qualifier: Uint8Array;
  readonly type: ChangeType;
  /** The cell timestamp, in Unix milliseconds. */
  readonly ts: bigint;
  readonly value: Uint8Array;
  /** The cell's time to live in milliseconds; null for the family's. */
  readonly ttl: number | null;
}

/** A table's schema at the time of a commit. */
export interface ChangedTable {
  /** The table's families. A delete of a whole row has a marker for each of them. */
  readonly families: readonly string[];
  /** The commit has the old cells of this table's rows. */
  readonly hasBefore: boolean;
}

/**
 * The cells of one commit, in order. A large transaction comes in pieces, the last with `isLast`;
 * after it a consumer resumes from `tso + 1`.
 */
export interface CommitChange {
  readonly kind: 'commit';
  readonly tso: bigint;
  /** Number of the first cell within the commit. */
  readonly seq: number;
  /** The label of its transaction, or null. */
  readonly label: string | null;
  /** The id of the two-phase transaction that made the commit, or null for any other commit. */
  readonly txnId: bigint | null;
  readonly cells: readonly ChangeCell[];
  /** The tables of the cells, by name. */
  readonly tables: ReadonlyMap<string, ChangedTable>;
  /**
   * For tables with CHANGE_BEFORE, the rows' visible cells before the commit; otherwise null. If
   * single versions are deleted, older versions follow the newest.
   */
  readonly before: readonly ChangeCell[] | null;
  /** Whether this is the last piece of the commit. */
  readonly isLast: boolean;
}

/**
 * Commits in [first, last] changed tables without cells in the WAL, so the feed cannot show them.
 */
export interface GapChange {
  readonly kind: 'gap';
  /** The first TSO of the gap. */
  readonly first: bigint;
  /** The last TSO of the gap, inclusive. */
  readonly last: bigint;
  /**
   * The tables that changed, among those that the feed was asked for. Null if the store cannot name
   * them any more: any table may have changed.
   */
  readonly tables: readonly string[] | null;
}

/** All commits before `tso` have been returned, so a consumer resumes from `tso` itself. */
export interface WatermarkChange {
  readonly kind: 'watermark';
  readonly tso: bigint;
}

/** An event of the change feed. Its `kind` says which one it is. */
export type Change = CommitChange | GapChange | WatermarkChange;

/** The options of {@link StoreConnection.changes}. */
export interface ChangesOptions {
  /** The first TSO to return. Default: the oldest that the WAL holds. */
  readonly from?: bigint;
  /** The end, exclusive. Default: after the last durable commit. */
  readonly to?: bigint;
  /** The tables whose commits are returned. Default: all. */
  readonly tables?: readonly string[];
  /** One table whose commits are returned, in addition to those of `tables`. */
  readonly table?: string;
  /** Returns only the rows that begin with this. For a key of parts, pass `key.prefix(parts)`. */
  readonly prefix?: Bytes;
  /** Keeps returning new commits until the feed is closed or `signal` is aborted. Default false. */
  readonly follow?: boolean;
  /** Ends the feed without an error when it is aborted. */
  readonly signal?: AbortSignal;
  /** Returns a watermark after this many idle milliseconds. Default 0: only at the end. */
  readonly heartbeatMs?: number | TemporalDuration;
}
