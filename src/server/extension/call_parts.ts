/** Makes the RPC layer count each write of a call as a call of its own, in its limits and its metrics. */
import type { Logger } from '../../core/engine/index.ts';
import { StoreException, isError } from '../../io/index.ts';
import { PART, encodeInPieces } from '../../protocol/wire/extension/index.ts';
import type { WritesResponse } from '../../protocol/wire/extension/index.ts';
import type { RpcAnswer, RpcCall } from '../rpc/service.ts';
import type { WriteParts } from './writes.ts';

export class CallParts implements WriteParts {
  readonly #call: RpcCall;
  readonly #names: Partial<RpcAnswer>;
  readonly #logger: Logger;
  /** The unanswered writes, but for the one that the call itself stands for; null in a batch. */
  #further: number | null = null;

  constructor(call: RpcCall, names: Partial<RpcAnswer>, logger: Logger) {
    this.#call = call;
    this.#names = names;
    this.#logger = logger;
  }

  expect(count: number): void {
    this.#further = 0;
    if (count > 1) this.#add(count - 1);
  }

  send(part: WritesResponse): void {
    if (this.#further === null) return;
    const outcomes = this.#tally(part);
    const message = encodeInPieces([PART, part]);
    this.#call.responder!.answerPart(this.#call, { message, ...this.#names, outcomes });
    this.#add(-outcomes.count);
  }

  /** Ends the call, which has failed if `last` is null. Returns what its response stands for. */
  end(last: WritesResponse | null): Partial<RpcAnswer> {
    const further = this.#further;
    if (further === null) return {};
    if (further > 0) this.#add(-further);
    this.#further = null;
    return last === null ? {} : { outcomes: this.#tally(last) };
  }

  #add(count: number): void {
    this.#further! += count;
    this.#call.responder!.addCalls(count);
  }

  #tally(part: WritesResponse): NonNullable<RpcAnswer['outcomes']> {
    let failures = 0;
    for (let i = 2; i < part.length; i += 2) {
      const outcome = part[i];
      if (typeof outcome === 'bigint' || !isError(outcome)) continue;
      failures++;
      if (!(outcome instanceof StoreException))
        this.#logger.error({ err: outcome }, 'a call of connect() failed');
    }
    return { count: (part.length - 1) / 2, failures };
  }
}
