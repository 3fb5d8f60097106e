/** Backups in a folder. A backup is written as `.partial-<tag><id>`, and renamed when it is whole. */
import { CrossDeviceException, FileNotFoundException, parentOf } from '../../io/index.ts';
import type { ChunkReader, Env, Sink } from '../../io/index.ts';
import { BACKUP_MANIFEST } from '../../manifest/index.ts';
import type { Work } from '../../work/index.ts';
import {
  copyChecked,
  eachChunk,
  ensureDurableFolder,
  requireFolder,
  syncFolders,
} from '../common/checked_file.ts';
import type { FileFacts } from '../common/checked_file.ts';
import { FileSink, SYNC_OFTEN, replaceFile } from '../common/file_sink.ts';
import { lockWithin } from '../common/folder_lock.ts';
import { newFoldersOf } from '../common/new_folders.ts';
import { LOCK_WAIT_MS } from './storage.ts';
import type { BackupStorage, Change, Draft, FoundDraft, Intent, Mirror } from './storage.ts';

const PARTIAL = '.partial-';
const DELETING = `${PARTIAL}delete-`;

export class FolderStorage implements BackupStorage {
  readonly #env: Env;
  readonly #dir: string;

  constructor(env: Env, dir: string) {
    this.#env = env;
    this.#dir = dir;
  }

  async list(): Promise<string[] | null> {
    const { fs } = this.#env;
    return (await fs.stat(this.#dir))?.isDirectory === true ? fs.list(this.#dir) : null;
  }

  async has(id: string): Promise<boolean> {
    return (await this.#env.fs.stat(`${this.#dir}/${id}`))?.isDirectory === true;
  }

  async sizes(keys: readonly string[]): Promise<(number | null)[]> {
    const sizes = [];
    for (const key of keys) {
      sizes.push((await this.#env.fs.stat(`${this.#dir}/${key}`))?.sizeBytes ?? null);
    }
    return sizes;
  }

  async read(key: string): Promise<Uint8Array | null> {
    try {
      return await this.#env.fs.readFile(`${this.#dir}/${key}`);
    } catch (error) {
      // A path that leads through a file fails in other ways.
      if (error instanceof FileNotFoundException || (await this.sizes([key]))[0] === null) {
        return null;
      }
      throw error;
    }
  }

  scan(work: Work, key: string, use: ChunkReader): Promise<void> {
    return eachChunk(work, `${this.#dir}/${key}`, use);
  }

  copyOut(work: Work, key: string, to: string, expected: FileFacts | null): Promise<FileFacts> {
    return copyChecked(work, `${this.#dir}/${key}`, to, expected);
  }

  mirror(): Promise<Mirror> {
    const done = (): Promise<void> => Promise.resolve();
    return Promise.resolve({ dir: this.#dir, fetch: done, [Symbol.asyncDispose]: done });
  }

  async prepare(): Promise<() => Promise<void>> {
    const undo = await newFoldersOf(this.#env, this.#dir);
    try {
      await ensureDurableFolder(this.#env, this.#dir);
      return undo;
    } catch (error) {
      await Promise.allSettled([undo()]);
      throw error;
    }
  }

  async write(name: string, bytes: Uint8Array, ifAbsent = false): Promise<void> {
    if (ifAbsent && (await this.read(name)) !== null) return;
    await replaceFile(this.#env, `${this.#dir}/${name}`, bytes);
  }

  async remove(name: string): Promise<void> {
    for (const one of [`${name}.new`, name]) await this.#env.fs.remove(`${this.#dir}/${one}`);
  }

  draft(id: string, tag: string): Draft {
    return new FolderDraft(this.#env, this.#dir, `${PARTIAL}${tag}${id}`, id);
  }

  async removeDrafts(isAbandoned: (draft: FoundDraft) => boolean): Promise<void> {
    for (const name of (await this.list()) ?? []) {
      if (!name.startsWith(PARTIAL)) continue;
      const draft = { label: name.slice(PARTIAL.length), isStale: name.startsWith(DELETING) };
      if (isAbandoned(draft)) await this.#env.fs.remove(`${this.#dir}/${name}`);
    }
  }

  async removeBackups(ids: readonly string[]): Promise<void> {
    // A process that was killed may have published their replacement without syncing its name.
    if (ids.length > 0) await this.#env.fs.syncFolder(this.#dir);
    for (const id of ids) if (await this.has(id)) await this.#removeBackup(id);
  }

  async exclusive<T>(work: Work, _: Intent, change: Change<T>): Promise<T> {
    await requireFolder(this.#env, this.#dir);
    const lock = await lockWithin(work, this.#dir, LOCK_WAIT_MS);
    try {
      // The file system itself refuses changes once the lock is lost.
      return await change(() => undefined);
    } finally {
      await lock.release();
    }
  }

  /** The backup is renamed, or loses its manifest, first, so a rest is never listed as one. */
  async #removeBackup(id: string): Promise<void> {
    const { fs } = this.#env;
    const [dir, deleting] = [`${this.#dir}/${id}`, `${this.#dir}/${DELETING}${id}`];
    try {
      await fs.rename(dir, deleting);
    } catch (error) {
      if (!(error instanceof CrossDeviceException)) throw error;
      // overlayfs renames no folder of a lower layer.
      await fs.remove(`${dir}/${BACKUP_MANIFEST}`);
      await fs.syncFolder(dir);
      await fs.remove(dir);
    }
    await fs.syncFolder(this.#dir);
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

  constructor(env: Env, dest: string, name: string, id: string) {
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
    return copyChecked(work, from, await this.#place(path), null);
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
    if (!this.#folders.has(folder)) await this.#env.fs.ensureFolder(folder);
    this.#folders.add(folder);
    return full;
  }
}
