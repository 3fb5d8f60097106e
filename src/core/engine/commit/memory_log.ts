/** The log of a store without a WAL. It keeps nothing, and reports each commit as durable. */
import type { CommitLog } from './commit_queue.ts';
import type { RecordHead } from '../../../storage/wal/index.ts';
import type { ReadPoint } from '../state/read_point.ts';

export class MemoryLog implements CommitLog {
  readonly #readPoint: ReadPoint;
  #high = 0;
  #low = 0;

  constructor(readPoint: ReadPoint) {
    this.#readPoint = readPoint;
  }

  roomFor(): boolean {
    return true;
  }

  async makeRoom(): Promise<void> {
    // `roomFor` is always true.
  }

  begin(head: RecordHead): void {
    this.#high = head.tsoHigh;
    this.#low = head.tsoLow;
  }

  group(): void {
    // The memstore has the cells.
  }

  edit(): void {
    // The memstore has the cells.
  }

  end(): void {
    this.#advance(this.#high, this.#low);
  }

  skippedTable(): void {
    // There is no feed to report it to.
  }

  skipped(tsoHigh: number, tsoLow: number): void {
    this.#advance(tsoHigh, tsoLow);
  }

  appendControl(_kind: number, tsoHigh: number, tsoLow: number): void {
    this.#advance(tsoHigh, tsoLow);
  }

  #advance(high: number, low: number): void {
    this.#readPoint.advanced(high, low, high, low);
  }
}
