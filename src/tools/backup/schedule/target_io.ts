/**
 * I/O on a folder of backups that may be slow or may hang. A system call cannot be cancelled, so a
 * job that must end abandons it: the call's promise rejects, and the job unwinds and releases what
 * it holds in the store. For the folder, that is the same as a crash.
 */
import { setMaxListeners } from 'node:events';
import type { RegionServer } from '../../../core/engine/index.ts';
import { BucketException, closeQuietly, IoException, overriding } from '../../../io/index.ts';
import type {
  Bucket,
  Env,
  FileHandle,
  FileSystem,
  FolderLock,
  LockNote,
} from '../../../io/index.ts';
import { type FollowLinks, PinnedFolder } from '../../../storage/manifest/index.ts';
import { withTempInStore } from '../../common/temp_folders.ts';
import { BucketCache } from '../storage/bucket_cache.ts';
import { isLockKey } from '../storage/bucket_lock.ts';
import { type CallLimit, limitOf, serverOf } from './call_limit.ts';
import { Precedence } from './precedence.ts';

const CALL_TIMEOUT_MS: number = 5 * 60_000;
const UNLOCK_WAIT_MS = 1000;

/**
 * A `renewal` and a `chore` give way to backups. A chore adds no backup of its own: it merges, prunes
 * or checks. Chores make one system call at a time, and share a folder's lock with the other roles.
 * The calls of a `command` have no time limit and no cache, as when it copies by itself.
 */
export type Role = 'backup' | 'renewal' | 'chore' | 'command';

/** Runs a call on `path`. `discard` releases a result that arrives after it was abandoned. */
type Guard = <T>(
  path: string,
  call: () => Promise<T>,
  discard?: (late: T) => Promise<void>,
) => Promise<T>;

/** The access of one job. */
export interface TargetAccess {
  /** Its sleeps keep no process alive. */
  readonly env: Env;
  readonly isStopped: () => boolean;
  /** Fails the job's pending and later calls with an IoException that has this message. */
  readonly abandon: (message: string) => void;
}

export class TargetIo {
  readonly precedence: Precedence;
  readonly #env: Env;
  readonly #storeDir: string;
  readonly #folder: PinnedFolder;
  readonly #calls: CallLimit;
  /** The folder's server, and the path from which that was found. */
  #server: { readonly path: string; readonly name: string } | null = null;
  /** The folder locks by path, each with at most one chore and one other job as its holders. */
  readonly #locks = new Map<string, { readonly lock: FolderLock; readonly holders: Set<string> }>();
  /** By URL. */
  readonly #caches = new Map<string, BucketCache>();

  /** Every path outside `storeDir` counts as the target's, because its parents may hang with it. */
  constructor(env: Env, storeDir: string, target: string, follow?: FollowLinks) {
    this.#folder = new PinnedFolder(env.fs, target, follow);
    this.#calls = limitOf(env.fs);
    this.precedence = new Precedence(env);
    this.#env = env;
    this.#storeDir = storeDir;
  }

  /** Makes all accesses see what other processes have changed in a bucket since it was listed. */
  refresh(): void {
    for (const cache of this.#caches.values()) cache.expire();
  }

  /** Returns a new access. All accesses of a process share the limit on concurrent calls. */
  access(role: Role = 'backup'): TargetAccess {
    const { timers, buckets } = this.#env;
    const isCommand = role === 'command';
    const requests = new AbortController();
    setMaxListeners(0, requests.signal);
    const pending = new Set<() => void>();
    let reason: string | null = null;
    const abandon = (message: string): void => {
      reason ??= message;
      requests.abort(new BucketException(reason, ''));
      for (const fail of pending) fail();
    };
    const guard: Guard = (path, call, discard) => {
      if (this.#isOfStore(path)) return call();
      if (reason !== null) return Promise.reject(new IoException(reason, path));
      return new Promise((resolve, reject) => {
        const timer = isCommand
          ? null
          : timers.after(CALL_TIMEOUT_MS, () => abandon(`${path} does not respond`));
        const leave = (): void => {
          timer?.cancel();
          pending.delete(fail);
          this.#calls.cancel(start);
        };
        const fail = (): void => {
          leave();
          reject(new IoException(reason!, path));
        };
        const start = (): Promise<void> =>
          call()
            .then((result) => (reason === null ? resolve(result) : discard?.(result)))
            .catch(reject)
            .finally(leave);
        pending.add(fail);
        this.#enqueue(start, role === 'chore');
      });
    };
    const env: Env = {
      ...withTempInStore(this.#env, this.#storeDir),
      ...(role !== 'backup' && !isCommand && { giveWay: () => this.precedence.giveWay() }),
      buckets: buckets && ((url) => this.#openBucket(url, requests.signal, role)),
      fs: this.#guardFs(this.#folder.fs, guard, role),
      timers: {
        after: (ms, task, keepsAlive) => timers.after(ms, task, keepsAlive),
        soon: (task) => timers.soon(task),
        sleep: (ms) => new Promise((resolve) => timers.after(ms, resolve)),
      },
    };
    return { env, isStopped: () => reason !== null, abandon };
  }

  /** An abandoned job still deletes its lock, which would keep out the chores of the next run. */
  #openBucket(url: string, signal: AbortSignal, role: Role): Bucket {
    const { buckets, timers } = this.#env;
    const plain = buckets!(url, signal);
    const bucket = role === 'command' ? plain : this.#cacheOf(url).wrap(plain);
    const remove = (key: string): Promise<void> =>
      bucket.delete(key).catch((error: unknown) => {
        if (!signal.aborted || !isLockKey(key)) throw error;
        const last = new AbortController();
        const timer = timers.after(UNLOCK_WAIT_MS, () => last.abort(error));
        return buckets!(url, last.signal)
          .delete(key)
          .finally(() => timer.cancel());
      });
    return overriding(bucket, { delete: remove });
  }

  #cacheOf(url: string): BucketCache {
    return this.#caches.getOrInsertComputed(url, () => new BucketCache());
  }

  #enqueue(start: () => Promise<void>, isSerial: boolean): void {
    const { path } = this.#folder;
    if (this.#server?.path !== path)
      this.#server = { path, name: serverOf(this.#env.fs, path, this.#storeDir) };
    this.#calls.enqueue(start, this.#server.name, isSerial);
  }

  #isOfStore(path: string): boolean {
    return `${path}/`.startsWith(`${this.#storeDir}/`);
  }

  /** As `guard`, for a call that frees a resource: if it is abandoned, it stays queued and runs. */
  async #free(guard: Guard, path: string, free: () => Promise<void>): Promise<void> {
    let isStarted = false;
    try {
      await guard(path, () => {
        isStarted = true;
        return free();
      });
    } catch (error) {
      if (isStarted) throw error;
      // A chore's lock must not wait for its hung call, because the store's next start needs it.
      this.#enqueue(() => free().catch(() => undefined), false);
    }
  }

