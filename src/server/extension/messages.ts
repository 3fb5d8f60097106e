/** Decodes the requests of `connect()` and encodes its responses, long ones over several turns. */
import { nextTurn } from '../../io/index.ts';
import type { Timers } from '../../io/index.ts';
import { ValueReader, encodeListInSteps, encodeValues } from '../../wire/extension/index.ts';
import type { RpcCall, RpcPeer } from '../rpc/service.ts';
import { ACTIONS_PER_TURN } from '../rpc/turns.ts';

/** Values that are decoded in one turn: about 10 ms. A small put has seven. */
export const VALUES_PER_TURN = 32_768;
/** Waiting requests up to this size share a turn, so that a pipelining client catches up. */
const SHORT_REQUEST_BYTES = 1024;

export class RequestDecoder {
  readonly #timers: Timers;
  /** For a client with a request that is still being decoded: settles after its last request. */
  readonly #backlogs = new WeakMap<RpcPeer, Promise<unknown>>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /**
   * Returns the values of a request, synchronously unless it or an earlier one of the client is
   * long. A client's requests complete in their order. Throws MalformedMessageException.
   */
  decode({ param, peer }: RpcCall): unknown[] | Promise<unknown[]> {
    // The arguments may outlive the call, and the socket reuses its buffer.
    const reader = new ValueReader(Buffer.from(param), ({ message }) => new Error(message));
    const backlog = this.#backlogs.get(peer);
    const values = backlog === undefined ? reader.read(VALUES_PER_TURN) : null;
    if (values !== null) return values;
    const decoded = this.#finish(reader, backlog, param.length > SHORT_REQUEST_BYTES);
    const release = (): void => {
      if (this.#backlogs.get(peer) === ended) this.#backlogs.delete(peer);
    };
    const ended = decoded.then(release, release);
    this.#backlogs.set(peer, ended);
    return decoded;
  }

  async #finish(
    reader: ValueReader,
    backlog: Promise<unknown> | undefined,
    needsTurn: boolean,
  ): Promise<unknown[]> {
    await backlog;
    if (needsTurn) await nextTurn(this.#timers);
    for (; ; await nextTurn(this.#timers)) {
      const values = reader.read(VALUES_PER_TURN);
      if (values !== null) return values;
    }
  }
}

/** Returns the response to a call that has returned `result`. Throws as `encodeValues` does. */
export function encodeResult(result: unknown, timers: Timers): Uint8Array | Promise<Uint8Array> {
  const isLong = Array.isArray(result) && result.length > ACTIONS_PER_TURN;
  return isLong ? encodeList(result, timers) : encodeValues([true, result]);
}

async function encodeList(list: readonly unknown[], timers: Timers): Promise<Uint8Array> {
  const steps = encodeListInSteps([true], list, ACTIONS_PER_TURN);
  for (;;) {
    await nextTurn(timers);
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
