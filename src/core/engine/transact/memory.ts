/** The memory of running interactive transactions: their writes, and the record of their reads. */
import { DoNotRetryIOException, RegionTooBusyException } from '../../../base/model/index.ts';
import type { RegionServer } from '../region_server.ts';

export const TRANSACT_BYTES_MIN: number = 512 * 1024 * 1024;
const MEMSTORE_MULTIPLE = 8;
/** About the heap that a write or a read takes beside its bytes. */
export const WRITE_OVERHEAD_BYTES = 512;
export const READ_OVERHEAD_BYTES = 256;

/** One transaction's part of the store's budget. */
export class TransactMemory {
  readonly #engine: Pick<RegionServer, 'transactBytes'>;
  readonly #bytesMax: number;
  #bytes = 0;
  #isReleased = false;

  constructor(engine: Pick<RegionServer, 'transactBytes' | 'settings'>) {
    this.#engine = engine;
    const { memstoreBytes } = engine.settings;
    this.#bytesMax = Math.max(TRANSACT_BYTES_MIN, MEMSTORE_MULTIPLE * memstoreBytes);
  }

  /**
   * Counts the bytes until `release`, or gives negative ones back. Throws DoNotRetryIOException if the transaction alone would
   * exceed the budget, and RegionTooBusyException if all running ones together would.
   */
  take(bytes: number): void {
    if (this.#isReleased) return;
    const bytesMax = this.#bytesMax;
    if (this.#bytes + bytes > bytesMax) {
      throw new DoNotRetryIOException(
        `the reads and writes of a transaction take more than ${bytesMax} bytes of memory: split it, or load the rows in a two-phase transaction`,
      );
    }
    if (this.#engine.transactBytes + bytes > bytesMax) {
      throw new RegionTooBusyException(
        `running transactions hold ${this.#engine.transactBytes} of ${bytesMax} bytes of memory: try again when some have ended`,
      );
    }
    this.#bytes += bytes;
    this.#engine.transactBytes += bytes;
  }

  /** Idempotent. Reads that are still running count nothing more. */
  release(): void {
    this.#isReleased = true;
    this.#engine.transactBytes -= this.#bytes;
    this.#bytes = 0;
  }
}
