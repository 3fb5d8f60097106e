/**
 * Decides in which thread a short file operation runs. Opening and closing a store is a chain of
 * about a hundred, and each takes several times as long through Node's thread pool as it does here.
 * Syncs, removals and large transfers wait for the disk, so they always go to the pool.
 */
import {
  close,
  closeSync,
  mkdirSync,
  open,
  openSync,
  promises,
  readFileSync,
  readdirSync,
  statSync,
} from 'node:fs';
import type { Stats } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { realPath, realPathSync } from './real_path.ts';

/** Once the calls of one `quickly` have blocked for this long, the rest go to the pool. */
const BUDGET_MS = 10;
const TRANSFER_BYTES_MAX = 256 * 1024;

/** The system's file operations. They reject with the system's errors. */
export class FileCalls {
  readonly #nowMs: () => number;
  /** The folder of each running `quickly`. */
  readonly #folders: string[] = [];
  #leftMs = 0;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Implements `FileSystem.quickly`. Overlapping calls share one budget. */
  async quickly<T>(folder: string, work: () => Promise<T>): Promise<T> {
    if (this.#folders.push(folder) === 1) this.#leftMs = BUDGET_MS;
    try {
      return await work();
    } finally {
      this.#folders.splice(this.#folders.indexOf(folder), 1);
    }
  }

  /** Returns whether an operation that transfers so many bytes may run in this thread. */
  mayBlock(path: string, bytes: number = 0): boolean {
    if (this.#leftMs <= 0 || bytes > TRANSFER_BYTES_MAX) return false;
    // Another disk, such as that of the backups, may hang, and must not take the thread with it.
    return this.#folders.some((folder) => path === folder || path.startsWith(`${folder}/`));
  }

  /** Runs `call` at once, and charges its time to the budget. */
  async block<T>(call: () => T): Promise<T> {
    const startMs = this.#nowMs();
    try {
      return call();
    } finally {
      this.#leftMs -= this.#nowMs() - startMs;
    }
  }

  open(path: string, flags: number, mode?: number): Promise<number> {
    if (this.mayBlock(path)) return this.block(() => openSync(path, flags, mode));
    return new Promise((resolve, reject) => {
      open(path, flags, mode, (error, fd) => (error ? reject(error) : resolve(fd)));
    });
  }

  close(path: string, fd: number): Promise<void> {
    if (this.mayBlock(path)) return this.block(() => closeSync(fd));
    return new Promise((resolve, reject) => {
      close(fd, (error) => (error ? reject(error) : resolve()));
    });
  }

  /** For an absent path it may return undefined instead of rejecting, which is much cheaper. */
  stat(path: string): Promise<Stats | undefined> {
    if (!this.mayBlock(path)) return promises.stat(path);
    return this.block(() => statSync(path, { throwIfNoEntry: false }));
  }

  async readFile(path: string): Promise<Uint8Array> {
    const stat = this.mayBlock(path) ? await this.stat(path) : undefined;
    const isSmall = stat?.isFile() === true && this.mayBlock(path, stat.size);
    return isSmall ? this.block(() => readFileSync(path)) : promises.readFile(path);
  }

  readdir(path: string): Promise<string[]> {
    return this.mayBlock(path) ? this.block(() => readdirSync(path)) : promises.readdir(path);
  }

  realpath(path: string): Promise<string> {
    return this.mayBlock(path) ? this.block(() => realPathSync(path)) : realPath(path);
  }

  mkdir(path: string, mode?: number): Promise<void> {
    return this.mayBlock(path)
      ? this.block(() => mkdirSync(path, mode))
      : promises.mkdir(path, mode);
  }
}
