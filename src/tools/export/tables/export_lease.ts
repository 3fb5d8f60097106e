/**
 * The pin of a command's export in the process that has the store open. It is a lease, so that a
 * suspended command does not keep history for good.
 */
import type { EmbeddedConnection } from '../../../core/engine/index.ts';
import { IllegalArgumentException, SnapshotTooOld } from '../../../base/model/index.ts';
import type { Timers } from '../../../io/index.ts';
import { TASK_INVOKERS } from '../../../client/index.ts';

const RENEW_MS = 60_000;
/** At least an hour is left when a command stops renewing, also if a renewal was late. */
const LEASE_MS = 65 * 60_000;

export interface LeaseRequest {
  /** The TSO of the pin that the export took at its start. */
  readonly pinTso: bigint;
  /** The TSO as of which it reads. */
  readonly tso: bigint;
}

/**
 * Pins both TSOs for one lease, and returns the function that releases them. Throws SnapshotTooOld if
 * the earlier pin has ended and history was deleted since, and IllegalArgumentException.
 */
export function grantLease({ engine }: EmbeddedConnection, request: LeaseRequest): () => void {
  const { pins, past } = engine;
  const { pinTso, tso } = request;
  if (typeof pinTso !== 'bigint' || typeof tso !== 'bigint')
    throw new IllegalArgumentException("an export's lease needs two TSOs");
  // Reads at a pinned TSO trust that no table has been forgotten since.
  if (!pins.isPinned(pinTso) && pinTso < past.floors.highest())
    throw new SnapshotTooOld(`the history at TSO ${pinTso} is no longer complete`);
  const holds = [pins.holdSnapshot(pinTso, 'export', LEASE_MS), pins.hold(tso, 'export', LEASE_MS)];
  return () => holds.forEach((hold) => hold.release());
}

/**
 * Takes a lease, and renews it until the returned function is called. Returns null for a store in
 * this process, and if the server grants none.
 */
export async function keepLease(
  store: object,
  timers: Timers,
  request: LeaseRequest,
): Promise<(() => Promise<void>) | null> {
  const invoker = TASK_INVOKERS.get((store as { readonly backups?: object }).backups ?? store);
  if (invoker === undefined) return null;
  // A renewal is a new lease, so it also works on a new socket and with the folder's next holder.
  const take = (): Promise<string | null> =>
    invoker.read<string>(['session'], 'leaseExport', request).catch(() => null);
  const first = await take();
  if (first === null) return null;
  let id = first;
  let isReleased = false;
  const renew = async (): Promise<void> => {
    const next = await take();
    if (!isReleased) timer = timers.after(RENEW_MS, () => void renew());
    // Without a lease the scans go on, and fail if they need history that is gone.
    if (next === null) return;
    const ended = isReleased ? next : id;
    id = next;
    await invoker.release(ended);
  };
  let timer = timers.after(RENEW_MS, () => void renew());
  return () => {
    isReleased = true;
    timer.cancel();
    return invoker.release(id);
  };
}
