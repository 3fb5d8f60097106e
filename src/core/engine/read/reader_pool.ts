/**
 * Pools of readers that are reused from read to read. The key is an immutable region version or
 * store, so a pooled reader is never stale. While one reader waits for a block, other reads get
 * another, which is pooled too.
 */
export interface PooledReader<Reader> {
  readonly reader: Reader;
  /** In the middle of a read. Set by its user, if other reads may come before `done`. */
  isBusy: boolean;
  /** False if the reader is single-use or was evicted from its pool. `done` then closes it. */
  isPooled: boolean;
}

type Pool<Reader> = PooledReader<Reader>[];

/**
 * The limit on spare readers (all but the first of each key) across all pools. Each reader holds a
 * cursor for every file.
 */
const SPARES_MAX = 64;

export class ReaderPool<Key extends object, Reader extends { close(): void }> {
  readonly #pools = new WeakMap<Key, Pool<Reader>>();
  /** The pool of each spare reader, oldest first. */
  readonly #spares: Pool<Reader>[] = [];
  readonly #make: (key: Key) => Reader;

  constructor(make: (key: Key) => Reader) {
    this.#make = make;
  }

  /** Returns an idle reader of the key. Call `done` after each read. */
  of(key: Key): PooledReader<Reader> {
    let pool = this.#pools.get(key);
    if (pool === undefined) this.#pools.set(key, (pool = []));
    for (let i = 0; i < pool.length; i++) if (!pool[i]!.isBusy) return pool[i]!;
    return this.#add(key, pool);
  }

  #add(key: Key, pool: Pool<Reader>): PooledReader<Reader> {
    if (pool.length > 0 && this.#spares.push(pool) > SPARES_MAX) {
      const oldest = this.#spares.shift()!.pop();
      if (oldest !== undefined) evict(oldest);
    }
    const made = { reader: this.#make(key), isBusy: false, isPooled: true };
    pool.push(made);
    return made;
  }

  /** Makes a reader idle. Closes one that served one read only, or was replaced meanwhile. */
  done(used: PooledReader<Reader>): void {
    used.isBusy = false;
    if (!used.isPooled) used.reader.close();
  }

  /** Drops the readers of a key that is no longer current, which releases their files. */
  forget(key: Key): void {
    for (const reader of this.#pools.get(key)?.splice(0) ?? []) evict(reader);
    this.#pools.delete(key);
  }
}

/** Closes an idle reader now. A busy one is closed by `done`. */
function evict(pooled: PooledReader<{ close(): void }>): void {
  pooled.isPooled = false;
  if (!pooled.isBusy) pooled.reader.close();
}
