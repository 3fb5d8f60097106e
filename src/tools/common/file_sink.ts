/** Writes local files durably. */
import { replaceFile as replaceOwnFile } from '../../io/index.ts';
import type { Env, FileHandle, Sink } from '../../io/index.ts';

/** Bytes between two syncs. That keeps the last sync short, and none delays the WAL's for long. */
const SYNC_EVERY: number = 16 * 1024 * 1024;
/** As SYNC_EVERY, for short jobs, whose duration depends on the final sync. */
export const SYNC_OFTEN: number = 4 * 1024 * 1024;

/** A new file that is synced in the background while it is written. The caller syncs its folder. */
export class FileSink implements Sink {
  readonly #env: Env;
  readonly #handle: FileHandle;
  readonly #syncEvery: number;
  #syncing: Promise<void> = Promise.resolve();
  #written = 0;
  #synced = 0;

  private constructor(env: Env, handle: FileHandle, syncEvery: number) {
    this.#env = env;
    this.#handle = handle;
    this.#syncEvery = syncEvery;
  }

  /** Creates a file that must not exist. A sync starts every `syncEvery` bytes. */
  static async create(env: Env, path: string, syncEvery: number = SYNC_EVERY): Promise<FileSink> {
    return new FileSink(env, await env.fs.open(path, 'create'), syncEvery);
  }

  async write(bytes: Uint8Array): Promise<void> {
    await this.#handle.write(bytes, this.#written);
    this.#written += bytes.length;
    if (this.#written - this.#synced < this.#syncEvery) return;
    this.#synced = this.#written;
    await this.#syncing;
    this.#syncing = this.#handle.sync();
    this.#syncing.catch(() => undefined); // The next sync awaits it.
  }

  async finish(): Promise<void> {
    await this.#syncing;
    await this.#handle.sync();
    await this.#handle.close();
  }

  async abort(): Promise<void> {
    await this.#handle.close();
    await this.#env.fs.remove(this.#handle.path);
  }
}

/** Writes a small file durably and atomically. Another user may have left its `<path>.new`. */
export async function replaceFile(env: Env, path: string, bytes: Uint8Array): Promise<void> {
  await env.fs.remove(`${path}.new`);
  await replaceOwnFile(env.fs, path, bytes);
}
