/** Loads the books of one store, draws their transactions, and audits the result. */
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import { Random } from '../../../src/cli/bench/rows.ts';
import type { Layout, Sample, Turn } from '../../harness/run/plan.ts';
import { rate, settleProcess, together } from '../embedded/turns.ts';
import { CUSTOMERS, DISTRICTS, WAREHOUSES } from './books.ts';
import { auditLedger, auditTpcc, lastNameOf, ledgerRows, tpccRows } from './books.ts';
import { cellar } from './cellar.ts';
import { lmdb, sqlite } from './peers.ts';
import type { BooksStore, OpenBooks } from './store.ts';

export const BOOKS_STORES: Readonly<Record<string, OpenBooks>> = { cellar, lmdb, sqlite };

const LOAD_ROWS = 500;
/** Transactions that write nothing never wait, and would starve a store's background work. */
const TRANSACTIONS_PER_SLICE = 256;

export class BooksDriver {
  readonly #store: BooksStore;
  readonly #isLedger: boolean;
  /** The number of accounts, or of items. */
  readonly #rows: number;
  readonly #random = new Random(101);
  #isLoaded = false;
  #entries = 0;
  #commits = 0;

  constructor(store: BooksStore, { books, rows }: Layout) {
    this.#store = store;
    this.#isLedger = books === 'ledger';
    this.#rows = rows;
  }

  /** Returns the turn's sample. Throws if the store fails or the books do not balance. */
  async take(turn: Turn): Promise<Sample> {
    if (!this.#isLoaded) await this.#load();
    if (turn.kind === 'settle') return settleProcess();
    if (turn.kind !== 'transact') throw new Error(`books have no turn of kind ${turn.kind}`);
    const sample = await rate(() => this.#repeat(turn.callers, turn.ms));
    const audit = this.#isLedger ? auditLedger : auditTpcc;
    if (turn.audits) await audit(this.#store.readAll, this.#commits);
    return sample;
  }

  async close(): Promise<void> {
    await this.#store.close();
  }

  async #load(): Promise<void> {
    const rows = [...(this.#isLedger ? ledgerRows : tpccRows)(this.#rows)];
    for (let at = 0; at < rows.length; at += LOAD_ROWS)
      await Promise.all(rows.slice(at, at + LOAD_ROWS).map((row) => this.#store.load(row)));
    this.#isLoaded = true;
  }

  async #repeat(callers: number, ms: number): Promise<number> {
    const end = performance.now() + ms;
    let count = 0;
    await together(callers, async () => {
      do {
        if (await (this.#isLedger ? this.#enter() : this.#trade())) this.#commits++;
        if (++count % TRANSACTIONS_PER_SLICE === 0) await yieldToLoop();
      } while (performance.now() < end);
    });
    return count;
  }

  #enter(): Promise<boolean> {
    const random = this.#random;
    const id = this.#entries++;
    const reference = `${random.int(2 ** 31).toString(36)}-${id}`;
    const payer = 1 + random.int(this.#rows - 1);
    return this.#store.enter({ id, reference, payer, amount: 1 + random.int(500) });
  }

  /** The shares are TPC-C's: 60 % of the payments name their customer, and 1 % of the orders fail. */
  #trade(): Promise<boolean> {
    const random = this.#random;
    const customer = [WAREHOUSES, DISTRICTS, CUSTOMERS].map((count) => random.int(count));
    if (random.int(2) === 0) {
      const last = random.int(100) < 60 ? lastNameOf(customer) : null;
      return this.#store.pay({ customer, last, amount: 1 + random.int(5000) });
    }
    const items = new Set<number>();
    for (const count = 5 + random.int(11); items.size < count;) items.add(random.int(this.#rows));
    const lines = Array.from(items, (item) => ({ item, quantity: 1 + random.int(10) }));
    if (random.int(100) === 0) lines.at(-1)!.item = this.#rows;
    return this.#store.order({ customer, lines });
  }
}
