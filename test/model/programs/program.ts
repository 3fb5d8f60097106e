/**
 * A program as plain data. It holds no expected results, because the model computes them during the
 * run. So a program stays valid when any element of a list or any optional member is removed.
 */
import type * as cellar from '../../../src/index.ts';
import type * as testing from '../../../src/testing/index.ts';

/** The public API of the build under test. */
export type Library = typeof cellar & Pick<typeof testing, 'TestMachine'>;

export const FAMILIES = ['f', 'g'];
/** A row that is deleted at the start, so that the marker hides a put with an old timestamp. */
export const TOMB = 'tomb';

/** A wrong argument: where it stands, and which of the wrong values for that place it is. */
export interface Flaw {
  in: 'row' | 'family' | 'value' | 'options';
  choice: number;
}

/** How arguments are passed. By default they are strings and plain objects. */
export interface Style {
  /** As buffers. They, and all lists and plain objects, are overwritten when the call returns. */
  reuses?: true;
  /** Options are instances of a class, with getters. */
  getters?: true;
}

/** An operation on one row. `size` pads the value. */
export type RowOperation = { row: string; flaw?: Flaw } & (
  | { kind: 'put' | 'append'; column: string; value: string; size?: number }
  /** With `inFamily`, it replaces only the family of its column. */
  | { kind: 'replace'; column: string; value: string; inFamily?: true }
  | { kind: 'increment'; column: string; amount: number }
  | { kind: 'delete' | 'get'; only?: string }
  | { kind: 'hiddenPut' }
  | { kind: 'putIfAbsent'; column: string; value: string }
);

/** `bulk` adds the first so many of `bulkRow` before the rest. */
export type Call =
  | RowOperation
  /** With `resolves`, a failed operation does not throw. */
  | { kind: 'batch'; bulk?: number; value: string; operations: RowOperation[]; resolves?: true }
  /** A call whose selector `by` is unset or empty. */
  | { kind: 'widened'; row: string; by: 'read' | 'prefix' | 'columns' | 'ts' | 'conditions' }
  | { kind: 'mutateRow'; row: string; operations: RowOperation[] }
  | { kind: 'getMany'; bulk?: number; rows: string[] };

export type CallStep = Call & Style & { unawaited?: true; times?: number };

/** Something that happens to the store while the program goes on. */
export type Event =
  | { kind: 'flush' | 'compact' | 'merge' | 'crash' }
  | { kind: 'split'; row: string }
  | { kind: 'handOver'; weak?: true };

export interface Range {
  start?: string;
  stop?: string;
  reversed?: true;
  limit?: number;
}

export interface ScanStep extends Range, Style {
  kind: 'scan';
  /** A WhileMatchFilter rejects the row with this index. */
  whileBefore?: number;
  pageBytes?: number;
  moves: (
    | { kind: 'next'; overlapping?: number }
    | { kind: 'nextBatch'; count: number }
    | { kind: 'meanwhile'; step: Step }
  )[];
  closesEarly?: true;
}

/**
 * What `work` does with an operation. By default it awaits it and lets a failure pass. `caught`
 * awaits and catches, `handled` only attaches handlers, and `ignored` never looks at the promise.
 */
export type Handling = 'caught' | 'handled' | 'ignored';

export type WorkStep =
  | (RowOperation & Style & { handling?: Handling })
  | ({ kind: 'scan' } & Range)
  | { kind: 'event'; event: Event }
  /** An increment past `tx`; with `invalidates`, of a row that `tx` has just incremented. */
  | { kind: 'outside'; nested?: true; invalidates?: true }
  | { kind: 'throw' }
  | { kind: 'close' };

export interface TransactStep extends Style {
  kind: 'transact';
  work: WorkStep[];
  snapshot?: true;
  /** The length of the label; a negative number is passed as it is. */
  label?: number;
  /** It is a prefix transaction of this row. */
  prefix?: string;
  /** Its target is that row, and not the table's first region. */
  bare?: true;
}

/** Concurrent transactions on two connections that read lists and append to them. */
export interface ListsStep {
  kind: 'lists';
  seed: number;
  clients: number;
  keys: number;
  snapshot?: true;
  /** One transaction is slow, and the others go on until it has ended. */
  slow?: true;
  /** A reader outside transactions gets the lists, with this many other rows between them. */
  readerGap?: number;
  events: Event[];
}

/** A slow worker takes the head of a queue in a table of its own, beside so many quick ones. */
export interface QueueStep {
  kind: 'queue';
  by: 'range' | 'index';
  workers: number;
  /** With `isPlain`, it adds its jobs without a transaction. */
  producer?: { at: 'head' | 'tail'; isPlain?: true };
}

export type Step =
  | CallStep
  | ScanStep
  | TransactStep
  | ListsStep
  | QueueStep
  | { kind: 'event'; event: Event; unawaited?: true }
  /** Closes the connection without waiting for its calls, and restarts the store. */
  | { kind: 'reopen' };

export interface Program {
  steps: Step[];
  /** FSYNC_WAL in place of SYNC_WAL. */
  fsync?: true;
  /** In place of either, for a program without crashes. */
  weak?: 'ASYNC_WAL' | 'SKIP_WAL';
  /** Small memstores and no block cache, so that writes wait for flushes and reads for the disk. */
  cramped?: true;
  splitAt?: string;
}

export const bulkRow = (index: number) => `r${String(index).padStart(5, '0')}`;
export const bulkRows = (count = 0) => Array.from({ length: count }, (_, i) => bulkRow(i));
/** Returns the family that a replace covers, or '' for the whole row. */
export const scopeOf = ({ column, inFamily }: { column: string; inFamily?: true }) =>
  inFamily ? column[0]! : '';
export const valueOf = ({ value, size = 0 }: { value: string; size?: number }) =>
  value.padEnd(size, '.');

/** Returns whether the program has a step or operation of this kind, at any depth. */
export const uses = (program: object, kind: string) =>
  JSON.stringify(program).includes(`"kind":"${kind}"`);
