/** The outcomes of a batch's actions, and their encoding as a MultiResponse (see multi.ts). */
import type { Result } from '../../../base/model/index.ts';
import { ProtoWriter, ResultWriter, writeQueryMetrics } from '../../../protocol/hbase/index.ts';
import { exceptionOf } from '../exceptions.ts';
import type { RpcAnswer, RpcCall } from '../service.ts';
import { ACTIONS_PER_SLICE } from '../slices.ts';
import { writeGetResult } from './get.ts';

/** The outcome of one action. */
export interface Outcome {
  readonly index: number;
  error: unknown;
  /** The result of a get, increment or append; undefined for a put or delete. */
  result: Result | null | undefined;
  existenceOnly: boolean;
  wantsMetrics: boolean;
  hasConditionMetrics: boolean;
  /** The CoprocessorServiceResult of a service call. */
  serviceResult: Uint8Array | null;
}

/** The outcomes of one region's actions. */
export interface RegionOutcome {
  /**
   * A number is the index of a put that was committed in a group. An object for each would add a
   * tenth to the batch's time.
   */
  readonly actions: (Outcome | number)[];
  error: unknown;
  /** Whether an atomic region action was applied; null for any other. */
  processed: boolean | null;
}

/** Returns an outcome without an error or a result. */
export const newOutcome = (index: number): Outcome => ({
  index,
  error: null,
  result: undefined,
  existenceOnly: false,
  wantsMetrics: false,
  hasConditionMetrics: false,
  serviceResult: null,
});

/** Marks the actions without a result as failed, because their commits did not become visible. */
export function failWrites({ actions }: RegionOutcome, error: unknown): void {
  for (const [at, action] of actions.entries()) {
    const outcome = typeof action === 'number' ? newOutcome(action) : action;
    if (outcome.result === undefined) outcome.error ??= error;
    actions[at] = outcome;
  }
}

/** Returns the MultiResponse. Yields whenever it has encoded a slice of actions. */
export function* multiAnswer(
  call: RpcCall,
  outcomes: readonly RegionOutcome[],
): Generator<void, RpcAnswer> {
  const writer = new ProtoWriter(1024);
  const results = new ResultWriter(writer, call.peer);
  let processed: boolean | null = null;
  let left = ACTIONS_PER_SLICE;
  for (const outcome of outcomes) {
    const mark = writer.begin(1);
    if (outcome.error !== null) writeException(writer, 2, outcome.error);
    else {
      const { actions } = outcome;
      for (let at = 0; at < actions.length;) {
        if (left === 0) {
          yield;
          left = ACTIONS_PER_SLICE;
        }
        const to = Math.min(actions.length, at + left);
        left -= to - at;
        for (; at < to; at++) writeOutcome(results, actions[at]!, outcome.processed);
      }
      if (outcome.processed !== null) {
        writer.bool(3, outcome.processed);
        processed = outcome.processed;
      }
    }
    writer.end(mark);
  }
  if (processed !== null) writer.bool(2, processed);
  return { message: writer.take(), cells: results.cells };
}

/**
 * Returns the MultiResponse to a request with a condition of its own, as clients up to 2.2 send it.
 * Actions are answered by their index alone: these clients throw on a Result.
 */
export function conditionalAnswer(outcomes: readonly RegionOutcome[]): RpcAnswer {
  const writer = new ProtoWriter(64);
  for (const { actions, error } of outcomes) {
    const mark = writer.begin(1);
    if (error !== null) writeException(writer, 2, error);
    else {
      for (let index = 0; index < actions.length; index++) {
        const action = writer.begin(1);
        writer.uint32(1, index);
        writer.end(action);
      }
    }
    writer.end(mark);
  }
  const processed = outcomes.length === 0 ? true : outcomes[0]!.processed;
  if (processed !== null) writer.bool(2, processed);
  return { message: writer.take() };
}

function writeOutcome(
  results: ResultWriter,
  action: Outcome | number,
  processed: boolean | null,
): void {
  const { writer } = results;
  const mark = writer.begin(1);
  writer.uint32(1, typeof action === 'number' ? action : action.index);
  if (typeof action === 'number') writer.empty(2);
  else if (action.error !== null) writeException(writer, 3, action.error);
  else if (action.serviceResult !== null) writer.bytes(4, action.serviceResult);
  else if (action.result !== undefined) {
    const result = writer.begin(2);
    writeGetResult(results, action.result, action);
    writer.end(result);
  } else if (processed !== false) writer.empty(2);
  if (typeof action !== 'number' && action.hasConditionMetrics) writeQueryMetrics(writer, 6);
  writer.end(mark);
}

/** Writes the exception's class and text as a NameBytesPair. */
function writeException(writer: ProtoWriter, field: number, error: unknown): void {
  const { className, stackTrace } = exceptionOf(error);
  const mark = writer.begin(field);
  writer.string(1, className);
  writer.bytes(2, Buffer.from(stackTrace, 'utf8'));
  writer.end(mark);
}
