/**
 * The arguments of reads and writes. Bytes are a `Uint8Array` or a string (UTF-8). A column is
 * `family:qualifier`, split at the first colon, or a `[family, qualifier]` pair. A timestamp is
 * milliseconds, as a `bigint` or a safe integer, a Date or a Temporal.Instant.
 */

import type { FilterInput } from './filter_spec.ts';
import type { Bytes, Column, CompareOperator, Timestamp, Value } from './primitives.ts';
import type { TemporalInstant, TemporalDuration } from './temporal.ts';

export type { Bytes, Column, CompareOperator, Timestamp, Value } from './primitives.ts';
export { COMPARE_OPERATORS, isCompareOperator } from './primitives.ts';

/**
 * Says when a commit is acknowledged. With FSYNC_WAL, the store's default, it is on the disk. With
 * SYNC_WAL the operating system has it, so it survives a crash of the process but not of the
 * machine. With ASYNC_WAL it is in the WAL's buffer. With SKIP_WAL it is only in memory until the
 * next flush or close. USE_DEFAULT takes the setting of the family, table or store.
 */
export type Durability = 'USE_DEFAULT' | 'SKIP_WAL' | 'ASYNC_WAL' | 'SYNC_WAL' | 'FSYNC_WAL';

/** One cell to put, for a binary qualifier or a timestamp or TTL of its own. */
export interface CellInput {
  readonly family: string;
  readonly qualifier: Bytes;
  readonly value: Value;
  /** Default: the time of the commit. */
  readonly ts?: Timestamp;
  /** The cell's time to live, as in `MutationOptions`. It can only shorten the family's TTL. */
  readonly ttl?: number | string | TemporalDuration;
}

/** The cells of a write: values by `family:qualifier`, or a list of cells. */
export type Values = Readonly<Record<string, Value>> | readonly CellInput[];

/** One counter to increment, for a binary qualifier or a timestamp or TTL of its own. */
export interface AmountInput {
  readonly family: string;
  readonly qualifier: Bytes;
  /** A 64-bit bigint or a safe integer. */
  readonly amount: bigint | number;
  /** Timestamp of the cell if the column has none yet; see `IncrementOptions`. */
  readonly ts?: Timestamp;
  /** The new cell's time to live, as in `MutationOptions`. */
  readonly ttl?: number | string | TemporalDuration;
}

/** The amounts of an increment: by `family:qualifier`, or as a list. */
export type Amounts = Readonly<Record<string, bigint | number>> | readonly AmountInput[];

/** The options that puts, increments and appends share. */
export interface MutationOptions {
  /** The timestamp of cells that have none. Default: the time of the commit. */
  readonly ts?: Timestamp;
  /**
   * The time to live of all cells: milliseconds, or a text with a unit, such as `'30d'`. Default:
   * only the family's TTL applies.
   */
  readonly ttl?: number | string | TemporalDuration;
  /** Overrides the durability of the family, table and store. */
  readonly durability?: Durability;
  /** Makes the write idempotent: a repeat within 30 minutes returns the first result. */
  readonly nonce?: Nonce;
}

/** A cell that was written but is hidden by an earlier delete marker. */
export interface HiddenPut {
  readonly row: Uint8Array;
  readonly family: string;
  readonly qualifier: Uint8Array;
  readonly ts: bigint;
  /** The marker that hides the most. A family marker has an empty qualifier. */
  readonly marker: {
    readonly type: 'Delete' | 'DeleteFamilyVersion' | 'DeleteColumn' | 'DeleteFamily';
    readonly qualifier: Uint8Array;
    readonly ts: bigint;
    /** The commit that wrote it; 0n when a compaction has dropped that. */
    readonly tso: bigint;
  };
}

/** Options of `put`. */
export interface PutOptions extends MutationOptions {
  /**
   * Called before the write resolves, for each cell that an earlier delete marker hides. Costs a
   * read of the row. Never called for families with NEW_VERSION_BEHAVIOR.
   */
  readonly onHidden?: (hidden: HiddenPut) => void;
}

/** Options of `replace`. Its cells always get the time of the commit. */
export interface ReplaceOptions extends Omit<MutationOptions, 'ts'> {
  /** The columns and whole families to replace, as a read names them. Default: the whole row. */
  readonly columns?: readonly Column[];
}

