/** Concurrent callers that repeat an operation, as fast as they can or at a fixed rate. */
import type { Clock } from '../../io/index.ts';

export interface Pace {
  readonly callers: number;
  readonly ms: number;
  /** Operations fall due at `rate` a second, however long earlier ones take. */
  readonly offered?: { readonly rate: number; waitUntil(dueMs: number): Promise<void> } | undefined;
  readonly isStopped?: () => boolean;
  /** `count` is what the operation returned, or else 1. */
  readonly onDone?: (dueMs: number, doneMs: number, count: number) => void;
}

/** Returns the count of all operations. Throws the first error, once all callers have stopped. */
export async function repeat(
  clock: Pick<Clock, 'monotonicMs'>,
  { callers, ms, offered, isStopped, onDone }: Pace,
  operation: () => Promise<number | void>,
): Promise<number> {
  const startMs = clock.monotonicMs();
  // Operations that fell due during a stall are made up for, but an overload must end too.
  const lastMs = startMs + (offered === undefined ? ms : 2 * ms);
  const errors: unknown[] = [];
  let [begun, total] = [0, 0];
  const call = async (): Promise<void> => {
    let nowMs = clock.monotonicMs();
    do {
      const dueMs = offered === undefined ? nowMs : startMs + (1000 * begun++) / offered.rate;
      if (offered !== undefined && dueMs >= startMs + ms) return;
      if (dueMs > nowMs) await offered!.waitUntil(dueMs);
      if (errors.length > 0 || isStopped?.() === true) return;
      const count = (await operation()) ?? 1;
      total += count;
      nowMs = clock.monotonicMs();
      onDone?.(dueMs, nowMs, count);
    } while (nowMs < lastMs);
  };
  const caller = (): Promise<unknown> => call().catch((error: unknown) => errors.push(error));
  await Promise.all(Array.from({ length: callers }, caller));
  if (errors.length > 0) throw errors[0];
  return total;
}
