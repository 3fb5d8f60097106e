/**
 * The memstore memory that the stores of a process share. Above half of it, the stores with the
 * most are flushed. Above all of it, the writers of a store with more than its even share wait for
 * that store's flush. So the pool refuses no write, and no store waits for another's disk.
 */

const PRESSURE_SHARE = 0.5;
/** The stores are compared again when memory use has changed by this share of the limit. */
const STEP_SHARE = 1 / 256;

export interface PoolMember {
  readonly heapBytes: number;
  /** Starts a flush unless one is running. Returns whether one runs that can be expected to succeed. */
  shed(): boolean;
}

export class MemstorePool {
  readonly bytesMax: number;
  readonly members: Set<PoolMember> = new Set();
  /** Of all members, who keep it up to date. */
  heapBytes = 0;
  /** Bytes of the memstores that were freed since a collection was last asked for. */
  garbageBytes = 0;
  #relievedAtBytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Starts flushes if memory is short. Returns whether the member's writers may go on. */
  admits(member: PoolMember): boolean {
    const { heapBytes, bytesMax } = this;
    if (heapBytes <= PRESSURE_SHARE * bytesMax) return true;
    if (Math.abs(heapBytes - this.#relievedAtBytes) > STEP_SHARE * bytesMax) this.relieve();
    return (
      heapBytes <= bytesMax || member.heapBytes <= bytesMax / this.members.size || !member.shed()
    );
  }

  /** Flushes the largest members, as far as memory is short. */
  relieve(): void {
    this.#relievedAtBytes = this.heapBytes;
    const wantedBytes = PRESSURE_SHARE * this.bytesMax;
    let excessBytes = this.heapBytes - wantedBytes;
    for (const member of [...this.members].sort((a, b) => b.heapBytes - a.heapBytes)) {
      // Beside a store that cannot flush, the others would otherwise write ever smaller files.
      if (excessBytes <= 0 || member.heapBytes < wantedBytes / this.members.size) return;
      if (member.shed()) excessBytes -= member.heapBytes;
    }
  }
}
