/** Lets a consumer close an async generator while the generator waits. */

/** One listener serves all generators of a signal, because Node warns of more than ten. */
const stopsBySignal = new WeakMap<AbortSignal, Set<AbortController>>();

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
    if (signal?.aborted === true) stop.abort(signal.reason);
    const stops = signal ? stopsOf(signal).add(stop) : null;
    try {
      yield* start(stop.signal);
    } finally {
      stops?.delete(stop);
    }
  }
  const generator = run();
  for (const name of ['return', 'throw'] as const) {
    const end = generator[name].bind(generator);
    generator[name] = (value: void): Promise<IteratorResult<T, void>> => {
      stop.abort();
      return end(value);
    };
  }
  return generator;
}

function stopsOf(signal: AbortSignal): Set<AbortController> {
  const known = stopsBySignal.get(signal);
  if (known !== undefined) return known;
  const stops = new Set<AbortController>();
  stopsBySignal.set(signal, stops);
  signal.addEventListener('abort', () => stops.forEach((stop) => stop.abort(signal.reason)));
  return stops;
}
