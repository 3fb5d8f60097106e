/** Lets a consumer close an async generator while the generator waits. */
import { shortLived } from './collection.ts';

/** One listener serves all users of a signal, because Node warns of more than ten. */
const stopsBySignal = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Returns the generator that `start` makes. Its signal is aborted with `signal`, and by `return`
 * and `throw`, which the language would queue after a pending `next`.
 */
export function interruptible<T>(
  signal: AbortSignal | undefined,
  start: (stopped: AbortSignal) => AsyncGenerator<T, void, void>,
): AsyncGenerator<T, void, void> {
  const stop = new AbortController();
  async function* run(): AsyncGenerator<T, void, void> {
    const forget = signal ? onAbort(signal, () => stop.abort(signal.reason)) : null;
    try {
      yield* start(stop.signal);
    } finally {
      forget?.();
    }
  }
  const generator = run();
  for (const name of ['return', 'throw'] as const) {
    const end = generator[name].bind(generator);
    generator[name] = shortLived((value: void): Promise<IteratorResult<T, void>> => {
      stop.abort();
      return end(value);
    });
  }
  return generator;
}

/** Calls `stop` at the abort, or now if that has happened. Returns the function that cancels this. */
export function onAbort(signal: AbortSignal, stop: () => void): () => void {
  const stops = stopsOf(signal);
  if (signal.aborted) stop();
  else stops.add(stop);
  return () => void stops.delete(stop);
}

function stopsOf(signal: AbortSignal): Set<() => void> {
  const known = stopsBySignal.get(signal);
  if (known !== undefined) return known;
  const stops = new Set<() => void>();
  stopsBySignal.set(signal, stops);
  signal.addEventListener('abort', () => stops.forEach((stop) => stop()));
  return stops;
}
