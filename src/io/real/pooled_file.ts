/**
 * A file that is open for reading and may lose its descriptor between reads. It is reopened
 * synchronously, so that synchronous reads work too, and only if its path still names the same file.
 */
import { closeSync, fstatSync, openSync } from 'node:fs';
import type { Stats } from 'node:fs';
import { closeQuietly, type FileHandle } from '../env.ts';
import { FileNotFoundException, IoException } from '../errors.ts';
import { systemCode, toIoException } from './errors.ts';
import { RealFileHandle } from './handle.ts';

export interface DescriptorPool {
  readsInFlight: number;
  /** One more asynchronous read would leave no descriptor to evict. */
  readonly isSaturated: boolean;
  /** Counts the file's new descriptor, and evicts another if the pool is full. */
  opened(file: PooledFile): void;
  closed(file: PooledFile): void;
  /** Returns whether the error is a lack of descriptors, and some were released. */
  relieve(error: unknown): boolean;
}

export class PooledFile implements FileHandle {
  readonly path: string;
  /** The absolute path at which the file is now, and the target of a rename in progress. */
  location: string;
  nextLocation: string | null = null;
  wasRead = true;
  readonly #pool: DescriptorPool;
  #handle: RealFileHandle | null;
  /** As of the last eviction. */
  #stats: Stats | null = null;
  /** The descriptor stays until `close`. */
  #isRetained = false;

  constructor(pool: DescriptorPool, path: string, location: string, fd: number) {
    this.#pool = pool;
    this.path = path;
    this.location = location;
    this.#handle = new RealFileHandle(path, fd);
  }

  async read(buf: Uint8Array, at: number): Promise<number> {
    const pool = this.#pool;
    if (pool.isSaturated) return this.readSync(buf, at);
    pool.readsInFlight++;
    try {
      return await this.#use().read(buf, at);
    } finally {
      pool.readsInFlight--;
    }
  }

  readIfQuick(buf: Uint8Array, at: number): number | null {
    this.wasRead = true;
    return this.#handle === null ? null : this.#handle.readIfQuick(buf, at);
  }

  readSync(buf: Uint8Array, at: number): number {
    return this.#use().readSync(buf, at);
  }

  async size(): Promise<number> {
    return this.#use().statSync().size;
  }

  async write(data: Uint8Array, at: number): Promise<void> {
    return this.#use().write(data, at);
  }

  writeSync(data: Uint8Array, at: number): void {
    this.#use().writeSync(data, at);
  }

  async sync(): Promise<void> {
    return this.#use().sync();
  }

  syncSync(): void {
    this.#use().syncSync();
  }

  async truncate(sizeBytes: number): Promise<void> {
    return this.#use().truncate(sizeBytes);
  }

  async close(): Promise<void> {
    this.#pool.closed(this);
    this.#stats = null;
    await this.#handle?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return closeQuietly(this);
  }

  /** Closes the descriptor. Returns false if it is in use, or the file could not be reopened. */
  evict(): boolean {
    const handle = this.#handle;
    if (handle === null || this.#isRetained || !handle.isIdle) return false;
    try {
      this.#stats = handle.statSync();
      this.#isRetained = !this.#stats.isFile() || this.#stats.nlink === 0;
    } catch {
      this.#isRetained = true; // The file's own reader meets the error.
    }
    if (this.#isRetained) return false;
    handle.closeSync();
    this.#handle = null;
    return true;
  }

  /** Keeps a descriptor from now on: the file is about to lose its name. */
  retain(): void {
    this.#isRetained = true;
    try {
      this.#use();
    } catch {
      // The file's next read reports why it cannot be opened.
    }
  }

  #use(): RealFileHandle {
    this.wasRead = true;
    return this.#handle ?? this.#reopen();
  }

  #reopen(): RealFileHandle {
    const { path } = this;
    const before = this.#stats;
    if (before === null) throw new IoException(`cannot use ${path}: the file is closed`, path);
    for (const location of [this.location, this.nextLocation]) {
      const fd = location === null ? null : this.#openIfSame(location, before);
      if (fd === null) continue;
      this.#handle = new RealFileHandle(path, fd);
      this.#pool.opened(this);
      return this.#handle;
    }
    throw new FileNotFoundException(
      `cannot reopen ${path}: it was removed or replaced while its descriptor was released. Open it again, or raise the limit of open files (ulimit -n)`,
      path,
    );
  }

  #openIfSame(location: string, before: Stats): number | null {
    let fd: number | null = null;
    try {
      fd = openSync(location, 'r');
      if (isSameFile(before, fstatSync(fd))) return fd;
    } catch (error) {
      if (fd === null && this.#pool.relieve(error)) return this.#openIfSame(location, before);
      if (systemCode(error) !== 'ENOENT') {
        if (fd !== null) closeSync(fd);
        throw toIoException(error, 'reopen', this.path);
      }
    }
    if (fd !== null) closeSync(fd);
    return null;
  }
}

/** FAT has no stable inode numbers, and a file that is appended to has no stable size. */
function isSameFile(a: Stats, b: Stats): boolean {
  const isUnchanged = a.size === b.size && a.mtimeMs === b.mtimeMs;
  return isUnchanged || (a.ino === b.ino && a.birthtimeMs === b.birthtimeMs);
}
