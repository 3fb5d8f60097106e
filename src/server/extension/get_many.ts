/** Runs a `getMany` in parts at one read point. Between them it yields, and waits for memory. */
import type { Caller } from '../../core/engine/index.ts';
import { toRead, toRows } from '../../base/front/index.ts';
import { nextTurn } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import { DoNotRetryIOException } from '../../base/model/index.ts';
import type { Bytes, ReadOptions, Result } from '../../base/model/index.ts';
import { ReadMemory, rowBytesOf } from '../../protocol/budget/index.ts';
import type { Claim, RequestMemory } from '../../protocol/budget/index.ts';

/** Bytes of the rows that a `getMany` of more than `GETS_PER_PART` rows returns. */
export const GET_MANY_BYTES_MAX: number = 1024 * 1024 * 1024;
export const GETS_PER_PART = 256;
/** The first part is short, because the size of a row is known only when it has been read. */
const GETS_OF_FIRST_PART = 8;
/** The size of a later part, if its rows are like those of the part before it. */
const PART_BYTES = 8 * 1024 * 1024;

interface GetManyContext {
  readonly caller: Caller;
  readonly env: Pick<Env, 'clock' | 'timers'>;
  /** Counts the rows. The caller releases it when they are sent. */
  readonly claim: Claim;
  /** That of `RpcCall`. */
  readonly deadlineMs: number;
}

/** Returns the line in which the calls of one listener wait. */
export const createGetManyMemory = (memory: RequestMemory, { timers }: Env): ReadMemory =>
  new ReadMemory(memory.pool('rpcCalls'), timers, { share: 1 / 4, smallBytes: PART_BYTES });

/** Returns whether a `getMany` of these rows is long enough to be stopped by its caller. */
export const hasManyGets = (rows: unknown): boolean =>
  Array.isArray(rows) && rows.length > GETS_PER_PART;

/** Returns whether a `getMany` with these arguments runs in parts. */
export function runsInParts([rows, options]: readonly unknown[]): boolean {
  // Such a read has no read point, so its later parts would see later writes.
  if ((options as ReadOptions | undefined)?.isolation === 'READ_UNCOMMITTED')
    return hasManyGets(rows);
  return Array.isArray(rows) && rows.length > GETS_OF_FIRST_PART;
}

/** Returns and throws as `Table#getMany` does. Throws DoNotRetryIOException for too many bytes. */
export async function getMany(
  { caller, env: { clock, timers }, claim, deadlineMs }: GetManyContext,
  name: string,
  args: readonly unknown[],
  signal: AbortSignal,
): Promise<(Result | null)[]> {
  const [rows, options] = args as [Bytes[], ReadOptions | undefined];
  const results: (Result | null)[] = [];
  const next = { count: GETS_OF_FIRST_PART };
  // The call goes on without memory rather than time out.
  let waitsUntilMs = (clock.monotonicMs() + deadlineMs) / 2;
  let bytes = 0;
  for await (const part of caller.getParts(name, partsOf(rows, next, signal), toRead(options))) {
    const partBytes = rowBytesOf(part);
    claim.set((bytes += partBytes));
    if (bytes > GET_MANY_BYTES_MAX && hasManyGets(rows)) {
      throw new DoNotRetryIOException(
        `getMany of table ${name} returns more than ${GET_MANY_BYTES_MAX} bytes: ask for fewer rows, or scan`,
      );
    }
    if (results.push(...part) === rows.length) break;
    const countInTurn = results.length % GETS_PER_PART;
    next.count = Math.min(
      Math.ceil((part.length * PART_BYTES) / partBytes),
      GETS_PER_PART - countInTurn,
    );
    const leftMs = waitsUntilMs - clock.monotonicMs();
    const fits = leftMs <= 0 || claim.reserve(bytes, leftMs);
    if (fits !== true && !(await fits)) waitsUntilMs = 0;
    if (countInTurn === 0 || bytes > PART_BYTES) await nextTurn(timers);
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
