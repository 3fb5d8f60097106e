/** The change feed of a Cellar server or a shared folder, read by long polls. */
import type { Change, ChangesOptions } from '../../model/change.ts';
import { codeOf } from '../rpc/session.ts';
import type { Invoker } from './invoker.ts';

const SESSION = ['session'] as const;
const WAIT_MS = 1000;
/** A folder's holder waits for the polls before it closes, and nobody is served meanwhile. */
const FOLDER_WAIT_MS = 200;

/** Returns the changes. The feed of a shared folder goes on when its holder changes. */
export async function* changesRemotely(
  invoker: Invoker,
  { signal, ...options }: ChangesOptions,
): AsyncGenerator<Change, void, void> {
  const position = new FeedPosition(options.from);
  for (;;) {
    try {
      for await (const change of poll(invoker, { ...options, ...position.rest }, signal)) {
        if (position.accept(change)) yield change;
      }
      return;
    } catch (error) {
      if (signal?.aborted === true) return;
      if (invoker.folder === null || codeOf(error) !== 'ConnectionException') throw error;
    }
  }
}

async function* poll(
  base: Invoker,
  options: ChangesOptions,
  signal: AbortSignal | undefined,
): AsyncGenerator<Change, void, void> {
  const { limits, folder } = base;
  const signals = [signal, limits.signal].filter((one) => one !== undefined);
  const invoker = base.withLimits({ ...limits, signal: AbortSignal.any(signals) });
  const id = await base.read<string>(SESSION, 'feedOpen', options);
  try {
    // The server responds within the wait even if nothing has changed.
    const waitMs = Math.min(limits.timeoutMs / 2, folder === null ? WAIT_MS : FOLDER_WAIT_MS);
    for (;;) {
      const changes = await invoker.read<Change[] | null>(SESSION, 'feedNext', id, waitMs);
      if (changes === null) return;
      // An older server's gaps name no tables.
      yield* changes.map((one) =>
        one.kind === 'gap' ? { ...one, tables: one.tables ?? null } : one,
      );
    }
  } finally {
    await invoker.release(id);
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
