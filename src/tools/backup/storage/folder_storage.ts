/** Backups in a folder. A backup is written as `.partial-<tag><id>`, and renamed when it is whole. */
import {
  CrossDeviceException,
  FileNotFoundException,
  IoException,
  keepOwnerOfFile,
  parentOf,
  shareStoreOwner,
} from '../../../io/index.ts';
import type { ChunkReader, Env, Sink, Versioned } from '../../../io/index.ts';
import {
  BACKUPS_KEY_FILE,
  BACKUP_MANIFEST,
  refuseManagedPlace,
  resolvePlace,
} from '../../../storage/manifest/index.ts';
import { IllegalArgumentException } from '../../../base/model/index.ts';
import { Work } from '../../common/index.ts';
import {
  copyFile,
  eachChunk,
  ensureDurableFolder,
  requireFolder,
  syncFolders,
} from '../../common/checked_file.ts';
import type { FileFacts } from '../../common/checked_file.ts';
import { BackupException } from '../../common/errors.ts';
import { FileSink, SYNC_OFTEN, replaceFile } from '../../common/file_sink.ts';
import { withLock } from '../../common/folder_lock.ts';
import { newFoldersOf } from '../../common/new_folders.ts';
import { checkKey, expectedIn } from './key.ts';
import { LOCK_WAIT_MS } from './storage.ts';
import type { BackupStorage, Change, Draft, FoundDraft, Intent, Mirror } from './storage.ts';

const PARTIAL = '.partial-';
const DELETING = `${PARTIAL}delete-`;
const SWAP_WAIT_MS = 10_000;
/**
 * A URL, also after `path.join` or `path.resolve` has made a path of it, or with the quotes or
 * spaces that a file of environment variables can leave.
 */
