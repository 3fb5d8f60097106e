/** The byte form of row mutations and conditions, shared by the wire protocol and the engine. */
import {
  LATEST_HIGH,
  LATEST_LOW,
  TIMESTAMP_SIZE,
  TYPE_DELETE,
  timestampAt,
  u32,
} from '../cell/index.ts';
import type { Comparator } from '../filter/index.ts';
import type {
  CompareOperator,
  FilterInput,
  FilterMaker,
  PutOptions,
  ReadSpec,
  TimeRangeSpec,
} from '../model/index.ts';

/** HBase's numbers (MutationProto.MutationType). */
export const MUTATE_APPEND = 0;
export const MUTATE_INCREMENT = 1;
export const MUTATE_PUT = 2;
export const MUTATE_DELETE = 3;
const METHODS = ['append', 'increment', 'put', 'delete'] as const;
export type MutateType =
  | typeof MUTATE_APPEND
  | typeof MUTATE_INCREMENT
  | typeof MUTATE_PUT
  | typeof MUTATE_DELETE;

/** The bytes of a commit's label. On disk: a WAL record has room for no more. */
export const LABEL_BYTES_MAX = 300;

export interface ByteMutation {
  readonly type: MutateType;
  /** 1 … 32767 bytes. */
  readonly row: Uint8Array;
  /**
   * `cells[from, to)`: KeyValues of this row, each behind its 4-byte length, checked (`keyValueFault`).
   * A cell's own type counts, whatever `type` is.
   */
  readonly cells: Uint8Array;
  readonly from: number;
  readonly to: number;
  /** Of a delete without cells: everything of the row up to this. */
  readonly timestampHigh: number;
  readonly timestampLow: number;
  /** The log's number; 0: none asked for. */
  readonly durability: number;
  /** Milliseconds that its cells live; 0 for no end. */
  readonly ttlMs: number;
  /** The TTL was given as an `ErasingTtl`. */
  readonly erases?: boolean;
  /** A put with the option of `typedPut`. */
  readonly isTyped?: boolean;
  /** Of increments and appends: which old values count. */
  readonly timeRange: TimeRangeSpec;
  readonly returnResults: boolean;
  /** Of an increment: a sum that does not fit 64 bits is refused, where HBase's wraps around. */
  readonly isExact?: boolean;
  /** Group and nonce, 16 bytes; null for none. */
  readonly nonce: Uint8Array | null;
}

/** A mutation that was converted from a caller's values. */
export interface CallerMutation extends ByteMutation {
  readonly onHidden: PutOptions['onHidden'];
}

/** The put of a replace, which may have no cells. */
export interface Replacement extends CallerMutation {
  /** A read of the columns that it covers. */
  readonly scope: ReadSpec;
  /** The put must not be older, because of markers of its own transaction; 0 for none. */
  readonly leastTs: bigint;
  /**
   * No stored version in the scope expires after the new cells. The replace must then be the only
   * write of its transaction.
   */
  readonly outlasts?: boolean;
}

export const isReplacement = (mutation: ByteMutation): mutation is Replacement =>
  'scope' in mutation;

/** A condition that was converted from a caller's values. It keeps copies of them for a client. */
export interface CallerCondition extends ByteCondition {
  /** A bigint is compared as a signed number. */
  readonly givenValue: Uint8Array | bigint;
  readonly givenFilter: FilterInput | null;
}

/** What must hold for mutations to be made. */
export interface ByteCondition {
  readonly row: Uint8Array;
  /** A column's newest value compared; null: `filter` decides. */
  readonly comparison: ColumnComparison | null;
  /** Holds when it leaves anything of the row. */
  readonly filter: FilterMaker | null;
  readonly timeRange: TimeRangeSpec;
}

/** "value OP stored", the comparator giving the sign of (value - stored). */
export interface ColumnComparison {
  readonly family: string;
  readonly qualifier: Uint8Array;
  readonly operator: CompareOperator;
  readonly comparator: Comparator;
  /** There is nothing to compare with: whether the column is absent or empty is asked. */
  readonly isEmpty: boolean;
}

/** Returns whether the mutation is an increment or an append. */
export const isDelta = ({ type }: Pick<ByteMutation, 'type'>): boolean => type < MUTATE_PUT;

/** Returns whether the mutation can be written without reading its row. */
export const isBlind = (mutation: ByteMutation): boolean =>
  !isDelta(mutation) && !needsNewestVersion(mutation) && !isReplacement(mutation);

/**
 * Returns the size of the KeyValue at `at` as the cell size limit counts it: without its tags, so
 * that a TTL counts the same whether the cell or its mutation carries it.
 */
export const limitedSizeAt = (cells: Uint8Array, at: number): number =>
  8 + u32(cells, at) + u32(cells, at + 4);

/** A delete of "the newest version": what that is must be read first. */
export function needsNewestVersion(mutation: ByteMutation): boolean {
  if (mutation.type !== MUTATE_DELETE) return false;
  const { cells, from, to } = mutation;
  for (let at = from; at < to; at += 4 + u32(cells, at)) {
    if (isNewestVersion(cells, at + 4)) return true;
  }
  return false;
}

/** Whether the KeyValue is a Delete with timestamp LATEST. */
export function isNewestVersion(cells: Uint8Array, at: number): boolean {
  const stampAt = timestampAt(cells, at);
  return (
    cells[stampAt + TIMESTAMP_SIZE] === TYPE_DELETE &&
    u32(cells, stampAt) === LATEST_HIGH &&
    u32(cells, stampAt + 4) === LATEST_LOW
  );
}

/** Returns the name of the table's method that writes this one mutation. */
export const methodOfMutation = (mutation: CallerMutation): (typeof METHODS)[number] | 'replace' =>
  isReplacement(mutation) ? 'replace' : METHODS[mutation.type];
