/** Runs a client's batch. One of very many rows goes in parts, and other clients are served between them. */
import type { Caller } from '../../core/engine/index.ts';
import { yieldToLoop, within } from '../../io/index.ts';
import type { Timers } from '../../io/index.ts';
import type { OperationOutcome } from '../../base/model/index.ts';
import { toSentOutcome } from '../../protocol/cellar/index.ts';
import type { OperationReader, WritesResponse } from '../../protocol/cellar/index.ts';
import type { ParkedWrites } from '../rpc/parked_calls.ts';
import { ACTIONS_PER_SLICE } from '../rpc/slices.ts';
import { PART_WAIT_MS } from './batch_memory.ts';
import type { BatchMemory } from './batch_memory.ts';
import type { CallMemory } from './call_memory.ts';
import type { CallOrder } from './call_order.ts';

type Part = ReturnType<OperationReader['read']>;

export interface BatchContext {
  readonly caller: Caller;
  readonly timers: Timers;
  readonly batches: BatchMemory;
  /** That of the call that is beginning. */
  readonly memory: CallMemory | null;
  readonly parked: ParkedWrites;
  readonly order: Pick<CallOrder, 'holdLaterCalls'>;
}

/** Begins the whole batch at once. Throws as the reader does, with nothing written. */
export async function runBatch(
  { caller }: BatchContext,
  table: string,
  reader: OperationReader,
): Promise<WritesResponse> {
  return toResponse(reader, [await caller.batch(reader.read(Infinity), table, {})]);
}

function toResponse(
  { hidden }: OperationReader,
  parts: readonly OperationOutcome[][],
): WritesResponse {
  const response: WritesResponse = [hidden];
  for (const outcomes of parts) {
    for (const one of outcomes)
      response.push(one.ok ? toSentOutcome(one, 'processed' in one) : one.error);
  }
  return response;
}

/** As `runBatch`, within the memory of batches. Later calls of the client wait until all parts have begun. */
export async function runBatchInParts(
  { caller, timers, order, batches, memory, parked }: BatchContext,
  table: string,
  reader: OperationReader,
): Promise<WritesResponse> {
  const ofAllParts = {};
  const gets = memory === null ? undefined : caller.meterGets(memory);
  const runAdmitted = (part: Part): Promise<OperationOutcome[]> => {
    let count = part.length;
    const release = (): void => {
      const admitted = count;
      count = 0;
      batches.release(admitted);
    };
    const outcomes = caller.batch(part, table, ofAllParts, gets).finally(release);
    // Otherwise every other batch would wait for this one, which waits for the reads ahead of it.
    memory?.onWait(release);
    return outcomes;
  };
  const first = reader.read(ACTIONS_PER_SLICE);
  if (!reader.hasMore) {
    const admission = batches.admit(first.length);
    // This is the first reaction to `admission`, so the batch begins before the later calls do.
    const result =
      admission === null ? runAdmitted(first) : admission.then(() => runAdmitted(first));
    if (admission !== null) order.holdLaterCalls(admission);
    return toResponse(reader, [await result]);
  }
  const running: Promise<OperationOutcome[]>[] = [];
  const beginAll = async (): Promise<void> => {
    const parts = [first];
    while (reader.hasMore) {
      await yieldToLoop(timers);
      parts.push(reader.read(ACTIONS_PER_SLICE));
    }
    let parkedBefore = 0;
    for (const part of parts) {
      if (running.length > 0) {
        await within(
          timers,
          PART_WAIT_MS,
          parked.unlessParked(running.at(-1)!, parkedBefore),
          false,
        );
        await yieldToLoop(timers);
      }
      const admission = batches.admit(part.length);
      if (admission !== null) await admission;
      parkedBefore = parked.total;
      running.push(runAdmitted(part));
    }
  };
  const begun = beginAll();
  order.holdLaterCalls(begun);
  await begun;
  return toResponse(reader, await Promise.all(running));
}