const URL_AS_PATH =
  /(?:^|[/\\])[\s"']*(?:[a-z][\w+.-]+:\/\/|s3:|(?:s3[an]|minio|gc?s|r2|b2|az|abfss?|hdfs|sftp|https?):[/\\])/i;

/** Throws IllegalArgumentException if the path was meant as a URL, which may hold a secret. */
export function refuseUrlAsPath(dest: string): void {
  if (!URL_AS_PATH.test(dest)) return;
  throw new IllegalArgumentException(
    'cannot back up to this URL: give a folder, or s3://BUCKET/PREFIX with two slashes and no quote or space before it; AWS_ENDPOINT_URL names a server other than AWS',
  );
}

export class FolderStorage implements BackupStorage {
  readonly folder: string;
  readonly #env: Env;

  constructor(env: Env, dir: string) {
    this.#env = env;
    this.folder = dir;
    keepOwnerOfFile(env.fs, dir, BACKUPS_KEY_FILE);
  }

  async list(): Promise<string[] | null> {
    const { fs } = this.#env;
    const isThere = (await fs.stat(this.folder))?.isDirectory === true;
    const names = isThere ? await fs.list(this.folder) : null;
    await this.#requireDisk();
    return names;
  }

  revalidate(): Promise<void> {
    return Promise.resolve();
  }

  async has(id: string): Promise<boolean> {
    const stat = await this.#env.fs.stat(`${this.folder}/${id}`);
    if (stat === null) await this.#requireDisk();
    return stat?.isDirectory === true;
  }

  async sizes(keys: readonly string[]): Promise<(number | null)[]> {
    const sizes = [];
    for (const key of keys) {
      sizes.push((await this.#env.fs.stat(`${this.folder}/${key}`))?.sizeBytes ?? null);
    }
    if (sizes.includes(null)) await this.#requireDisk();
    return sizes;
  }

  async readKey(): Promise<string | null> {
    const [dest, parent] = [this.folder, parentOf(this.folder)];
    const expected = expectedIn(this.#env, dest);
    const key = checkKey(dest, await this.#readFile(BACKUPS_KEY_FILE), expected);
    if (key !== null || expected === null || (await this.#env.fs.stat(parent)) !== null) return key;
    throw new BackupException(
      `cannot back up to ${dest}, which has held this store's backups: ${parent} does not exist; mount its disk or, to begin anew there, create that folder and take a full backup`,
    );
  }

  async read(key: string): Promise<Uint8Array | null> {
    const bytes = await this.#readFile(key);
    if (bytes === null) await this.#requireDisk();
    return bytes;
  }

  scan(work: Work, key: string, use: ChunkReader): Promise<void> {
    return this.#reading(eachChunk(work, `${this.folder}/${key}`, use));
  }

  copyOut(work: Work, key: string, to: string): Promise<FileFacts> {
    return this.#reading(copyFile(work, `${this.folder}/${key}`, to));
  }

  mirror(): Promise<Mirror> {
    const done = (): Promise<void> => Promise.resolve();
    return Promise.resolve({ dir: this.folder, fetch: done, [Symbol.asyncDispose]: done });
  }

  async checkPlace(storeDir: string): Promise<void> {
    const [{ fs }, dest] = [this.#env, this.folder];
    const stat = await fs.stat(dest);
    // Such backups would stay on the machine that they were meant to leave. Existing ones go on.
    if (stat === null) refuseUrlAsPath(dest);
    if (stat !== null && !stat.isDirectory) throw new IoException(`${dest} is a file`, dest);
    if (`${await resolvePlace(fs, dest)}/`.startsWith(`${await resolvePlace(fs, storeDir)}/`)) {
      throw new IllegalArgumentException(
        `backups of ${storeDir} must be outside it, not in ${dest}`,
      );
    }
    await refuseManagedPlace(fs, dest, 'back up to');
    shareStoreOwner(fs, dest, storeDir);
  }

  async prepare(storeDir: string): Promise<() => Promise<void>> {
    await this.#requireDisk();
    const undo = await newFoldersOf(this.#env, this.folder);
    try {
      await ensureDurableFolder(this.#env, this.folder, { source: storeDir });
      return undo;
    } catch (error) {
      await Promise.allSettled([undo()]);
      throw error;
    }
  }

  async write(name: string, bytes: Uint8Array, ifAbsent = false): Promise<void> {
    if (ifAbsent && (await this.read(name)) !== null) return;
    await this.#requireDisk();
    await replaceFile(this.#env, `${this.folder}/${name}`, bytes);
  }

  canSwap(): Promise<boolean> {
    return Promise.resolve(true);
  }

  async readCurrent(name: string): Promise<Versioned | null> {
    const bytes = await this.read(name);
    return bytes && { bytes, etag: Buffer.from(bytes).toString('latin1') };
  }

  async swap(name: string, bytes: Uint8Array, etag: string | null): Promise<string | null> {
    await this.#requireDisk();
    await requireFolder(this.#env, this.folder);
    // Not the folder's own lock, which a merge may hold for long.
    const guard = `${this.folder}/${name}-lock`;
    await this.#env.fs.ensureFolder(guard);
    return withLock(new Work(this.#env, {}), guard, SWAP_WAIT_MS, async () => {
      if (((await this.readCurrent(name))?.etag ?? null) !== etag) return null;
      await this.write(name, bytes);
      return Buffer.from(bytes).toString('latin1');
    });
  }

  async remove(name: string): Promise<void> {
    for (const one of [`${name}.new`, name]) await this.#env.fs.remove(`${this.folder}/${one}`);
  }

  draft(id: string, tag: string): Draft {
    const name = `${PARTIAL}${tag}${id}`;
    return new FolderDraft(this.#env, this.folder, name, id, () => this.#requireDisk());
  }

  async removeDrafts(isAbandoned: (draft: FoundDraft) => boolean): Promise<void> {
    for (const name of (await this.list()) ?? []) {
      if (!name.startsWith(PARTIAL)) continue;
      const draft = { label: name.slice(PARTIAL.length), isStale: name.startsWith(DELETING) };
      if (isAbandoned(draft)) await this.#env.fs.remove(`${this.folder}/${name}`);
    }
  }

  async removeBackups(ids: readonly string[]): Promise<void> {
    // A process that was killed may have published their replacement without syncing its name.
    if (ids.length > 0) await this.#env.fs.syncFolder(this.folder);
    for (const id of ids) if (await this.has(id)) await this.#removeBackup(id);
  }

  async exclusive<T>(work: Work, _: Intent, change: Change<T>): Promise<T> {
    await this.#requireDisk();
    await requireFolder(this.#env, this.folder);
    // The file system itself refuses changes once the lock is lost.
    return withLock(work, this.folder, LOCK_WAIT_MS, () => change(() => undefined));
  }

  /** Precedes each write, and each report of a missing file: an absent disk lacks every file. */
  async #requireDisk(): Promise<void> {
    if (expectedIn(this.#env, this.folder) !== null) await this.readKey();
  }

  async #readFile(key: string): Promise<Uint8Array | null> {
    const [{ fs }, path] = [this.#env, `${this.folder}/${key}`];
    try {
      return await fs.readFile(path);
    } catch (error) {
      // A path that leads through a file fails in other ways.
      if (error instanceof FileNotFoundException || (await fs.stat(path)) === null) return null;
      throw error;
    }
  }

  async #reading<T>(read: Promise<T>): Promise<T> {
    try {
      return await read;
    } catch (error) {
      if (error instanceof FileNotFoundException) await this.#requireDisk();
      throw error;
    }
  }

  /** The backup is renamed, or loses its manifest, first, so a rest is never listed as one. */
  async #removeBackup(id: string): Promise<void> {
    const { fs } = this.#env;
    const [dir, deleting] = [`${this.folder}/${id}`, `${this.folder}/${DELETING}${id}`];
    try {
      await fs.rename(dir, deleting);
    } catch (error) {
      if (!(error instanceof CrossDeviceException)) throw error;
      // overlayfs renames no folder of a lower layer.
      await fs.remove(`${dir}/${BACKUP_MANIFEST}`);
      await fs.syncFolder(dir);
      await fs.remove(dir);
    }
    await fs.syncFolder(this.folder);
    await fs.remove(deleting);
  }
}

class FolderDraft implements Draft {
  readonly name: string;
  readonly #env: Env;
  readonly #dest: string;
  readonly #partial: string;
  readonly #published: string;
  readonly #folders = new Set<string>();
  readonly #requireDisk: () => Promise<void>;

  constructor(env: Env, dest: string, name: string, id: string, requireDisk: () => Promise<void>) {
    this.#requireDisk = requireDisk;
    this.name = name;
    this.#env = env;
    this.#dest = dest;
    this.#partial = `${dest}/${name}`;
    this.#published = `${dest}/${id}`;
  }

  async create(path: string): Promise<Sink> {
    return FileSink.create(this.#env, await this.#place(path), SYNC_OFTEN);
  }

  async copy(work: Work, from: string, path: string): Promise<FileFacts> {
    return copyFile(work, from, await this.#place(path));
  }

  async link(from: string, path: string): Promise<void> {
    await this.#env.fs.link(from, await this.#place(path));
  }

  async publish(manifest: Uint8Array): Promise<void> {
    const { fs } = this.#env;
    if (this.#folders.size > 0) await syncFolders(this.#env, this.#folders, this.#partial);
    await replaceFile(this.#env, await this.#place(BACKUP_MANIFEST), manifest);
    await fs.rename(this.#partial, this.#published);
    try {
      await fs.syncFolder(this.#dest);
    } catch (error) {
      await Promise.allSettled([fs.rename(this.#published, this.#partial)]);
      throw error;
    }
  }

  discard(): Promise<void> {
    return this.#env.fs.remove(this.#partial);
  }

  /** Creates the folder of a file, and returns the file's full path. */
  async #place(path: string): Promise<string> {
    const full = `${this.#partial}/${path}`;
    const folder = parentOf(full);
    if (this.#folders.has(folder)) return full;
    await this.#requireDisk();
    await this.#env.fs.ensureFolder(folder);
    this.#folders.add(folder);
    return full;
  }
}
