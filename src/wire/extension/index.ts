/**
 * Cellar's extension of the native RPC. A server announces its version in a field that HBase's
 * messages do not have, of GetMetaRegionLocationsResponse and of the meta-region-server znode.
 * CellarService has one method, Invoke, which calls a method of the embedded API:
 *
 *     request    the values [authorization, target, method, arguments]
 *     response   the values [true, result] or [false, error]
 */
export * from './local_handshake.ts';
export * from './values.ts';

/** On the wire: these never change. */
export const EXTENSION_FIELD = 7001;
export const EXTENSION_SERVICE = 'CellarService';
export const EXTENSION_METHOD = 'Invoke';
/** The target of the CONNECT request that turns an HTTP connection into one for the RPC. */
export const TUNNEL_TARGET = 'cellar-rpc:0';
/** A client uses the extension only if the server announces exactly this version. */
export const EXTENSION_VERSION = 1;

/** The object of a call. `session` stands for the scanners, pins and transactions of a socket. */
export type ExtensionTarget =
  | readonly ['connection' | 'admin' | 'transactions' | 'xa' | 'session']
  | readonly ['table', name: string];

/** A write of an interactive transaction; the table is null in `table.transact`. */
export type QueuedWrite = readonly [table: string | null, method: 'put' | 'delete', ...unknown[]];

/**
 * The state of an interactive transaction: its work is to run (again), or it has ended. One that is
 * `lost` ended with its socket, and did not commit.
 */
export type TransactStep =
  | { readonly state: 'work'; readonly id: string }
  | { readonly state: 'failed' | 'lost' }
  | { readonly state: 'committed'; readonly tso: bigint | null; readonly attempts: number };

/** The state of a task of `backups`: its latest progress and, once it is done, its result. */
export interface TaskStep {
  readonly figures: object | null;
  readonly isDone: boolean;
  readonly result: unknown;
}
export { credentialsRefusal } from './credentials.ts';
