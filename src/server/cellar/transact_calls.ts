/** The calls by which a client begins an interactive transaction, works in it and commits it. */
import { toRegionTransact, toTransact } from '../../base/calls/index.ts';
import { requireObject } from '../../base/model/index.ts';
import type { Nonce, TransactOptions, TransactTarget } from '../../base/model/index.ts';
import type { Caller } from '../../core/engine/index.ts';
import { ColumnTexts } from '../../protocol/cellar/index.ts';
import type {
  CallOutcome,
  QueuedWrite,
  TransactCall,
  TransactStep,
  WorkStep,
} from '../../protocol/cellar/index.ts';
import type { CallLists } from './call_list.ts';
import type { CallMemory } from './call_memory.ts';
import type { GroupCalls } from './group_calls.ts';
import { WAIT_MS_MAX } from './session_resources.ts';
import type { SessionDependencies, SessionResources } from './session_resources.ts';
import { DrivenTransaction } from './transact.ts';

/** The client's session. The engine identifies the client by this object. */
interface Session {
  readonly caller: Caller;
  readonly memory: CallMemory | null;
  lossOf(nonce: Uint8Array): ReturnType<GroupCalls['lossOf']> | undefined;
}

export class TransactCalls {
  readonly #deps: SessionDependencies;
  readonly #resources: SessionResources;
  readonly #session: Session;
  readonly #lists: CallLists;
  readonly #isDirect: boolean;
  readonly #columnTexts = new ColumnTexts();

  constructor(
    deps: SessionDependencies,
    resources: SessionResources,
    session: Session,
    lists: CallLists,
    isDirect: boolean,
  ) {
    this.#deps = deps;
    this.#resources = resources;
    this.#session = session;
    this.#lists = lists;
    this.#isDirect = isDirect;
  }

  /**
   * Begins a transaction over one region of `table`, or over all tables if `table` is null, and runs
   * `calls` in it as `transactCalls` does.
   */
  transactBegin(
    table: string | null,
    target: TransactTarget,
    given: TransactOptions = {},
    nonce?: Nonce,
    calls?: TransactCall[],
  ): Promise<TransactStep> {
    requireObject(given, 'Options of transact');
    const options = nonce === undefined ? given : { ...given, nonce };
    const id = this.#resources.newId('transaction');
    const { caller, memory } = this.#session;
    const transaction = new DrivenTransaction(id, this.#columnTexts, () => ({
      shapesVersion: `${this.#resources.prefix}-${caller.catalogVersion}`,
      nowMs: caller.nowMs,
    }));
    this.#resources.keep(id, transaction, table);
    const step = transaction.begin(async (work) => {
      const request =
        table === null ? toTransact(work, options) : toRegionTransact(table, target, work, options);
      const lost = request.nonce === null ? undefined : this.#session.lossOf(request.nonce);
      const client = { id, session: this.#session, meterOf: transaction.meterOf, lost };
      return caller.transact(request, client, work);
    });
    const withOutcomes = async (): Promise<TransactStep> => {
      // Reads that begin within the call take its time, by which the connection paces its calls.
      if (!transaction.isWorking && (await step).state !== 'work') return step;
      const outcomes = await this.#callAll(id, calls!, memory);
      // The client advances the store's time from the response on, and the calls may have taken long.
      return { ...((await step) as WorkStep), outcomes, nowMs: caller.nowMs };
    };
    return this.#step(id, calls === undefined ? step : withOutcomes());
  }

  /** Returns the outcome of each operation, or of the first ones. */
  transactCalls(id: string, calls: TransactCall[]): Promise<CallOutcome[]> {
    return this.#callAll(id, calls, this.#session.memory);
  }

  #callAll(id: string, calls: TransactCall[], memory: CallMemory | null): Promise<CallOutcome[]> {
    return this.#resources
      .find<DrivenTransaction>('transaction', id)
      .callAll(calls, this.#lists, memory);
  }

  transactCall(
    id: string,
    writes: QueuedWrite[],
    table: string | null,
    method: string,
    args: unknown[],
  ): unknown {
    return this.#resources
      .find<DrivenTransaction>('transaction', id)
      .call([writes, table, method, args], this.#session.memory);
  }

  /** Ends the work of an attempt, and returns as `transactWait` does. */
  transactEnd(
    id: string,
    writes: QueuedWrite[] | null,
    nonces?: Nonce[],
    waitMs?: number,
  ): Promise<TransactStep> {
    if (this.#resources.has(id))
      void this.#resources.find<DrivenTransaction>('transaction', id).end(writes);
    return this.transactWait(id, nonces, waitMs);
  }

  /**
   * Returns the transaction's next step, or `waiting` if it still waits for a turn after `waitMs`.
   * `nonces` are all that the commit may have used. They let a client repeat this call on a new
   * socket.
   */
  transactWait(id: string, nonces?: Nonce[], waitMs?: number): Promise<TransactStep> {
    if (nonces !== undefined && !this.#resources.has(id)) return this.#outcomeOf(nonces);
    const { step } = this.#resources.find<DrivenTransaction>('transaction', id);
    if (typeof waitMs !== 'number' || this.#isDirect) return this.#step(id, step);
    const poll = async (): Promise<TransactStep> =>
      (await this.#resources.within(step, Math.min(waitMs, WAIT_MS_MAX))) ??
      (this.#session.caller.waitsForTurn(id) ? { state: 'waiting' } : step);
    return this.#step(id, poll());
  }

  async #outcomeOf(nonces: readonly Nonce[]): Promise<TransactStep> {
    for (const nonce of nonces) {
      const tso = await this.#deps.connection.commitOf(nonce);
      if (tso !== null) return { state: 'committed', tso, attempts: 0 };
    }
    return { state: 'lost' };
  }

  async #step(id: string, next: Promise<TransactStep>): Promise<TransactStep> {
    let step: TransactStep | null = null;
    try {
      return (step = await next);
    } finally {
      if (step?.state !== 'work' && step?.state !== 'waiting') await this.#resources.release(id);
    }
  }
}
