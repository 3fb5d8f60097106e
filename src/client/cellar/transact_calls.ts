/**
 * Sends the operations of one attempt in their order. Those of one tick share a call, and the first
 * of a transaction that has not begun travel with its begin.
 *
 * The server may run only the start of a list, to bound its response. The rest is
 * sent again, so later operations wait for the response to a list.
 */
import { NO_SCOPE, afterMicrotasks } from '../../io/index.ts';
import type { CallOutcome, TransactCall, WorkStep } from '../../protocol/cellar/index.ts';
import type { Invoker } from './invoker.ts';

/** Bounds a request with values. Consecutive writes count as one call. */
const LIST_CALLS_MAX = 64;
/** The same for a list without values. */
const LONG_LIST_CALLS_MAX = 1024;

/** Begins the transaction, and runs these operations in it. */
export type Begin = (calls: readonly TransactCall[]) => Promise<WorkStep>;

interface Pending {
  readonly call: TransactCall;
  readonly isAlone: boolean;
  readonly resolve: (value: never) => void;
  readonly reject: (error: unknown) => void;
}

const callsOf = (list: readonly Pending[]): TransactCall[] => list.map(({ call }) => call);

export class TransactCalls {
  /** Resolves when the transaction has begun. */
  readonly begun: Promise<WorkStep>;
  readonly #invoker: Invoker;
  /** Null until the transaction has begun. */
  #step: WorkStep | null = null;
  #hasFailed = false;
  #unsent: Pending[] = [];
  /** Whether `#flush` is due, or will be after the response to the begin or to a list. */
  #willFlush = false;
  /** Small after a list was cut, so that little is sent twice. */
  #cutCallsMax = LONG_LIST_CALLS_MAX;

  constructor(invoker: Invoker, start: WorkStep | Begin) {
    this.#invoker = invoker;
    if (typeof start === 'function') this.begun = this.#begin(start);
    else this.begun = Promise.resolve((this.#step = start));
  }

  #begin(begin: Begin): Promise<WorkStep> {
    this.#willFlush = true;
    let first: Pending[] = [];
    const begun = new Promise<WorkStep>((resolve) => {
      // The snapshot must not be later than a read that the work makes outside the transaction.
      this.#invoker.beforeNextCall(() => {
        first = this.#takeList(LIST_CALLS_MAX);
        resolve(begin(callsOf(first)));
      });
    });
    begun.then(
      (step) => {
        this.#step = step;
        this.#settle(first, step.outcomes ?? []);
        this.#resume();
      },
      (error: unknown) => {
        this.#hasFailed = true;
        fail([...first, ...this.#unsent], error);
      },
    );
    return begun;
  }

  /** Returns the operation's result. One that `mayOutlastWork` holds up no other's response. */
  send<T>(call: TransactCall, mayOutlastWork: boolean = false): Promise<T> {
    if (this.#hasFailed) return this.begun as Promise<never>;
    if (!this.#willFlush) this.#flushSoon();
    return new Promise<T>((resolve, reject) =>
      this.#unsent.push({ call, isAlone: mayOutlastWork, resolve, reject }),
    );
  }

  #flushSoon(): void {
    this.#willFlush = true;
    void afterMicrotasks().then(this.#flush);
  }

  /** Goes on after a response. The operations with which the work reacts to it join those that wait. */
  #resume(): void {
    if (this.#unsent.length > 0) this.#flushSoon();
    else this.#willFlush = false;
  }

  readonly #flush = (): void => {
    while (this.#unsent.length > 0) {
      const list = this.#takeList(this.#cutCallsMax);
      if (list.length <= 1) {
        this.#sendAlone(list[0] ?? this.#unsent.shift()!);
        continue;
      }
      this.#invoke<CallOutcome[]>('transactCalls', [callsOf(list)]).then(
        (outcomes) => {
          this.#settle(list, outcomes);
          this.#resume();
        },
        (error: unknown) => {
          fail(list, error);
          this.#resume();
        },
      );
      return;
    }
    this.#willFlush = false;
  };

  #sendAlone({ call, resolve, reject }: Pending): void {
    this.#invoke<never>('transactCall', call).then(resolve, reject);
  }

  /** Removes and returns the next operations that can share a call; none if the first is alone. */
  #takeList(callsMax: number): Pending[] {
    let length = 0;
    let count = 0;
    let followsWrite = false;
    for (const { call, isAlone } of this.#unsent) {
      const method = call[2];
      const isWrite = method === 'put' || method === 'replace' || method === 'delete';
      if (isWrite || method === 'append') callsMax = Math.min(callsMax, LIST_CALLS_MAX);
      if (!isWrite || !followsWrite) count++;
      if (isAlone || count > callsMax) break;
      followsWrite = isWrite;
      length++;
    }
    return this.#unsent.splice(0, length);
  }

  /** Settles the operations that have an outcome. The server has not begun the others. */
  #settle(list: readonly Pending[], outcomes: readonly CallOutcome[]): void {
    for (const [i, [isOk, value]] of outcomes.entries())
      list[i]![isOk ? 'resolve' : 'reject'](value as never);
    const isCut = outcomes.length < list.length;
    const wanted = 2 * (isCut ? Math.max(outcomes.length, 1) : this.#cutCallsMax);
    this.#cutCallsMax = Math.min(wanted, LONG_LIST_CALLS_MAX);
    if (isCut) this.#unsent = [...list.slice(outcomes.length), ...this.#unsent];
  }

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

function fail(list: readonly Pending[], error: unknown): void {
  for (const { reject } of list) reject(error);
}
