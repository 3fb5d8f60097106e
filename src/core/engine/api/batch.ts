/**
 * Batches: operations that succeed or fail one by one, in order for each row. Blind writes that
 * nothing holds up are committed at once and share one wait for the read point, instead of a promise
 * each. Everything else runs as it would alone. All operations begin before the call returns, so no
 * later call overtakes one. With a unique index they keep their order across rows too (`BatchOrder`).
 */
import { isError } from '../../../io/index.ts';
import { WriteRequest, failed } from '../../../base/calls/index.ts';
import type { BatchRequest, GetRequest } from '../../../base/calls/index.ts';
import { mapKeyOf } from '../../../base/cell/index.ts';
import { toRow } from '../../../base/model/index.ts';
import type { Mutation, Operation, OperationOutcome, Result } from '../../../base/model/index.ts';
import { FSYNC_WAL, isDelta, isReplacement, rowOf } from '../../../base/mutation/index.ts';
import type { CommitOptions } from '../commit/commit_queue.ts';
import type { Timing } from '../commit/row_times.ts';
import type { WriteDependencies } from '../write/dependencies.ts';

/** The result of an operation that ran alone. `processed` counts only for a checkAndMutate. */
interface OperationResult {
  readonly tso: bigint | null;
  readonly result: Result | null;
  readonly processed?: boolean;
}

/** A client's operation, which the server has checked, or the error for which it fails alone. */
export type SentOperation = BatchRequest | Error;

/** How a batch reads its operations. */
export interface OperationForm<T> {
  readonly isGet: (operation: T) => boolean;
  readonly isPutOrDelete: (operation: T) => boolean;
  /** Returns the row of an operation that has been committed. */
  readonly rowOf: (operation: T) => Uint8Array;
  /** Throws what is wrong with the operation. */
  readonly toRequest: (operation: T) => BatchRequest;
}

/** The table that batches run on. */
export interface BatchTarget<T> {
  readonly engine: WriteDependencies;
  readonly form: OperationForm<T>;
  /**
   * Commits an operation if it is a blind write that need not wait, and returns the commit's options.
   * Otherwise returns null. May throw what is wrong with it.
   */
  readonly writeNow: (operation: T) => CommitOptions | null;
  /** The timing of the table's writes. A batch sets `batchMs`, its shared timestamp. */
  readonly timing: Timing;
  /** Runs a write alone. May throw. */
  readonly write: (request: WriteRequest) => Promise<OperationResult>;
  /** Runs a get, which with `followsWrite` sees the earlier writes of its row. May throw. */
  readonly get: (request: GetRequest, followsWrite: boolean) => Promise<Result | null>;
}

/** Returns one outcome for each operation. Never rejects for the failure of a single one. */
export function runBatch<T>(
  operations: readonly T[],
  target: BatchTarget<T>,
): Promise<OperationOutcome[]> {
  return new Promise((resolve) => new Batch(operations, target, resolve).begin(operations));
}

/** Counts its waits instead of awaiting them: callers may leave very many batches waiting. */
class Batch<T> {
  readonly #target: BatchTarget<T>;
  readonly #outcomes: OperationOutcome[];
  readonly #resolve: (outcomes: OperationOutcome[]) => void;
  /** The rows written so far, by `mapKeyOf`; null in a batch without gets. */
  readonly #written: Set<string> | null;
  #pending = 1;
  /** Indexes of the operations that were committed at once. */
  #committed: number[] | null = null;
  #lastTso = 0n;
  #weakestDurability: number = FSYNC_WAL;

  constructor(
    operations: readonly T[],
    target: BatchTarget<T>,
    resolve: (outcomes: OperationOutcome[]) => void,
  ) {
    this.#target = target;
    this.#outcomes = new Array<OperationOutcome>(operations.length);
    this.#resolve = resolve;
    this.#written = operations.some(target.form.isGet) ? new Set() : null;
  }

  begin(operations: readonly T[]): void {
    const { engine, form, timing } = this.#target;
    try {
      for (let index = 0; index < this.#outcomes.length; index++) {
        const operation = operations[index]!;
        if (form.isPutOrDelete(operation)) timing.batchMs ||= engine.reads.clock.followedMs();
        else timing.batchMs = 0;
        this.#beginOne(operation, index);
      }
    } finally {
      timing.batchMs = 0;
    }
    this.#awaitCommitted();
    this.#finishWait();
  }

  #beginOne(operation: T, index: number): void {
    const { form } = this.#target;
    try {
      const options = this.#target.writeNow(operation);
      if (options === null) return this.#run(form.toRequest(operation), index);
      this.#written?.add(mapKeyOf(form.rowOf(operation)));
      this.#lastTso = this.#target.engine.readPoint.appliedTso;
      this.#weakestDurability = Math.min(this.#weakestDurability, options.durability);
      (this.#committed ??= []).push(index);
      this.#outcomes[index] = { ok: true, tso: this.#lastTso, result: null };
    } catch (error) {
      this.#outcomes[index] = failed(error);
    }
  }

  #run(request: GetRequest | WriteRequest, index: number): void {
    if (request.kind === 'get') {
      const result = this.#target.get(request, this.#written!.has(mapKeyOf(request.row)));
      return this.#await(result.then(toOperationResult), index, false);
    }
    this.#await(this.#target.write(request), index, request.conditions.length > 0);
    this.#written?.add(mapKeyOf(request.row));
  }

  #await(answer: Promise<OperationResult>, index: number, isConditional: boolean): void {
    this.#pending++;
    answer.then(
      (own) => {
        const { tso, result } = own;
        this.#outcomes[index] = isConditional ? { ok: true, ...own } : { ok: true, tso, result };
        this.#finishWait();
      },
      (error: unknown) => this.#fail([index], error),
    );
  }

  /** Waits until the commits that were made at once may be acknowledged, and for their throttling. */
  #awaitCommitted(): void {
    const indexes = this.#committed;
    if (indexes === null) return;
    const { queue, rows } = this.#target.engine;
    const slowed = queue.pacer.takeDeferredWait();
    const acknowledged = rows.acknowledged(this.#lastTso, this.#weakestDurability);
    this.#pending++;
    (slowed === null ? acknowledged : Promise.all([acknowledged, slowed])).then(
      () => this.#finishWait(),
      (error: unknown) => this.#fail(indexes, error),
    );
  }

  #fail(indexes: readonly number[], error: unknown): void {
    for (const index of indexes) this.#outcomes[index] = failed(error);
    this.#finishWait();
  }

  #finishWait(): void {
    if (--this.#pending === 0) this.#resolve(this.#outcomes);
  }
}

const toOperationResult = (result: Result | null): OperationResult => ({ tso: null, result });
const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Returns the form of a caller's own operations. */
export const givenOperations = (
  toRequest: (operation: Operation) => BatchRequest,
): OperationForm<Operation> => ({
  isGet: (operation) => isObject(operation) && 'get' in operation,
  isPutOrDelete: (operation) =>
    isObject(operation) && ('put' in operation || 'delete' in operation),
  rowOf: (operation) => toRow(rowOf(operation as Mutation)),
  toRequest,
});

export const SENT_OPERATIONS: OperationForm<SentOperation> = {
  isGet: (operation) => 'kind' in operation && operation.kind === 'get',
  isPutOrDelete(operation) {
    if (!(operation instanceof WriteRequest) || operation.kind !== 'single') return false;
    return !isDelta(operation.mutations[0]!) && !isReplacement(operation.mutations[0]!);
  },
  rowOf: (operation) => (operation as WriteRequest).row,
  toRequest(operation) {
    if (isError(operation)) throw operation;
    return operation;
  },
};
