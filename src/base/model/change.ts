import type { Bytes } from './requests.ts';

/** The type of a cell in the change feed: a put, or one of HBase's delete markers. */
export type ChangeType = 'Put' | 'Delete' | 'DeleteColumn' | 'DeleteFamily' | 'DeleteFamilyVersion';

/** One cell of a commit. The consumer may keep the bytes. */
export interface ChangeCell {
  readonly table: string;
  readonly row: Uint8Array;
  readonly family: string;
  readonly qualifier: Uint8Array;
  readonly type: ChangeType;
  /** Milliseconds. */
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
  readonly txnId: bigint | null;
  readonly cells: readonly ChangeCell[];
  /** The tables of the cells, by name. */
  readonly tables: ReadonlyMap<string, ChangedTable>;
  /**
   * For tables with CHANGE_BEFORE, the rows' visible cells before the commit; otherwise null. If
   * single versions are deleted, older versions follow the newest.
   */
  readonly before: readonly ChangeCell[] | null;
  readonly isLast: boolean;
}

/**
 * Commits in [first, last] changed tables without cells in the WAL, so the feed cannot show them.
 */
export interface GapChange {
  readonly kind: 'gap';
  readonly first: bigint;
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
  /** From this TSO on, inclusive. Default: the oldest that the log holds. */
  readonly from?: bigint;
  /** The end, exclusive. Default: after the last durable commit. */
  readonly to?: bigint;
  /** The tables whose commits are returned. Default: all. */
  readonly tables?: readonly string[];
  /** One such table. */
  readonly table?: string;
  /** Returns only the rows that begin with this. For a key of parts, pass `key.prefix(parts)`. */
  readonly prefix?: Bytes;
  /** Keeps returning new commits until the feed is closed or `signal` is aborted. */
  readonly follow?: boolean;
  readonly signal?: AbortSignal;
  /** Returns a watermark after this many idle milliseconds. Default 0: only at the end. */
  readonly heartbeatMs?: number;
}
