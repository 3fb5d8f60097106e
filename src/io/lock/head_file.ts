/**
 * The file `tmp/holder.head`, through which a folder's holder tells other processes how far they
 * may read (`core/engine/install/head.ts`). It is no stored data, and is never synced.
 *
 * A killed holder leaves a head that looks valid, and its successor may be a command or an earlier
 * release, which knows no head. But every successor replaces `LOCK`, and then waits longer than
 * `CHECK_VALID_MS`. So a reader trusts a head only for that long after it has seen the same `LOCK`.
 *
 * All functions throw the system's errors.
 */
import {
  closeSync,
  constants,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import type { BigIntStats } from 'node:fs';
import * as path from 'node:path';
import { writeNewFileSync } from '../real/owners.ts';
import { diskKindOf } from './disk_kind.ts';
import { CHECK_VALID_MS } from './held_lock.ts';
import { LOCK_NAME } from './record.ts';

const headPathOf = (folder: string): string => path.join(folder, 'tmp', 'holder.head');

/**
 * Returns whether the processes that use this folder see each other's writes and renames at once.
 * Network disks and FUSE cache them, and only Linux tells which kind a disk is.
 */
export const supportsHead = (folder: string): boolean => diskKindOf(folder) === 'local';

/** The holder's side. */
export class HeadWriter {
  readonly path: string;
  readonly #fd: number;

  /** Replaces the file of an earlier holder by an empty one. */
  constructor(folder: string) {
    this.path = headPathOf(folder);
    rmSync(this.path, { force: true });
    writeNewFileSync(this.path, '');
    this.#fd = openSync(this.path, constants.O_WRONLY | constants.O_NOFOLLOW);
  }

  /** Whether the file was deleted, as by a cleaner of temporary files. */
  get isDeleted(): boolean {
    return fstatSync(this.#fd).nlink === 0;
  }

  write(bytes: Uint8Array): void {
    if (writeSync(this.#fd, bytes, 0, bytes.length, 0) < bytes.length)
      throw new RangeError(`${this.path} was written only in part`);
  }

  /** Empties the file, which needs no space on the disk. */
  clear(): void {
    ftruncateSync(this.#fd, 0);
  }

  /** Deletes the file, unless a successor has replaced it. */
  close(): void {
    try {
      if (!this.isDeleted) rmSync(this.path, { force: true });
    } finally {
      closeSync(this.#fd);
    }
  }
}

/** A reader's side. It writes nothing. */
export class HeadReader {
  readonly #folder: string;
  readonly #lockPath: string;
  /** It stays open so that no later `LOCK` gets its inode number. */
  readonly #lockFd: number;
  readonly #lock: BigIntStats;
  #fd: number | null = null;
  #checkedAtMs = -Infinity;

  /** Call it before asking the holder for a head, so that the `LOCK` is not a later holder's. */
  constructor(folder: string) {
    this.#folder = folder;
    this.#lockPath = path.join(folder, LOCK_NAME);
    this.#lockFd = openSync(this.#lockPath, 'r');
    this.#lock = fstatSync(this.#lockFd, { bigint: true });
  }

  /** Fills `bytes`. Returns false if the head is empty, or if the folder may have another holder. */
  read(bytes: Uint8Array): boolean {
    // Fake timers do not freeze the uptime.
    const nowMs = process.uptime() * 1000;
    if (nowMs - this.#checkedAtMs > CHECK_VALID_MS) {
      const { dev, ino } = statSync(this.#lockPath, { bigint: true });
      if (dev !== this.#lock.dev || ino !== this.#lock.ino) return false;
      this.#checkedAtMs = nowMs;
    }
    this.#fd ??= openSync(headPathOf(this.#folder), 'r');
    return readSync(this.#fd, bytes, 0, bytes.length, 0) === bytes.length;
  }

  /** Call it once, after the last `read`. */
  close(): void {
    closeSync(this.#lockFd);
    if (this.#fd !== null) closeSync(this.#fd);
  }
}
