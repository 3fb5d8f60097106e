/**
 * Reads a cold file into the operating system's page cache while gets keep waiting for its blocks.
 * A disk reads a mebibyte in the time of a few small blocks, and stores that use mmap get this
 * read-ahead from the kernel. Each file is read at most once, by BYTES_PER_WAIT for each wait.
 */
import type { ReadRange } from '../read_ahead.ts';

const STEP_BYTES = 4 * 1024 * 1024;
/** Of the order of what Linux reads around a page fault. */
const BYTES_PER_WAIT = 512 * 1024;
/** Fewer successive waits are no sign of a cold file. */
const WAITS_MIN = 64;
/** Node's thread pool has four threads, which the gets and the WAL need too. */
const READS_MAX = 2;

/** The limits that the files of one store share. */
export class WarmingBudget {
  /**
   * The bytes that may still be warmed. The limit keeps open files from evicting each other's
   * pages.
   */
  bytesLeft: number;
  reads = 0;
  /** The target of all reads. Its bytes are never used. */
  scratch: Uint8Array | null = null;

  constructor(bytesMax: number) {
    this.bytesLeft = bytesMax;
  }
}

/** One for each open file. */
export class PageWarmer {
  readonly #budget: WarmingBudget;
  readonly #read: ReadRange;
  #sizeBytes: number;
  #waits = 0;
  #allowedBytes = 0;
  #readBytes = 0;
  #isReading = false;

  constructor(budget: WarmingBudget, sizeBytes: number, read: ReadRange) {
    this.#budget = budget;
    this.#sizeBytes = sizeBytes;
    this.#read = read;
  }

  noteQuickRead(): void {
    this.#waits = 0;
  }

  /** Counts a get that waits for a block, and reads on if that is due. */
  noteWait(): void {
    if (++this.#waits <= WAITS_MIN) return;
    this.#allowedBytes += BYTES_PER_WAIT;
    if (!this.#isReading && this.#budget.reads < READS_MAX && this.#isDue()) void this.#run();
  }

  /** Idempotent. */
  close(): void {
    this.#budget.bytesLeft += this.#readBytes;
    this.#sizeBytes = this.#readBytes = 0;
  }

  #isDue(): boolean {
    return (
      this.#readBytes < Math.min(this.#allowedBytes, this.#sizeBytes) && this.#budget.bytesLeft > 0
    );
  }

  async #run(): Promise<void> {
    const budget = this.#budget;
    this.#isReading = true;
    budget.reads++;
    while (this.#isDue()) {
      const at = this.#readBytes;
      this.#readBytes += STEP_BYTES;
      budget.bytesLeft -= STEP_BYTES;
      // The get that needs an unreadable block reports the error.
      if ((await this.#read((budget.scratch ??= Buffer.allocUnsafeSlow(STEP_BYTES)), at)) === null)
        this.close();
    }
    if (--budget.reads === 0 && this.#readBytes >= this.#sizeBytes) budget.scratch = null;
    this.#isReading = false;
  }
}
