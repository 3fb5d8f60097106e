/**
 * Exempts parked writes from the limits on unanswered calls.
 *
 * A write to a hot row may be parked until the clock catches up with the row's timestamp. Its call
 * stays unanswered for seconds while the server is idle. If such calls counted, one hot row would
 * stop the reading of its connection, and then of all. So they are limited only by a share of the
 * request memory, the *allowance*.
 *
 * The engine does not know which call a write came from. Every connection therefore gets the whole
 * allowance, and `requestBytesMax` bounds the calls that are not parked.
 */
import type { Pool } from '../memory/index.ts';
import type { RegionService } from '../../core/engine/index.ts';

export type ParkedWrites = RegionService['mutations']['parked'];

/** Parked writes get this part of the memory that other requests leave. */
const SHARE = 1 / 4;
/** About the bytes of a request beside its cells: its header, region, row and nonce. */
const FRAMING_BYTES = 256;

export class ParkedCalls {
  /** The allowance, as of the last `update`. */
  count = 0;
  bytes = 0;
  readonly #writes: Pick<ParkedWrites, 'count' | 'bytes'>;
  readonly #pool: Pool;
  readonly #overheadBytes: number;
  /** The heap of the parked calls, which the pool counts beside their requests. */
  #chargedBytes = 0;

  /** `overheadBytes` is the heap that a call takes beside its bytes. */
  constructor(writes: Pick<ParkedWrites, 'count' | 'bytes'>, pool: Pool, overheadBytes: number) {
    this.#writes = writes;
    this.#pool = pool;
    this.#overheadBytes = overheadBytes;
  }

  /**
   * Recomputes the allowance. The arguments count all unanswered calls and actions, parked or not.
   */
  update(heldCount: number, heldBytes: number): void {
    const writes = this.#writes;
    if (writes.count + this.count === 0) return;
    const count = Math.min(writes.count, heldCount);
    const bytes = Math.min(writes.bytes + count * FRAMING_BYTES, heldBytes);
    const shareBytes = SHARE * Math.max(0, this.#pool.freeBytes + this.#chargedBytes + bytes);
    const part = Math.min(1, shareBytes / (bytes + count * this.#overheadBytes || 1));
    this.count = Math.floor(part * count);
    this.bytes = this.count === 0 ? 0 : Math.floor(part * bytes);
    const added = this.count * this.#overheadBytes - this.#chargedBytes;
    this.#chargedBytes += added;
    this.#pool.add(added);
  }
}
