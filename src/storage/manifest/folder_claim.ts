/**
 * Copies of a data folder (`cp -a`) may share a subfolder through a symbolic link. A claim lets
 * only one of them write to it. The store's id cannot tell them apart, because it is copied too.
 *
 *     place                            content
 *     setting folder.claim             JSON `{path, count}`: the data folder at its last open
 *     <linked>/.cellar-owner/claim     the same, of the data folder that wrote there last
 *     <linked>/.cellar-owner/LOCK      held while a data folder writes there
 *
 * A data folder may not write to a linked folder whose claim names another data folder that still
 * links to it. If the named folder has moved, the counts decide. The owner's count grows at each
 * open, so that of a copy falls behind. A new count is written to the manifest first, so after a
 * crash the owner's count is never below the claim's.
 */
import {
  DiskFullException,
  FolderLockedException,
  IoException,
  ReadOnlyException,
  keepOwnerOfFile,
  replaceFile,
} from '../../io/index.ts';
import type { FileSystem, FolderLock } from '../../io/index.ts';
import { type DataLayout, OWNER_FOLDER } from './layout.ts';
import { type Edit, type ManifestReader, put } from './state.ts';

/** On disk. */
const SETTING = 'folder.claim';
const SHAREABLE = ['manifest', 'wal', 'data', 'archive'];

interface Claim {
  /** The real path of a data folder. */
  readonly path: string;
  readonly count: number;
}

/** A folder that is reached through a link, by this data folder or by the one that claimed it. */
interface Shared {
  readonly name: string;
  readonly target: string;
  readonly isLink: boolean;
}

/** The right of one data folder to write to its linked folders. */
export class FolderClaim {
  readonly #fs: FileSystem;
  /** Null on a file system without links. */
  readonly #path: string | null;
  readonly #shared: Shared[] = [];
  readonly #locks: FolderLock[] = [];
  /** The claim in this folder's manifest. */
  #own: Claim | null = null;
  #count = 0;

  private constructor(fs: FileSystem, path: string | null) {
    this.#fs = fs;
    this.#path = path;
  }

