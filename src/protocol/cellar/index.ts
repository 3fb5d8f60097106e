/**
 * Cellar's extension of HBase's native RPC. A server announces the extension's version in an extra
 * field of GetMetaRegionLocationsResponse and of the meta-region-server znode. CellarService has
 * one method, Invoke, which calls a method of the embedded API:
 *
 *     request    the values [authorization, target, method, arguments, scope, number, follows]
 *     response   the values [true, result] or [false, error], after any number of [PART, part]
 *
 * `scope` lists the transactions from whose retried callbacks the call comes (io/work_scope.ts).
 * `number` counts the calls of the connection. `follows` is the number of the unanswered call
 * before this one, or 0.
 *
 * A client's first call on each socket is the session's `hello`, in which both sides name their
 * protocol (io/version.ts).
 */
import type { Nonce, Result } from '../../base/model/index.ts';
import type { RegionBounds, TableShape } from '../../base/mutation/index.ts';
import type { ExpiryRule } from '../../records/index.ts';
import type { HiddenReport } from './writes.ts';

export * from './column_text.ts';
export * from './local_handshake.ts';
export * from './long_reads.ts';
export * from './values.ts';
export * from './writes.ts';

/** On the wire: these never change. */
export const EXTENSION_SERVICE = 'CellarService';
export const EXTENSION_METHOD = 'Invoke';
/** The target of the CONNECT request that turns an HTTP connection into one for the RPC. */
export const TUNNEL_TARGET = 'cellar-rpc:0';
/** Never raise it: a client takes a server with another for Apache HBase. Raise the protocol. */
export const EXTENSION_VERSION = 1;

/**
 * The object of a call. `session` stands for the scanners, pins and transactions of a socket, and
 * `writes` for the methods of a table that write (writes.ts).
 */
export type ExtensionTarget =
  | readonly ['connection' | 'admin' | 'transactions' | 'xa' | 'session' | 'controls']
  | readonly ['table' | 'writes', name: string];

/** A write of an interactive transaction; the table is null in `table.transact`. */
export type QueuedWrite = readonly [
  table: string | null,
  method: 'put' | 'replace' | 'delete',
  packed: Uint8Array,
];

/**
 * An operation of an interactive transaction, after the writes that were queued before it.
 * `transactCalls` and `transactBegin` take a list of them. The server may end the list early to bound
 * its response. It then returns fewer outcomes, at least one, and has not begun the other operations.
 * The client makes no further call of the attempt before that.
 */
export type TransactCall = readonly [
  writes: readonly QueuedWrite[],
  table: string | null,
  method: string,
  args: unknown[],
];

/** The result or the error of one `TransactCall` of a list. */
export type CallOutcome = readonly [isOk: boolean, value: unknown];

/**
 * The state of an interactive transaction: its work is to run (again), or it has ended. One that is
 * `lost` ended with its socket, and did not commit. One that is `waiting` for its turn is polled.
 */
export type TransactStep =
  | WorkStep
  | { readonly state: 'failed' | 'lost' | 'waiting' }
  | {
      readonly state: 'committed';
      readonly tso: bigint | null;
      readonly attempts: number;
      readonly hidden?: readonly HiddenReport[];
    };

export interface WorkStep {
  readonly state: 'work';
  readonly id: string;
  /** Changes whenever the result of `tableShapes` may. */
  readonly shapesVersion: string;
  /** The store's time. */
  readonly nowMs: number;
  /** That of `table.transact`. */
  readonly region: RegionBounds | null;
  /** Those of the operations that came with the begin. */
  readonly outcomes?: readonly CallOutcome[];
}

/** A member of the list of `commitRecords`, as `RecordCommit`. */
export interface SentRecordCommit {
  readonly rule: ExpiryRule;
  /** Packed. */
  readonly mutations: Uint8Array;
  readonly renews: boolean;
  readonly isGuarded: boolean;
  readonly presence: readonly [required: readonly string[], columns: readonly string[]] | null;
  readonly nonce: Nonce | undefined;
}

/** For each table by name, its shape or the error that a transaction gets for it. */
export type TableShapes = ReadonlyMap<string, TableShape | Error>;

/** One page of a scan. The server has closed the scanner if `id` is null. */
export interface ScanPage {
  readonly id: string | null;
  readonly results: readonly Result[];
  /** In a first page that was asked for it: a TSO as of which a read sees what the scan sees. */
  readonly asOf?: bigint;
}

/** The feeds of a socket that have a page. An id without the prefix is of a lost socket. */
export interface ReadyFeeds {
  readonly idPrefix: string;
  readonly ids: readonly string[];
}

/** The state of a task of `backups`: its latest progress and, once it is done, its result. */
export interface TaskStep {
  readonly figures: object | null;
  /** The differences that a diff has found since the last step. */
  readonly items?: readonly unknown[];
  readonly isDone: boolean;
  readonly result: unknown;
}
export { admitHBaseClients, credentialsRefusal } from './credentials.ts';
