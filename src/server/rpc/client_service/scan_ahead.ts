/**
 * A scan's next page, read while its client works on the last one: HBase's client then scans a fifth more rows a second.
 *
 * It is the step that the next call would begin with, made early and as far as memory has the rows. A call that asks for
 * something else (fewer rows, a limit, figures) finds it taken back: the scanner is opened anew behind the last row that was
 * sent, at the same moment. So this is for scans without filter, whose state would be lost, and of a fixed moment.
 */
import type { Pool } from '../../../budget/index.ts';
import type { ScanSpec } from '../../../model/index.ts';
import type { BatchLimits, CellBatch } from '../../../region/index.ts';
import type { RowScanner } from '../service.ts';
import type { ScanRequest } from './scan_message.ts';

/** What is left for the pages of all scanners; below zero by one page at most. */
export interface AheadRoom {
  bytesLeft: number;
  /** The pages also count in the request memory. */
  readonly pool: Pool;
}

/** What is needed of a client's scan. */
interface Paged {
  scanner: RowScanner;
  readonly batch: CellBatch;
}

/** A smaller page takes no time beside its round trip. */
const PAGE_BYTES_MIN = 16 * 1024;
/** HBase's usual page, and the row that ends it. */
const PAGE_BYTES_MAX = 3 * 1024 * 1024;
const ZERO: Uint8Array = Uint8Array.of(0);

export class ScanAhead {
  readonly #spec: ScanSpec;
  readonly #open: (spec: ScanSpec) => RowScanner;
  readonly #room: AheadRoom;
  /** What the last call asked for, if a page of that kind may be read ahead; and whether the one before asked the same. */
  #limits: BatchLimits | null = null;
  #isSteady = false;
  /** The last row that was sent, while the next page is due or has been read. */
  #lastRow: Uint8Array | null = null;
  #page: 'none' | 'read' | 'spoiled' = 'none';
  #pageBytes = 0;

  private constructor(spec: ScanSpec, open: (spec: ScanSpec) => RowScanner, room: AheadRoom) {
    this.#spec = spec;
    this.#open = open;
    this.#room = room;
  }

  /** Null for a scan that cannot be taken back. `open` opens a part of it, at its moment. */
  static of(
    spec: ScanSpec,
    open: (spec: ScanSpec) => RowScanner,
    room: AheadRoom,
  ): ScanAhead | null {
    return spec.filter === null && !spec.readUncommitted ? new ScanAhead(spec, open, room) : null;
  }

  /** Before a call's first step: leaves in the batch only what that call would have read. Throws what opening throws. */
  asked(scan: Paged, request: ScanRequest, limits: BatchLimits): void {
    // Where rows cannot be cut, one of them may be of any size.
    const isPlain = request.handlesPartials && request.limitOfRows === 0 && !request.tracksMetrics;
    this.#isSteady = isPlain && limits.resultsMax === this.#limits?.resultsMax;
    this.#limits = isPlain ? limits : null;
    const mustTakeBack = this.#page === 'spoiled' || (this.#page === 'read' && !this.#isSteady);
    const lastRow = this.#lastRow;
    this.stop();
    if (mustTakeBack) this.#takeBack(scan, lastRow!);
  }

  /** The batch's results are the answer. Who has asked for the same twice is taken to want more. */
  answered(batch: CellBatch): void {
    const isWorthIt = batch.bytes >= PAGE_BYTES_MIN && batch.bytes <= PAGE_BYTES_MAX;
    if (!this.#isSteady || !isWorthIt || batch.hasParts || batch.openCells > 0) return;
    this.#lastRow = Uint8Array.from(batch.rowAt(batch.size - 1));
  }

  /** The answer has left: reads the next page, if one is due. Does not throw. */
  read({ scanner, batch }: Paged): void {
    const limits = this.#limits;
    if (this.#lastRow === null || this.#page !== 'none' || limits === null) return;
    if (this.#room.bytesLeft <= 0 || this.#room.pool.freeBytes < PAGE_BYTES_MAX) return;
    try {
      scanner.next(batch, limits);
      this.#page = 'read';
    } catch {
      // Nobody has asked for these rows. The call that does reads them again, and is told.
      this.#page = 'spoiled';
    }
    this.#pageBytes = batch.bytes + batch.openBytes;
    this.#room.bytesLeft -= this.#pageBytes;
    this.#room.pool.add(this.#pageBytes);
  }

  /** No page is due or held any more. Idempotent. */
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
