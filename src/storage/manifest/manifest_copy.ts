/**
 * A second copy of the current record file, `DIR/cellar-manifest.copy`. It lies outside of
 * `manifest/`, so that it survives the loss of that folder or its replacement by an older one.
 *
 * A record is copied after it is synced and before its commit is acknowledged. The copy is never
 * ahead: a whole record in it proves that the manifest once reached that far. Open uses this to
 * tell a cut manifest from a torn tail, and repair takes the lost records from here.
 *
 * The copy is synced only for changes of the catalog. After a power cut it may lack later records,
 * such as those of flushes, whose loss a repair sees in the store files and the WAL.
 */
import {
  CorruptionException,
  type FileSystem,
  parentOf,
  readingAround,
  replaceFile,
  StoreException,
} from '../../io/index.ts';
import { decodeHeader, type FileIdentity, wholeRecords } from './format.ts';
import type { FoundFile } from './record_file.ts';
import type { FileRecord } from './records.ts';
import type { AnyEdit } from './state.ts';

/** Returns the path of the copy in a data folder. */
export const manifestCopyPath = (dir: string): string => `${dir}/cellar-manifest.copy`;

/** The bytes of a record file with a whole header. */
interface ManifestImage {
  readonly path: string;
  readonly identity: FileIdentity;
  readonly buf: Uint8Array;
}

/**
 * Reads a record file, with zeros for unreadable sectors. Returns null if it is absent or its
 * header is damaged.
 */
export async function readImage(fs: FileSystem, path: string): Promise<ManifestImage | null> {
  if ((await fs.stat(path)) === null) return null;
  const buf = await readingAround(fs).readFile(path);
  try {
    return { path, buf, identity: decodeHeader(buf, path) };
  } catch (error) {
    if (error instanceof CorruptionException) return null;
    throw error;
  }
}

/** Throws CorruptionException if the copy has a record that the manifest should have and lacks. */
export function checkAgainstCopy(found: FoundFile, copy: ManifestImage | null): void {
  if (copy === null || copy.identity.storeId !== found.identity.storeId) return;
  const { generation } = copy.identity;
  if (generation < found.identity.generation) return;
  if (generation > found.identity.generation) {
    const what = `the manifest is older than its copy ${copy.path} (generation ${generation})`;
    throw new CorruptionException(what, found.path, 0);
  }
  if (copy.buf.length <= found.endAt) return;
  const last = wholeRecords(copy.buf, generation, found.endAt).at(-1);
  if (last === undefined) return;
  throw new CorruptionException(
    `records are missing (the copy ${copy.path} has them up to offset ${last.nextAt})`,
    found.path,
    found.endAt,
  );
}

const CATALOG: ReadonlySet<string> = new Set(['namespace', 'table', 'snapshot', 'backup']);

/**
 * Returns whether the edit is one of the rare ones whose loss a repair could not notice. A bulk
 * load counts: its file has no write number that would show it to be newer than the manifest.
 */
export function changesCatalog(edit: AnyEdit): boolean {
  if (edit.collection !== 'file' || !('record' in edit)) return CATALOG.has(edit.collection);
  const { flags, removedTso, path } = edit.record as FileRecord;
  return flags.includes('bulk') && removedTso === null && !path.endsWith('.staged');
}

/** Keeps the copy up to date. Calls must not overlap. */
export class ManifestCopy {
  readonly #fs: FileSystem;
  readonly #path: string;
  /** The record file that the copy equals, and its size; null if the copy must be rewritten. */
  #equals: { readonly path: string; readonly endAt: number } | null;

  /** `equals` is the record file that the copy is known to equal byte for byte. */
  constructor(fs: FileSystem, dir: string, equals: FoundFile | null) {
    this.#fs = fs;
    this.#path = manifestCopyPath(dir);
    this.#equals = equals === null ? null : { path: equals.path, endAt: equals.endAt };
  }

  /**
   * Brings the copy up to `file`, which is synced and ends with `appended`. An I/O error is not
   * thrown: the commit is durable without the copy, and the next call rewrites it.
   */
  async follow(
    file: { readonly path: string; readonly endAt: number },
    appended: Uint8Array,
    { mustSync }: { readonly mustSync: boolean } = { mustSync: false },
  ): Promise<void> {
    const { path, endAt } = file;
    const at = endAt - appended.length;
    const continues = this.#equals?.path === path && this.#equals.endAt === at;
    this.#equals = null;
    try {
      await (continues ? this.#append(appended, at, mustSync) : this.#rewrite(path, endAt));
      this.#equals = { path, endAt };
    } catch (error) {
      ignoreIoError(error);
      await this.#discard(mustSync).catch(ignoreIoError);
    }
  }

  async #append(record: Uint8Array, at: number, mustSync: boolean): Promise<void> {
    await using handle = await this.#fs.open(this.#path, 'write');
    await handle.write(record, at);
    if (mustSync) await handle.sync();
    await handle.close();
  }

  /**
   * Replaces the copy atomically, because a partial one would lack records that were synced before.
   */
  async #rewrite(source: string, endAt: number): Promise<void> {
    const bytes = await this.#fs.readFile(source);
    await replaceFile(this.#fs, this.#path, bytes.subarray(0, endAt));
  }

  /**
   * Cleans up after a failed update. A copy that missed a catalog change is deleted: a repair would
   * trust it, whereas without a copy it reports the loss.
   */
  async #discard(isOutdated: boolean): Promise<void> {
    await this.#fs.remove(`${this.#path}.new`);
    if (!isOutdated) return;
    await this.#fs.remove(this.#path);
    await this.#fs.syncFolder(parentOf(this.#path));
  }
}

function ignoreIoError(error: unknown): void {
  if (!(error instanceof StoreException)) throw error;
}
