/**
 * The records of runs, and of the jobs that own label prefixes and streams.
 *
 *     state       stored as                       join          takeover        begin
 *     unknown     no record                       -> joined     BAD_REQUEST     FENCED
 *     joined      isActive is false               or REPLAY     -> active       allowed
 *     active      its job owns prefix and stream  or REPLAY     sweeps its own  allowed
 *     superseded  another job owns one of them    SUPERSEDED    SUPERSEDED      SUPERSEDED
 *
 * An active run is joined again when its first subtask with state arrives late. A run in any state
 * becomes unknown once it has been unused for 30 days longer than labels are kept. If its job is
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
import { ownerPut, runPut } from '../ledger.ts';
import type { Ledger, LedgerPut } from '../ledger.ts';
import type { Registry } from '../registry.ts';
import { epochCounterOf, jobOf, producerPrefixOf, runOf } from './run.ts';
import type { Origin, RunRecord } from './run.ts';

/** The time of a run's last use is written at most this often. */
const DAY_MS: number = 24 * 3600 * 1000;
const UNUSED_MS: number = 30 * DAY_MS;
/** One sweep changes at most so many runs, because it holds up the begins on their tables. */
const SWEEP_RUNS = 50;

export interface RunsDependencies {
  readonly engine: TransactionHost;
  readonly ledger: Ledger;
  readonly registry: Registry;
  readonly decider: Decider;
  readonly fences: Fences;
  readonly knobs: () => TransactionKnobs;
  /** Keys are taken in this order: a run, a table, a producer, labels. */
  readonly queue: KeyedMutex;
  /** Raises a producer's epoch, at least to `epochMin`, and aborts its open transactions. */
  readonly fence: (producer: string, epochMin?: number) => Promise<unknown>;
}

export const runKey = (id: string): string => `!run ${id}`;
export const tableKey = (table: string): string => `!table ${table}`;

export class RunTable {
  readonly #dependencies: RunsDependencies;

  constructor(dependencies: RunsDependencies) {
    this.#dependencies = dependencies;
  }

  async get(id: string | null): Promise<RunRecord | null> {
    return id === null ? null : this.#dependencies.ledger.run<RunRecord>(id);
  }

