/** Finds the transactions that other jobs wrote for the same sink, and refuses a replay of them. */
import { TransactionException } from '../../model/index.ts';
import type { Ledger, LedgerRecord } from '../ledger.ts';
import type { Registry } from '../registry.ts';
import { recordOfTxn, statusOfRecord } from '../txn.ts';
import type { Txn } from '../txn.ts';
import { jobOf, parseWriter } from './run.ts';
import type { Origin, RunRecord, Writer, Written } from './run.ts';

/** The starting sink. `stream` is null if it continues none. */
export interface Successor {
  readonly job: string;
  readonly table: string;
  readonly prefix: string;
  readonly stream: string | null;
  readonly origin: Origin | null;
}

/** Serves one request: it caches the records of runs. */
export class Predecessors {
  readonly #ledger: Ledger;
  readonly #registry: Registry;
  readonly #successor: Successor;
  readonly #runs = new Map<string, RunRecord | null>();

  constructor(ledger: Ledger, registry: Registry, successor: Successor) {
    this.#ledger = ledger;
    this.#registry = registry;
    this.#successor = successor;
  }

  /** Returns their open and prepared transactions. */
  async undecided(): Promise<{ txn: Txn; writer: Writer }[]> {
    const found: { txn: Txn; writer: Writer }[] = [];
    for (const txn of [...this.#registry.all()]) {
      const writer = await this.#match(recordOfTxn(txn));
      if (writer !== null) found.push({ txn, writer });
    }
    return found;
  }

  /** Throws REPLAY if they have committed records that the successor's origin does not hold. */
  async refuseReplay(): Promise<void> {
    const { origin } = this.#successor;
    if (origin === null) return;
    let latest: LedgerRecord | null = null;
    for await (const record of this.#ledger.records(origin.after)) {
      const writer = record.state === 'ABORTED' ? null : await this.#match(record);
      if (writer === null) continue;
      const isHeld =
        jobOf(writer.run) === jobOf(origin.run) && writer.checkpoint <= origin.checkpoint;
      if (isHeld) {
        // Writers without a run are told apart by time: a commit that precedes the begin of a
        // transaction in the checkpoint is of an earlier job with the same prefix.
        if (latest !== null && BigInt(latest.tso!) < BigInt(record.id)) latest = null;
      } else if (record.state === 'COMMITTED') {
        if (origin.run !== null || origin.checkpoint === 0) throw replay(record, origin.checkpoint);
        if (latest === null || BigInt(record.tso!) > BigInt(latest.tso!)) latest = record;
      }
    }
    if (latest !== null) throw replay(latest, origin.checkpoint);
  }

  /** Returns the writer of a transaction, or null if it is no predecessor. */
  async #match(written: Written): Promise<Writer | null> {
    const { job, table, prefix, stream, origin } = this.#successor;
    const writer = parseWriter(written);
    // The sinks of one job may share a prefix.
    if (writer === null || jobOf(writer.run) === job) return null;
    const run = writer.run === null ? null : await this.#runRecord(writer.run);
    if (run !== null) {
      return run.table === table && (run.prefix === prefix || run.stream === stream)
        ? writer
        : null;
    }
    const isOfOrigin = writer.prefix === origin?.prefix;
    // An empty transaction names no table, nor does the record of an older release.
    const tables = written.tables ?? [isOfOrigin ? origin.table : table];
    return (isOfOrigin || writer.prefix === prefix) && tables.includes(table) ? writer : null;
  }

  async #runRecord(id: string): Promise<RunRecord | null> {
    if (!this.#runs.has(id)) this.#runs.set(id, await this.#ledger.run<RunRecord>(id));
    return this.#runs.get(id) ?? null;
  }
}

export function replay(committed: LedgerRecord, checkpoint: number): TransactionException {
  const start = checkpoint === 0 ? 'without state' : `from checkpoint ${checkpoint}`;
  return new TransactionException(
    'REPLAY',
    `cannot start ${start}: transaction ${committed.label} is already committed, so its records would be written twice`,
    { status: statusOfRecord(committed) },
  );
}
