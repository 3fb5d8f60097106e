/**
 * Sends the operations of one attempt in their order. Those of one tick share a call, and the first
 * of a transaction that has not begun travel with its begin.
 */
import { NO_SCOPE, afterMicrotasks } from '../../../io/index.ts';
import type { CallOutcome, TransactCall, WorkStep } from '../../wire/extension/index.ts';
import type { Invoker } from './invoker.ts';

/** Bounds a response, whose size is known only when its reads are done. */
const LIST_CALLS_MAX = 64;

/** Begins the transaction, and runs these operations in it. */
export type Begin = (calls: readonly TransactCall[]) => Promise<WorkStep>;

interface CallList {
  readonly calls: TransactCall[];
  /** The number of calls, where consecutive writes count as one. */
  count: number;
  readonly settlers: { resolve: (value: never) => void; reject: (error: unknown) => void }[];
}

const newList = (): CallList => ({ calls: [], count: 0, settlers: [] });

const isWrite = (call: TransactCall | undefined): boolean =>
  call?.[2] === 'put' || call?.[2] === 'replace' || call?.[2] === 'delete';

export class TransactCalls {
  /** Resolves when the transaction has begun. */
  readonly begun: Promise<WorkStep>;
  readonly #invoker: Invoker;
  /** Null until the transaction has begun. */
  #step: WorkStep | null = null;
  #hasFailed = false;
  readonly #unsent: CallList[] = [];
  /** The last of `#unsent`, while it takes further operations. */
  #open: CallList | null = null;

  constructor(invoker: Invoker, start: WorkStep | Begin) {
    this.#invoker = invoker;
    if (typeof start === 'function') this.begun = this.#begin(start);
    else this.begun = Promise.resolve((this.#step = start));
  }

  #begin(begin: Begin): Promise<WorkStep> {
    const first = (this.#open = newList());
    const begun = new Promise<WorkStep>((resolve) => {
      // The snapshot must not be later than a read that the work makes outside the transaction.
      this.#invoker.beforeNextCall(() => {
        if (this.#open === first) this.#open = null;
        resolve(begin(first.calls));
      });
    });
    begun.then(
      (step) => {
        this.#step = step;
        if (step.outcomes === undefined) this.#unsent.unshift(first);
        else settle(first, step.outcomes);
        this.#flush();
      },
      (error: unknown) => {
        this.#hasFailed = true;
        for (const list of [first, ...this.#unsent]) fail(list, error);
      },
    );
    return begun;
  }

  /** Returns the operation's result. One that `mayOutlastWork` holds up no other's response. */
  send<T>(call: TransactCall, mayOutlastWork: boolean = false): Promise<T> {
    if (this.#hasFailed) return this.begun as Promise<never>;
    let list = mayOutlastWork ? null : this.#open;
    if (list === null || list.count === LIST_CALLS_MAX) {
      this.#unsent.push((list = newList()));
      this.#open = mayOutlastWork ? null : list;
      if (this.#step !== null) void afterMicrotasks().then(this.#flush);
    }
    if (!isWrite(call) || !isWrite(list.calls.at(-1))) list.count++;
    list.calls.push(call);
    return new Promise<T>((resolve, reject) => list.settlers.push({ resolve, reject }));
  }

  readonly #flush = (): void => {
    this.#open = null;
    for (const list of this.#unsent.splice(0)) {
      const { calls, settlers } = list;
      if (calls.length > 1 && this.#step!.takesLists === true) {
        this.#invoke<CallOutcome[]>('transactCalls', [calls]).then(
          (outcomes) => settle(list, outcomes),
          (error: unknown) => fail(list, error),
        );
        continue;
      }
      for (const [i, { resolve, reject }] of settlers.entries())
        this.#invoke<never>('transactCall', calls[i]!).then(resolve, reject);
    }
  };

  /** If the socket is lost, so is the transaction: the repeated call fails with that. */
  #invoke<T>(method: string, args: readonly unknown[]): Promise<T> {
    // The server knows the transaction's scope from its begin, and a scope slows all its promises.
    const call = {
      target: ['session'],
      method,
      args: [this.#step!.id, ...args],
      scope: NO_SCOPE,
    } as const;
    return this.#invoker.invoke({ ...call, isRepeatable: true });
  }
}

function settle({ settlers }: CallList, outcomes: readonly CallOutcome[]): void {
  for (const [i, [isOk, value]] of outcomes.entries())
    settlers[i]![isOk ? 'resolve' : 'reject'](value as never);
}

function fail({ settlers }: CallList, error: unknown): void {
  for (const { reject } of settlers) reject(error);
}
