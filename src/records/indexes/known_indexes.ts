/** A table handle's cache of its indexes. Another process may rebuild or drop one at any time. */
import { KeyedMutex, StoreException, toError } from '../../io/index.ts';
import {
  IllegalArgumentException,
  IndexEntries,
  IndexNotReadyException,
  isOnHBase,
  isSameDefinition,
  readIndexes,
  shown,
} from '../../base/model/index.ts';
import type { IndexHolder, PortableConnection, SavedIndex } from '../../base/model/index.ts';
import { keyedTableOf, type KeyedTable } from '../../base/model/shown_keys.ts';
import { ownTable } from '../own_table.ts';

/** Returns whether a connection speaks only HBase's protocol to a Cellar server. */
export const isNativeToCellar = (db: object): boolean =>
  isOnHBase(db) && 'isCellar' in db && db.isCellar === true;

/** Returns whether the error may mean that an index was rebuilt or dropped. */
export const isOutdated = (error: unknown): boolean =>
  error instanceof StoreException &&
  (error.code === 'NoSuchColumnFamilyException' || error.code === 'IndexNotReadyException');

export class KnownIndexes {
  readonly table: string;
  /** The indexes that this client must maintain: on Apache HBase, all that are not unbuilt. */
  maintained: readonly IndexEntries[] = [];
  /** Keeps the writes that maintain them in the order of their calls, for each row. */
  readonly writeOrder: KeyedMutex = new KeyedMutex();
  readonly db: PortableConnection;
  readonly #keyed: KeyedTable;
  #saved: readonly SavedIndex[] = [];
  /** The indexes that this handle may read, each as it was last seen ready. */
  readonly #readable = new Map<string, IndexEntries>();

  constructor(
    db: PortableConnection,
    table: KeyedTable,
    saved: readonly SavedIndex[],
    names: readonly string[],
  ) {
    this.db = db;
    this.table = table.name;
    this.#keyed = table;
    for (const index of saved.filter(({ name }) => names.includes(name))) this.#setReadable(index);
    this.#take(saved);
  }

  /** Returns the indexes of a table, all of which may be read. */
  static of(db: PortableConnection, name: string, table: IndexHolder): KnownIndexes {
    const saved = readIndexes(table);
    return new KnownIndexes(
      db,
      keyedTableOf({ ...table, name }),
      saved,
      saved.map((index) => index.name),
    );
  }

  /** Returns the same indexes as another connection sees them. */
  on(db: PortableConnection): KnownIndexes {
    if (db === this.db) return this;
    return new KnownIndexes(db, this.#keyed, this.#saved, [...this.#readable.keys()]);
  }

  /** Throws IllegalArgumentException for an unknown name. */
  entriesOf(name: string): IndexEntries {
    const entries = this.#readable.get(name);
    if (entries !== undefined) return entries;
    if (this.#saved.some((one) => one.name === name)) {
      throw new IllegalArgumentException(
        `Cannot read index ${name} of table ${this.table}: this declaration leaves it out. Add it to the option indexes`,
        { table: this.table },
      );
    }
    const known = this.#saved.map((one) => one.name).join(', ') || 'none';
    throw new IllegalArgumentException(
      `Table ${this.table} has no index ${shown(name)}; its indexes are: ${known}`,
      { table: this.table },
    );
  }

  /** Runs a read, and retries it if the index was rebuilt. Throws IndexNotReadyException. */
  use<T>(name: string, read: (entries: IndexEntries) => T | Promise<T>): Promise<T> {
    return Promise.resolve(this.useAtOnce(name, read));
  }

  /** As `use`, but returns no promise if `read` succeeds without one. */
  useAtOnce<T>(name: string, read: (entries: IndexEntries) => T | Promise<T>): T | Promise<T> {
    const entries = this.entriesOf(name);
    const retry = async (error: unknown): Promise<T> => {
      if (!isOutdated(error)) throw error;
      await this.reload();
      if (this.entriesOf(name) !== entries) return this.use(name, read);
      throw this.#notReady(entries.index, error);
    };
    try {
      if (entries.index.state !== 'ready') throw this.#notReady(entries.index);
      const result = read(entries);
      return result instanceof Promise ? result.catch(retry) : result;
    } catch (error) {
      return retry(toError(error));
    }
  }

  /** Reads the table's descriptor again, and returns it. */
  async reload(): Promise<IndexHolder> {
    const table = await this.db.admin.describeTable(this.table);
    this.#take(readIndexes(table));
    return table;
  }

  #take(saved: readonly SavedIndex[]): void {
    this.#saved = saved;
    if (saved.some(({ isUnique }) => isUnique))
      ownTable(this.db, this.table).backend.noteUniqueIndex?.();
    for (const index of saved) {
      const known = this.#readable.get(index.name)?.index;
      if (known === undefined || index.state !== 'ready' || !isSameDefinition(known, index))
        continue;
      if (known.id !== index.id || known.state !== 'ready') this.#setReadable(index);
    }
    const built =
      isOnHBase(this.db) && !isNativeToCellar(this.db)
        ? saved.filter(({ state }) => state !== 'unbuilt')
        : [];
    this.maintained = built.map((index) => new IndexEntries(this.#keyed, index));
  }

  /** Cellar reports an incomplete index to each read. Of Apache HBase, only the descriptor does. */
  #setReadable(index: SavedIndex): void {
    const isComplete = index.isComplete || !isOnHBase(this.db);
    this.#readable.set(index.name, new IndexEntries(this.#keyed, { ...index, isComplete }));
  }

  #notReady(wanted: SavedIndex, cause?: unknown): Error {
    const now = this.#saved.find(
      (one) => one.name === wanted.name && isSameDefinition(one, wanted),
    );
    const reasons = {
      ready: 'it was not ready at the time that is read',
      building:
        'it is being built. declareTable waits for that, and resumes a build that has stopped',
      unbuilt: 'it is not built. Call declareTable, or run cellar index --rebuild',
    };
    const reason = now === undefined ? 'it was dropped' : reasons[now.state];
    const text = `Cannot read index ${wanted.name} of table ${this.table}: ${reason}`;
    return new IndexNotReadyException(text, { cause });
  }
}
