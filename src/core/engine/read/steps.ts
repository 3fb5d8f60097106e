/**
 * Operations as generators, which run synchronously and yield a promise only when they have to
 * wait. An operation that never waits allocates no promise.
 */

/** Yields whenever it must wait, e.g. for a block. */
export type Steps<T> = Generator<Promise<void>, T, void>;

/**
 * Runs the generator to its end. If a yielded promise rejects, the error is thrown into the
 * generator, so that it releases its resources. For a generator that has already started, `wait` is
 * the promise that it last yielded.
 */
export async function drive<T>(steps: Steps<T>, wait: Promise<void> | null = null): Promise<T> {
  let step: IteratorResult<Promise<void>, T> = wait === null
    ? steps.next()
    : { done: false, value: wait };
  while (step.done !== true) {
    try {
      await step.value;
    } catch (error) {
      step = steps.throw(error);
      continue;
    }
    step = steps.next();
  }
  return step.value;
}
