/** Lets the subtasks of a starting job join its job sinks, or refuses. It touches no other job. */
import { legacyProducerOf } from './connector_0_1.ts';
import { Predecessors, replay, seesExpired } from './predecessors.ts';
import { epochCounterOf, jobOf, parseWriter, producerOf } from './job_sink.ts';
import type { Origin, JobSinkRecord } from './job_sink.ts';
import { jobSinkKey } from './job_sink_table.ts';
import type { JobSinkTable, JobSinksDependencies } from './job_sink_table.ts';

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
  /** The job sink's id. */
  readonly run: string;
  readonly producer: string;
  readonly epoch: number;
  /** A TSO between the transactions of the subtask's earlier attempts and those of this one. */
  readonly since: bigint;
}

export class Admission {
  readonly #dependencies: JobSinksDependencies;
  readonly #jobSinks: JobSinkTable;

  constructor(dependencies: JobSinksDependencies, jobSinks: JobSinkTable) {
    this.#dependencies = dependencies;
    this.#jobSinks = jobSinks;
  }

  /** Changes nothing. Throws REPLAY or SUPERSEDED if a join with these states would. */
  async check(asked: StartRequest): Promise<void> {
    const request = this.#withTableNames(asked);
    for (const origin of request.from) {
      if (jobOf(origin.run) !== request.job) {
        await this.#checkOrigin(request, origin);
        continue;
      }
      const jobSink = await this.#jobSinks.get(origin.run);
      if (jobSink === null) continue;
      await this.#jobSinks.refuseSuperseded(jobSink);
      await this.#refuseOwnReplay(jobSink, origin, () => true);
    }
  }

  /** Fences the subtask's earlier attempts. Throws REPLAY or SUPERSEDED, having changed nothing. */
  join(asked: JoinRequest): Promise<JoinAnswer> {
    const request = this.#withTableNames(asked);
    const id = `${request.job}:${request.sink}`;
    return this.#dependencies.queue.run(jobSinkKey(id), async () => {
      const known = await this.#jobSinks.get(id);
      const jobSink = await this.#admit(known ?? (await this.#newJobSink(id, request)), request);
      if (jobSink !== known || this.#jobSinks.isStale(jobSink)) await this.#jobSinks.save(jobSink);
      const producer = producerOf(id, request.subtask);
      const epoch = await this.#nextEpoch(request);
      await this.#dependencies.fence(producer, epoch);
      return { run: id, producer, epoch, since: await this.#jobSinks.now() };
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

  async #newJobSink(
    id: string,
    { table, prefix, allowReplay, from }: JoinRequest,
  ): Promise<JobSinkRecord> {
    for (const origin of from) if (origin.run === id) await this.#jobSinks.refuseReturn(origin);
    const since = String(await this.#jobSinks.now());
    return { id, table, prefix, stream: id, since, allowReplay, origin: null, isActive: false };
  }

  /** Throws REPLAY if the job sink itself committed records that the subtask would write again. */
  async #checkRestart(known: JobSinkRecord, request: JoinRequest): Promise<void> {
    // Without checkpoints the other subtasks may have finished, and rightly committed.
    const isOwn = (subtask: number): boolean => subtask % request.parallelism === request.subtask;
    const own = request.from.filter((origin) => origin.run === known.id);
    for (const origin of own) await this.#refuseOwnReplay(known, origin, () => true);
    if (own.length === 0) {
      const start = { checkpoint: request.checkpoint, after: BigInt(known.since) };
      await this.#refuseOwnReplay(known, start, isOwn);
    }
  }

  /** Returns the job sink's record, with its origin if this subtask is the first to know it. */
  async #admit(known: JobSinkRecord, request: JoinRequest): Promise<JobSinkRecord> {
    await this.#jobSinks.refuseSuperseded(known);
    await this.#checkRestart(known, request);
    let jobSink = known;
    for (const origin of request.from.filter((one) => one.run !== known.id)) {
      if (jobSink.origin === null) {
        const after = String(await this.#checkOrigin(request, origin));
        const stream = (await this.#streamOf(origin)) ?? jobSink.id;
        jobSink = { ...jobSink, stream, origin: { ...origin, after }, isActive: false };
      } else if (!jobSink.isActive) {
        // A subtask's state may reach further back than the first one's. No state does not.
        const after = origin.checkpoint === 0 ? BigInt(jobSink.origin.after) : origin.after;
        await this.#checkOrigin(request, { ...origin, after });
      }
    }
    return jobSink;
  }

  /** Throws REPLAY. Returns an id up to which no predecessor can commit any more. */
  async #checkOrigin(request: StartRequest, origin: Origin): Promise<bigint> {
    const { ledger, registry } = this.#dependencies;
    const stream = await this.#streamOf(origin);
    const predecessors = new Predecessors(ledger, registry, { ...request, stream, origin });
    let checkedTo = await this.#jobSinks.now();
    for (const { txn } of await predecessors.undecided()) {
      if (txn.facts.id <= checkedTo) checkedTo = txn.facts.id - 1n;
    }
    if (!request.allowReplay) await predecessors.refuseReplay();
    return checkedTo;
  }

  async #streamOf({ run, prefix, checkpoint }: Origin): Promise<string | null> {
    if (checkpoint === 0) return null;
    return (await this.#jobSinks.get(run))?.stream ?? run ?? prefix;
  }

  async #refuseOwnReplay(
    jobSink: JobSinkRecord,
    { checkpoint, after }: Pick<Origin, 'checkpoint' | 'after'>,
    covers: (subtask: number) => boolean,
  ): Promise<void> {
    if (jobSink.allowReplay) return;
    const { ledger } = this.#dependencies;
    for await (const record of ledger.records(after, seesExpired({ checkpoint, after }))) {
      const writer = record.state === 'COMMITTED' ? parseWriter(record) : null;
      if (writer?.jobSink !== jobSink.id || writer.checkpoint <= checkpoint) continue;
      if (covers(writer.subtask)) throw replay(record, checkpoint);
    }
  }

  /** Returns an epoch that no label with this prefix and subtask has had, whatever its job sink. */
  #nextEpoch({ prefix, subtask }: JoinRequest): Promise<number> {
    const { queue, fences } = this.#dependencies;
    const counter = epochCounterOf(prefix);
    return queue.run(`@${counter}`, async () =>
      fences.raise(counter, (await fences.current(legacyProducerOf(prefix, subtask))) + 1),
    );
  }
}
