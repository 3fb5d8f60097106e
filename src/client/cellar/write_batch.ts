/** Sends a batch to a Cellar server, as one call. */
import { mapKeyOf } from '../../base/cell/index.ts';
import { failed } from '../../base/calls/index.ts';
import type { BatchRequest } from '../../base/calls/index.ts';
import type { OperationOutcome } from '../../base/model/index.ts';
import { isError } from '../../io/index.ts';
import type { SentOutcome, WritesResponse } from '../../protocol/cellar/index.ts';
import type { Invoker } from './invoker.ts';
import type { IsAnyCommitted } from './open_conditions.ts';
import { packInto } from './sent_write.ts';
import type { SentWrite } from './sent_write.ts';

/** Returns the outcomes, after it has called the `onHidden` of the puts. Closes the operations. */
export async function sendOperations(
  invoker: Invoker,
  table: string,
  all: readonly SentWrite[],
): Promise<OperationOutcome[]> {
  const list = all.map(({ request }) => request);
  const args: unknown[] = [];
  let sent = all;
  let listeners = packInto(args, table, sent, invoker.session);
  const revise = async (isAnyCommitted: IsAnyCommitted): Promise<void> => {
    const kept: SentWrite[] = [];
    for (const one of sent) {
      const isKept = one.revise(isAnyCommitted);
      if (isKept === true || (await isKept)) kept.push(one);
    }
    listeners = packInto(args, table, (sent = kept), invoker.session);
  };
  let response: WritesResponse;
  try {
    response = await invoker.invoke({
      target: ['writes', table],
      method: 'batch',
      args,
      isRepeatable: invoker.repeatsWrites && !writesAfterReading(list) && 'write',
      written: { table, list },
      revise,
    });
  } finally {
    for (const one of all) one.close(invoker);
  }
  for (const [index, put] of response[0]) listeners[index]!(put);
  const outcomes: OperationOutcome[] = [];
  let next = 0;
  for (const one of all) {
    if (one === sent[next]) outcomes.push(toOutcome(response[++next] as SentOutcome));
    else outcomes.push(failed(await one.explainRefusal(invoker)));
  }
  return outcomes;
}

function toOutcome(sent: SentOutcome): OperationOutcome {
  if (typeof sent === 'bigint') return { ok: true, tso: sent, result: null };
  if (isError(sent)) return failed(sent);
  const [tso, result, processed] = sent;
  return processed === undefined ? { ok: true, tso, result } : { ok: true, processed, tso, result };
}

/** In a repeat of such a batch, a get or a condition would see the write that follows it. */
function writesAfterReading(requests: readonly BatchRequest[]): boolean {
  const read = new Set<string>();
  for (const { kind, row } of requests) {
    if (kind !== 'get' && read.size > 0 && read.has(mapKeyOf(row))) return true;
    if (kind === 'get' || kind === 'checkAndMutate') read.add(mapKeyOf(row));
  }
  return false;
}
