/**
 * An open file on `node:fs`. The WAL makes one write and one sync for each group commit, so calls
 * must be cheap. They use callbacks on a numeric descriptor instead of Node's `FileHandle`, and
 * cost one promise each.
 */
import {
  closeSync,
  fdatasync,
  fdatasyncSync,
  fstat,
  fstatSync,
  ftruncate,
  read,
  readSync,
  write,
  writeSync,
} from 'node:fs';
import type { Stats } from 'node:fs';
import { closeQuietly, type FileHandle } from '../env.ts';
import { IoException } from '../errors.ts';
import type { Fence } from '../lock/held_lock.ts';
import { FileCalls } from './calls.ts';
import { ReadPace } from './read_pace.ts';
import { toIoException } from './errors.ts';

const CLOSED = -1;

export class RealFileHandle implements FileHandle {
  readonly path: string;
  #fd: number;
  /** Operations handed to the system and not answered: closing waits for them, or a reused number would get them. */
  #inFlight = 0;
  #whenIdle: (() => void) | null = null;
  readonly #readPace: ReadPace = new ReadPace();

  /** Checked before a change, and again before its success is reported. */
  readonly #fence: Fence | null;
  readonly #calls: FileCalls;

  constructor(
    path: string,
    fd: number,
    fence: Fence | null = null,
    calls: FileCalls = new FileCalls(),
  ) {
    this.#calls = calls;
    this.#fence = fence;
    this.path = path;
    this.#fd = fd;
  }

  read(buf: Uint8Array, at: number): Promise<number> {
    return new Promise((resolve, reject) => {
      if (this.#fd === CLOSED) return reject(this.#closed());
      const count = this.readIfQuick(buf, at);
      if (count !== null) return resolve(count);
      this.#readPace.rest(buf.length);
      this.#inFlight++;
      this.#readRest(buf, 0, at, resolve, reject);
    });
  }

  readIfQuick(buf: Uint8Array, at: number): number | null {
    if (!this.#readPace.isQuick(buf.length)) return null;
    const startMs = performance.now();
    const count = this.readSync(buf, at);
    this.#readPace.note(performance.now() - startMs);
    return count;
  }

  readSync(buf: Uint8Array, at: number): number {
    try {
      let done = 0;
      while (done < buf.length) {
        const count = readSync(this.#open(), buf, done, buf.length - done, at + done);
        if (count === 0) break;
        done += count;
      }
      return done;
    } catch (error) {
      throw toIoException(error, 'read', this.path);
    }
  }

  write(data: Uint8Array, at: number): Promise<void> {
    if (this.#calls.mayBlock(this.path, data.length))
      return this.#calls.block(() => this.writeSync(data, at));
    return new Promise((resolve, reject) => {
      if (this.#fd === CLOSED) return reject(this.#closed());
      this.#fence?.check();
      this.#inFlight++;
      this.#writeRest(data, 0, at, resolve, reject);
    });
  }

  writeSync(data: Uint8Array, at: number): void {
    try {
      this.#fence?.check();
      let done = 0;
      while (done < data.length) {
        done += writeSync(this.#open(), data, done, data.length - done, at + done);
      }
      this.#fence?.check();
    } catch (error) {
      throw toIoException(error, 'write', this.path);
    }
  }

  sync(): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#fd === CLOSED) return reject(this.#closed());
      this.#inFlight++;
      fdatasync(this.#fd, (error) => {
        this.#answered();
        if (error === null) this.#confirm(resolve, reject);
        else reject(toIoException(error, 'sync', this.path));
      });
    });
  }

  syncSync(): void {
    try {
      fdatasyncSync(this.#open());
      this.#fence?.check();
    } catch (error) {
      throw toIoException(error, 'sync', this.path);
    }
  }

  truncate(sizeBytes: number): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#fd === CLOSED) return reject(this.#closed());
      this.#fence?.check();
      this.#inFlight++;
      ftruncate(this.#fd, sizeBytes, (error) => {
        this.#answered();
        if (error === null) resolve();
        else reject(toIoException(error, 'truncate', this.path));
      });
    });
  }

  size(): Promise<number> {
    return new Promise((resolve, reject) => {
      if (this.#fd === CLOSED) return reject(this.#closed());
      this.#inFlight++;
      fstat(this.#fd, (error, stat) => {
        this.#answered();
        if (error === null) resolve(stat.size);
        else reject(toIoException(error, 'stat', this.path));
      });
    });
  }

  /** Throws IoException. */
  statSync(): Stats {
    try {
      return fstatSync(this.#open());
    } catch (error) {
      throw toIoException(error, 'stat', this.path);
    }
  }

  /** No operation is under way. */
  get isIdle(): boolean {
    return this.#inFlight === 0;
  }

  /** Closes an idle handle of a file that was only read, for which a failure loses nothing. */
  closeSync(): void {
    const fd = this.#open();
    this.#fd = CLOSED;
    try {
      closeSync(fd);
    } catch {
      // The system has released the descriptor all the same.
    }
  }

  /** Waits for the operations under way; further ones are refused at once. Idempotent. */
  async close(): Promise<void> {
    const fd = this.#fd;
    if (fd === CLOSED) return;
    this.#fd = CLOSED;
    if (this.#inFlight > 0) {
      await new Promise<void>((resolve) => {
        this.#whenIdle = resolve;
      });
    }
    await this.#calls.close(this.path, fd).catch((error: unknown) => {
      throw toIoException(error, 'close', this.path);
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return closeQuietly(this);
  }

  #readRest(
    buf: Uint8Array,
    done: number,
    at: number,
    resolve: (count: number) => void,
    reject: (error: IoException) => void,
    fd: number = this.#fd,
  ): void {
    read(fd, buf, done, buf.length - done, at + done, (error, count) => {
      const total = done + (error === null ? count : 0);
      if (error === null && count > 0 && total < buf.length) {
        this.#readRest(buf, total, at, resolve, reject, fd);
        return;
      }
      this.#answered();
      if (error === null) resolve(total);
      else reject(toIoException(error, 'read', this.path));
    });
  }

  #writeRest(
    data: Uint8Array,
    done: number,
    at: number,
    resolve: () => void,
    reject: (error: IoException) => void,
    fd: number = this.#fd,
  ): void {
    write(fd, data, done, data.length - done, at + done, (error, count) => {
      if (error === null && done + count < data.length) {
        this.#writeRest(data, done + count, at, resolve, reject, fd);
        return;
      }
      this.#answered();
      if (error === null) this.#confirm(resolve, reject);
      else reject(toIoException(error, 'write', this.path));
    });
  }

  #confirm(resolve: () => void, reject: (error: IoException) => void): void {
    try {
      this.#fence?.check();
      resolve();
    } catch (error) {
      reject(toIoException(error, 'write', this.path));
    }
  }

  #answered(): void {
    this.#inFlight--;
    if (this.#inFlight === 0) this.#whenIdle?.();
  }

  #open(): number {
    if (this.#fd === CLOSED) throw this.#closed();
    return this.#fd;
  }

  #closed(): IoException {
    return new IoException(`cannot use ${this.path}: the file is closed`, this.path);
  }
}
