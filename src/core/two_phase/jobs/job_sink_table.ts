/**
 * The records of job sinks, and of the jobs that own label prefixes and streams.
 *
 *     state       stored as                       join          takeover        begin
 *     unknown     no record                       -> joined     BAD_REQUEST     FENCED
 *     joined      isActive is false               or REPLAY     -> active       allowed
 *     active      its job owns prefix and stream  or REPLAY     sweeps its own  allowed
 *     superseded  another job owns one of them    SUPERSEDED    SUPERSEDED      SUPERSEDED
 *
 * An active job sink is joined again when its first subtask with state arrives late. In any state,
 * it becomes unknown once it has been unused for 30 days longer than labels are kept. If its job is
 * still alive, its next `begin` fails, and the job restarts and joins again.
 */
import type { TransactionHost } from '../../engine/index.ts';
import type { KeyedMutex } from '../../../io/index.ts';
import { TransactionException } from '../../../base/model/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';
import { commitTransaction } from '../commit_step.ts';
import type { Decider } from '../decider.ts';
import type { Fences } from '../fences.ts';
import type { TransactionKnobs } from '../knobs.ts';
import { ownerPut, jobSinkPut } from '../ledger.ts';
import type { Ledger, LedgerPut } from '../ledger.ts';
import type { Registry } from '../registry.ts';
import { epochCounterOf, jobOf, producerPrefixOf, jobSinkOf } from './job_sink.ts';
import type { Origin, JobSinkRecord } from './job_sink.ts';

/** The time of a job sink's last use is written at most this often. */
const DAY_MS: number = 24 * 3600 * 1000;
const UNUSED_MS: number = 30 * DAY_MS;
/** One sweep changes at most so many job sinks, because it holds up the begins on their tables. */
const SWEEP_JOB_SINKS = 50;

export interface JobSinksDependencies {
  readonly engine: TransactionHost;
  readonly ledger: Ledger;
  readonly registry: Registry;
  readonly decider: Decider;
  readonly fences: Fences;
  readonly knobs: () => TransactionKnobs;
  /** Keys are taken in this order: a job sink, a table, a producer, labels. */
  readonly queue: KeyedMutex;
  /** Raises a producer's epoch, at least to `epochMin`, and aborts its open transactions. */
  readonly fence: (producer: string, epochMin?: number) => Promise<unknown>;
}

export const jobSinkKey = (id: string): string => `!job sink ${id}`;
export const tableKey = (table: string): string => `!table ${table}`;

export class JobSinkTable {
  readonly #dependencies: JobSinksDependencies;

  constructor(dependencies: JobSinksDependencies) {
    this.#dependencies = dependencies;
  }

  async get(id: string | null): Promise<JobSinkRecord | null> {
    return id === null ? null : this.#dependencies.ledger.jobSink<JobSinkRecord>(id);
  }

