/**
 * A client's interactive transaction. It is an embedded transaction whose work function runs the
 * client's calls as they arrive.
 */
import { withOption } from '../../base/model/argument_copy.ts';
import { IllegalArgumentException, Mistakes, requireArray } from '../../base/model/index.ts';
import type {
  GroupTransaction,
  ScanOptions,
  TransactResult,
  WideTransaction,
} from '../../base/model/index.ts';
import { isDelta, malformedPacked, methodOfMutation } from '../../base/mutation/index.ts';
import type { RegionBounds } from '../../base/mutation/index.ts';
import { operationsOf } from '../../base/calls/index.ts';
import type { ReadMeter } from '../../base/calls/index.ts';
import type {
  CallOutcome,
  ColumnTexts,
  HiddenReport,
  QueuedWrite,
  TransactCall,
  TransactStep,
  WorkStep,
} from '../../protocol/cellar/index.ts';
import { unpackMutations } from '../../protocol/cellar/index.ts';
import type { CallLists } from './call_list.ts';
import type { CallMemory } from './call_memory.ts';
import { callMethod, methodNames } from './methods.ts';
import { abandon } from './running_reads.ts';

const READS = methodNames('get exists scan check');
const WRITES = methodNames('put replace delete increment append');

type Tx = GroupTransaction | WideTransaction;

/** The client's work failed with an error that only the client has. */
class WorkFailed extends Error {}

const isOver = (): Error => new IllegalArgumentException('the transaction is over');

interface ClientWork {
  readonly tx: Tx;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
  /** The error of a queued write. The client's work went on without it, so it must not commit. */
  failure: { readonly error: unknown } | null;
}

interface RunningScan {
  readonly stop: AbortController;
  readonly memory: CallMemory | null;
}

type StoreState = Pick<WorkStep, 'shapesVersion' | 'nowMs'>;

export class DrivenTransaction {
  /** The result of the last `begin` or `end`. */
  step!: Promise<TransactStep>;
  readonly #id: string;
  readonly #describeStore: () => StoreState;
  readonly #texts: ColumnTexts;
  readonly #hidden: HiddenReport[] = [];
  #work: ClientWork | null = null;
  #isAbandoned = false;
  /** The running scans, by their signals. They are stopped when the attempt ends, or it would wait. */
  readonly #scans = new Map<AbortSignal | undefined, RunningScan>();
  #attempts = 0;
  #resolve!: (step: TransactStep) => void;
  #reject!: (error: unknown) => void;

  constructor(id: string, texts: ColumnTexts, describeStore: () => StoreState) {
    this.#texts = texts;
    this.#describeStore = describeStore;
    this.#id = id;
  }

  /** Whether an attempt waits for the client's calls. */
  get isWorking(): boolean {
    return this.#work !== null;
  }

  /**
   * As `TransactClient#meterOf`. The scans of a retry count, but do not wait. A retry holds a turn
   * on its rows, and the calls that have the memory may be waiting for that turn to end.
   */
  readonly meterOf = (signal: AbortSignal | undefined): ReadMeter | undefined => {
    const memory = this.#scans.get(signal)?.memory ?? undefined;
    if (memory === undefined || this.#attempts === 1) return memory;
    return { add: (bytes) => memory.add(bytes), whenFits: () => null };
  };

  /** Starts the transaction, and resolves when its work is to run. */
  begin(
    run: (
      work: (tx: Tx, region: RegionBounds | null) => Promise<void>,
    ) => Promise<TransactResult<void>>,
  ): Promise<TransactStep> {
    const step = this.#nextStep();
    const work = (tx: Tx, region: RegionBounds | null): Promise<void> =>
      new Promise((resolve, reject) => {
        if (this.#isAbandoned) return reject(new WorkFailed());
        this.#attempts++;
        this.#work = { tx, resolve, reject, failure: null };
        this.#resolve({
          state: 'work',
          id: this.#id,
          region,
          ...this.#describeStore(),
        });
      });
    run(work).then(
      ({ tso, attempts }) =>
        this.#resolve({ state: 'committed', tso, attempts, hidden: this.#hidden }),
      (error) =>
        error instanceof WorkFailed ? this.#resolve({ state: 'failed' }) : this.#reject(error),
    );
    return step;
  }

