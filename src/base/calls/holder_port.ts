/**
 * A process that shares a folder can run a transaction on its *secondary*, an in-memory replica of
 * the store. This is its interface to the *holder*, the process that has the folder's lock and
 * commits the transaction.
 */
import type { ReadSpec, ScanSpec } from '../model/index.ts';
import type { CallerMutation } from '../mutation/index.ts';

/** The state that the transactions of a group have read. */
export interface GroupSnapshot {
  readonly offerId: number;
  readonly tso: bigint;
  /** The time at which cells have expired. */
  readonly nowMs: number;
}

/** An operation that a secondary could not answer. */
export interface StandInRead {
  readonly table: string;
  /** The uncommitted writes that the operation sees. */
  readonly writes: readonly CallerMutation[];
  readonly operation:
    | { readonly get: Uint8Array; readonly spec: ReadSpec }
    | { readonly scan: ScanSpec }
    | { readonly change: CallerMutation };
}

/** Each call returns what the method of that name in `GroupCommitter` returns. */
export interface HolderPort {
  /** Throws for a read that could not be sent to the holder. */
  readonly checkRead: (spec: ReadSpec) => void;
  commit(at: GroupSnapshot, packed: readonly Uint8Array[], takesTurn: boolean): Promise<unknown>;
  waitFor(nonce: Uint8Array, writes: readonly CallerMutation[]): Promise<unknown>;
  read(at: GroupSnapshot, read: StandInRead): Promise<unknown>;
}
