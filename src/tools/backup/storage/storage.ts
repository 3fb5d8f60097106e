/**
 * Where backups are kept: a folder, or a prefix of a bucket. Both have the same layout, so a copy
 * of one is the other.
 *
 *     <id>/…     a backup (chain/format.ts); it is published whole, and never changes
 *     .<name>    a note: a small file about the backups
 *
 * A key is a path below the storage's own, with '/' between its parts.
 */
import type { ChunkReader, Sink, Versioned } from '../../../io/index.ts';
import type { Work } from '../../common/index.ts';
import type { FileFacts } from '../../common/checked_file.ts';

/**
 * Every method throws IoException if the storage fails, and never reports a failure as an absent
 * file. A folder without an expected key (key.ts) throws BackupException, and takes no write.
 */
export interface BackupStorage {
  /** Its path if it is on a file system, and so has links and locks that end with their process. */
  readonly folder: string | null;
  /**
   * Returns the sorted names of all entries, or null if the folder is absent. A schedule may get a
   * listing that is up to one interval old, unless `isFresh` is set.
   */
  list(isFresh?: boolean): Promise<string[] | null>;
  /** Ends a schedule's old listing if another process has added or removed a note with this prefix. */
  revalidate(prefix: string): Promise<void>;
  /** Returns whether a backup is there, intact or not. */
  has(id: string): Promise<boolean>;
  /** Returns the size of each file, or null for an absent one. */
  sizes(keys: readonly string[]): Promise<(number | null)[]>;
  /** Returns the storage's key, or null if it has none. Throws BackupException if it is unexpected. */
  readKey(): Promise<string | null>;
  /** Returns a note or a manifest, or null if it is absent. */
  read(key: string): Promise<Uint8Array | null>;
  /** Passes a file of any size to `use`. Throws FileNotFoundException. */
  scan(work: Work, key: string, use: ChunkReader): Promise<void>;
  /** Copies a file to a new local one, which it syncs. Returns the size and CRC of the copy. */
  copyOut(work: Work, key: string, to: string): Promise<FileFacts>;
  /** Returns a folder in which files can be read at any offset. */
  mirror(work: Work): Promise<Mirror>;

  /** Throws IllegalArgumentException or IoException if the store in `storeDir` may not write here. */
  checkPlace(storeDir: string): Promise<void>;
  /** Makes the storage ready for this store. Returns a function that removes the new, empty folders. */
  prepare(storeDir: string): Promise<() => Promise<void>>;
  /** Writes a note atomically and durably. With `ifAbsent`, within `exclusive`, an old one stays. */
  write(name: string, bytes: Uint8Array, ifAbsent?: boolean): Promise<void>;
  /** Returns whether `swap` works. Throws IoException if a bucket may not be written. */
  canSwap(): Promise<boolean>;
  /** Returns a note as it is now, or null if it is absent. */
  readCurrent(name: string): Promise<Versioned | null>;
  /**
   * Writes a note if it has this ETag or, for null, is absent, and returns its new ETag. After null
   * or an error, the note may have been written all the same.
   */
  swap(name: string, bytes: Uint8Array, etag: string | null): Promise<string | null>;
  /** Removes a note, if it is there. */
  remove(name: string): Promise<void>;
  /** Begins a backup. `tag` names its writer to `removeDrafts`. */
  draft(id: string, tag: string): Draft;
  /** Removes the unpublished and half-deleted backups that `isAbandoned` picks. */
  removeDrafts(isAbandoned: (draft: FoundDraft) => boolean): Promise<void>;
  /** Removes backups in this order, each atomically for a listing. */
  removeBackups(ids: readonly string[]): Promise<void>;
  /**
   * Runs `change` while no other caller removes backups. In a bucket, a
   * caller that only adds takes no lock. Throws FolderLockedException.
   */
  exclusive<T>(work: Work, intent: Intent, change: Change<T>): Promise<T>;
}

/**
 * `append` adds too, but gets no fresh listing. `tidy` removes too, but does not wait for a lock
 * whose holder may be dead.
 */
export type Intent = 'add' | 'append' | 'remove' | 'tidy';

/** Calls `confirm`, which throws if the lock has expired, before each step that cannot be undone. */
export type Change<T> = (confirm: () => void) => Promise<T>;

/** Long, because a merge that cannot link its files copies them. */
export const LOCK_WAIT_MS: number = 10 * 60_000;

/** The storage's own folder, or a temporary one that is removed at its disposal. */
export interface Mirror extends AsyncDisposable {
  readonly dir: string;
  /** Makes the files readable at `dir/key`. An absent file stays absent. */
  fetch(keys: readonly string[]): Promise<void>;
}

/** A backup that no listing shows yet. Paths are relative to the backup. */
export interface Draft {
  /** Its finished files can be read under the keys `name/path`. */
  readonly name: string;
  create(path: string): Promise<Sink>;
  /** Copies a local file into it, and returns the size and CRC of the copy. */
  copy(work: Work, from: string, path: string): Promise<FileFacts>;
  /** Hard-links a local file into it. Throws IoException where that is impossible. */
  link(from: string, path: string): Promise<void>;
  /** Makes it a backup, durably. Call it within `exclusive`. */
  publish(manifest: Uint8Array): Promise<void>;
  /** Removes its files after a failure, unless it may have been published. */
  discard(): Promise<void>;
}

export interface FoundDraft {
  /** Its tag and id. A bucket keeps no tags. */
  readonly label: string;
  /** The storage itself can tell that it has no writer, unless that holds the lock. */
  readonly isStale: boolean;
}
