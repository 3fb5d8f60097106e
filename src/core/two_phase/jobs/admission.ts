/** Admits the subtasks of a starting job to its runs. It may refuse, and touches no other job. */
import { legacyProducerOf } from './connector_0_1.ts';
import { Predecessors, replay, seesExpired } from './predecessors.ts';
import { epochCounterOf, jobOf, parseWriter, producerOf } from './run.ts';
import type { Origin, RunRecord } from './run.ts';
import { runKey } from './run_table.ts';
import type { RunTable, RunsDependencies } from './run_table.ts';

export interface StartRequest {
  /** Unique for each submission. */
  readonly job: string;
  readonly table: string;
  readonly prefix: string;
  /** The states that the subtask was given; none after scaling up. */
  readonly from: readonly Origin[];
  readonly allowReplay: boolean;
}

export interface Subtask {
  readonly subtask: number;
  readonly parallelism: number;
  /** The last checkpoint that the subtask restored or took; 0 for none. */
  readonly checkpoint: number;
}

export interface JoinRequest extends StartRequest, Subtask {
  /** Unique in the job. */
  readonly sink: string;
}

export interface JoinAnswer {
  readonly run: string;
  readonly producer: string;
  readonly epoch: number;
  /** A TSO between the transactions of the subtask's earlier attempts and those of this one. */
  readonly since: bigint;
}

export class Admission {
  readonly #dependencies: RunsDependencies;
  readonly #runs: RunTable;

  constructor(dependencies: RunsDependencies, runs: RunTable) {
    this.#dependencies = dependencies;
    this.#runs = runs;
  }

  /** Changes nothing. Throws REPLAY or SUPERSEDED if a join with these states would. */
  async check(asked: StartRequest): Promise<void> {
    const request = this.#withTableNames(asked);
    for (const origin of request.from) {
      if (jobOf(origin.run) !== request.job) {
        await this.#checkOrigin(request, origin);
        continue;
      }
      const run = await this.#runs.get(origin.run);
      if (run === null) continue;
      await this.#runs.refuseSuperseded(run);
      await this.#refuseOwnReplay(run, origin, () => true);
    }
  }

  /** Fences the subtask's earlier attempts. Throws REPLAY or SUPERSEDED, having changed nothing. */
  join(asked: JoinRequest): Promise<JoinAnswer> {
    const request = this.#withTableNames(asked);
    const id = `${request.job}:${request.sink}`;
    return this.#dependencies.queue.run(runKey(id), async () => {
      const known = await this.#runs.get(id);
      const run = await this.#admit(known ?? (await this.#newRun(id, request)), request);
      if (run !== known || this.#runs.isStale(run)) await this.#runs.save(run);
      const producer = producerOf(id, request.subtask);
      const epoch = await this.#nextEpoch(request);
      await this.#dependencies.fence(producer, epoch);
      return { run: id, producer, epoch, since: await this.#runs.now() };
    });
  }

  #withTableNames<T extends StartRequest>(request: T): T {
    const { catalog } = this.#dependencies.engine;
    const from = request.from.map((origin) => ({
      ...origin,
      table: catalog.find(origin.table)?.name ?? origin.table,
    }));
    return { ...request, table: catalog.writable(request.table).name, from };
  }

  async #newRun(id: string, { table, prefix, allowReplay, from }: JoinRequest): Promise<RunRecord> {
    for (const origin of from) if (origin.run === id) await this.#runs.refuseReturn(origin);
    const since = String(await this.#runs.now());
    return { id, table, prefix, stream: id, since, allowReplay, origin: null, isActive: false };
  }

  /** Throws REPLAY if the run itself has committed records that the subtask would write again. */
  async #checkRestart(known: RunRecord, request: JoinRequest): Promise<void> {
    // Without checkpoints the other subtasks may have finished, and rightly committed.
    const isOwn = (subtask: number): boolean => subtask % request.parallelism === request.subtask;
    const own = request.from.filter((origin) => origin.run === known.id);
    for (const origin of own) await this.#refuseOwnReplay(known, origin, () => true);
    if (own.length === 0) {
      const start = { checkpoint: request.checkpoint, after: BigInt(known.since) };
      await this.#refuseOwnReplay(known, start, isOwn);
    }
  }

  /** Returns the run's record, with its origin if this subtask is the first to know it. */
  async #admit(known: RunRecord, request: JoinRequest): Promise<RunRecord> {
    await this.#runs.refuseSuperseded(known);
    await this.#checkRestart(known, request);
    let run = known;
    for (const origin of request.from.filter((one) => one.run !== known.id)) {
      if (run.origin === null) {
        const after = String(await this.#checkOrigin(request, origin));
        const stream = (await this.#streamOf(origin)) ?? run.id;
        run = { ...run, stream, origin: { ...origin, after }, isActive: false };
      } else if (!run.isActive) {
        // A subtask's state may reach further back than the first one's. No state does not.
        const after = origin.checkpoint === 0 ? BigInt(run.origin.after) : origin.after;
        await this.#checkOrigin(request, { ...origin, after });
      }
    }
    return run;
  }

  /** Throws REPLAY. Returns an id up to which no predecessor can commit any more. */
  async #checkOrigin(request: StartRequest, origin: Origin): Promise<bigint> {
    const { ledger, registry } = this.#dependencies;
    const stream = await this.#streamOf(origin);
    const predecessors = new Predecessors(ledger, registry, { ...request, stream, origin });
    let checkedTo = await this.#runs.now();
    for (const { txn } of await predecessors.undecided()) {
      if (txn.facts.id <= checkedTo) checkedTo = txn.facts.id - 1n;
    }
    if (!request.allowReplay) await predecessors.refuseReplay();
    return checkedTo;
  }

  async #streamOf({ run, prefix, checkpoint }: Origin): Promise<string | null> {
    if (checkpoint === 0) return null;
    return (await this.#runs.get(run))?.stream ?? run ?? prefix;
  }

  async #refuseOwnReplay(
    run: RunRecord,
    { checkpoint, after }: Pick<Origin, 'checkpoint' | 'after'>,
    covers: (subtask: number) => boolean,
  ): Promise<void> {
    if (run.allowReplay) return;
    const { ledger } = this.#dependencies;
    for await (const record of ledger.records(after, seesExpired({ checkpoint, after }))) {
      const writer = record.state === 'COMMITTED' ? parseWriter(record) : null;
      if (writer?.run !== run.id || writer.checkpoint <= checkpoint) continue;
      if (covers(writer.subtask)) throw replay(record, checkpoint);
    }
  }

  /** Returns an epoch that no label with this prefix and subtask has had, in any run or none. */
  #nextEpoch({ prefix, subtask }: JoinRequest): Promise<number> {
    const { queue, fences } = this.#dependencies;
    const counter = epochCounterOf(prefix);
    return queue.run(`@${counter}`, async () =>
      fences.raise(counter, (await fences.current(legacyProducerOf(prefix, subtask))) + 1),
    );
  }
}
