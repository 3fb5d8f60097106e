/**
 * A deploy may point a symbolic link, such as `current`, at another folder while a store or a
 * backup uses a path through it. These helpers resolve the links once, so that the work stays in
 * the folder where it began.
 */
import { FileNotFoundException, isBucketUrl, overriding, parentOf } from '../../io/index.ts';
import type { Env, FileSystem } from '../../io/index.ts';
import { resolvePlace } from './places.ts';

/** Returns the path by which a store uses its data folder, which need not exist. Throws IoException. */
export async function resolveDataFolder(fs: FileSystem, dir: string): Promise<string> {
  const given = fs.absolute?.(dir) ?? dir;
  if (fs.hasSymbolicLinks !== true) return given;
  const real = await resolvePlace(fs, given);
  fs.noteRealFolder?.(given, real);
  return real;
}

/** Returns a path with some of its links resolved, without I/O. */
export type FollowLinks = (path: string) => string;

/**
 * Returns a function that follows the links above the data folder `dir` as they are at this call. A
 * later holder of a shared folder thus finds the backups that lie beside its store. Throws IoException.
 */
export async function recordLinksAbove(fs: FileSystem, dir: string): Promise<FollowLinks> {
  const links: (readonly [name: string, real: string])[] = [];
  for (let name = parentOf(fs.absolute?.(dir) ?? dir); ; name = parentOf(name)) {
    // A program may be permitted to read its own folder, but not those above it.
    const real = await resolvePlace(fs, name).catch(() => name);
    if (real === name || name === parentOf(name)) break;
    links.push([name, real]);
  }
  return (path) => {
    const [name, real] = links.find(([one]) => `${path}/`.startsWith(`${one}/`)) ?? ['', ''];
    return real + path.slice(name.length);
  };
}

/** Returns an `env` whose files below `folder` are those of a `PinnedFolder`. */
export function pinFolder(env: Env, folder: string): Env {
  const { fs } = new PinnedFolder(env.fs, folder);
  return fs === env.fs ? env : { ...env, fs };
}

/**
 * A folder that keeps its name, and the place where a call first found it. Stores remember their
 * folders of backups by name, because a link to an absent disk has no real path. Nothing is resolved
 * before the first call, which may hang with a file server.
 */
export class PinnedFolder {
  /** Leads the paths in the folder to that place. */
  readonly fs: FileSystem;
  readonly #base: FileSystem;
  /** Absolute, and without a slash at its end. */
  readonly #name: string;
  #path: string;
  #isFound = false;

  constructor(fs: FileSystem, folder: string, follow?: FollowLinks) {
    const mayHaveLinks = fs.hasSymbolicLinks === true && !isBucketUrl(folder);
    this.#base = fs;
    this.#name = mayHaveLinks ? this.#absolute(folder).replace(/(?<=[^:/])\/+$/, '') : folder;
    this.#path = follow?.(this.#name) ?? this.#name;
    this.fs = mayHaveLinks ? this.#redirect(fs) : fs;
  }

  /** The real path, once the folder has been found. */
  get path(): string {
    return this.#path;
  }

  #absolute(path: string): string {
    return this.#base.absolute?.(path) ?? path;
  }

  async #locate(given: string): Promise<string> {
    const path = this.#absolute(given);
    if (!`${path}/`.startsWith(`${this.#name}/`)) return given;
    if (!this.#isFound) await this.#resolve();
    return this.path === this.#name ? given : this.path + path.slice(this.#name.length);
  }

  async #resolve(): Promise<void> {
    if ((await this.#base.stat(this.#path))?.isDirectory !== true) return;
    const real = await this.#base.realPath(this.#path).catch((error: unknown) => {
      if (!(error instanceof FileNotFoundException)) throw error;
      return null;
    });
    if (real === null || this.#isFound) return;
    this.#isFound = true;
    this.#path = real;
    this.#base.noteRealFolder?.(this.#name, real);
  }

  #redirect(fs: FileSystem): FileSystem {
    const at = (path: string): Promise<string> => this.#locate(path);
    return overriding(fs, {
      open: async (path, mode) => fs.open(await at(path), mode),
      readFile: async (path) => fs.readFile(await at(path)),
      list: async (path) => fs.list(await at(path)),
      stat: async (path) => fs.stat(await at(path)),
      realPath: async (path) => fs.realPath(await at(path)),
      ensureFolder: async (path, access) => {
        await fs.ensureFolder(await at(path), access);
        await at(path);
      },
      remove: async (path) => fs.remove(await at(path)),
      ...(fs.removeEmptyFolder && {
        removeEmptyFolder: async (path: string) => fs.removeEmptyFolder!(await at(path)),
      }),
      syncFolder: async (path) => fs.syncFolder(await at(path)),
      rename: async (from, to) => fs.rename(await at(from), await at(to)),
      link: async (from, to) => fs.link(await at(from), await at(to)),
      copy: async (from, to) => fs.copy(await at(from), await at(to)),
      clone: async (from, to) => fs.clone(await at(from), await at(to)),
      lockFolder: async (path, note) => fs.lockFolder(await at(path), note),
      lockHolder: async (path) => fs.lockHolder(await at(path)),
    });
  }
}
