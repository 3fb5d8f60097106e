/**
 * Batches: operations that succeed or fail one by one, in order for each row. Blind writes that nothing holds up are
 * committed at once and share one wait for the read point at the end, instead of a promise each; everything else runs as
 * it would alone.
 */
import { toError } from '../../io/index.ts';
import { IllegalArgumentException, toRow } from '../../model/index.ts';
import type { Operation, OperationOutcome, Result } from '../../model/index.ts';
import { copyArgument } from '../../model/argument_copy.ts';
import type { PutsAny } from '../write/batch_time.ts';

/** The result of an operation that ran alone. `processed` counts only for a checkAndMutate. */
export interface OperationAnswer {
  readonly tso: bigint | null;
  readonly result: Result | null;
  readonly processed?: boolean;
}

export interface BatchParts {
  /** Commits a blind write without nonce now and gives its TSO; null if it is none, or has to wait. Throws what is wrong with it. */
  readonly writeNow: (operation: Operation) => bigint | null;
  /**
   * Puts and deletes that stand together share a millisecond from now on; null: no longer. It ends before each wait: afterwards it
   * may lie under a marker that an operation has read.
   */
  readonly share: (putsAny: PutsAny | null) => void;
  /** What those commits have to wait, together, where memory is short; null: nothing. */
  readonly slowed: () => Promise<void> | null;
  /** Runs an operation alone. May throw. */
  readonly run: (operation: Operation) => Promise<OperationAnswer>;
  /** Waits until the commits so far, the last of them `tso`, may be acknowledged. */
  readonly acknowledged: (tso: bigint) => Promise<void>;
}

/** Never rejects for a single operation's fault. */
export async function runBatch(
  given: readonly Operation[],
  parts: BatchParts,
): Promise<OperationOutcome[]> {
  const operations = withLaterOnesCopied(given);
  const outcomes = new Array<OperationOutcome>(operations.length);
  /** Operations on their way, and the indexes of those committed that wait for the read point. */
  let pending: Promise<void>[] = [];
  let committed: number[] = [];
  let lastTso = 0n;
  const settle = async (): Promise<void> => {
    const waiting = pending;
    pending = [];
    if (committed.length > 0) {
      const indexes = committed;
      committed = [];
      const slowed = parts.slowed();
      if (slowed !== null) waiting.push(slowed);
      waiting.push(
        parts.acknowledged(lastTso).catch((error: unknown) => {
          for (const index of indexes) outcomes[index] = failed(error);
        }),
      );
    }
    // None rejects. `Promise.all` would add a closure for each, and refuses more than two million.
    for (const one of waiting) await one;
  };
  const begin = (index: number): void => {
    const operation = operations[index]!;
    try {
      const tso = parts.writeNow(operation);
      if (tso === null) {
        pending.push(record(parts.run(operation), index));
        return;
      }
      lastTso = tso;
      committed.push(index);
      outcomes[index] = { ok: true, tso, result: null };
    } catch (error) {
      outcomes[index] = failed(error);
    }
  };
  const record = (answer: Promise<OperationAnswer>, index: number): Promise<void> => {
    const isConditional = 'checkAndMutate' in operations[index]!;
    return answer.then(
      (own) => {
        const { tso, result } = own;
        outcomes[index] = isConditional ? { ok: true, ...own } : { ok: true, tso, result };
      },
      (error: unknown) => void (outcomes[index] = failed(error)),
    );
  };
  for (let index = 0; index < operations.length;) {
    const from = index;
    let end = from;
    while (isPutOrDelete(operations[end])) end++;
    if (end === from) begin(index++);
    else {
      parts.share((test) => operations.slice(from, end).some((one) => putsRow(one, test)));
      try {
        while (index < end) begin(index++);
      } finally {
        parts.share(null);
      }
    }
    // A get sees what the operations before it wrote.
    if (index === operations.length || isGet(operations[index])) await settle();
  }
  return outcomes;
}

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
