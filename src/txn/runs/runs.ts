/**
 * Decides whether a stream job may start, and hands its sink over from the jobs before it.
 *
 * Each subtask first joins its run. A join may be refused, and never touches another job. A stream
 * processor takes a checkpoint only when all tasks run, so at its first one every subtask of every
 * sink has joined on every server. Only then do the subtasks take over: the first one repeats the
 * check while no predecessor can commit, rolls the predecessors back and shuts them out.
 */
import type { TransactionHost } from '../../engine/index.ts';
import type { KeyedMutex } from '../../io/index.ts';
import { TransactionException } from '../../model/index.ts';
import { commitTransaction } from '../commit_step.ts';
import type { Decider } from '../decider.ts';
import type { Fences } from '../fences.ts';
import { ownerPut, runPut } from '../ledger.ts';
import type { Ledger, LedgerPut } from '../ledger.ts';
import { keyOf } from '../registry.ts';
import type { Registry } from '../registry.ts';
import { badRequest } from '../requests.ts';
import { recordOfTxn } from '../txn.ts';
import type { Txn } from '../txn.ts';
import { Predecessors, replay } from './predecessors.ts';
import { jobOf, parseWriter, producerOf, runOf } from './run.ts';
import type { Origin, RunRecord } from './run.ts';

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

export interface TakeoverRequest extends Subtask, Omit<JoinAnswer, 'producer'> {
  /** All restored transactions are committed. Otherwise those up to `checkpoint` are spared. */
  readonly settled: boolean;
}

export interface TakeoverAnswer {
  /** The labels that were rolled back. */
  readonly aborted: readonly string[];
  /** A TSO after the last transaction of the predecessors. */
  readonly since: bigint;
}

export interface RunsDependencies {
  readonly server: TransactionHost;
  readonly ledger: Ledger;
  readonly registry: Registry;
  readonly decider: Decider;
  readonly fences: Fences;
  /** Keys are taken in this order: a run, a table, a producer, labels. */
  readonly queue: KeyedMutex;
  /** Raises a producer's epoch, at least to `epochMin`, and aborts its open transactions. */
  readonly fence: (producer: string, epochMin?: number) => Promise<unknown>;
}

export class Runs {
  readonly #dependencies: RunsDependencies;

  constructor(dependencies: RunsDependencies) {
    this.#dependencies = dependencies;
  }

  /** Changes nothing. Throws REPLAY or SUPERSEDED if a join with these states would. */
  async check(asked: StartRequest): Promise<void> {
    const request = this.#withTableNames(asked);
    for (const origin of request.from) {
      if (jobOf(origin.run) !== request.job) {
        await this.#checkOrigin(request, origin);
        continue;
      }
      const run = await this.#record(origin.run);
      if (run === null) continue;
      await this.#refuseSuperseded(run);
      await this.#refuseOwnReplay(run, origin, () => true);
    }
  }

