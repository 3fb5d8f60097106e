import type { Timers } from './env.ts';

/**
 * Settles as `work` does, or with `otherwise` after `ms`. Unlike a race with `sleep`, it leaves no
 * timer that keeps the process alive afterwards.
 */
export function within<T, U>(
  timers: Pick<Timers, 'after'>,
  ms: number,
  work: Promise<T>,
  otherwise: U,
): Promise<T | U> {
  return new Promise((resolve, reject) => {
    const timer = timers.after(ms, () => resolve(otherwise), true);
    work.finally(() => timer.cancel()).then(resolve, reject);
  });
}
