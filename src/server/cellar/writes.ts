/** Runs a client's packed writes (`protocol/cellar/writes.ts`), and responds to each when it has ended. */
import { IllegalArgumentException, shown } from '../../base/model/index.ts';
import { afterMicrotasks, isError, toError } from '../../io/index.ts';
import { OperationReader, toSentOutcome } from '../../protocol/cellar/index.ts';
import type { GroupWrite, SentOutcome, WritesResponse } from '../../protocol/cellar/index.ts';
import { runBatch, runBatchInParts } from './batch.ts';
import type { BatchContext } from './batch.ts';
import { WRITES } from './methods.ts';

/** The way to a client whose call has several writes. */
export interface WriteParts {
  /** Is called once, before the writes begin. */
  expect(writes: readonly GroupWrite[]): void;
  /** Takes the outcomes of some writes, but never of the last. If it throws, the call fails. */
  send(part: WritesResponse): void;
}

/**
 * Begins the writes in their order, and returns the outcomes that `parts` has not got. Throws
 * IllegalArgumentException, with nothing written, for a malformed call. With `isDirect`, the client is
 * in this process, and a batch begins whole.
 */
export function callWrites(
  context: BatchContext,
  call: { readonly table: unknown; readonly method: unknown; readonly args: readonly unknown[] },
  parts: WriteParts,
  isDirect: boolean = false,
): Promise<WritesResponse> {
  const { method } = call;
  if (!WRITES.has(method))
    throw new IllegalArgumentException(`the method ${shown(method)} is unknown`);
  const reader = new OperationReader(call.args);
  if (method === 'batch') {
    const table = call.table as string;
    // This refuses a name that no table of a user can have.
    context.caller.table(table);
    return (isDirect ? runBatch : runBatchInParts)(context, table, reader);
  }
  const writes = reader.readGroup(call.table);
  parts.expect(writes);
  return runGroup(context, writes, reader, parts);
}

function runGroup(
  { caller }: BatchContext,
  writes: readonly GroupWrite[],
  { hidden }: OperationReader,
  parts: WriteParts,
): Promise<WritesResponse> {
  return new Promise((resolve, reject) => {
    let ended: WritesResponse = [[]];
    let left = writes.length;
    const take = (): WritesResponse => {
      const taken = ended;
      ended = [[]];
      if (hidden.length > 0) taken[0] = hidden.splice(0);
      return taken;
    };
    const sendPart = (): void => {
      if (left > 0) parts.send(take());
    };
    // The writes that one sync has made visible end within one run of the microtasks.
    const end = (index: number, outcome: SentOutcome): void => {
      const isFirst = ended.length === 1;
      ended.push(index, outcome);
      if (--left === 0) resolve(take());
      else if (isFirst) afterMicrotasks().then(sendPart).catch(reject);
    };
    if (left === 0) resolve(ended);
    for (let index = 0; index < writes.length; index++) {
      const { table, request } = writes[index]!;
      try {
        if (isError(request)) throw request;
        caller.write(table as string, request).then(
          (result) => end(index, toSentOutcome(result, request.conditions.length > 0)),
          (error: unknown) => end(index, toError(error)),
        );
      } catch (error) {
        end(index, toError(error));
      }
    }
  });
}
