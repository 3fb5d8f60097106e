/** Runs a client's packed writes (`wire/extension/writes.ts`), and responds to each when it has ended. */
import type { BatchRequest, WriteRequest } from '../../base/front/index.ts';
import { IllegalArgumentException, shown } from '../../base/model/index.ts';
import type { CheckAndMutateResult } from '../../base/model/index.ts';
import { malformedPacked } from '../../base/mutation/index.ts';
import { afterMicrotasks, isError, toError } from '../../io/index.ts';
import {
  GROUP_WRITES_MAX,
  OperationReader,
  toSentOutcome,
} from '../../protocol/wire/extension/index.ts';
import type { SentOutcome, WritesResponse } from '../../protocol/wire/extension/index.ts';
import { runBatch, runBatchInParts } from './batch.ts';
import type { BatchContext } from './batch.ts';
import { WRITES } from './methods.ts';

/** The way to a client whose call has several writes. */
export interface WriteParts {
  /** Is called once, before the writes begin. */
  expect(count: number): void;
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
  const { caller } = context;
  const table = call.table as string;
  // This refuses a name that no table of a user can have.
  caller.table(table);
  if (!WRITES.has(method))
    throw new IllegalArgumentException(`the method ${shown(method)} is unknown`);
  const reader = new OperationReader(method, call.args);
  if (method === 'batch') return (isDirect ? runBatch : runBatchInParts)(context, table, reader);
  const writes = reader.read(GROUP_WRITES_MAX);
  if (reader.hasMore) throw malformedPacked(`a call has more than ${GROUP_WRITES_MAX}`);
  parts.expect(writes.length);
  return runGroup((write) => caller.write(table, method as string, write), writes, reader, parts);
}

function runGroup(
  run: (write: WriteRequest) => Promise<CheckAndMutateResult>,
  writes: readonly (BatchRequest | Error)[],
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
      const write = writes[index] as WriteRequest | Error;
      if (isError(write)) end(index, write);
      else {
        run(write).then(
          (result) => end(index, toSentOutcome(result, write.conditions.length > 0)),
          (error: unknown) => end(index, toError(error)),
        );
      }
    }
  });
}