  /** Returns a new TSO. */
  async now(): Promise<bigint> {
    return (await this.#dependencies.engine.oracle.allocate(1)).first;
  }

  /** Stores the job sink as used now. The caller holds its key. */
  async save(jobSink: JobSinkRecord, more: readonly LedgerPut[] = []): Promise<void> {
    const { engine, ledger } = this.#dependencies;
    const puts = [jobSinkPut(jobSink.id, { ...jobSink, usedMs: engine.oracle.nowMs() }), ...more];
    const commit = { puts, groups: [], txnId: 0n, label: null, isFresh: false, isDistinct: true };
    await commitTransaction(engine, ledger, commit);
  }

  /** Makes its job the owner of its prefix and stream. The caller holds the table's key too. */
  activate(jobSink: JobSinkRecord): Promise<void> {
    const owners = ownedNames(jobSink).map((name) => ownerPut(name, jobOf(jobSink.id)!));
    return this.save({ ...jobSink, isActive: true }, owners);
  }

  /** Returns whether a use of the job sink has to be recorded. */
  isStale({ usedMs = 0 }: JobSinkRecord): boolean {
    return this.#dependencies.engine.oracle.nowMs() - usedMs > DAY_MS;
  }

  /** Returns the job sink, which will not expire soon, or null if it is unknown. */
  async use(id: string): Promise<JobSinkRecord | null> {
    const seen = await this.get(id);
    if (seen === null || !this.isStale(seen)) return seen;
    return this.#dependencies.queue.run(jobSinkKey(id), async () => {
      const jobSink = await this.get(id);
      if (jobSink !== null) await this.save(jobSink);
      return jobSink;
    });
  }

  /** Throws SUPERSEDED. */
  async refuseSuperseded(jobSink: JobSinkRecord): Promise<void> {
    if (!jobSink.isActive) return;
    for (const name of ownedNames(jobSink)) {
      const owner = await this.#dependencies.ledger.owner(name);
      if (owner !== null && owner !== jobOf(jobSink.id)) throw superseded(jobSink, owner);
    }
  }

  /** Throws SUPERSEDED if an expired job sink restarts from its own state after a takeover. */
  async refuseReturn(own: Origin): Promise<void> {
    const { ledger, engine } = this.#dependencies;
    // Such a job sink has not expired: it could not reach this server before.
    if (own.after === 0n || engine.oracle.nowMs() - physicalMsOf(own.after) < UNUSED_MS) return;
    for (const jobSink of await ledger.jobSinks<JobSinkRecord>()) {
      const isRival =
        jobSink.isActive && jobSink.table === own.table && jobOf(jobSink.id) !== jobOf(own.run);
      const isSameSink = jobSink.prefix === own.prefix || jobSink.stream === own.run;
      if (isRival && isSameSink && BigInt(jobSink.since) > own.after) {
        throw superseded(own, jobOf(jobSink.id)!);
      }
    }
  }

  /** Deletes unused job sinks, with their epochs and the names that they own. */
  async expire(nowMs: number): Promise<void> {
    const { ledger, registry, queue } = this.#dependencies;
    const jobSinks = await ledger.jobSinks<JobSinkRecord>();
    // A record of release 0.2 has no time of use, so its time starts now.
    for (const { id } of jobSinks
      .filter((jobSink) => jobSink.usedMs === undefined)
      .slice(0, SWEEP_JOB_SINKS)) {
      await this.use(id);
    }
    for (const id of new Set(
      [...registry.all()].flatMap(({ facts }) => jobSinkOf(facts.producer) ?? []),
    )) {
      await this.use(id);
    }
    const due = this.#findDue(jobSinks, nowMs).slice(0, SWEEP_JOB_SINKS);
    if (due.length === 0) return;
    const keys = due.flatMap(({ id, table, prefix }) => [
      jobSinkKey(id),
      tableKey(table),
      `@${epochCounterOf(prefix)}`,
    ]);
    await queue.runAll(keys, async () => {
      let left = await ledger.jobSinks<JobSinkRecord>();
      for (const jobSink of this.#findDue(left, nowMs).filter(({ id }) =>
        keys.includes(jobSinkKey(id)),
      )) {
        left = left.filter((other) => other !== jobSink);
        await this.#forget(jobSink, left);
      }
    });
  }

  /** The origin of a job sink in use stays: it links other restores of that state to the stream. */
  #findDue(jobSinks: readonly JobSinkRecord[], nowMs: number): JobSinkRecord[] {
    const { knobs } = this.#dependencies;
    const oldestMs = nowMs - knobs().label_keep_max_second * 1000 - UNUSED_MS;
    const used = jobSinks.filter(({ usedMs = Infinity }) => usedMs >= oldestMs);
    const kept = new Set(used.flatMap(({ id, origin }) => [id, origin?.run]));
    return jobSinks.filter(({ id }) => !kept.has(id));
  }

  /** A name keeps its owner while any job sink has that name, so that a superseded one stays so. */
  async #forget(jobSink: JobSinkRecord, others: readonly JobSinkRecord[]): Promise<void> {
    const { ledger, fences } = this.#dependencies;
    const shared = new Set(others.flatMap(ownedNames));
    const producers = (await ledger.producers(producerPrefixOf(jobSink.id))).filter(
      (name) => jobSinkOf(name) === jobSink.id,
    );
    if (!others.some(({ prefix }) => prefix === jobSink.prefix))
      producers.push(epochCounterOf(jobSink.prefix));
    await ledger.forgetJobSink(
      jobSink.id,
      ownedNames(jobSink).filter((name) => !shared.has(name)),
      producers,
    );
    fences.forget(producers);
  }
}

function ownedNames({ table, prefix, stream }: JobSinkRecord): string[] {
  return [`${table}\0prefix\0${prefix}`, `${table}\0stream\0${stream}`];
}

function superseded(
  { table, prefix }: Pick<JobSinkRecord, 'table' | 'prefix'>,
  owner: string,
): TransactionException {
  return new TransactionException(
    'SUPERSEDED',
    `cannot write ${table} with label prefix ${prefix}: job ${owner} has taken over from this one`,
  );
}
