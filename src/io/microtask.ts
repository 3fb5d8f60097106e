import { nextTick } from './real/timers.ts';

/** As `queueMicrotask`, for a task that does not throw: Node's makes an AsyncResource and a bound function for each. */
export function inMicrotask(task: () => void): void {
  void Promise.resolve().then(task);
}

/** Returns `next` of the value: without a microtask, unless the value is a promise. */
export const andThen = <T, U>(
  value: T | Promise<T>,
  next: (value: T) => U | Promise<U>,
): U | Promise<U> => (value instanceof Promise ? value.then(next) : next(value));

/** Like the queue of ticks, this belongs to the process. All who wait share one tick. */
let tick: Promise<void> | null = null;
let unfinished = 0;
const finish = (): void => void unfinished--;

/** Called from a microtask, it resolves when no other is left, still before any timer or I/O. */
export function afterMicrotasks(): Promise<void> {
  if (tick !== null) return tick;
  tick = new Promise<void>((resolve) =>
    nextTick(() => {
      tick = null;
      resolve();
    }),
  );
  unfinished++;
  void tick.then(finish);
  return tick;
}

/** Returns whether a caller of `afterMicrotasks` is still to run. Simulated time waits for it. */
export const hasTicks = (): boolean => unfinished > 0;