  /**
   * Throws IoException if another data folder has the claim, and changes nothing. `readState` returns
   * the manifest, or null if there is none; it is called only if there are links. The result holds
   * no lock.
   */
  static async verify(
    fs: FileSystem,
    layout: DataLayout,
    readState: () => Promise<ManifestReader | null>,
  ): Promise<FolderClaim> {
    if (fs.hasSymbolicLinks !== true) return new FolderClaim(fs, null);
    const claim = new FolderClaim(fs, await fs.realPath(layout.dir));
    await claim.#findShared();
    if (claim.#shared.length === 0) return claim;
    claim.#own = parseClaim((await readState())?.get('setting', SETTING)?.value);
    for (const shared of claim.#shared) await claim.#checkOwner(shared);
    return claim;
  }

  /** As `verify`, and then locks the linked folders. */
  static async take(
    fs: FileSystem,
    layout: DataLayout,
    readState: () => Promise<ManifestReader | null>,
  ): Promise<FolderClaim> {
    // Verify before locking too, so that a refused copy creates no lock files.
    const claim = await FolderClaim.verify(fs, layout, readState);
    try {
      for (const shared of claim.#shared) await claim.#lock(shared);
      for (const shared of claim.#shared) await claim.#checkOwner(shared);
    } catch (error) {
      await claim.release();
      throw error;
    }
    return claim;
  }

  /**
   * Returns the claim as an initial edit of a new store, which saves `renew` a commit. Returns no
   * edit if the store has linked folders.
   */
  firstEdits(): Edit[] {
    if (this.#path === null || this.#shared.length > 0) return [];
    return [put('setting', { name: SETTING, value: this.#nextClaim(undefined) })];
  }

  #nextClaim(before: string | undefined): string {
    const last = Math.max(this.#count, parseClaim(before)?.count ?? 0);
    return JSON.stringify({ path: this.#path, count: last + Math.sign(this.#shared.length) });
  }

  /** Records a new claim: in the manifest through `commit`, then in the linked folders. */
  async renew(manifest: ManifestReader, commit: (edits: Edit[]) => Promise<void>): Promise<void> {
    if (this.#path === null) return;
    const before = manifest.get('setting', SETTING)?.value;
    const value = this.#nextClaim(before);
    try {
      if (value !== before) await commit([put('setting', { name: SETTING, value })]);
      for (const shared of this.#shared) {
        await replaceFile(this.#fs, claimPath(shared), Buffer.from(value));
        await this.#fs.syncFolder(shared.target);
      }
    } catch (error) {
      // A full disk must not keep the store closed; the old claim still holds.
      if (!(error instanceof DiskFullException)) throw error;
    }
  }

  /** Releases the locks; the claim stays. Idempotent. */
  async release(): Promise<void> {
    await Promise.all(this.#locks.splice(0).map((lock) => lock.release()));
  }

  async #findShared(): Promise<void> {
    for (const name of SHAREABLE) {
      const target = await this.#targetIn(this.#path!, name);
      if (target === null || this.#shared.some((known) => known.target === target)) continue;
      const isLink = target !== `${this.#path!.replace(/\/$/, '')}/${name}`;
      const isClaimed = (await this.#fs.stat(`${target}/${OWNER_FOLDER}`)) !== null;
      if (isLink || isClaimed) this.#shared.push({ name, target, isLink });
    }
  }

  /** Returns the real path of the folder `dir/name`; null if there is none. */
  async #targetIn(dir: string, name: string): Promise<string | null> {
    const path = `${dir}/${name}`;
    const stat = await this.#fs.stat(path).catch((error: unknown) => {
      // The store may have been moved out of a folder that this user may not enter.
      if (error instanceof ReadOnlyException) return null;
      throw error;
    });
    return stat?.isDirectory === true ? this.#fs.realPath(path) : null;
  }

  async #checkOwner(shared: Shared): Promise<void> {
    const own = this.#own;
    const path = claimPath(shared);
    const bytes = (await this.#fs.stat(path)) === null ? [] : await this.#fs.readFile(path);
    const owner = parseClaim(Buffer.from(bytes).toString()) ?? own;
    if (owner === null) return;
    this.#count = Math.max(this.#count, owner.count);
    const reachesIt = (await this.#targetIn(owner.path, shared.name)) === shared.target;
    if (reachesIt && (await this.#fs.realPath(owner.path)) !== this.#path) {
      const alternative = 'if this folder is to replace that one, move that one away';
      throw this.#refusal(shared, `the store in ${owner.path} uses it`, alternative);
    }
    // A manifest that a repair rebuilds has no count.
    const isBehind = own === null ? owner.path !== this.#path : own.count < owner.count;
    if (shared.isLink && isBehind) {
      const cause = `another copy of this store, last seen in ${owner.path}, has written to it since`;
      throw this.#refusal(shared, cause, `if that copy is gone for good, delete ${path}`);
    }
  }

  async #lock(shared: Shared): Promise<void> {
    const folder = `${shared.target}/${OWNER_FOLDER}`;
    // Not the store's owner, who could point the link at any folder.
    keepOwnerOfFile(this.#fs, shared.target, '.');
    try {
      await this.#fs.ensureFolder(folder);
      this.#locks.push(await this.#fs.lockFolder(folder, { address: null }));
    } catch (error) {
      if (error instanceof DiskFullException) return;
      if (!(error instanceof FolderLockedException)) throw error;
      const cause = `process ${error.holderPid} writes to it for another folder`;
      throw this.#refusal(shared, cause, 'use the folder of that process');
    }
  }

  #refusal({ name, target }: Shared, cause: string, alternative: string): IoException {
    return new IoException(
      `cannot write to ${this.#path}: its ${name}/ is ${target}, shared through a symbolic link, and ${cause}. ` +
        `Make a copy that follows links (cp -aL, or 'cellar fork'), or ${alternative}`,
      target,
    );
  }
}

const claimPath = ({ target }: Shared): string => `${target}/${OWNER_FOLDER}/claim`;

/** Returns null for an absent or damaged claim. */
function parseClaim(text: string | undefined): Claim | null {
  try {
    const { path, count } = (JSON.parse(text ?? '') ?? {}) as Partial<Claim>;
    return typeof path === 'string' && typeof count === 'number' ? { path, count } : null;
  } catch {
    return null;
  }
}
