/** Runs a `getMany` in parts at one read point. Between them it yields, and waits for memory. */
import {
  BYTES_AT_ONCE,
  GETS_AT_FIRST,
  GETS_AT_ONCE_MAX,
  toRead,
  toRows,
} from '../../base/calls/index.ts';
import type { ReadMeter } from '../../base/calls/index.ts';
import type { Caller } from '../../core/engine/index.ts';
import { yieldToLoop } from '../../io/index.ts';
import type { Timers } from '../../io/index.ts';
import { DoNotRetryIOException } from '../../base/model/index.ts';
import type { Bytes, ReadOptions, Result } from '../../base/model/index.ts';
import { rowBytesOf } from '../memory/index.ts';

/** Bytes of the rows that a `getMany` of more than `GETS_AT_ONCE_MAX` rows returns. */
export const GET_MANY_BYTES_MAX: number = 1024 * 1024 * 1024;

interface GetManyContext {
  readonly caller: Caller;
  readonly timers: Timers;
  readonly memory: ReadMeter;
}

/** Returns whether a `getMany` of these rows is long enough to be stopped by its caller. */
export const hasManyGets = (rows: unknown): boolean =>
  Array.isArray(rows) && rows.length > GETS_AT_ONCE_MAX;

/** Returns whether a `getMany` with these arguments runs in parts. */
export function runsInParts([rows, options]: readonly unknown[]): boolean {
  // Such a read has no read point, so its later parts would see later writes.
  if ((options as ReadOptions | undefined)?.isolation === 'READ_UNCOMMITTED')
    return hasManyGets(rows);
  return Array.isArray(rows) && rows.length > GETS_AT_FIRST;
}

/** Returns and throws as `Table#getMany` does. Throws DoNotRetryIOException for too many bytes. */
export async function getMany(
  { caller, timers, memory }: GetManyContext,
  name: string,
  args: readonly unknown[],
  signal: AbortSignal,
): Promise<(Result | null)[]> {
  const [rows, options] = args as [Bytes[], ReadOptions | undefined];
  const results: (Result | null)[] = [];
  const next = { count: GETS_AT_FIRST };
  let bytes = 0;
  for await (const part of caller.getParts(name, partsOf(rows, next, signal), toRead(options))) {
    const partBytes = rowBytesOf(part);
    memory.add(partBytes);
    bytes += partBytes;
    if (bytes > GET_MANY_BYTES_MAX && hasManyGets(rows)) {
      throw new DoNotRetryIOException(
        `getMany of table ${name} returns more than ${GET_MANY_BYTES_MAX} bytes: ask for fewer rows, or scan`,
        { table: name },
      );
    }
    if (results.push(...part) === rows.length) break;
    const countInSlice = results.length % GETS_AT_ONCE_MAX;
    next.count = Math.min(
      Math.ceil((part.length * BYTES_AT_ONCE) / partBytes),
      GETS_AT_ONCE_MAX - countInSlice,
    );
    await memory.whenFits();
    if (countInSlice === 0 || bytes > BYTES_AT_ONCE) await yieldToLoop(timers);
  }
  return results;
}

/** Yields the rows in parts. The caller may change `next.count` between them. */
function* partsOf(
  rows: readonly Bytes[],
  next: { count: number },
  signal: AbortSignal,
): Generator<Uint8Array[]> {
  for (let at = 0; at < rows.length;) {
    signal.throwIfAborted();
    yield toRows(rows.slice(at, (at += next.count)));
  }
}
