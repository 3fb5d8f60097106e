/**
 * Finds out from which transactions' work a call comes, across any number of awaits.
 *
 * This is state of the module, because work may call any connection of its process. The tracking
 * slows every promise of the process, so it is on only while a scope is open.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Timers } from './env.ts';

/** The ids of transactions, the outermost first. */
export type WorkScope = readonly string[];

export const NO_SCOPE: WorkScope = [];

const storage = new AsyncLocalStorage<WorkScope>();
let openCount = 0;

/** Returns the scope of the running code. It may name transactions that have ended. */
export const currentScope = (): WorkScope =>
  openCount === 0 ? NO_SCOPE : (storage.getStore() ?? NO_SCOPE);

/** Calls `work` synchronously in this scope, and settles as it does. */
export async function runInScope<T>(
  scope: WorkScope,
  timers: Pick<Timers, 'soon'>,
  work: () => T | Promise<T>,
): Promise<T> {
  if (openCount === 0 && scope.length === 0) return work();
  openCount++;
  try {
    return await storage.run(scope, work);
  } finally {
    // Retries come in series, and switching the tracking on costs more than one of them.
    if (--openCount === 0) timers.soon(stopIfIdle);
  }
}

function stopIfIdle(): void {
  if (openCount === 0) storage.disable();
}
