/**
 * Syncs flushed files in the background, for tables and families with STORE_FILE_SYNC => 'false'
 * (compare HBASE-5954). Such a file is live as soon as it is written. Until it is synced, the WAL
 * counts as the only durable copy:
 *
 *     at the install    the manifest gets the file and a setting `unsynced.<file id>`;
 *                       `flushed` is unchanged
 *     after the sync    one commit removes the setting and sets `flushed`, which frees the WAL
 *     at the next open  files that still have the setting are dropped, and the WAL is replayed
 *
 * A power failure therefore loses no logged cell, but SKIP_WAL cells are lost with an unsynced
 * file. Compaction outputs are always synced, because their inputs are deleted. A failed sync is
 * never retried: it stops all writes, and the WAL is kept.
 */
import type { Env } from '../../../io/index.ts';
import { KeyedMutex, StoreException, isError } from '../../../io/index.ts';
import { UNSYNCED_PREFIX, put, remove, settingsUnder } from '../../../storage/manifest/index.ts';
import type { DataLayout, Edit, FileRecord, Manifest } from '../../../storage/manifest/index.ts';
import type { Logger } from '../logger.ts';
import { isLess, highOf, lowOf } from '../../../base/cell/index.ts';
import type { FilePlace } from '../state/store_files.ts';
import type { TableState } from '../state/table_state.ts';
import { forgetDrop } from './drop_log.ts';

const settingOf = (fileId: number): string => `${UNSYNCED_PREFIX}${fileId}`;

/** Edits that mark files as not synced yet. */
export const markUnsynced = (files: readonly FileRecord[]): Edit[] =>
  files.map(({ id }) => put('setting', { name: settingOf(id), value: '' }));

/**
 * Removes from the manifest the files that were unsynced at a crash. The WAL has their cells. Call
 * it before any file is loaded. The orphan sweep then takes them out of the data folder.
 */
export async function forgetUnsynced(manifest: Manifest, logger: Logger): Promise<void> {
  const ids = Array.from(settingsUnder(manifest, UNSYNCED_PREFIX).keys(), Number);
  const edits = ids.flatMap((id) => {
    const setting = remove('setting', settingOf(id));
    const file = manifest.get('file', id);
    return file === undefined ? [setting] : [remove('file', id), forgetDrop(file), setting];
  });
  await manifest.commit(edits);
  if (ids.length > 0)
    logger.info({ files: ids.length }, 'unsynced files are replayed from the log');
}

/** Files of one flush of one store. */
interface Pending {
  readonly place: FilePlace;
  readonly files: readonly FileRecord[];
  readonly flushedTso: bigint;
  /** The least write number in them: the log is needed from there. */
  readonly minWrite: bigint;
}

/** The store takes no writes until it is opened again and has replayed its log. */
export class StoreFileSyncFailedException extends StoreException {
  readonly code: string = 'StoreFileSyncFailedException';
  readonly retryable: boolean = false;

  constructor(reason: string, options: ErrorOptions) {
    super(`a store file could not be synced: ${reason}`, options);
  }
}

export class LateSyncs {
  readonly #env: Env;
  readonly #manifest: Manifest;
  readonly #layout: DataLayout;
  readonly #failed: (error: StoreException) => void;
  readonly #pending = new Set<Pending>();
  /** A table's syncs run in order, so that `flushed` never runs ahead of an older file. */
  readonly #syncs = new KeyedMutex<TableState>();
  #failure: StoreException | null = null;

  constructor(deps: {
    readonly env: Env;
    readonly manifest: Manifest;
    readonly layout: DataLayout;
    /** Called when a sync fails, to stop all writes. */
    readonly failed: (error: StoreException) => void;
  }) {
    this.#env = deps.env;
    this.#manifest = deps.manifest;
    this.#layout = deps.layout;
    this.#failed = deps.failed;
  }

  /** Syncs files in the background. Call it synchronously with the install that marks them. */
  begin(place: FilePlace, files: readonly FileRecord[], flushedTso: bigint): void {
    const minWrite = files.reduce<bigint>(
      (least, { minWriteNumber }) => (minWriteNumber < least ? minWriteNumber : least),
      flushedTso,
    );
    const pending = { place, files, flushedTso, minWrite };
    this.#pending.add(pending);
    void this.#syncs.run(place.table, () => this.#run(pending));
  }

  /** Returns the flushes whose files are not synced, also those whose sync has failed. */
  list(): { readonly place: FilePlace; readonly minWrite: bigint }[] {
    return [...this.#pending];
  }

  /** Returns the oldest TSO for which an unsynced file needs the WAL, or null. */
  oldest(): { readonly high: number; readonly low: number } | null {
    let oldest: { high: number; low: number } | null = null;
    for (const { minWrite } of this.#pending) {
      const high = highOf(minWrite);
      const low = lowOf(minWrite);
      if (oldest === null || isLess(high, low, oldest.high, oldest.low)) oldest = { high, low };
    }
    return oldest;
  }

  /** Waits for the pending syncs of the table, or of all tables. Throws if any sync has failed. */
  async settled(table?: TableState): Promise<void> {
    await this.#syncs.settled(table);
    if (this.#failure !== null) throw this.#failure;
  }

  /** Waits for the pending syncs, and ignores failures. */
  stop(): Promise<void> {
    return this.#syncs.settled();
  }

  async #run(pending: Pending): Promise<void> {
    if (this.#failure !== null) return;
    try {
      for (const { path } of pending.files) await this.#sync(this.#layout.resolve(path));
      await this.#manifest.commit(this.#buildEdits(pending));
      this.#pending.delete(pending);
    } catch (error) {
      const cause = isError(error) ? error.message : String(error);
      const failure = new StoreFileSyncFailedException(cause, { cause: error });
      this.#failure = failure;
      this.#failed(failure);
    }
  }

  async #sync(path: string): Promise<void> {
    const { fs } = this.#env;
    // The file may have been deleted since, by a drop that kept no history.
    if ((await fs.stat(path)) === null) return;
    await using handle = await fs.open(path, 'write');
    await handle.sync();
    await handle.close();
    await fs.syncFolder(path.slice(0, path.lastIndexOf('/')));
  }

  #buildEdits({ place, files, flushedTso }: Pending): Edit[] {
    const { table, region, family } = place;
    const edits: Edit[] = files.map(({ id }) => remove('setting', settingOf(id)));
    if (table.liveStore(region, family.id) !== null) {
      edits.push(put('flushed', { regionId: region.id, familyId: family.id, tso: flushedTso }));
    }
    return edits;
  }
}
