/** Decodes the requests of `connect()` and encodes its responses, long ones in several slices. */
import { yieldToLoop } from '../../io/index.ts';
import type { Timers } from '../../io/index.ts';
import { ValueReader, encodeInPieces, encodeListInSteps } from '../../protocol/cellar/index.ts';
import { ACTIONS_PER_SLICE } from '../rpc/slices.ts';

/** Values that are decoded in one slice: about 10 ms. A small put has seven. */
export const VALUES_PER_SLICE = 32_768;
/** Waiting requests up to this size do not yield, so that a pipelining client catches up. */
const SHORT_REQUEST_BYTES = 1024;

/**
 * Returns a function that returns the values of a request: synchronously, unless the request is long.
 * That function throws MalformedMessageException.
 */
export function requestDecoder(
  param: Uint8Array,
  timers: Timers,
): (hasWaited: boolean) => unknown[] | Promise<unknown[]> {
  // The arguments may outlive the call, and the socket reuses its buffer.
  const reader = new ValueReader(Buffer.from(param), ({ message }) => new Error(message));
  const isShort = param.length <= SHORT_REQUEST_BYTES;
  const read = (mustYield: boolean): unknown[] | Promise<unknown[]> =>
    (mustYield ? null : reader.read(VALUES_PER_SLICE)) ??
    yieldToLoop(timers).then(() => read(false));
  return (hasWaited) => read(hasWaited && !isShort);
}

/** Returns the response to a call that has returned `result`. Throws as `encodeValues` does. */
export function encodeResult(
  result: unknown,
  timers: Timers,
): Uint8Array[] | Promise<Uint8Array[]> {
  const isLong = Array.isArray(result) && result.length > ACTIONS_PER_SLICE;
  return isLong ? encodeList(result, timers) : encodeInPieces([true, result]);
}

async function encodeList(list: readonly unknown[], timers: Timers): Promise<Uint8Array[]> {
  const steps = encodeListInSteps([true], list, ACTIONS_PER_SLICE);
  for (;;) {
    await yieldToLoop(timers);
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
