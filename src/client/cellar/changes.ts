/** The change feed of a Cellar server or a shared folder, read by long polls. */
import { toChanges } from '../../base/calls/index.ts';
import type { TouchedRows, WatchedRows } from '../../records/index.ts';
import { interruptible, untilAborted } from '../../io/index.ts';
import type { Change, ChangesOptions } from '../../base/model/change.ts';
import type { ReadyFeeds } from '../../protocol/cellar/index.ts';
import { codeOf } from '../rpc/session.ts';
import type { Invoker } from './invoker.ts';

const SESSION = ['session'] as const;
const WAIT_MS = 1000;
/** A folder's holder waits for the polls before it closes, and nobody is served meanwhile. */
const FOLDER_WAIT_MS = 200;
/** Bounds the size of a request. */
const REMINDERS_MAX = 1000;

/** Returns the changes. The feed of a shared folder goes on when its holder changes. */
export function changesRemotely(
  invoker: Invoker,
  given: ChangesOptions,
): AsyncGenerator<Change, void, void> {
  const { signal, ...options } = toChanges(given);
  return interruptible(signal, (stopped) => read(invoker, options, stopped));
}

async function* read(
  invoker: Invoker,
  options: ChangesOptions,
  signal: AbortSignal,
): AsyncGenerator<Change, void, void> {
  const position = new FeedPosition(options.from);
  for (;;) {
    try {
      const id = await invoker.read<string>(SESSION, 'feedOpen', { ...options, ...position.rest });
      for await (const change of poll<Change>(invoker, id, options.follow === true, signal))
        if (position.accept(change)) yield change;
      return;
    } catch (error) {
      if (signal.aborted) return;
      if (invoker.folder === null || codeOf(error) !== 'ConnectionException') throw error;
    }
  }
}

/**
 * Implements `WatchSource#touchedRows`. The feed ends with its socket, also in a shared folder: the
 * watch may have read writes that were not durable, and that the next holder lacks.
 * Reminders go with the next request for a page.
 */
export function touchedRowsRemotely(
  invoker: Invoker,
  rows: WatchedRows,
  signal: AbortSignal,
): TouchedRows {
  invoker.session.checkOpen();
  const reminders: unknown[] = [];
  let id = '';
  const remind = (key: Uint8Array, lastMs: number): void => {
    // The key is a view of a page of results.
    if (reminders.push([Buffer.from(key), lastMs]) === 1) invoker.feedWaits.wake(id);
  };
  const keys = interruptible(signal, async function* (stopped) {
    id = await openWatch(invoker, rows, stopped);
    try {
      yield* poll<Uint8Array[]>(invoker, id, true, stopped, reminders);
    } catch (error) {
      if (codeOf(error) !== 'ConnectionException') throw error;
    }
  });
  return Object.assign(keys, { remind });
}

async function openWatch(base: Invoker, rows: WatchedRows, signal: AbortSignal): Promise<string> {
  const opened = base.read<string>(SESSION, 'watchOpen', rows);
  try {
    return await untilAborted(signal, () => opened);
  } catch (error) {
    // After an abort, the server may still open the feed.
    opened.then((id) => base.release(id)).catch(() => undefined);
    throw error;
  }
}

/** Yields the items of an open feed, and releases it. */
async function* poll<T>(
  base: Invoker,
  id: string,
  follows: boolean,
  signal: AbortSignal,
  reminders: unknown[] = [],
): AsyncGenerator<T, void, void> {
  const { limits, folder, feedWaits } = base;
  const invoker = base.withSignal(signal);
  const stopped = invoker.limits.signal!;
  const wake = (): void => feedWaits.wake(id);
  stopped.addEventListener('abort', wake);
  try {
    // The server responds within the wait even if nothing has changed.
    const waitMs = Math.min(limits.timeoutMs / 2, folder === null ? WAIT_MS : FOLDER_WAIT_MS);
    for (;;) {
      if (follows && reminders.length === 0) await feedWaits.wait(id, () => pollAll(base, waitMs));
      if (follows) feedWaits.expect(id);
      const args = follows ? [id, 0, true, reminders.splice(0, REMINDERS_MAX)] : [id, waitMs];
      const changes = await invoker.read<T[] | null>(SESSION, 'feedNext', ...args);
      if (changes === null) return;
      yield* changes;
    }
  } finally {
    stopped.removeEventListener('abort', wake);
    wake();
    await invoker.release(id);
  }
}

/** Waits for any feed of the connection. Closing the connection aborts the call. */
async function pollAll(base: Invoker, waitMs: number): Promise<ReadyFeeds> {
  const stop = new AbortController();
  const abort = (): void => stop.abort();
  base.session.sleepers.add(abort);
  try {
    const invoker = base.withLimits({ ...base.limits, signal: stop.signal });
    return await invoker.read<ReadyFeeds>(SESSION, 'feedWait', waitMs);
  } finally {
    base.session.sleepers.delete(abort);
  }
}

/** Where a new feed continues an old one, with no change missing or repeated. */
class FeedPosition {
  #from: bigint | undefined;
  /** Of the commit at `#from`, the last piece that the caller has; -1 for none. */
  #seq = -1;

  constructor(from: bigint | undefined) {
    this.#from = from;
  }

  get rest(): Pick<ChangesOptions, 'from'> {
    return this.#from === undefined ? {} : { from: this.#from };
  }

  /** Records that the caller gets this change. Returns false if it has it already. */
  accept(change: Change): boolean {
    if (change.kind === 'gap') this.#advance(change.last + 1n);
    else this.#advance(change.tso);
    if (change.kind !== 'commit') return true;
    if (change.tso === this.#from && change.seq <= this.#seq) return false;
    this.#seq = change.seq;
    if (change.isLast) this.#advance(change.tso + 1n);
    return true;
  }

  #advance(from: bigint): void {
    if (this.#from !== undefined && from <= this.#from) return;
    this.#from = from;
    this.#seq = -1;
  }
}
