/**
 * Computes the read point and the durable point as far as the log decides them
 * (docs/architecture.md, "Commits and the read point"), and reports them to one listener.
 */
import { inMicrotask } from '../../io/index.ts';
import type { Batch } from './batch.ts';
import type { LogFailedException } from './errors.ts';
import { compareHalves } from './format.ts';

/**
 * Receives the log's progress, with TSOs in unsigned halves. It is never called within an append,
 * so a commit is applied before it is reported. It must not throw.
 */
export interface LogListener {
  /**
   * Called when either point has grown. Every commit up to the read point has the durability that
   * it asked for. Every logged commit up to the durable point is on disk; that point is never
   * higher.
   */
  advanced(readHigh: number, readLow: number, durableHigh: number, durableLow: number): void;
  /** Called again and again while a batch waits for disk space. The points stand still meanwhile. */
  stalled?(error: Error): void;
  /** Called once if the log fails. No call follows it. */
  failed(error: LogFailedException): void;
}

export class Progress {
  /** The batch being filled, the batch being written, and whether that write has completed. */
  gathering: Batch;
  flight: Batch | null = null;
  isFlightWritten = false;
  /** Whether earlier batches hold records that are written and not synced. */
  hasUnsynced = false;
  isDead = false;
  readonly #listener: LogListener;
  #readHigh: number;
  #readLow: number;
  #durableHigh: number;
  #durableLow: number;
  #isQueued = false;

  /** Starts with everything up to this TSO readable and durable. */
  constructor(gathering: Batch, high: number, low: number, listener: LogListener) {
    this.gathering = gathering;
    this.#listener = listener;
    this.#readHigh = this.#durableHigh = high;
    this.#readLow = this.#durableLow = low;
  }

  /** Reports in a microtask, when the commit that is being appended has been applied. */
  reportSoon(): void {
    if (this.#isQueued) return;
    this.#isQueued = true;
    inMicrotask(this.#run);
  }

  readonly #run = (): void => {
    this.#isQueued = false;
    this.report();
  };

  report(): void {
    if (this.isDead) return;
    const grew = this.#moveRead();
    if (this.#moveDurable() || grew) {
      this.#listener.advanced(this.#readHigh, this.#readLow, this.#durableHigh, this.#durableLow);
    }
  }

  #moveRead(): boolean {
    const { gathering, flight } = this;
    let high = gathering.waitingHigh;
    let low = gathering.waitingLow;
    if (flight !== null && this.isFlightWritten && flight.hasFsync) {
      high = flight.fsyncHigh;
      low = flight.fsyncLow;
    } else if (flight !== null && !this.isFlightWritten && flight.waiterCount > 0) {
      high = flight.waitingHigh;
      low = flight.waitingLow;
    }
    if (compareHalves(high, low, this.#readHigh, this.#readLow) <= 0) return false;
    this.#readHigh = high;
    this.#readLow = low;
    return true;
  }

  #moveDurable(): boolean {
    if (this.hasUnsynced) return false;
    const first = this.flight ?? this.gathering;
    if (compareHalves(first.loggedHigh, first.loggedLow, this.#durableHigh, this.#durableLow) <= 0)
      return false;
    this.#durableHigh = first.loggedHigh;
    this.#durableLow = first.loggedLow;
    return true;
  }
}
