/**
 * Level's `clear`. It selects its keys from a snapshot and deletes them in several commits, while
 * other writes go on. It leaves out the keys that are put after its call, so that those writes stay.
 */
import { AbstractSublevel } from 'abstract-level';
import type { Mutation, ScanOptions, StoreConnection, Table } from '../index.ts';
import { nameOf, toRow } from './entries.ts';
import { wrapMethod } from './methods.ts';
import { durabilityOf } from './writer.ts';
import type { SyncOption, Write } from './writer.ts';

/** Returns null if a row was not put after one `clear` was called, or whether such a put succeeded. */
export type LaterPuts = (row: Uint8Array) => Promise<boolean> | null;

/** A call's position among the clears. It keeps that position while it waits for an open. */
interface Position {
  /** The number of the last clear that was called before it. Clears count from 1. */
  readonly follows: number;
  /** Null unless the call is a `clear`. */
  readonly own: LaterPuts | null;
}

/** The puts of one row. */
interface RowPuts {
  /** The last clear that any of them follows. */
  readonly follows: number;
  /** The last clear that a successful one follows, or 0. */
  readonly outlasts: Promise<number>;
}

/**
 * The unfinished clears of a database and its sublevels. Each of those defers its calls in a queue
 * of its own until it has opened, so calls do not always arrive in the order in which they were made.
 */
class Clears {
  #called = 0;
  /** The numbers of the unfinished clears, oldest first. */
  readonly #unfinished = new Set<number>();
  /** In the order of their last put. All clears share it, so a put's cost does not grow with them. */
  readonly #puts = new Map<string, RowPuts>();
  /** The position of the call that is on the stack, if it is a `clear` or was deferred. */
  #position: Position | null = null;

  /** Runs a `clear`, or continues the one that is on the stack, and settles as `work` does. */
  async run<T>(work: (later: LaterPuts) => Promise<T>): Promise<T> {
    if (this.#position?.own) return work(this.#position.own);
    const { follows } = this.#here();
    const number = ++this.#called;
    const own = this.#putsAfter(number);
    this.#unfinished.add(number);
    try {
      return await this.#runAt({ follows, own }, () => work(own));
    } finally {
      this.#finish(number);
    }
  }

  /** Returns a function that runs a deferred call at the position that it has now. */
  keepPosition<T>(call: () => T): () => T {
    const position = this.#here();
    return () => this.#runAt(position, call);
  }

  /** Reports writes that have just begun to the clears that were called before them. */
  notify(writes: readonly Write[], written: Promise<void>): void {
    if (this.#unfinished.size === 0) return;
    const { follows } = this.#here();
    const outlasts = written.then(
      () => follows,
      () => 0,
    );
    const puts = { follows, outlasts };
    for (const { type, key } of writes) {
      if (type !== 'put') continue;
      const name = nameOf(toRow(key));
      const earlier = this.#puts.get(name);
      this.#puts.delete(name);
      this.#puts.set(name, earlier === undefined ? puts : combine(earlier, puts));
    }
  }

  #putsAfter(number: number): LaterPuts {
    const failed = new Map<string, RowPuts>();
    return (row) => {
      if (this.#puts.size === 0) return null;
      const name = nameOf(row);
      const puts = this.#puts.get(name);
      if (puts === undefined || puts.follows < number || failed.get(name) === puts) return null;
      return puts.outlasts.then((last) => {
        if (last < number) failed.set(name, puts);
        return last >= number;
      });
    };
  }

  /** Ends a clear, and forgets the puts that came before every unfinished one. */
  #finish(number: number): void {
    this.#unfinished.delete(number);
    const [oldest = Infinity] = this.#unfinished;
    if (oldest < number) return;
    for (const [name, { follows }] of this.#puts) {
      if (follows >= oldest) break;
      this.#puts.delete(name);
    }
  }

  #here(): Position {
    return this.#position ?? { follows: this.#called, own: null };
  }

  #runAt<T>(position: Position, call: () => T): T {
    const outer = this.#position;
    this.#position = position;
    try {
      return call();
    } finally {
      this.#position = outer;
    }
  }
}

const combine = (one: RowPuts, other: RowPuts): RowPuts => ({
  follows: Math.max(one.follows, other.follows),
  outlasts: Promise.all([one.outlasts, other.outlasts]).then((both) => Math.max(...both)),
});

/** Kept outside the databases, whose sublevels cannot reach a private field. */
const clearsByDatabase = new WeakMap<object, Clears>();

/** Returns the clears of a database, or of a sublevel's database. */
export function clearsOf(level: object): Clears {
  const db = level instanceof AbstractSublevel ? (level.db as object) : level;
  return clearsByDatabase.getOrInsertComputed(db, () => new Clears());
}

/** Makes the class of a database or sublevel report its clears and its deferred calls. */
export function trackClears(prototype: object): void {
  wrapMethod<object>(
    prototype,
    'clear',
    (clear) =>
      function (...args) {
        return clearsOf(this).run(() => clear.apply(this, args) as Promise<void>);
      },
  );
  wrapMethod<object>(
    prototype,
    'deferAsync',
    (defer) =>
      function (call, options) {
        if (typeof call !== 'function') return defer.call(this, call, options);
        return defer.call(this, clearsOf(this).keepPosition(call as () => unknown), options);
      },
  );
}

/** Deletes the rows of a scan, except those in `later`. Throws as `Table#deleteRange` does. */
export async function clearRows(
  { engine }: StoreConnection,
  table: Table,
  scan: ScanOptions,
  options: SyncOption,
  later: LaterPuts,
): Promise<void> {
  const commit = (page: readonly Mutation[]): Promise<void> => deleteUnless(table, page, later);
  await engine.deleteScanned(table, scan, durabilityOf(options), 'clear', commit);
}

/**
 * Commits the deletes of the rows that have no later put. The commit is called synchronously after
 * that check, so every put that the check has missed is ordered after it.
 */
async function deleteUnless(
  table: Table,
  page: readonly Mutation[],
  later: LaterPuts,
): Promise<void> {
  const deletes = page.map((mutation) => {
    return { mutation, put: later((mutation as { delete: Uint8Array }).delete) };
  });
  const free = deletes.filter(({ put }) => put === null);
  if (free.length > 0) await table.mutateRows(free.map(({ mutation }) => mutation));
  // A put that has failed must not save the old value.
  const again: Mutation[] = [];
  for (const { mutation, put } of deletes) {
    if (put !== null && !(await put)) again.push(mutation);
  }
  if (again.length > 0) await deleteUnless(table, again, later);
}
