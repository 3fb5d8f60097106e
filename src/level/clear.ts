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

/** The keys that were put after one `clear` was called, each with whether any of its puts succeeded. */
export type LaterPuts = Map<string, Promise<boolean>>;

/** A call's position among the clears. It keeps that position while it waits for an open. */
interface Position {
  readonly follows: readonly LaterPuts[];
  /** Null unless the call is a `clear`. */
  readonly own: LaterPuts | null;
}

/**
 * The unfinished clears of a database and its sublevels. Each of those defers its calls in a queue
 * of its own until it has opened, so calls do not always arrive in the order in which they were made.
 */
class Clears {
  readonly #unfinished = new Set<LaterPuts>();
  /** The position of the call that is on the stack, if it is a `clear` or was deferred. */
  #position: Position | null = null;

  /** Runs a `clear`, or continues the one that is on the stack, and settles as `work` does. */
  async run<T>(work: (later: LaterPuts) => Promise<T>): Promise<T> {
    if (this.#position?.own) return work(this.#position.own);
    const own: LaterPuts = new Map();
    const position = { follows: this.#here().follows, own };
    this.#unfinished.add(own);
    try {
      return await this.#runAt(position, () => work(own));
    } finally {
      this.#unfinished.delete(own);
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
    const succeeds = written.then(
      () => true,
      () => false,
    );
    for (const later of this.#here().follows) {
      for (const { type, key } of writes) {
        if (type !== 'put') continue;
        const name = nameOf(toRow(key));
        later.set(name, later.get(name)?.then((stays) => stays || succeeds) ?? succeeds);
      }
    }
  }

  #here(): Position {
    return this.#position ?? { follows: [...this.#unfinished], own: null };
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

/** Kept outside the databases, whose sublevels cannot reach a private field. */
const clearsByDatabase = new WeakMap<object, Clears>();

/** Returns the clears of a database, or of a sublevel's database. */
export function clearsOf(level: object): Clears {
  const db = level instanceof AbstractSublevel ? (level.db as object) : level;
  if (!clearsByDatabase.has(db)) clearsByDatabase.set(db, new Clears());
  return clearsByDatabase.get(db)!;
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
  if (later.size === 0) return void (await table.mutateRows(page));
  const deletes = page.map((mutation) => {
    const name = nameOf((mutation as { delete: Uint8Array }).delete);
    return { mutation, name, put: later.get(name) };
  });
  const free = deletes.filter(({ put }) => put === undefined);
  if (free.length > 0) await table.mutateRows(free.map(({ mutation }) => mutation));
  // A put that has failed must not save the old value.
  const again: Mutation[] = [];
  for (const { mutation, name, put } of deletes) {
    if (put === undefined || (await put)) continue;
    if (later.get(name) === put) later.delete(name);
    again.push(mutation);
  }
  if (again.length > 0) await deleteUnless(table, again, later);
}
