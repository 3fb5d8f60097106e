/**
 * Prefetches a scan's next page while the client processes the last. HBase's client then scans a
 * fifth more rows a second.
 *
 * The prefetch is the next call's first step, and reads only rows that are in memory. If that call
 * asks for something else (another number of rows, a limit, metrics), the page is discarded and the
 * scanner reopened after the last row that was sent. So it serves only scans with a fixed read
 * point and without a filter, whose state would be lost.
 */
import type { Pool } from '../../memory/index.ts';
import type { ScanSpec } from '../../../base/model/index.ts';
import type { BatchLimits, CellBatch } from '../../../storage/region/index.ts';
import type { BatchScanner } from '../service.ts';
import type { ScanRequest } from './scan_message.ts';

/** The budget of all prefetched pages. It is overdrawn by one page at most. */
export interface AheadRoom {
  bytesLeft: number;
  /** The pages also count in the request memory. */
  readonly pool: Pool;
}

/** The part of a client's scanner that a prefetch uses. */
interface Paged {
  scanner: BatchScanner;
  readonly batch: CellBatch;
}

/** A smaller page costs too little, compared with its round trip, to be worth a prefetch. */
const PAGE_BYTES_MIN = 16 * 1024;
/** HBase's usual page, and the row that ends it. */
const PAGE_BYTES_MAX = 3 * 1024 * 1024;
const ZERO: Uint8Array = Uint8Array.of(0);

export class ScanAhead {
  readonly #spec: ScanSpec;
  readonly #open: (spec: ScanSpec) => BatchScanner;
  readonly #room: AheadRoom;
  /** The last call's limits; null if its kind of page cannot be prefetched. */
  #limits: BatchLimits | null = null;
  /** The last two calls asked for the same. */
  #isSteady = false;
  /** The last row that was sent, while the next page is due or has been read. */
  #lastRow: Uint8Array | null = null;
  #page: 'none' | 'read' | 'spoiled' = 'none';
  #pageBytes = 0;

  private constructor(spec: ScanSpec, open: (spec: ScanSpec) => BatchScanner, room: AheadRoom) {
    this.#spec = spec;
    this.#open = open;
    this.#room = room;
  }

  /**
   * Returns null for a scan that cannot be reopened. `open` opens a part of it at its read point.
   */
  static of(
    spec: ScanSpec,
    open: (spec: ScanSpec) => BatchScanner,
    room: AheadRoom,
  ): ScanAhead | null {
    return spec.filter === null && !spec.readUncommitted ? new ScanAhead(spec, open, room) : null;
  }

  /**
   * Discards a prefetched page that this call would not have read. Call it before the call's first
   * step. Throws what `open` throws.
   */
  asked(scan: Paged, request: ScanRequest, limits: BatchLimits): void {
    // Without partial results, a single row could make the page any size.
    const isPlain = request.handlesPartials && request.limitOfRows === 0 && !request.tracksMetrics;
    this.#isSteady = isPlain && limits.resultsMax === this.#limits?.resultsMax;
    this.#limits = isPlain ? limits : null;
    const mustTakeBack = this.#page === 'spoiled' || (this.#page === 'read' && !this.#isSteady);
    const lastRow = this.#lastRow;
    this.stop();
    if (mustTakeBack) this.#takeBack(scan, lastRow!);
  }

  /**
   * Notes that the batch is being sent. A prefetch is due if the last two calls asked for the same.
   */
  answered(batch: CellBatch): void {
    const isWorthIt = batch.bytes >= PAGE_BYTES_MIN && batch.bytes <= PAGE_BYTES_MAX;
    if (!this.#isSteady || !isWorthIt || batch.hasParts || batch.openCells > 0) return;
    this.#lastRow = Uint8Array.from(batch.rowAt(batch.size - 1));
  }

  /**
   * Prefetches the next page, if one is due. Call it once the response is sent. It never throws.
   */
  read({ scanner, batch }: Paged): void {
    const limits = this.#limits;
    if (this.#lastRow === null || this.#page !== 'none' || limits === null) return;
    if (this.#room.bytesLeft <= 0 || this.#room.pool.freeBytes < PAGE_BYTES_MAX) return;
    try {
      scanner.next(batch, limits);
      this.#page = 'read';
    } catch {
      // No call has asked for these rows yet. The next one reads them again and gets the error.
      this.#page = 'spoiled';
    }
    this.#pageBytes = batch.bytes + batch.openBytes;
    this.#room.bytesLeft -= this.#pageBytes;
    this.#room.pool.add(this.#pageBytes);
  }

  /** Cancels the prefetch and releases its budget. Idempotent. */
  stop(): void {
    this.#room.bytesLeft += this.#pageBytes;
    this.#room.pool.add(-this.#pageBytes);
    this.#pageBytes = 0;
    this.#page = 'none';
    this.#lastRow = null;
  }

  #takeBack(scan: Paged, lastRow: Uint8Array): void {
    const spec = this.#spec;
    const rest = spec.reversed ? { to: lastRow } : { from: Buffer.concat([lastRow, ZERO]) };
    scan.scanner.close();
    scan.batch.reset();
    scan.scanner = this.#open({ ...spec, ...rest });
  }
}