  /** Fences the subtask's earlier attempts. Throws REPLAY or SUPERSEDED, having changed nothing. */
  join(asked: JoinRequest): Promise<JoinAnswer> {
    const request = this.#withTableNames(asked);
    const id = `${request.job}:${request.sink}`;
    return this.#dependencies.queue.run(`!run ${id}`, async () => {
      const known = await this.#record(id);
      const run = await this.#admit(known ?? (await this.#newRun(id, request)), request);
      if (run !== known) await this.#write([runPut(id, run)]);
      const producer = producerOf(id, request.subtask);
      const epoch = await this.#nextEpoch(request);
      await this.#dependencies.fence(producer, epoch);
      return { run: id, producer, epoch, since: await this.#now() };
    });
  }

  /**
   * Rolls back what earlier jobs and the subtask's earlier attempts left. Throws REPLAY, SUPERSEDED
   * or FENCED, having changed nothing.
   */
  takeOver(request: TakeoverRequest): Promise<TakeoverAnswer> {
    const { queue, fences } = this.#dependencies;
    return queue.run(`!run ${request.run}`, async () => {
      const run = await this.#record(request.run);
      if (run === null) throw badRequest(`run ${request.run} is unknown: join it first`);
      await fences.check(producerOf(run.id, request.subtask), request.epoch);
      await this.#refuseSuperseded(run);
      const former = run.isActive
        ? []
        : await queue.run(`!table ${run.table}`, () => this.#activate(run, request));
      const own = await this.#sweepOwn(request);
      return { aborted: [...former, ...own], since: await this.#now() };
    });
  }

  /** Runs a `begin` outside any takeover of its table. Throws SUPERSEDED. */
  async guardBegin<T>(producer: string | null, begin: () => Promise<T>): Promise<T> {
    const run = await this.#record(runOf(producer));
    if (run === null) return begin();
    return this.#dependencies.queue.run(`!table ${run.table}`, async () => {
      await this.#refuseSuperseded(run);
      return begin();
    });
  }

  #withTableNames<T extends StartRequest>(request: T): T {
    const { catalog } = this.#dependencies.server;
    const from = request.from.map((origin) => ({
      ...origin,
      table: catalog.find(origin.table)?.name ?? origin.table,
    }));
    return { ...request, table: catalog.writable(request.table).name, from };
  }

  async #newRun(id: string, { table, prefix, allowReplay }: JoinRequest): Promise<RunRecord> {
    const since = String(await this.#now());
    return { id, table, prefix, stream: id, since, allowReplay, origin: null, isActive: false };
  }

  /** Returns the run's record, with its origin if this subtask is the first to know it. */
  async #admit(known: RunRecord, request: JoinRequest): Promise<RunRecord> {
    await this.#refuseSuperseded(known);
    // Without checkpoints the other subtasks may have finished, and rightly committed.
    const isOwn = (subtask: number): boolean => subtask % request.parallelism === request.subtask;
    const own = request.from.filter((origin) => origin.run === known.id);
    for (const origin of own) await this.#refuseOwnReplay(known, origin, () => true);
    if (own.length === 0) {
      const start = { checkpoint: request.checkpoint, after: BigInt(known.since) };
      await this.#refuseOwnReplay(known, start, isOwn);
    }
    let run = known;
    for (const origin of request.from.filter((one) => !own.includes(one))) {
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
    let checkedTo = await this.#now();
    for (const { txn } of await predecessors.undecided()) {
      if (txn.facts.id <= checkedTo) checkedTo = txn.facts.id - 1n;
    }
    if (!request.allowReplay) await predecessors.refuseReplay();
    return checkedTo;
  }

  async #streamOf({ run, prefix, checkpoint }: Origin): Promise<string | null> {
    if (checkpoint === 0) return null;
    return (await this.#record(run))?.stream ?? run ?? prefix;
  }

  async #refuseOwnReplay(
    run: RunRecord,
    { checkpoint, after }: Pick<Origin, 'checkpoint' | 'after'>,
    covers: (subtask: number) => boolean,
  ): Promise<void> {
    if (run.allowReplay) return;
    for await (const record of this.#dependencies.ledger.records(after)) {
      const writer = record.state === 'COMMITTED' ? parseWriter(record) : null;
      if (writer?.run !== run.id || writer.checkpoint <= checkpoint) continue;
      if (covers(writer.subtask)) throw replay(record, checkpoint);
    }
  }

  async #refuseSuperseded(run: RunRecord): Promise<void> {
    if (!run.isActive) return;
    for (const name of ownedNames(run)) {
      const owner = await this.#dependencies.ledger.owner(name);
      if (owner === null || owner === jobOf(run.id)) continue;
      throw new TransactionException(
        'SUPERSEDED',
        `cannot write ${run.table} with label prefix ${run.prefix}: job ${owner} has taken over from this one`,
      );
    }
  }

  async #activate(run: RunRecord, request: TakeoverRequest): Promise<string[]> {
    const { ledger, registry, fence } = this.#dependencies;
    const job = jobOf(run.id)!;
    const origin = run.origin === null ? null : { ...run.origin, after: BigInt(run.origin.after) };
    const predecessors = new Predecessors(ledger, registry, { ...run, job, origin });
    const undecided = await predecessors.undecided();
    // A sink that lost its state in a restore has committed nothing of that checkpoint.
    const scope = { ...request, settled: request.settled && origin !== null };
    const doomed = undecided.filter(({ writer }) => !isSpared(writer.checkpoint, scope));
    // The record comes last: after a crash before it, the check is made again.
    const aborted = await this.#abort(
      doomed.map(({ txn }) => txn),
      async () => (run.allowReplay ? undefined : predecessors.refuseReplay()),
    );
    // A writer without a run knows no owner.
    const unowned = undecided.filter(({ writer }) => writer.run === null);
    for (const producer of producersOf(unowned.map(({ txn }) => txn))) await fence(producer);
    const owners = ownedNames(run).map((name) => ownerPut(name, job));
    await this.#write([runPut(run.id, { ...run, isActive: true }), ...owners]);
    return aborted;
  }

  /**
   * Subtask i of p sweeps after the former subtasks j with j mod p = i. That covers any rescaling,
   * and spares the subtasks that keep running through a regional failover.
   */
  async #sweepOwn(request: TakeoverRequest): Promise<string[]> {
    const { registry, fence } = this.#dependencies;
    const doomed = [...registry.all()].filter((txn) => {
      const writer = parseWriter(recordOfTxn(txn));
      return (
        writer?.run === request.run &&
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

  /** Returns an epoch that no label with this prefix and subtask has had, in any run or none. */
  #nextEpoch({ prefix, subtask }: JoinRequest): Promise<number> {
    const { queue, fences } = this.#dependencies;
    const counter = `run:${prefix}:epochs`;
    return queue.run(`@${counter}`, async () =>
      fences.raise(counter, (await fences.current(`${prefix}-${subtask}`)) + 1),
    );
  }

  async #record(id: string | null): Promise<RunRecord | null> {
    return id === null ? null : this.#dependencies.ledger.run<RunRecord>(id);
  }

  async #now(): Promise<bigint> {
    return (await this.#dependencies.server.oracle.allocate(1)).first;
  }

  async #write(puts: readonly LedgerPut[]): Promise<void> {
    const { server, ledger } = this.#dependencies;
    const commit = { puts, groups: [], txnId: 0n, label: null, isFresh: false, isDistinct: true };
    await commitTransaction(server, ledger, commit);
  }
}

function ownedNames({ table, prefix, stream }: RunRecord): string[] {
  return [`${table}\0prefix\0${prefix}`, `${table}\0stream\0${stream}`];
}

function isSpared(checkpoint: number, request: TakeoverRequest): boolean {
  return !request.settled && checkpoint <= request.checkpoint;
}

function producersOf(txns: readonly Txn[]): Set<string> {
  return new Set(txns.flatMap(({ facts }) => facts.producer ?? []));
}
