/**
 * An `abstract-level` database on a Cellar store. The methods with an underscore are that package's
 * private API: it has checked and encoded their arguments, and calls them only while open.
 *
 * This folder imports the library only through `src/index.ts`. It is bundled apart, so that other
 * programs do not load `abstract-level`, and must not carry a second copy of the library's classes.
 */
import { AbstractLevel } from 'abstract-level';
import type {
  AbstractBatchOperation,
  AbstractBatchOptions,
  AbstractChainedBatch,
  AbstractChainedBatchWriteOptions,
  AbstractDelOptions,
  AbstractGetManyOptions,
  AbstractGetOptions,
  AbstractHasManyOptions,
  AbstractHasOptions,
  AbstractIterator,
  AbstractIteratorOptions,
  AbstractKeyIterator,
  AbstractKeyIteratorOptions,
  AbstractPutOptions,
  AbstractValueIterator,
  AbstractValueIteratorOptions,
  Transcoder,
} from 'abstract-level';
import { FolderLockedException, IllegalArgumentException, IoException, open } from '../index.ts';
import type { ReadOptions, Result, StoreConnection, StoreOptions, Table } from '../index.ts';
import { clearRows, clearsOf } from './clear.ts';
import type { LaterPuts } from './clear.ts';
import { copyData } from './copying.ts';
import { copyRow, isEmpty, toRow, toScan, valueOf } from './entries.ts';
import type { Range } from './entries.ts';
import { multithreadingError, throwLevelError } from './errors.ts';
import { CellarIterator } from './iterator.ts';
import type { IteratorOptions } from './iterator.ts';
import { refuseLevelDbFolder } from './leveldb_folder.ts';
import type {
  CacheOption,
  CellarLevelOptions,
  LevelOpenOptions,
  ReadAheadOptions,
} from './options.ts';
import { CellarSnapshot, pinFor } from './snapshot.ts';
import type { SnapshotOption } from './snapshot.ts';
import { adaptLevel } from './sublevel.ts';
import { TABLE_NAME, createTable, updateTable } from './table.ts';
import { deleteEntry, putEntry, writeBatch } from './writer.ts';
import type { SyncOption, Write } from './writer.ts';

interface Opened {
  readonly connection: StoreConnection;
  readonly table: Table;
}

type GetOptions = SnapshotOption & CacheOption;
type ClearOptions = Range & SnapshotOption & SyncOption & { readonly limit: number };
/** The encoding of the keys of a range. */
type KeyOption<K> = Pick<AbstractDelOptions<K>, 'keyEncoding'>;
/** The declaration of `keyEncoding` omits undefined, which stands for the database's own. */
type MixedEncoding<K> = Transcoder.MixedEncoding<K, Buffer, K>;

/** LevelDB's write buffer, and so the most that its `approximateSize` leaves out. */
const UNCOUNTED_BYTES_MAX = 4 * 1024 * 1024;

const MANIFEST = {
  encodings: { buffer: true },
  permanence: true,
  createIfMissing: true,
  errorIfExists: true,
  has: true,
  getSync: true,
  implicitSnapshots: true,
  explicitSnapshots: true,
  signals: { iterators: true },
  additionalMethods: { approximateSize: true, compactRange: true },
};

/** LevelDB does not sync by default, takes a batch of any size, and blocks in `getSync`. */
const STORE_DEFAULTS: StoreOptions = {
  durability: 'SYNC_WAL',
  oversizedCommits: true,
  blockingReads: true,
};

