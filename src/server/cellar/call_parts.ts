/**
 * A client may send many writes in one call. This makes the RPC layer count each of them as a call
 * of its own, in its limits and its metrics.
 */
import type { Logger } from '../../core/engine/index.ts';
import { StoreException, isError } from '../../io/index.ts';
import { PART, encodeInPieces } from '../../protocol/cellar/index.ts';
import type { GroupWrite, WritesResponse } from '../../protocol/cellar/index.ts';
import type { LoggedRequest, RpcCall } from '../rpc/service.ts';
import type { WriteParts } from './writes.ts';

export class CallParts implements WriteParts {
  readonly #call: RpcCall;
  readonly #logger: Logger;
  /** Null in a batch, and once the call has ended. */
  #writes: readonly GroupWrite[] | null = null;
  /** The unanswered writes, but for the one that the call itself stands for. */
  #further = 0;

  constructor(call: RpcCall, logger: Logger) {
    this.#call = call;
    this.#logger = logger;
  }

  expect(writes: readonly GroupWrite[]): void {
    this.#writes = writes;
    if (writes.length > 1) this.#add(writes.length - 1);
  }

  send(part: WritesResponse): void {
    const requests = this.#requestsOf(part);
    if (requests === undefined) return;
    const message = encodeInPieces([PART, part]);
    this.#call.responder!.answerPart(this.#call, { message, requests });
    this.#add(-requests.length);
  }

  /** Ends the call, which has failed if `last` is null. Returns the writes that `last` ends. */
  end(last: WritesResponse | null): LoggedRequest[] | undefined {
    const requests = last === null ? undefined : this.#requestsOf(last);
    if (this.#further > 0) this.#add(-this.#further);
    this.#writes = null;
    return requests;
  }

  #add(count: number): void {
    this.#further += count;
    this.#call.responder!.addCalls(count);
  }

  #requestsOf(part: WritesResponse): LoggedRequest[] | undefined {
    if (this.#writes === null) return undefined;
    const requests: LoggedRequest[] = [];
    for (let i = 1; i < part.length; i += 2) {
      const { table, method } = this.#writes[part[i] as number]!;
      const outcome = part[i + 1];
      const hasFailed = typeof outcome !== 'bigint' && isError(outcome);
      if (hasFailed && !(outcome instanceof StoreException))
        this.#logger.error({ err: outcome }, 'a call of connect() failed');
      requests.push({
        operation: method,
        table: typeof table === 'string' ? table : undefined,
        hasFailed,
      });
    }
    return requests;
  }
}
