/**
 * Lets the main thread follow and cancel a rewrite on a worker. Without shared memory, a worker
 * reports no progress and runs to its end.
 */
import { allocateShared } from '../../io/index.ts';

const CANCELLED_AT = 0;
const KIBIBYTES_AT = 1;
const KIBICELLS_AT = 2;

export class RewriteControl {
  /** For `RewriteInput#control`. */
  readonly words: Int32Array;

  constructor(words: Int32Array = new Int32Array(allocateShared(12))) {
    this.words = words;
  }

  get isCancelled(): boolean {
    return Atomics.load(this.words, CANCELLED_AT) !== 0;
  }

  /** The bytes that the rewrite has written. */
  get bytes(): number {
    return Atomics.load(this.words, KIBIBYTES_AT) * 1024;
  }

  /** About how many cells the rewrite has read. */
  get cellsRead(): number {
    return Atomics.load(this.words, KIBICELLS_AT) * 1024;
  }

  /** Makes the rewrite fail at its next read or write, which removes its output. */
  cancel(): void {
    Atomics.store(this.words, CANCELLED_AT, 1);
  }

  /** Publishes the rewrite's progress. Throws if it was cancelled. */
  report(bytes: number, cellsRead: number): void {
    Atomics.store(this.words, KIBIBYTES_AT, bytes / 1024);
    Atomics.store(this.words, KIBICELLS_AT, cellsRead / 1024);
    if (this.isCancelled) throw new Error('the compaction was cancelled');
  }
}