/* eslint-disable @typescript-eslint/no-unsafe-declaration-merging -- the methods are inherited */
/** Its methods also accept the options of `classic-level`. */
export interface CellarLevel<K = string, V = string> {
  /** Opens the database, or waits for the open that the constructor began. */
  open(options?: LevelOpenOptions): Promise<void>;
  /** Returns the key's value, or undefined if there is none. */
  get(key: K): Promise<V | undefined>;
  /** Returns the key's value, or undefined if there is none. */
  get<K2 = K, V2 = V>(
    key: K2,
    options: AbstractGetOptions<K2, V2> & CacheOption,
  ): Promise<V2 | undefined>;
  /** Returns the key's value or undefined, without a promise. */
  getSync(key: K): V | undefined;
  /** Returns the key's value or undefined, without a promise. */
  getSync<K2 = K, V2 = V>(
    key: K2,
    options: AbstractGetOptions<K2, V2> & CacheOption,
  ): V2 | undefined;
  /** Returns the value of each key, with undefined for a missing one. */
  getMany(keys: K[]): Promise<(V | undefined)[]>;
  /** Returns the value of each key, with undefined for a missing one. */
  getMany<K2 = K, V2 = V>(
    keys: K2[],
    options: AbstractGetManyOptions<K2, V2> & CacheOption,
  ): Promise<(V2 | undefined)[]>;
  /** Returns whether the key exists. */
  has(key: K): Promise<boolean>;
  /** Returns whether the key exists. */
  has<K2 = K>(key: K2, options: AbstractHasOptions<K2> & CacheOption): Promise<boolean>;
  /** Returns for each key whether it exists. */
  hasMany(keys: K[]): Promise<boolean[]>;
  /** Returns for each key whether it exists. */
  hasMany<K2 = K>(
    keys: K2[],
    options: AbstractHasManyOptions<K2> & CacheOption,
  ): Promise<boolean[]>;
  /** Returns an iterator over the entries in key order. */
  iterator(): AbstractIterator<this, K, V>;
  /** Returns an iterator over the entries in key order. */
  iterator<K2 = K, V2 = V>(
    options: AbstractIteratorOptions<K2, V2> & ReadAheadOptions,
  ): AbstractIterator<this, K2, V2>;
  /** Returns an iterator over the keys in order. */
  keys(): AbstractKeyIterator<this, K>;
  /** Returns an iterator over the keys in order. */
  keys<K2 = K>(
    options: AbstractKeyIteratorOptions<K2> & ReadAheadOptions,
  ): AbstractKeyIterator<this, K2>;
  /** Returns an iterator over the values in key order. */
  values(): AbstractValueIterator<this, K, V>;
  /** Returns an iterator over the values in key order. */
  values<K2 = K, V2 = V>(
    options: AbstractValueIteratorOptions<K2, V2> & ReadAheadOptions,
  ): AbstractValueIterator<this, K2, V2>;
  /** Sets the key's value. */
  put(key: K, value: V): Promise<void>;
  /** Sets the key's value. */
  put<K2 = K, V2 = V>(
    key: K2,
    value: V2,
    options: AbstractPutOptions<K2, V2> & SyncOption,
  ): Promise<void>;
  /** Deletes the key, if it exists. */
  del(key: K): Promise<void>;
  /** Deletes the key, if it exists. */
  del<K2 = K>(key: K2, options: AbstractDelOptions<K2> & SyncOption): Promise<void>;
  /** Applies puts and deletes atomically. */
  batch(operations: AbstractBatchOperation<this, K, V>[]): Promise<void>;
  /** Applies puts and deletes atomically, with these encodings and options. */
  batch<K2 = K, V2 = V>(
    operations: AbstractBatchOperation<this, K2, V2>[],
    options: AbstractBatchOptions<K2, V2> & SyncOption,
  ): Promise<void>;
  /** Returns a chained batch, whose `write` applies its operations atomically. */
  batch(): AbstractChainedBatch<this, K, V> & {
    /** Applies the batch atomically. With `sync`, it resolves when the batch is on the disk. */
    write(options: AbstractChainedBatchWriteOptions & SyncOption): Promise<void>;
  };
}

/**
 * An `abstract-level` database that is stored in a Cellar folder. It can replace `ClassicLevel`,
 * and its errors have the `LEVEL_…` codes of `abstract-level`.
 */
export class CellarLevel<K = string, V = string> extends AbstractLevel<Buffer, K, V> {
  /** The store's folder. */
  readonly location: string;
  readonly #storeOptions: StoreOptions;
  /** Operations in flight, which `close` waits for. */
  readonly #running = new Set<Promise<unknown>>();
  /** Those that may add keys, and that `#earlierWrites` does not wait for yet. */
  readonly #newWrites = new Set<Promise<unknown>>();
  /** Waits for the writes before the last `clear`, so that many clears wait for each write once. */
  #earlierWrites: Promise<void> = Promise.resolve();
  #opened: Opened | null = null;
  readonly #clears = clearsOf(this);

  static {
    adaptLevel(this.prototype);
  }