  #guardFs(fs: FileSystem, guard: Guard, role: Role): FileSystem {
    const close = (handle: FileHandle): Promise<void> => handle.close();
    const release = (lock: FolderLock): Promise<void> => lock.release();
    const lockFolder: FileSystem['lockFolder'] = (path, note) =>
      role === 'command' ? lockWhenResponsive(fs, path, note) : fs.lockFolder(path, note);
    return overriding(fs, {
      open: async (path, mode) => {
        const handle = await guard(path, () => fs.open(path, mode), close);
        return this.#isOfStore(path) ? handle : this.#guardHandle(handle, guard);
      },
      lockFolder: async (path, note) => {
        const holder = role === 'chore' ? role : 'backup';
        const held = this.#locks.get(path);
        const { lock, holders = new Set<string>() } =
          held?.holders.has(holder) === false
            ? held
            : { lock: await guard(path, () => lockFolder(path, note), release) };
        this.#locks.set(path, { lock, holders: holders.add(holder) });
        return {
          setAddress: (address) => guard(path, () => lock.setAddress(address)),
          release: async () => {
            if (!holders.delete(holder) || holders.size > 0) return;
            this.#locks.delete(path);
            await this.#free(guard, path, () => lock.release());
          },
        };
      },
      lockHolder: (path) => guard(path, () => fs.lockHolder(path)),
      readFile: (path) => guard(path, () => fs.readFile(path)),
      list: (path) => guard(path, () => fs.list(path)),
      stat: (path) => guard(path, () => fs.stat(path)),
      realPath: (path) => guard(path, () => fs.realPath(path)),
      ensureFolder: (path, access) => guard(path, () => fs.ensureFolder(path, access)),
      remove: (path) => guard(path, () => fs.remove(path)),
      ...(fs.removeEmptyFolder && {
        removeEmptyFolder: (path: string) => guard(path, () => fs.removeEmptyFolder!(path)),
      }),
      syncFolder: (path) => guard(path, () => fs.syncFolder(path)),
      rename: (from, to) => guard(to, () => fs.rename(from, to)),
      link: (from, to) => guard(to, () => fs.link(from, to)),
      copy: (from, to) => guard(to, () => fs.copy(from, to)),
      clone: (from, to) => guard(to, () => fs.clone(from, to)),
    });
  }

  #guardHandle(handle: FileHandle, guard: Guard): FileHandle {
    const { path } = handle;
    // A disposer after a close that hung must not wait for the disk again.
    let closing: Promise<void> | undefined;
    const close = (): Promise<void> => (closing ??= this.#free(guard, path, () => handle.close()));
    return {
      path,
      read: (buf, at) => guard(path, () => handle.read(buf, at)),
      write: (data, at) => guard(path, () => handle.write(data, at)),
      sync: () => guard(path, () => handle.sync()),
      truncate: (sizeBytes) => guard(path, () => handle.truncate(sizeBytes)),
      size: () => guard(path, () => handle.size()),
      close,
      [Symbol.asyncDispose]: () => closeQuietly({ close }),
      readSync: (buf, at) => handle.readSync(buf, at),
      writeSync: (data, at) => handle.writeSync(data, at),
      syncSync: () => handle.syncSync(),
    };
  }
}

/**
 * Returns the engine for a backup by hand to `dest`. Its calls count against the limit of the process,
 * and stay in one real folder. A simulated disk has neither threads nor links.
 */
export function limitCalls(engine: RegionServer, dest: string): RegionServer {
  const { env, layout } = engine;
  if (env.fs.hasSymbolicLinks !== true) return engine;
  const { fs } = new TargetIo(env, layout.dir, dest).access('command').env;
  return overriding(engine, { env: { ...env, fs } });
}

/**
 * As `fs.lockFolder`. The calls of a lock block the thread, so this one makes them only when the disk
 * has just responded to a call that does not.
 */
async function lockWhenResponsive(
  fs: FileSystem,
  path: string,
  note: LockNote,
): Promise<FolderLock> {
  // NFS answers a `stat` from its cache.
  const whenResponsive = (): Promise<unknown> => fs.list(path).catch(() => null);
  await whenResponsive();
  const lock = await fs.lockFolder(path, { ...note, defersBeats: true });
  return {
    setAddress: (address) => lock.setAddress(address),
    release: () => whenResponsive().then(() => lock.release()),
  };
}
