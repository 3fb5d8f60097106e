/**
 * Backups in a bucket. Files are uploaded under their final keys. The manifest is written last and
 * deleted first, so objects without one are a draft.
 */
import { BucketException, FileNotFoundException, parentOf } from '../../../io/index.ts';
import type { Bucket, ChunkReader, Env, Sink, Versioned } from '../../../io/index.ts';
import { BACKUPS_KEY_FILE, BACKUP_ID, BACKUP_MANIFEST } from '../../../storage/manifest/index.ts';
import { sideBySide } from '../../common/index.ts';
import type { Work } from '../../common/index.ts';
import { copyChunks, eachChunk } from '../../common/checked_file.ts';
import type { FileFacts } from '../../common/checked_file.ts';
import { withBucketLock } from './bucket_lock.ts';
import { checkKey, expectedIn } from './key.ts';
import { LOCK_WAIT_MS } from './storage.ts';
import type { BackupStorage, Change, Draft, FoundDraft, Intent, Mirror } from './storage.ts';

/** Most files are small, so their time is the latency of a request. */
const REQUESTS_AT_ONCE = 4;
/** A draft that has got no file for so long has lost its writer. */
const STALE_MS: number = 24 * 3_600_000;

const nameOf = (key: string): string => key.split('/', 1)[0]!;
const manifestKey = (id: string): string => `${id}/${BACKUP_MANIFEST}`;

export class BucketStorage implements BackupStorage {
  readonly folder = null;
  readonly #env: Env;
  readonly #url: string;
  readonly #bucket: Bucket;

  constructor(env: Env, url: string, bucket: Bucket) {
    this.#env = env;
    this.#url = url;
    this.#bucket = bucket;
  }

