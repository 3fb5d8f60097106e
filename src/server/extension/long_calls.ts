/** Runs a batch of very many rows in parts, and serves other clients between them. */
import type { Caller } from '../../core/engine/index.ts';
import { nextTurn, within } from '../../io/index.ts';
import type { Timers } from '../../io/index.ts';
import { ALL_OUTCOMES, batchWith } from '../../base/model/conveniences.ts';
import type { BatchOptions, Operation, OperationOutcome } from '../../base/model/index.ts';
import type { ParkedWrites } from '../rpc/parked_calls.ts';
import { ACTIONS_PER_TURN } from '../rpc/turns.ts';
import { PART_WAIT_MS } from './batch_memory.ts';
import type { BatchMemory } from './batch_memory.ts';
import type { CallMemory } from './call_memory.ts';
import type { CallOrder } from './call_order.ts';
import { TABLE, callMethod } from './methods.ts';

interface LongCallContext {
  readonly caller: Caller;
  readonly timers: Timers;
  readonly batches: BatchMemory;
  /** That of the call that is beginning. */
  readonly memory: CallMemory | null;
  readonly parked: ParkedWrites;
  readonly order: Pick<CallOrder, 'holdLaterCalls'>;
}

/** Returns the result of the table's method. Throws as that does, and as `callMethod` does. */
export function callTable(
  context: LongCallContext,
  name: string,
  method: unknown,
  args: readonly unknown[],
): unknown {
  const table = context.caller.table(name);
  // A client that names no options throws the first failure itself.
  const [items, options = ALL_OUTCOMES] = args;
  const count = Array.isArray(items) ? items.length : 0;
  if (method === 'batch' && count > 0) {
    const run = (): Promise<OperationOutcome[]> => runBatch(context, table, items as Operation[]);
    return batchWith(options as BatchOptions, run);
  }
  return callMethod(table, TABLE, method, method === 'checkAndMutateAll' ? [items, options] : args);
}

async function runBatch(
  { caller, timers, order, batches, memory, parked }: LongCallContext,
  table: ReturnType<Caller['table']>,
  operations: readonly Operation[],
): Promise<OperationOutcome[]> {
  const ofAllParts = {};
  const gets = memory === null ? undefined : caller.meterGets(memory);
  const runAdmitted = (part: readonly Operation[]): Promise<OperationOutcome[]> => {
    let count = part.length;
    const release = (): void => {
      const admitted = count;
      count = 0;
      batches.release(admitted);
    };
    const outcomes = table.batch(part, ALL_OUTCOMES, ofAllParts, gets).finally(release);
    // Otherwise every other batch would wait for this one, which waits for the reads ahead of it.
    memory?.onWait(release);
    return outcomes;
  };
  if (operations.length <= ACTIONS_PER_TURN) {
    const turn = batches.admit(operations.length);
    if (turn === null) return runAdmitted(operations);
    // This is the first reaction to `turn`, so the batch begins before the later calls do.
    const result = turn.then(() => runAdmitted(operations));
    order.holdLaterCalls(turn);
    return result;
  }
  const running: Promise<OperationOutcome[]>[] = [];
  const beginAll = async (): Promise<void> => {
    let parkedBefore = 0;
    for (let at = 0; at < operations.length; at += ACTIONS_PER_TURN) {
      const part = operations.slice(at, at + ACTIONS_PER_TURN);
      if (running.length > 0) {
        await within(
          timers,
          PART_WAIT_MS,
          parked.unlessParked(running.at(-1)!, parkedBefore),
          false,
        );
        await nextTurn(timers);
      }
      const turn = batches.admit(part.length);
      if (turn !== null) await turn;
      parkedBefore = parked.total;
      running.push(runAdmitted(part));
    }
  };
  const begun = beginAll();
  order.holdLaterCalls(begun);
  await begun;
  return (await Promise.all(running)).flat();
}
