/**
 * Limits the descriptors of files that are open for reading. Above the limit, the descriptor of a
 * file that was not read lately is closed (the clock algorithm), and the file's next read opens it
 * again. A file that this process removes or replaces keeps its descriptor, as it would without
 * the pool.
 */
import { fstatSync } from 'node:fs';
import path from 'node:path';
import type { FileHandle, SizedFile } from '../env.ts';
import { DESCRIPTOR_SHARES, descriptorLimit } from './descriptor_limit.ts';
import { lacksDescriptors } from './errors.ts';
import { PooledFile } from './pooled_file.ts';
import type { DescriptorPool } from './pooled_file.ts';

const CAPACITY_MIN = 8;
/** Opens in Node's thread pool hold descriptors that the pool has not seen yet. */
const OPENS_MAX = 4;

export class FilePool implements DescriptorPool {
  /** Read from the system once the minimum is reached, which a small store never does. */
  #capacity: number | null;
  readonly #files = new Set<PooledFile>();
  /** The files with a descriptor, in the order of the clock. */
  readonly #open = new Set<PooledFile>();
  #opening = 0;
  readonly #waiting = new Set<() => void>();
  readsInFlight = 0;

  constructor(capacity: number | null = null) {
    this.#capacity = capacity;
  }

  get openCount(): number {
    return this.#open.size;
  }

  get isSaturated(): boolean {
    return this.#reachesCapacity(this.readsInFlight + 1);
  }

  /** Returns a handle for the descriptor that `openDescriptor` yields. Rejects as that does. */
  async open(file: string, openDescriptor: () => Promise<number>): Promise<FileHandle> {
    const location = path.resolve(file);
    if (this.#opening < OPENS_MAX) this.#opening++;
    else await new Promise<void>((resolve) => this.#waiting.add(resolve));
    try {
      const pooled = new PooledFile(this, file, location, await this.retrying(openDescriptor));
      this.#files.add(pooled);
      this.opened(pooled);
      return pooled;
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#opening--;
      else {
        this.#waiting.delete(next);
        next();
      }
    }
  }

  /** As `open`, blocking the thread. Throws the system's errors. */
  openSync(file: string, openDescriptor: () => number): SizedFile {
    let fd: number;
    try {
      fd = openDescriptor();
    } catch (error) {
      if (this.relieve(error)) return this.openSync(file, openDescriptor);
      throw error;
    }
    const handle = new PooledFile(this, file, path.resolve(file), fd);
    this.#files.add(handle);
    this.opened(handle);
    return { handle, sizeBytes: fstatSync(fd).size };
  }

  /** Runs `work`, again after releasing descriptors if the process has none left. */
  async retrying<T>(work: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await work();
      } catch (error) {
        if (!this.relieve(error)) throw error;
      }
    }
  }

  relieve(error: unknown): boolean {
    if (!lacksDescriptors(error)) return false;
    const before = this.#open.size;
    while (this.#open.size > before / 2 && this.#evictOne());
    return this.#open.size < before;
  }

  opened(file: PooledFile): void {
    while (this.#reachesCapacity(this.#open.size) && this.#evictOne());
    this.#open.add(file);
  }

  closed(file: PooledFile): void {
    this.#open.delete(file);
    this.#files.delete(file);
  }

  /** Keeps the open files at or below `target` readable after it is removed or replaced. */
  retain(target: string): void {
    for (const file of this.#filesBelow(path.resolve(target))) file.retain();
  }

  /** Runs a rename, during and after which the open files at or below `from` can be reopened. */
  async renaming(from: string, to: string, rename: () => Promise<void>): Promise<void> {
    this.retain(to);
    const source = path.resolve(from);
    const target = path.resolve(to);
    const moved = this.#filesBelow(source).map((file) => ({ file, before: file.location }));
    for (const { file, before } of moved) file.nextLocation = target + before.slice(source.length);
    try {
      await rename();
      for (const { file } of moved) file.location = file.nextLocation ?? file.location;
    } finally {
      for (const { file } of moved) file.nextLocation = null;
    }
  }

  #filesBelow(location: string): PooledFile[] {
    const prefix = location + path.sep;
    return [...this.#files].filter(
      (file) => file.location === location || file.location.startsWith(prefix),
    );
  }

  #reachesCapacity(count: number): boolean {
    if (this.#capacity === null && count < CAPACITY_MIN) return false;
    this.#capacity ??= Math.max(
      CAPACITY_MIN,
      Math.floor(descriptorLimit() * DESCRIPTOR_SHARES.files),
    );
    return count >= this.#capacity;
  }

  /** Returns false if every descriptor is in use or cannot be opened again. */
  #evictOne(): boolean {
    let visitsLeft = 2 * this.#open.size;
    for (const file of this.#open) {
      if (visitsLeft-- === 0) break;
      this.#open.delete(file);
      if (!file.wasRead && file.evict()) return true;
      file.wasRead = false;
      this.#open.add(file);
    }
    return false;
  }
}
