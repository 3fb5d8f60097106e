/** The public `open`. It loads the code that answers commands only when a command asks. */
import { warnOwner } from './core/engine/index.ts';
import { BEFORE_CLOSE, openStore } from './embedded/index.ts';
import type { StoreConnection, StoreOptions } from './embedded/index.ts';
import { Mutex, clearMark, readHolderRecord, toError, writeRefusal } from './io/index.ts';
import { LocalServer } from './server/index.ts';

/**
 * Opens the store in the folder `dir`, creating it if absent, and returns its connection. Without
 * arguments, or with the option `inMemory`, it opens a new store in memory. Close the connection when
 * you are done. The program is the folder's only writer, and answers the commands that read or copy.
 * To write from several processes, see {@link openShared}.
 *
 * Throws FolderLockedException if the folder is in use, CorruptionException if it is damaged,
 * NewerVersionException if it has a newer format, and IllegalArgumentException for a bad option.
 *
 * @example
 * ```js
 * const db = await open('store');
 * await db.admin.createTable({ name: 'people', families: ['info'] }, { ifNotExists: true });
 * await db.table('people').put('alice', { 'info:city': 'Oslo' });
 * await db.close();
 * ```
 */
export async function open(dir?: string, options: StoreOptions = {}): Promise<StoreConnection> {
  if (arguments.length === 0) return openStore(undefined, { inMemory: true }, 'program');
  if (dir === undefined || options?.answerCommands === false)
    return openStore(dir, options, 'program');
  let answerer: Answerer | null = null;
  const onBeat = (): void => answerer?.lookForCommands();
  const store = await openStore(dir, options, 'program', undefined, { role: 'program', onBeat });
  BEFORE_CLOSE.set(store, (answerer = new Answerer(store)));
  return store;
}

/** Starts a store's server for commands when one has left its mark in the folder. */
class Answerer {
  readonly #store: StoreConnection;
  readonly #mutex = new Mutex();
  #server: LocalServer | null = null;
  #isLooking = false;
  #hasWarned = false;
  #isClosed = false;

  constructor(store: StoreConnection) {
    this.#store = store;
  }

  lookForCommands(): void {
    // Any process can knock, so the looks do not queue up.
    if (this.#isClosed || this.#isLooking) return;
    this.#isLooking = true;
    void this.#mutex.run(() => this.#answer()).finally(() => (this.#isLooking = false));
  }

  /** Never throws, because a command must not end the program. */
  async #answer(): Promise<void> {
    const { layout, logger } = this.#store.engine;
    if (!(await clearMark(layout.dir, 'command')) || this.#isClosed) return;
    try {
      // A cleaner of temporary files may have removed the record, or a full disk refused it.
      if (this.#server !== null && (await readHolderRecord(layout.dir, 'program')) !== null) return;
      await this.#server?.close();
      this.#server = await LocalServer.start(this.#store, { isForCommands: true });
    } catch (error) {
      // After a deploy, the rest of the package may be gone.
      const [reason] = toError(error).message.split('\n');
      await writeRefusal(layout.dir, reason!).catch(() => undefined);
      if (!this.#hasWarned)
        warnOwner(logger, 'CellarWarning', `cannot answer commands on ${layout.dir}: ${reason}`);
      this.#hasWarned = true;
    }
  }

  /** Ends the commands' work. Their jobs begin again without this program. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#mutex.run(() => this.#server?.close());
  }
}
