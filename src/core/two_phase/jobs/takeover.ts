/**
 * A Flink job fails, and restarts from a checkpoint. It will write the records after that
 * checkpoint again, so the transactions that it had opened or prepared for them must never commit.
 * Their old writers may even be running still.
 *
 * Each subtask of the sink therefore *takes over* before it writes: it rolls those transactions
 * back, and fences their writers. The first subtask does so for earlier jobs, and every subtask for
 * the earlier attempts of its own job. job_sink.ts defines a job sink and its labels.
 */
import { keyOf } from '../registry.ts';
import { badRequest } from '../requests.ts';
import { recordOfTxn } from '../txn.ts';
import type { Txn } from '../txn.ts';
import type { JoinAnswer, Subtask } from './admission.ts';
import { needsFence } from './connector_0_1.ts';
import { Predecessors } from './predecessors.ts';
import { jobOf, parseWriter, producerOf } from './job_sink.ts';
import type { JobSinkRecord } from './job_sink.ts';
import { jobSinkKey, tableKey } from './job_sink_table.ts';
import type { JobSinkTable, JobSinksDependencies } from './job_sink_table.ts';

export interface TakeoverRequest extends Subtask, Omit<JoinAnswer, 'producer'> {
  /**
   * A restored checkpoint holds prepared transactions, which Flink has yet to commit. True if it
   * has committed them all. Otherwise the transactions up to `checkpoint` are not rolled back.
   */
  readonly settled: boolean;
}

export interface TakeoverAnswer {
  /** The labels that were rolled back. */
  readonly aborted: readonly string[];
  /** A TSO after the last transaction of the earlier jobs and attempts. */
  readonly since: bigint;
}

export class Takeover {
  readonly #dependencies: JobSinksDependencies;
  readonly #jobSinks: JobSinkTable;

  constructor(dependencies: JobSinksDependencies, jobSinks: JobSinkTable) {
    this.#dependencies = dependencies;
    this.#jobSinks = jobSinks;
  }

  /**
   * Rolls back what earlier jobs and the subtask's earlier attempts left. Throws REPLAY, SUPERSEDED
   * or FENCED, having changed nothing.
   */
  takeOver(request: TakeoverRequest): Promise<TakeoverAnswer> {
    const { queue, fences } = this.#dependencies;
    return queue.run(jobSinkKey(request.run), async () => {
      const jobSink = await this.#jobSinks.get(request.run);
      if (jobSink === null) throw badRequest(`run ${request.run} is unknown: join it first`);
      await fences.check(producerOf(jobSink.id, request.subtask), request.epoch);
      await this.#jobSinks.refuseSuperseded(jobSink);
      const former = jobSink.isActive
        ? []
        : await queue.run(tableKey(jobSink.table), () => this.#activate(jobSink, request));
      const own = await this.#sweepOwn(request);
      return { aborted: [...former, ...own], since: await this.#jobSinks.now() };
    });
  }

  /**
   * Rolls back the undecided transactions of earlier jobs, and records that this job sink has
   * replaced them. Returns the labels. Throws REPLAY if it would repeat what they have committed.
   */
  async #activate(jobSink: JobSinkRecord, request: TakeoverRequest): Promise<string[]> {
    const { ledger, registry, fence } = this.#dependencies;
    const job = jobOf(jobSink.id)!;
    const origin =
      jobSink.origin === null ? null : { ...jobSink.origin, after: BigInt(jobSink.origin.after) };
    const predecessors = new Predecessors(ledger, registry, { ...jobSink, job, origin });
    const undecided = await predecessors.undecided();
    // A sink that was restored without its state reports no transactions left to commit. But it has
    // committed none of that checkpoint either, so they must be kept.
    const scope = { ...request, settled: request.settled && origin !== null };
    const doomed = undecided.filter(({ writer }) => !isSpared(writer.checkpoint, scope));
    // After a crash, the check for a replay must run again, so the job sink is activated last.
    const aborted = await this.#abort(
      doomed.map(({ txn }) => txn),
      async () => (jobSink.allowReplay ? undefined : predecessors.refuseReplay()),
    );
    const unowned = undecided.filter(({ writer }) => needsFence(writer));
    for (const producer of producersOf(unowned.map(({ txn }) => txn))) await fence(producer);
    await this.#jobSinks.activate(jobSink);
    return aborted;
  }

  /**
   * Rolls back the transactions of this job's earlier attempts, and returns their labels. The job
   * may restart with another parallelism, or restart only some subtasks while the others keep
   * running. Subtask i of p therefore cleans up only after the former subtasks j with j mod p = i.
   */
  async #sweepOwn(request: TakeoverRequest): Promise<string[]> {
    const { registry, fence } = this.#dependencies;
    const doomed = [...registry.all()].filter((txn) => {
      const writer = parseWriter(recordOfTxn(txn));
      return (
        writer?.jobSink === request.run &&
        writer.subtask % request.parallelism === request.subtask &&
        txn.facts.id < request.since &&
        !isSpared(writer.checkpoint, request)
      );
    });
    const aborted = await this.#abort(doomed);
    for (const producer of producersOf(doomed)) {
      if (producer !== producerOf(request.run, request.subtask)) await fence(producer);
    }
    return aborted;
  }

  /** Aborts the transactions unless `check` throws. None of them can commit in between. */
  #abort(txns: readonly Txn[], check?: () => Promise<void>): Promise<string[]> {
    const { queue, decider } = this.#dependencies;
    const keys = txns.map(({ facts }) => keyOf(facts.namespace, facts.label));
    return queue.runAll(keys, async () => {
      await check?.();
      const undecided = txns.filter((txn) => !txn.isDecided);
      for (const txn of undecided) await decider.abort(txn, 'FENCED');
      return undecided.map(({ facts }) => facts.label);
    });
  }
}

function isSpared(checkpoint: number, request: TakeoverRequest): boolean {
  return !request.settled && checkpoint <= request.checkpoint;
}

function producersOf(txns: readonly Txn[]): Set<string> {
  return new Set(txns.flatMap(({ facts }) => facts.producer ?? []));
}