  /** Returns a new TSO. */
  async now(): Promise<bigint> {
    return (await this.#dependencies.engine.oracle.allocate(1)).first;
  }

  /** Stores the run as used now. The caller holds its key. */
  async save(run: RunRecord, more: readonly LedgerPut[] = []): Promise<void> {
    const { engine, ledger } = this.#dependencies;
    const puts = [runPut(run.id, { ...run, usedMs: engine.oracle.nowMs() }), ...more];
    const commit = { puts, groups: [], txnId: 0n, label: null, isFresh: false, isDistinct: true };
    await commitTransaction(engine, ledger, commit);
  }

  /** Makes the run's job the owner of its prefix and stream. The caller holds the table's key too. */
  activate(run: RunRecord): Promise<void> {
    const owners = ownedNames(run).map((name) => ownerPut(name, jobOf(run.id)!));
    return this.save({ ...run, isActive: true }, owners);
  }

  /** Returns whether a use of the run has to be recorded. */
  isStale({ usedMs = 0 }: RunRecord): boolean {
    return this.#dependencies.engine.oracle.nowMs() - usedMs > DAY_MS;
  }

  /** Returns the run, which will not expire soon, or null if it is unknown. */
  async use(id: string): Promise<RunRecord | null> {
    const seen = await this.get(id);
    if (seen === null || !this.isStale(seen)) return seen;
    return this.#dependencies.queue.run(runKey(id), async () => {
      const run = await this.get(id);
      if (run !== null) await this.save(run);
      return run;
    });
  }

  /** Throws SUPERSEDED. */
  async refuseSuperseded(run: RunRecord): Promise<void> {
    if (!run.isActive) return;
    for (const name of ownedNames(run)) {
      const owner = await this.#dependencies.ledger.owner(name);
      if (owner !== null && owner !== jobOf(run.id)) throw superseded(run, owner);
    }
  }

  /** Throws SUPERSEDED if an expired run restarts from its own state after another took over. */
  async refuseReturn(own: Origin): Promise<void> {
    const { ledger, engine } = this.#dependencies;
    // Such a run has not expired: it could not reach this server before.
    if (own.after === 0n || engine.oracle.nowMs() - physicalMsOf(own.after) < UNUSED_MS) return;
    for (const run of await ledger.runs<RunRecord>()) {
      const isRival = run.isActive && run.table === own.table && jobOf(run.id) !== jobOf(own.run);
      const isSameSink = run.prefix === own.prefix || run.stream === own.run;
      if (isRival && isSameSink && BigInt(run.since) > own.after) {
        throw superseded(own, jobOf(run.id)!);
      }
    }
  }

  /** Deletes unused runs, with their epochs and the names that they own. */
  async expire(nowMs: number): Promise<void> {
    const { ledger, registry, queue } = this.#dependencies;
    const runs = await ledger.runs<RunRecord>();
    // A record of release 0.2 has no time of use, so its time starts now.
    for (const { id } of runs.filter((run) => run.usedMs === undefined).slice(0, SWEEP_RUNS)) {
      await this.use(id);
    }
    for (const id of new Set(
      [...registry.all()].flatMap(({ facts }) => runOf(facts.producer) ?? []),
    )) {
      await this.use(id);
    }
    const due = this.#findDue(runs, nowMs).slice(0, SWEEP_RUNS);
    if (due.length === 0) return;
    const keys = due.flatMap(({ id, table, prefix }) => [
      runKey(id),
      tableKey(table),
      `@${epochCounterOf(prefix)}`,
    ]);
    await queue.runAll(keys, async () => {
      let left = await ledger.runs<RunRecord>();
      for (const run of this.#findDue(left, nowMs).filter(({ id }) => keys.includes(runKey(id)))) {
        left = left.filter((other) => other !== run);
        await this.#forget(run, left);
      }
    });
  }

  /** The origin of a run in use stays, because it links other restores of that state to the stream. */
  #findDue(runs: readonly RunRecord[], nowMs: number): RunRecord[] {
    const { knobs } = this.#dependencies;
    const oldestMs = nowMs - knobs().label_keep_max_second * 1000 - UNUSED_MS;
    const used = runs.filter(({ usedMs = Infinity }) => usedMs >= oldestMs);
    const kept = new Set(used.flatMap(({ id, origin }) => [id, origin?.run]));
    return runs.filter(({ id }) => !kept.has(id));
  }

  /** A name keeps its owner while any run has that name, so that a superseded run stays so. */
  async #forget(run: RunRecord, others: readonly RunRecord[]): Promise<void> {
    const { ledger, fences } = this.#dependencies;
    const shared = new Set(others.flatMap(ownedNames));
    const producers = (await ledger.producers(producerPrefixOf(run.id))).filter(
      (name) => runOf(name) === run.id,
    );
    if (!others.some(({ prefix }) => prefix === run.prefix))
      producers.push(epochCounterOf(run.prefix));
    await ledger.forgetRun(
      run.id,
      ownedNames(run).filter((name) => !shared.has(name)),
      producers,
    );
    fences.forget(producers);
  }
}

function ownedNames({ table, prefix, stream }: RunRecord): string[] {
  return [`${table}\0prefix\0${prefix}`, `${table}\0stream\0${stream}`];
}

function superseded(
  { table, prefix }: Pick<RunRecord, 'table' | 'prefix'>,
  owner: string,
): TransactionException {
  return new TransactionException(
    'SUPERSEDED',
    `cannot write ${table} with label prefix ${prefix}: job ${owner} has taken over from this one`,
  );
}