  #nextStep(): Promise<TransactStep> {
    return (this.step = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    }));
  }

  /** Applies the queued writes, then runs one operation. */
  call([writes, table, method, args]: TransactCall, memory: CallMemory | null): unknown {
    const work = this.#apply(writes);
    if (work.failure !== null) throw work.failure.error;
    if (method === 'scan') return this.#scan(work.tx, table, args[0] as ScanOptions, memory);
    if ((method === 'get' || method === 'exists') && typeof args[1] === 'string')
      args[1] = this.#texts.optionsOf(args[1]);
    return this.#callOn(work.tx, table, method, args);
  }

  async #scan(
    tx: Tx,
    table: string | null,
    options: ScanOptions,
    memory: CallMemory | null,
  ): Promise<unknown> {
    const stop = new AbortController();
    const { signal } = stop;
    this.#scans.set(signal, { stop, memory });
    try {
      return await this.#callOn(tx, table, 'scan', [withOption(options, 'signal', signal)]);
    } finally {
      this.#scans.delete(signal);
    }
  }

  /**
   * Begins the operations in their order, and returns the outcome of each. It may leave
   * out the last ones, which it has not begun.
   */
  callAll(
    calls: readonly TransactCall[],
    lists: CallLists,
    memory: CallMemory | null,
  ): Promise<CallOutcome[]> {
    requireArray(calls, 'The operations of a transaction');
    const work = this.#work;
    const begin = async (call: TransactCall): Promise<CallOutcome> => {
      try {
        // A client that has stopped waiting for this list may be in its next attempt.
        if (this.#work !== work) throw isOver();
        return [true, await this.call(call, memory)];
      } catch (error) {
        return [false, error];
      }
    };
    return lists.run(calls, begin, memory);
  }

  /** Ends the work with its last writes, or with null if it failed. Returns the next step. */
  end(writes: readonly QueuedWrite[] | null): Promise<TransactStep> {
    const { resolve, reject, failure } = this.#apply(writes ?? []);
    const step = this.#nextStep();
    this.#work = null;
    this.#stopScans();
    if (writes === null) reject(new WorkFailed());
    else if (failure !== null) reject(failure.error);
    else resolve();
    return step;
  }

  #apply(writes: readonly QueuedWrite[]): ClientWork {
    const work = this.#work;
    if (work === null) throw isOver();
    try {
      for (const [table, method, ...args] of writes) {
        if (method !== 'put' && method !== 'replace' && method !== 'delete')
          throw new IllegalArgumentException('a queued write is a put, a replace or a delete');
        this.#callOn(work.tx, table, method, args);
      }
    } catch (error) {
      work.failure ??= { error };
    }
    return work;
  }

  /** Aborts the transaction, unless its commit has begun. */
  close(): void {
    this.#isAbandoned = true;
    this.#stopScans();
    this.#work?.reject(new WorkFailed());
    this.#work = null;
  }

  #stopScans(): void {
    for (const { stop, memory } of this.#scans.values()) {
      abandon(stop);
      // The scan may be waiting for memory.
      memory?.release();
    }
  }

  #callOn(tx: Tx, table: string | null, method: unknown, args: unknown[]): unknown {
    const target = table === null ? tx : (tx as WideTransaction).table(table);
    if (!WRITES.has(method)) return callMethod(target, READS, method, args);
    const [mutation, surplus] = unpackMutations(args[0], this.#hidden);
    if (surplus !== undefined || methodOfMutation(mutation!) !== method)
      throw malformedPacked("it does not fit the call's method");
    const parts = operationsOf(target)!;
    return Mistakes.serving(() =>
      isDelta(mutation!) ? parts.changeSent(mutation!) : parts.writeSent(mutation!),
    );
  }
}