  /** Starts opening the store in the folder `location`. Throws TypeError without one. */
  constructor(location: string, options: CellarLevelOptions<K, V> = {}) {
    if (typeof location !== 'string' || location === '') {
      throw new TypeError("The first argument 'location' must be the path of a folder");
    }
    const { store, ...forwarded } = options;
    super(MANIFEST, forwarded);
    this.location = location;
    this.#storeOptions = { ...STORE_DEFAULTS, ...store };
  }

  /** The store itself, for backups and status. Throws IllegalArgumentException unless it is open. */
  get connection(): StoreConnection {
    return this.#requireOpen().connection;
  }

  /**
   * Returns about how many bytes of store files hold the keys from `start` to before `end`. As in
   * LevelDB, the latest few megabytes of writes may not count.
   */
  approximateSize<K2 = K>(start: K2, end: K2, options?: KeyOption<K2>): Promise<number> {
    return this.#onRange('approximateSize', [start, end], options, async (from, to) => {
      const { admin, engine } = this.connection;
      const { memstoreHeapBytes } = engine.catalog.get(TABLE_NAME);
      if (memstoreHeapBytes > UNCOUNTED_BYTES_MAX) await admin.flush(TABLE_NAME);
      return engine.measureRange(TABLE_NAME, from, to);
    });
  }

  /**
   * Frees the space of deleted and overwritten values, and gives up the history that no snapshot
   * or iterator reads. It covers the whole database, whatever the range.
   */
  compactRange<K2 = K>(start: K2, end: K2, options?: KeyOption<K2>): Promise<void> {
    return this.#onRange('compactRange', [start, end], options, async () => {
      await this.connection.admin.vacuum(TABLE_NAME);
    });
  }

  /** @internal */
  async _open(options: LevelOpenOptions): Promise<void> {
    const { createIfMissing, errorIfExists, compression, multithreading } = options;
    await refuseLevelDbFolder(this.location, this.#storeOptions);
    const mustExist = createIfMissing === false;
    const missing = `cannot open ${this.location}: the database does not exist and createIfMissing is false`;
    const connection = await open(this.location, { ...this.#storeOptions, mustExist }).catch(
      (error: unknown) => {
        if (multithreading === true && error instanceof FolderLockedException) {
          throw multithreadingError(this.location, error);
        }
        // A failure of the system has a cause, and a locked folder a code of its own.
        const isAbsent =
          error instanceof IoException && error.code === 'IoException' && !error.cause;
        if (!(mustExist && isAbsent)) throwLevelError(error);
        throw new Error(missing, { cause: error });
      },
    );
    try {
      if (!(await connection.admin.listTables()).includes(TABLE_NAME)) {
        if (mustExist) throw new Error(missing);
        await createTable(connection, compression);
      } else if (errorIfExists === true) {
        throw new Error(
          `cannot open ${this.location}: the database exists and errorIfExists is true`,
        );
      } else await updateTable(connection, compression);
    } catch (error) {
      await connection.close();
      throwLevelError(error);
    }
    const table = connection.table(TABLE_NAME);
    this.#opened = { connection, table };
  }

  /** @internal */
  async _close(): Promise<void> {
    await Promise.allSettled(this.#running);
    await this.connection.close().catch(throwLevelError);
    this.#opened = null;
  }

  /** @internal */
  async _get(key: Buffer, options: GetOptions): Promise<Buffer | undefined> {
    return valueOf((await this.#read([key], options))[0] ?? null);
  }

  /** @internal */
  _getSync(key: Buffer, options: GetOptions): Buffer | undefined {
    const read = toReadOptions(options);
    // A snapshot includes the commits that still wait for their sync, and this read cannot wait.
    const whole: ReadOptions | undefined = options.snapshot
      ? { ...read, isolation: 'READ_UNCOMMITTED' }
      : read;
    try {
      return valueOf(this.#requireOpen().table.getSync(toRow(key), whole));
    } catch (error) {
      return throwLevelError(error);
    }
  }

  /** @internal */
  async _getMany(keys: Buffer[], options: GetOptions): Promise<(Buffer | undefined)[]> {
    return (await this.#read(keys, options)).map((result) => valueOf(result));
  }

  /** @internal */
  async _has(key: Buffer, options: GetOptions): Promise<boolean> {
    return (await this._get(key, options)) !== undefined;
  }

  /** @internal */
  async _hasMany(keys: Buffer[], options: GetOptions): Promise<boolean[]> {
    return (await this._getMany(keys, options)).map((value) => value !== undefined);
  }

  /** @internal */
  async _put(key: Buffer, value: Buffer, options: SyncOption): Promise<void> {
    const written = putEntry(this.#requireOpen().table, key, value, options);
    this.#clears.notify([{ type: 'put', key, value }], written);
    await this.#track(written, true);
  }

  /** @internal */
  async _del(key: Buffer, options: SyncOption): Promise<void> {
    await this.#track(deleteEntry(this.#requireOpen().table, key, options));
  }

  /** @internal */
  async _batch(writes: readonly Write[], options: SyncOption): Promise<void> {
    const written = writeBatch(this.#requireOpen().table, writes, options);
    this.#clears.notify(writes, written);
    await this.#track(written, true);
  }

  /** @internal */
  _clear(options: ClearOptions): Promise<void> {
    return this.#track(this.#clears.run((later) => this.#clear(options, later)));
  }

  /** @internal */
  _iterator(options: IteratorOptions & SnapshotOption): CellarIterator<this> {
    const { connection, table } = this.#requireOpen();
    return new CellarIterator(this, options, table, pinFor(connection, options));
  }

  /** @internal */
  _snapshot(options: object): CellarSnapshot {
    return new CellarSnapshot(options, this.connection);
  }

  #read(keys: readonly Buffer[], options: GetOptions): Promise<(Result | null)[]> {
    return this.#track(
      this.#requireOpen().table.getMany(keys.map(copyRow), toReadOptions(options)),
    );
  }

  /** Checks, defers and encodes as `abstract-level` does for its own methods, then runs `work`. */
  async #onRange<K2, T>(
    name: string,
    keys: [start: K2, end: K2],
    options: KeyOption<K2> | undefined,
    work: (from: Buffer, to: Buffer) => Promise<T>,
  ): Promise<T> {
    if (keys.some((key) => key === undefined)) {
      throw new TypeError(`${name} needs the arguments 'start' and 'end'`);
    }
    if (this.status === 'opening') {
      const copies = copyData(keys);
      return this.deferAsync(() => this.#onRange(name, copies, options, work));
    }
    if (this.status !== 'open') {
      const error = new Error(`cannot call ${name}: the database ${this.location} is not open`);
      throw Object.assign(error, { code: 'LEVEL_DATABASE_NOT_OPEN' });
    }
    const encoding = this.keyEncoding<K2, K2>(options?.keyEncoding as MixedEncoding<K2>);
    return this.#track(work(copyRow(encoding.encode(keys[0])), copyRow(encoding.encode(keys[1]))));
  }

  async #clear(options: ClearOptions, later: LaterPuts): Promise<void> {
    const { connection, table } = this.#requireOpen();
    const range = toScan(options);
    if (isEmpty(range) || options.limit === 0) return;
    const limit = options.limit > 0 ? { limit: options.limit } : {};
    // An earlier put may still wait for its commit. But a limit counts the keys at the call, which
    // later writes would change during this wait.
    if (options.limit < 0 && !options.snapshot) {
      const writes = [this.#earlierWrites, ...this.#newWrites];
      this.#newWrites.clear();
      this.#earlierWrites = Promise.allSettled(writes).then(() => undefined);
      await this.#earlierWrites;
    }
    const pin = pinFor(connection, options);
    try {
      await clearRows(connection, table, { ...range, ...limit, asOf: pin.tso }, options, later);
    } finally {
      pin.release();
    }
  }

  async #track<T>(operation: Promise<T>, addsKeys = false): Promise<T> {
    this.#running.add(operation);
    if (addsKeys) this.#newWrites.add(operation);
    try {
      return await operation;
    } catch (error) {
      return throwLevelError(error);
    } finally {
      this.#running.delete(operation);
      if (addsKeys) this.#newWrites.delete(operation);
    }
  }

  #requireOpen(): Opened {
    if (this.#opened !== null) return this.#opened;
    throw new IllegalArgumentException(
      `the database ${this.location} is not open: await db.open()`,
    );
  }
}

/** Returns undefined for the defaults, which a get reads fastest. */
function toReadOptions({ snapshot, fillCache }: GetOptions): ReadOptions | undefined {
  if (!snapshot && fillCache !== false) return undefined;
  return { cacheBlocks: fillCache !== false, ...(snapshot && { asOf: snapshot.pin.tso }) };
}