/** Identifies a write by two 64-bit numbers, so that a repeat of it is applied only once. */
export interface Nonce {
  /** Identifies the client, as HBase's nonce group does. */
  readonly group: bigint;
  /** Identifies the write within its group. */
  readonly nonce: bigint;
}

/**
 * Names the parts of a row to delete. The members combine. If no column or family is named, the
 * whole row is deleted.
 */
export interface DeleteSpec {
  /** All versions of these columns with timestamp <= ts (HBase: DeleteColumn). */
  readonly columns?: readonly Column[];
  /** One version of these columns: that at `ts`, or the newest (HBase: Delete). */
  readonly versions?: readonly Column[];
  /** All columns of these families with timestamp <= ts (HBase: DeleteFamily). */
  readonly families?: readonly string[];
  /** All columns of these families with timestamp exactly `ts`, which is required (HBase: DeleteFamilyVersion). */
  readonly familyVersions?: readonly string[];
  /**
   * The timestamp of the delete markers. Default: the time of the commit or, for `versions`, that
   * of the newest version.
   */
  readonly ts?: Timestamp;
  /** Overrides the durability of the family, table and store. */
  readonly durability?: Durability;
  /** Makes the delete idempotent, as the `nonce` of {@link MutationOptions} does. */
  readonly nonce?: Nonce;
}

/** Half-open range [min, max) of cell timestamps. */
export interface TimeRange {
  /** The earliest timestamp in the range. Default 0. */
  readonly min?: Timestamp;
  /** The first timestamp after the range. Default: no upper bound. */
  readonly max?: Timestamp;
}

/**
 * The isolation level of a read, as in HBase. READ_UNCOMMITTED also sees commits that are still in
 * progress.
 */
export type Isolation = 'READ_COMMITTED' | 'READ_UNCOMMITTED';

/**
 * The point in time of a read: a TSO, a `Date` or an instant, which includes every commit of its millisecond, or
 * `'now'`.
 */
export type AsOf = bigint | Date | TemporalInstant | 'now';

/** Selects the columns and versions that a get or scan returns. */
export interface ReadOptions {
  /** The columns to return. Default, unless `families` is given: all. */
  readonly columns?: readonly Column[];
  /** Whole families to return. */
  readonly families?: readonly string[];
  /** The maximum number of versions of each column, up to the family's VERSIONS. Default 1. */
  readonly versions?: number;
  /** Returns only cells whose timestamps lie in this range. Default: all timestamps. */
  readonly timeRange?: TimeRange;
  /** Returns only cells with exactly this timestamp. */
  readonly ts?: Timestamp;
  /** Replaces `timeRange` for the families it names. */
  readonly familyTimeRanges?: Readonly<Record<string, TimeRange>>;
  /**
   * A filter: built, as text in HBase's filter language, or your own. Your own object keeps its
   * state across regions; a function is called once for each region.
   */
  readonly filter?: FilterInput;
  /**
   * Whether families that the filter does not test are read only for rows that pass. Default true;
   * reversed scans always read all families.
   */
  readonly loadColumnFamiliesOnDemand?: boolean;
  /**
   * The maximum number of cells of each row and family; 0 acts as 1. `storeOffset` cells are
   * skipped first. Default: no limit.
   */
  readonly storeLimit?: number;
  /** The number of cells to skip in each row and family. Default 0. */
  readonly storeOffset?: number;
  /** Default `READ_COMMITTED`. */
  readonly isolation?: Isolation;
  /**
   * Reads the table as it was at this TSO or time, which must lie within the retained history.
   * Default: the current state.
   */
  readonly asOf?: AsOf;
  /** Whether the blocks that are read enter the cache. Default true. */
  readonly cacheBlocks?: boolean;
}

/**
 * Selects the rows of a scan, and their columns and versions. By default it reads the whole table.
 */
