/**
 * A transaction that has lost a conflict waits on the server for its *turn* at the contended row,
 * and has an unanswered call meanwhile. A server stops reading a connection with 1,000 such calls,
 * so the transaction whose turn it is could never finish. This file therefore limits how many
 * transactions of a connection may wait. Those that share a row get only half of the places, so a
 * hot row delays no other.
 */
const CONTENDERS_MAX = 500;

/** Admits a number of holders at a time, in the order in which they came. */
class Places {
  #free: number;
  readonly #waiting: (() => void)[] = [];

  constructor(count: number) {
    this.#free = count;
  }

  take(): Promise<void> | null {
    return --this.#free >= 0 ? null : new Promise((go) => this.#waiting.push(go));
  }

  release(): void {
    if (this.#free++ < 0) this.#waiting.shift()!();
  }
}

export class Contenders {
  readonly #all = new Places(CONTENDERS_MAX);
  readonly #sharing = new Places(CONTENDERS_MAX / 2);
  /** The number of transactions that write each row, whether they have a place or wait for one. */
  readonly #writers = new Map<string, number>();

  /** Waits for a place, and returns the function that releases it. `rows` name the written rows. */
  async enter(rows: readonly string[]): Promise<() => void> {
    const writers = this.#writers;
    const needed = rows.some((row) => writers.has(row)) ? [this.#sharing, this.#all] : [this.#all];
    for (const row of rows) writers.set(row, (writers.get(row) ?? 0) + 1);
    for (const places of needed) await places.take();
    return () => {
      for (const places of needed) places.release();
      for (const row of rows) {
        const others = writers.get(row)! - 1;
        if (others > 0) writers.set(row, others);
        else writers.delete(row);
      }
    };
  }
}
