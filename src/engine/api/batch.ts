/**
 * Batches: operations that succeed or fail one by one, in order for each row. Blind writes that
 * nothing holds up are committed at once and share one wait for the read point, instead of a promise
 * each. Everything else runs as it would alone.
 */
import { highOf, lowOf } from '../../cell/index.ts';
import { toError } from '../../io/index.ts';
import { IllegalArgumentException, toRow } from '../../model/index.ts';
import type { Operation, OperationOutcome, Result } from '../../model/index.ts';
import { copyArgument } from '../../model/argument_copy.ts';
import { FSYNC_WAL } from '../../mutation/index.ts';
import type { CommitOptions } from '../commit/commit_queue.ts';
import type { PutsAny } from '../write/batch_time.ts';
import type { WriteDependencies } from '../write/dependencies.ts';

/** The result of an operation that ran alone. `processed` counts only for a checkAndMutate. */
export interface OperationAnswer {
  readonly tso: bigint | null;
  readonly result: Result | null;
  readonly processed?: boolean;
}

/** The table that batches run on. */
export interface BatchTarget {
  readonly server: WriteDependencies;
  /**
   * Checks an operation and, if it is a blind write without a nonce that need not wait, commits it
   * and returns the commit's options. Otherwise returns null. Throws what is wrong with it.
   */
  readonly writeNow: (operation: Operation) => CommitOptions | null;
  /**
   * Makes the puts and deletes that follow share a millisecond; null ends that. It ends before each
   * wait, because afterwards the millisecond may lie under a marker that an operation has read.
   */
  readonly share: (putsAny: PutsAny | null) => void;
  /** Runs an operation alone. May throw. */
  readonly run: (operation: Operation) => Promise<OperationAnswer>;
}

/** Returns one outcome for each operation. Never rejects for the failure of a single one. */
export function runBatch(
  operations: readonly Operation[],
  target: BatchTarget,
): Promise<OperationOutcome[]> {
  return new Promise((resolve, reject) => {
    new Batch(withLaterOnesCopied(operations), target, resolve, reject).advance();
  });
}

/** Counts its waits instead of awaiting them: callers may leave very many batches waiting. */
class Batch {
  readonly #target: BatchTarget;
  readonly #outcomes: OperationOutcome[];
  readonly #resolve: (outcomes: OperationOutcome[]) => void;
  readonly #reject: (error: Error) => void;
  /** Emptied once all have begun. */
  #operations: readonly Operation[];
  #next = 0;
  #pending = 0;
  /** Indexes of the operations that were committed at once since the last wait. */
  #committed: number[] | null = null;
  #lastTso = 0n;
  #weakest: number = FSYNC_WAL;

  constructor(
    operations: readonly Operation[],
    target: BatchTarget,
    resolve: (outcomes: OperationOutcome[]) => void,
    reject: (error: Error) => void,
  ) {
    this.#operations = operations;
    this.#target = target;
    this.#outcomes = new Array<OperationOutcome>(operations.length);
    this.#resolve = resolve;
    this.#reject = reject;
  }

  /** Begins operations until one has to wait for those before it, or resolves after the last. */
  advance(): void {
    try {
      while (this.#pending === 0 && this.#next < this.#operations.length) {
        // A get sees what the operations before it wrote.
        do this.#beginNext();
        while (this.#next < this.#operations.length && !isGet(this.#operations[this.#next]));
        this.#awaitCommitted();
      }
      if (this.#next >= this.#operations.length) this.#operations = NO_OPERATIONS;
      if (this.#pending === 0) this.#resolve(this.#outcomes);
    } catch (error) {
      this.#operations = NO_OPERATIONS;
      this.#reject(toError(error));
    }
  }

  /** Begins one operation, or all the puts and deletes that stand together. */
  #beginNext(): void {
    const operations = this.#operations;
    const from = this.#next;
    let end = from;
    while (isPutOrDelete(operations[end])) end++;
    if (end === from) return this.#begin(this.#next++);
    this.#target.share((test) => operations.slice(from, end).some((one) => putsRow(one, test)));
    try {
      while (this.#next < end) this.#begin(this.#next++);
    } finally {
      this.#target.share(null);
    }
  }

  #begin(index: number): void {
    const operation = this.#operations[index]!;
    try {
      const options = this.#target.writeNow(operation);
      if (options === null) {
        return this.#await(this.#target.run(operation), index, 'checkAndMutate' in operation);
      }
      this.#lastTso = this.#target.server.readPoint.appliedTso;
      this.#weakest = Math.min(this.#weakest, options.durability);
      (this.#committed ??= []).push(index);
      this.#outcomes[index] = { ok: true, tso: this.#lastTso, result: null };
    } catch (error) {
      this.#outcomes[index] = failed(error);
    }
  }

  #await(answer: Promise<OperationAnswer>, index: number, isConditional: boolean): void {
    this.#pending++;
    answer.then(
      (own) => {
        const { tso, result } = own;
        this.#outcomes[index] = isConditional ? { ok: true, ...own } : { ok: true, tso, result };
        this.#waited();
      },
      (error: unknown) => this.#fail([index], error),
    );
  }

  /** Waits until the commits that were made at once may be acknowledged, and for their throttling. */
  #awaitCommitted(): void {
    const indexes = this.#committed;
    if (indexes === null) return;
    this.#committed = null;
    const { queue, readPoint, rows } = this.#target.server;
    const tso = this.#lastTso;
    const slowed = queue.pacer.repay();
    // Only TSOs that do not lie in synced records have to be published.
    const acknowledged =
      this.#weakest === FSYNC_WAL
        ? readPoint.whenPassed(highOf(tso), lowOf(tso), undefined)
        : rows.acknowledged(tso);
    this.#pending++;
    (slowed === null ? acknowledged : Promise.all([acknowledged, slowed])).then(
      () => this.#waited(),
      (error: unknown) => this.#fail(indexes, error),
    );
  }

  #fail(indexes: readonly number[], error: unknown): void {
    for (const index of indexes) this.#outcomes[index] = failed(error);
    this.#waited();
  }

  #waited(): void {
    if (--this.#pending === 0) this.advance();
  }
}

const NO_OPERATIONS: readonly Operation[] = [];

/** Operations from the first wait on, which precedes a get, begin after the call has returned. */
function withLaterOnesCopied(operations: readonly Operation[]): readonly Operation[] {
  const first = operations.findIndex((operation, index) => index > 0 && isGet(operation));
  if (first < 0) return [...operations];
  return [...operations.slice(0, first), ...copyArgument(operations.slice(first))];
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;
const isGet = (operation: unknown): boolean => isObject(operation) && 'get' in operation;
const isPutOrDelete = (operation: unknown): boolean =>
  isObject(operation) && ('put' in operation || 'delete' in operation);

function putsRow(operation: Operation, test: (row: Uint8Array) => boolean): boolean {
  try {
    return 'put' in operation && test(toRow(operation.put));
  } catch (error) {
    // It is refused when its turn comes.
    if (error instanceof IllegalArgumentException) return false;
    throw error;
  }
}

const failed = (error: unknown): OperationOutcome => ({
  ok: false,
  error: toError(error),
});