  async list(isFresh = false): Promise<string[]> {
    const keys = [...(await this.#bucket.list('', isFresh)).keys()];
    const isListed = (key: string): boolean =>
      key.includes('/') ? key === manifestKey(nameOf(key)) : key.startsWith('.');
    return keys.filter(isListed).map(nameOf).sort();
  }

  async revalidate(prefix: string): Promise<void> {
    await this.#bucket.list(prefix, true);
  }

  async has(id: string): Promise<boolean> {
    return (await this.#bucket.list(manifestKey(id), true)).has(manifestKey(id));
  }

  async sizes(keys: readonly string[]): Promise<(number | null)[]> {
    const [name, ...others] = new Set(keys.map(nameOf));
    if (name === undefined) return [];
    const objects = await this.#bucket.list(others.length === 0 ? name : '');
    return keys.map((key) => objects.get(key)?.sizeBytes ?? null);
  }

  async readKey(): Promise<string | null> {
    return checkKey(this.#url, await this.read(BACKUPS_KEY_FILE), expectedIn(this.#env, this.#url));
  }

  read(key: string): Promise<Uint8Array | null> {
    return this.#bucket.get(key);
  }

  async scan(_: Work, key: string, use: ChunkReader): Promise<void> {
    if (await this.#bucket.download(key, use)) return;
    throw new FileNotFoundException(`${this.#url}/${key} does not exist`, `${this.#url}/${key}`);
  }

  copyOut(work: Work, key: string, to: string): Promise<FileFacts> {
    return copyChunks(work, (use) => this.scan(work, key, use), to);
  }

  async mirror(work: Work): Promise<Mirror> {
    const { fs, random, newTempFolder } = this.#env;
    const dir = (await newTempFolder?.()) ?? `/tmp/cellar-${random.int(2 ** 32)}`;
    return {
      dir,
      fetch: (keys) =>
        sideBySide(keys, REQUESTS_AT_ONCE, (key) => this.#download(work, key, `${dir}/${key}`)),
      [Symbol.asyncDispose]: () => fs.remove(dir),
    };
  }

  checkPlace(): Promise<void> {
    return Promise.resolve();
  }

  async prepare(): Promise<() => Promise<void>> {
    await this.#bucket.probe();
    return () => Promise.resolve();
  }

  async write(name: string, bytes: Uint8Array, ifAbsent = false): Promise<void> {
    await this.#bucket.put(name, bytes, ifAbsent);
  }

  canSwap(): Promise<boolean> {
    return this.#bucket.probe();
  }

  readCurrent(name: string): Promise<Versioned | null> {
    return this.#bucket.getCurrent(name);
  }

  async swap(name: string, bytes: Uint8Array, etag: string | null): Promise<string | null> {
    // A note that has vanished with all other objects must not come back.
    if (etag === null && expectedIn(this.#env, this.#url) !== null) await this.readKey();
    return this.#bucket.swap(name, bytes, etag);
  }

  remove(name: string): Promise<void> {
    return this.#bucket.delete(name);
  }

  draft(id: string): Draft {
    return new BucketDraft(this.#bucket, `${this.#url}/${id}`, id);
  }

  async removeDrafts(isAbandoned: (draft: FoundDraft) => boolean): Promise<void> {
    const objects = await this.#bucket.list('');
    const writtenMs = new Map<string, number>();
    // The newest object tells the server's time, so that this machine's clock does not matter.
    let nowMs = 0;
    for (const [key, { modifiedMs }] of objects) {
      const id = nameOf(key);
      nowMs = Math.max(nowMs, modifiedMs);
      if (id === key || !BACKUP_ID.test(id) || objects.has(manifestKey(id))) continue;
      writtenMs.set(id, Math.max(writtenMs.get(id) ?? 0, modifiedMs));
    }
    for (const [id, ms] of writtenMs) {
      if (!isAbandoned({ label: id, isStale: nowMs - ms > STALE_MS })) continue;
      // The listing may be from before it was published.
      if (!(await this.has(id))) await this.removeBackups([id]);
    }
  }

  async removeBackups(ids: readonly string[]): Promise<void> {
    for (const id of ids) {
      await this.#bucket.delete(manifestKey(id));
      await deleteAll(this.#bucket, (await this.#bucket.list(`${id}/`)).keys());
    }
  }

  async exclusive<T>(work: Work, intent: Intent, change: Change<T>): Promise<T> {
    if (intent === 'remove' || intent === 'tidy') {
      const waitMs = intent === 'tidy' ? 0 : LOCK_WAIT_MS;
      return withBucketLock(work, { bucket: this.#bucket, url: this.#url, waitMs }, change);
    }
    // With a lock, a killed process would hold up the backups of its successor.
    if (intent === 'add') await this.#bucket.list('', true);
    return change(() => undefined);
  }

  /** The copy is not synced, because nothing reads it after a crash. */
  async #download(work: Work, key: string, path: string): Promise<void> {
    const { fs } = this.#env;
    if ((await fs.stat(path)) !== null) return;
    await fs.ensureFolder(parentOf(path));
    const file = await fs.open(path, 'create');
    let at = 0;
    const append: ChunkReader = async (chunk) => {
      await file.write(chunk, at);
      at += chunk.length;
      work.bytesTotal += chunk.length;
      await work.step(chunk.length);
    };
    const isThere = await this.#bucket.download(key, append).finally(() => file.close());
    if (!isThere) await fs.remove(path);
  }
}

const deleteAll = (bucket: Bucket, keys: Iterable<string>): Promise<void> =>
  sideBySide([...keys], REQUESTS_AT_ONCE, (key) => bucket.delete(key));

class BucketDraft implements Draft {
  readonly name: string;
  readonly #bucket: Bucket;
  readonly #url: string;
  readonly #keys: string[] = [];
  #mayBePublished = false;

  constructor(bucket: Bucket, url: string, id: string) {
    this.name = id;
    this.#bucket = bucket;
    this.#url = url;
  }

  create(path: string): Promise<Sink> {
    const key = `${this.name}/${path}`;
    this.#keys.push(key);
    return Promise.resolve(this.#bucket.upload(key));
  }

  async copy(work: Work, from: string, path: string): Promise<FileFacts> {
    return copyChunks(work, (use) => eachChunk(work, from, use), await this.create(path));
  }

  link(): Promise<void> {
    return Promise.reject(this.#failure('a bucket has no links'));
  }

  async publish(manifest: Uint8Array): Promise<void> {
    const objects = await this.#bucket.list(`${this.name}/`);
    const lost = this.#keys.find((key) => !objects.has(key));
    if (lost !== undefined) throw this.#failure(`${lost} was deleted after its upload`);
    // A request that fails may still arrive, and must then find its files.
    this.#mayBePublished = true;
    const key = manifestKey(this.name);
    if ((await this.#bucket.put(key, manifest, true)) !== null) return;
    // The retry after a lost reply finds its own object.
    const found = await this.#bucket.get(key);
    if (found === null || Buffer.compare(found, manifest) !== 0) {
      throw this.#failure('another process has published a backup with this id');
    }
  }

  async discard(): Promise<void> {
    if (this.#mayBePublished || this.#keys.length === 0) return;
    // A merge whose lock has expired shares its keys with the one that has repeated it.
    const objects = await this.#bucket.list(`${this.name}/`, true);
    if (!objects.has(manifestKey(this.name))) await deleteAll(this.#bucket, this.#keys);
  }

  #failure(cause: string): BucketException {
    return new BucketException(`failed to write ${this.#url}: ${cause}`, this.#url);
  }
}
