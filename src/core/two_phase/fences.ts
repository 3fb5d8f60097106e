/** The producers' epochs, which are durable and only grow. A new epoch fences all older ones. */
import type { TransactionHost } from '../engine/index.ts';
import { invariant } from '../../io/index.ts';
import { TransactionException } from '../../base/model/index.ts';
import { commitTransaction } from './commit_step.ts';
import { fenceRow, u64Bytes } from './ledger.ts';
import type { Ledger } from './ledger.ts';
import { checkProducer } from './requests.ts';

/** Epochs kept in memory, so that a load does not look them up. */
const KNOWN_MAX = 10_000;

export class Fences {
  readonly #engine: TransactionHost;
  readonly #ledger: Ledger;
  readonly #known = new Map<string, number>();

  constructor(engine: TransactionHost, ledger: Ledger) {
    this.#engine = engine;
    this.#ledger = ledger;
  }

  /** Returns the producer's epoch; 0 if it was never fenced. */
  async current(producer: string): Promise<number> {
    const known = this.#known.get(producer);
    if (known !== undefined) return known;
    const epoch = await this.#ledger.epoch(producer);
    if (this.#known.size >= KNOWN_MAX) this.#known.clear();
    // A fence may have raised the epoch during the read.
    const now = Math.max(epoch, this.#known.get(producer) ?? 0);
    this.#known.set(producer, now);
    return now;
  }

  /** Returns a new, durable epoch. Calls for one producer must not overlap. */
  async raise(producer: string, epochMin: number = 0): Promise<number> {
    checkProducer(producer);
    const epoch = Math.max(epochMin, (await this.current(producer)) + 1);
    await commitTransaction(this.#engine, this.#ledger, {
      puts: [{ row: fenceRow(producer), columns: { 'r:e': u64Bytes(BigInt(epoch)) } }],
      groups: [],
      txnId: 0n,
      label: null,
      isFresh: false,
      isDistinct: true,
      check: () => invariant(epoch > (this.#known.get(producer) ?? 0), 'epochs grow', epoch),
      // Older epochs are refused from the commit step on, even if this call then fails.
      applied: () => this.#known.set(producer, epoch),
    });
    return epoch;
  }

  /** Drops the cached epochs of producers whose records were deleted. */
  forget(producers: readonly string[]): void {
    for (const producer of producers) this.#known.delete(producer);
  }

  /** Throws FENCED if the producer has a newer epoch. Without an epoch nothing is checked. */
  async check(producer: string | null, epoch: number | null): Promise<void> {
    if (producer === null || epoch === null) return;
    const current = await this.current(producer);
    if (epoch >= current) return;
    throw new TransactionException(
      'FENCED',
      `producer ${producer} has epoch ${current}: epoch ${epoch} is fenced`,
    );
  }
}
