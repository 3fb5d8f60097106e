/** Finds the transactions that other jobs wrote for the same sink, and refuses a replay of them. */
import { TransactionException } from '../../../base/model/index.ts';
import type { Ledger, LedgerRecord } from '../ledger.ts';
import type { Registry } from '../registry.ts';
import { recordOfTxn, statusOfRecord } from '../txn.ts';
import type { Txn } from '../txn.ts';
import { findLegacyReplay, isLegacyState, isOfSink } from './connector_0_1.ts';
import { jobOf, parseWriter } from './job_sink.ts';
import type { Origin, JobSinkRecord, Writer, Written } from './job_sink.ts';

/** The starting sink. `stream` is null if it continues none. */
interface Successor {
  readonly job: string;
  readonly table: string;
  readonly prefix: string;
  readonly stream: string | null;
  readonly origin: Origin | null;
}

/** Serves one request: it caches the records of job sinks. */
export class Predecessors {
  readonly #ledger: Ledger;
  readonly #registry: Registry;
  readonly #successor: Successor;
  readonly #jobSinks = new Map<string, JobSinkRecord | null>();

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
    if (isLegacyState(origin)) {
      const repeated = await findLegacyReplay(this.#since(origin));
      if (repeated !== null) throw replay(repeated, origin.checkpoint);
      return;
    }
    for await (const { record, isHeld } of this.#since(origin)) {
      if (!isHeld) throw replay(record, origin.checkpoint);
    }
  }

  /** Yields, by id, their later transactions that the origin holds or that are committed. */
  async *#since(origin: Origin): AsyncGenerator<{ record: LedgerRecord; isHeld: boolean }> {
    const withExpired = origin.run !== null && seesExpired(origin);
    for await (const record of this.#ledger.records(origin.after, withExpired)) {
      const writer = record.state === 'ABORTED' ? null : await this.#match(record);
      if (writer === null) continue;
      const isHeld =
        jobOf(writer.jobSink) === jobOf(origin.run) && writer.checkpoint <= origin.checkpoint;
      if (isHeld || record.state === 'COMMITTED') yield { record, isHeld };
    }
  }

  /** Returns the writer of a transaction, or null if it is no predecessor. */
  async #match(written: Written): Promise<Writer | null> {
    const { job, table, prefix, stream } = this.#successor;
    const writer = parseWriter(written);
    // The sinks of one job may share a prefix.
    if (writer === null || jobOf(writer.jobSink) === job) return null;
    const jobSink = writer.jobSink === null ? null : await this.#jobSinkRecord(writer.jobSink);
    if (jobSink === null) return isOfSink(written, writer, this.#successor) ? writer : null;
    return jobSink.table === table && (jobSink.prefix === prefix || jobSink.stream === stream)
      ? writer
      : null;
  }

  async #jobSinkRecord(id: string): Promise<JobSinkRecord | null> {
    if (!this.#jobSinks.has(id))
      this.#jobSinks.set(id, await this.#ledger.jobSink<JobSinkRecord>(id));
    return this.#jobSinks.get(id) ?? null;
  }
}

/** Returns whether expired commits count against a start: only against one from an older state. */
export function seesExpired({ checkpoint, after }: Pick<Origin, 'checkpoint' | 'after'>): boolean {
  return checkpoint > 0 && after > 0n;
}

export function replay(committed: LedgerRecord, checkpoint: number): TransactionException {
  const start = checkpoint === 0 ? 'without state' : `from checkpoint ${checkpoint}`;
  return new TransactionException(
    'REPLAY',
    `cannot start ${start}: transaction ${committed.label} is already committed, so its records would be written twice`,
    { status: statusOfRecord(committed) },
  );
}