export interface ScanOptions extends ReadOptions {
  /**
   * The row at which the scan starts. In a reversed scan it is the upper end. Default: the table's
   * first row in the scan's direction.
   */
  readonly start?: Bytes;
  /** Whether `start` itself is returned. Default true; false resumes after a row. */
  readonly startInclusive?: boolean;
  /** The row at which the scan stops. Default: the scan runs to the end of the table. */
  readonly stop?: Bytes;
  /** Whether `stop` itself is returned. Default false. */
  readonly stopInclusive?: boolean;
  /** Rows that begin with these bytes. `start` and `stop` narrow that range. */
  readonly prefix?: Bytes;
  /** Returns the rows in descending key order. Default false. */
  readonly reversed?: boolean;
  /** The maximum number of rows. Default: no limit. */
  readonly limit?: number;
  /**
   * The maximum number of cells in a result. A wider row comes in several results. Default: no
   * limit.
   */
  readonly batch?: number;
  /** The bytes fetched in one step. Default 2 MiB. Only `batch` splits a row. */
  readonly maxResultSizeBytes?: number;
  /**
   * Also returns delete markers and the cells that they hide. Columns cannot be named. Default
   * false.
   */
  readonly raw?: boolean;
  /** Stops the read, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** The rows of `deleteRange`, which are those that a scan with these options returns. */
export interface DeleteRangeOptions extends Pick<
  ScanOptions,
  'prefix' | 'start' | 'startInclusive' | 'stop' | 'stopInclusive' | 'reversed' | 'limit' | 'asOf'
> {
  /**
   * Allows `asOf`, an empty prefix, and a missing `start` or `stop`, which is the table's end.
   * Default false.
   */
  readonly all?: boolean;
  /** The durability of the writes. Default: that of the family, table or store. */
  readonly durability?: Durability;
}

/** One mutation of one row, for `batch`, `mutateRow`, `mutateRows` and as the action of `checkAndMutate`. */
export type Mutation =
  | { readonly put: Bytes; readonly values: Values; readonly options?: PutOptions | undefined }
  | { readonly delete: Bytes; readonly spec?: DeleteSpec | undefined }
  | {
      readonly increment: Bytes;
      readonly amounts: Amounts;
      readonly options?: IncrementOptions | undefined;
    }
  | {
      readonly append: Bytes;
      readonly values: Values;
      readonly options?: IncrementOptions | undefined;
    };

/** An operation of a batch: a mutation, a replace, a get, an atomic row mutation, or a conditional one. */
export type Operation =
  | Mutation
  | CheckAndMutate
  | {
      readonly replace: Bytes;
      readonly values: Values;
      readonly options?: ReplaceOptions | undefined;
    }
  | { readonly get: Bytes; readonly options?: ReadOptions }
  | { readonly mutateRow: Bytes; readonly mutations: readonly Mutation[] };

/**
 * Options of increments and appends. As in HBase, `ts` applies only to a column without a value:
 * otherwise the new cell takes the commit's time, or lies just above an old cell that is ahead of
 * the clock. Without `ttl` the new cell keeps the TTL of the old one.
 */
export interface IncrementOptions extends MutationOptions {
  /** Whether the new cells are returned. Default true. */
  readonly returnResults?: boolean;
  /** The newest cell within this range counts as the old value. Default: all timestamps. */
  readonly timeRange?: TimeRange;
}

/** The condition of `checkAndMutate`. */
export type Condition = ColumnCondition | FilterCondition;

/**
 * A condition on the newest visible cell of a column. As in HBase, `value` stands on the left of
 * the operator and the stored value on its right. A null `value` matches an absent or empty cell.
 */
export interface ColumnCondition {
  /** The column whose newest visible cell is tested. */
  readonly column: Column;
  /** Default EQUAL. */
  readonly operator?: CompareOperator;
  /** The value to compare with. Null matches an absent or empty cell. */
  readonly value: Value | null;
  /** Only cells in this range are compared. Default: all timestamps. */
  readonly timeRange?: TimeRange;
}

/** Holds if the filter passes any of the row's newest cells. */
export interface FilterCondition {
  /** The filter that is applied to the row. */
  readonly filter: FilterInput;
  /** Only cells in this range are shown to the filter. Default: all timestamps. */
  readonly timeRange?: TimeRange;
}

/** A condition of `mutateRows`, on any row of the region. */
export type RowCondition = Condition & { readonly row: Bytes };

/** The options of a conditional `mutateRows`. */
export interface MutateRowsOptions {
  /** The mutations are applied only if all of these hold. They see the rows before the mutations. */
  readonly conditions: readonly RowCondition[];
}

/** One conditional change of a row, for `checkAndMutateAll` and batches. */
export interface CheckAndMutate {
  /** The key of the row to test and change. */
  readonly checkAndMutate: Bytes;
  readonly condition: Condition;
  /** Several mutations are applied atomically. */
  readonly action: Mutation | readonly Mutation[];
}
