/**
 * Confines the paths that requests name to the operator's roots. Paths are compared after symbolic
 * links are resolved. The check precedes the work, so it does not stop a local user who can write in
 * a root and swaps a link in between.
 */
import { hash, timingSafeEqual } from 'node:crypto';
import { posix } from 'node:path';
import { absoluteDest } from '../../tools/backup/index.ts';
import { readHBaseTable } from '../../storage/rootdir/index.ts';
import { IoException, isBucketUrl } from '../../io/index.ts';
import type { FileSystem } from '../../io/index.ts';
import { IllegalArgumentException, requireArray, requireText } from '../../base/model/index.ts';
import type { Task } from '../../tools/tasks/index.ts';
import { AccessDeniedException } from '../errors.ts';

const isBelow = (path: string, root: string): boolean =>
  path !== root && path.startsWith(root.endsWith('/') ? root : `${root}/`);

/** What a server allows beside the operator's roots. */
interface OwnPaths {
  /** Returns the folders and buckets of the server's own settings, which need not exist yet. */
  readonly folders?: () => readonly (string | undefined)[];
  /** The secret in the data folder. A client that knows it is not confined. */
  readonly secret?: string;
}

export class AllowedPaths {
  readonly #fs: FileSystem;
  /** Real paths or URLs. Null: every path may be named, and none may be removed unless `#isTrusted`. */
  readonly #roots: readonly string[] | null;
  readonly #isTrusted: boolean;
  readonly #own: OwnPaths;

  private constructor(
    fs: FileSystem,
    roots: readonly string[] | null,
    isTrusted = false,
    own: OwnPaths = {},
  ) {
    this.#fs = fs;
    this.#roots = roots;
    this.#isTrusted = isTrusted;
    this.#own = own;
  }

  /** Returns the rules of a kit's or a fixture's server, whose tests choose their folders later. */
  static unconfined(fs: FileSystem): AllowedPaths {
    return new AllowedPaths(fs, null);
  }

  /** Returns the rules for callers who may do all that the embedded API can. */
  static trusted(fs: FileSystem): AllowedPaths {
    return new AllowedPaths(fs, null, true);
  }

  /** Throws IllegalArgumentException for a root that is neither an existing folder nor a bucket. */
  static async confined(
    fs: FileSystem,
    roots: readonly string[],
    own?: OwnPaths,
  ): Promise<AllowedPaths> {
    requireArray(roots, 'allowedPaths');
    const real: string[] = [];
    for (const root of roots) {
      requireText('An allowed path', root);
      if (isBucketUrl(root)) {
        real.push(absoluteDest(fs, root));
        continue;
      }
      if (root === '' || (await fs.stat(root))?.isDirectory !== true) {
        throw new IllegalArgumentException(`cannot allow '${root}': it is not an existing folder`);
      }
      real.push(await fs.realPath(root));
    }
    return new AllowedPaths(fs, real, false, own);
  }

  /** Returns the rules for a client that has described itself in this way. */
  of(client: unknown): AllowedPaths {
    const given = (client as { readonly folderSecret?: unknown } | null)?.folderSecret;
    const { secret } = this.#own;
    if (secret === undefined || typeof given !== 'string') return this;
    const isRight = timingSafeEqual(
      hash('sha256', given, 'buffer'),
      hash('sha256', secret, 'buffer'),
    );
    return isRight ? AllowedPaths.trusted(this.#fs) : this;
  }

  /** Throws AccessDeniedException unless the path and every link below it lead into a root. */
  async check(path: string): Promise<void> {
    if (this.#roots === null) return;
    const visited = new Set<string>();
    const pending = await this.#require(path, path, true);
    for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
      if (visited.has(next) || (await this.#fs.stat(next))?.isDirectory !== true) continue;
      visited.add(next);
      for (const name of await this.#fs.list(next)) {
        pending.push(...(await this.#require(`${next}/${name}`, path, true)));
      }
    }
  }

  /** As `check`, for a folder to import or load: one of HBase's also refers to files beside it. */
  async checkSource(dir: string): Promise<void> {
    if (this.#roots === null) return;
    await this.check(dir);
    const table = await readHBaseTable(this.#fs, dir);
    for (const { path } of table?.files ?? []) await this.#require(path, dir, true);
  }

  /** As `check`, for a new store. It is built beside its folder, which must therefore not be a root. */
  async checkNewStore(dir: string): Promise<void> {
    if (this.#roots === null) return;
    await this.#require(dir, dir, false);
    await this.check(dir);
  }

  /** Checks every path of a task. Throws AccessDeniedException. */
  async checkTask(task: Task): Promise<void> {
    if (task.task === 'import') {
      for (const dir of [task.dir].flat()) await this.checkSource(dir);
      return;
    }
    if (task.task === 'fork') return this.checkNewStore(task.dir);
    const { out, dest, src, hfiles } = task as Readonly<Record<string, unknown>>;
    const since = task.task === 'export' ? task.options.since : undefined;
    for (const path of [out, dest, src, hfiles, since]) {
      if (typeof path === 'string') await this.check(path);
    }
  }

  /** Returns whether a request may remove files at or below this path. */
  async mayRemove(path: string): Promise<boolean> {
    return this.#roots === null ? this.#isTrusted : this.#isWithin(path, this.#roots);
  }

  /** Returns whether a file lies below an existing folder. */
  async isInside(path: string, folder: string): Promise<boolean> {
    if ((await this.#fs.stat(folder)) === null) return false;
    return this.#isWithin(path, [await this.#fs.realPath(folder)]);
  }

  /** A removal takes the name, not the target of a link, so the name's folder must be inside too. */
  async #isWithin(path: string, roots: readonly string[]): Promise<boolean> {
    const isAllowed = (real: string | null): boolean =>
      real !== null && roots.some((root) => real === root || isBelow(real, root));
    if (!(await this.#targetsOf(path)).every(isAllowed)) return false;
    if ((await this.#fs.stat(path))?.isDirectory === true) return true;
    return (await this.#targetsOf(posix.dirname(withSlashes(path)))).every(isAllowed);
  }

  /** Returns the real paths that `path` may mean. The message does not reveal what exists. */
  async #require(path: string, named: string, mayBeRoot: boolean): Promise<string[]> {
    const targets = await this.#targetsOf(path);
    const isAllowedIn =
      (roots: readonly (string | null)[]) =>
      (real: string | null): real is string =>
        real !== null &&
        roots.some(
          (root) => root !== null && (isBelow(real, root) || (mayBeRoot && real === root)),
        );
    if (targets.every(isAllowedIn(this.#roots!))) return targets;
    // Resolved only now, because the file server of the backups may be dead.
    for (const folder of this.#own.folders?.() ?? []) {
      if (folder !== undefined && targets.every(isAllowedIn(await this.#targetsOf(folder))))
        return targets;
    }
    const what = path === named ? 'it is not' : `it refers to ${path}, which does not lead`;
    throw new AccessDeniedException(
      `cannot use ${named}: ${what} inside a folder that the server allows. Start the server with --allow-path DIR (in startServer: allowedPaths), or run the command on its machine with --data. That command must be of the server's release`,
    );
  }

  /**
   * Returns both readings of a path, because after a link the system resolves `..` differently than
   * code that normalizes the text.
   */
  async #targetsOf(given: string): Promise<(string | null)[]> {
    if (isBucketUrl(given)) return [absoluteDest(this.#fs, given)];
    const path = withSlashes(given);
    const readings = new Set([path, posix.normalize(path)]);
    return Promise.all([...readings].map((reading) => this.#resolve(reading)));
  }

  /** Returns the real path, which need not exist yet; null for a dangling link or a loop. */
  async #resolve(path: string): Promise<string | null> {
    try {
      if ((await this.#fs.stat(path)) !== null) return await this.#fs.realPath(path);
      const [parent, name] = [posix.dirname(path), posix.basename(path)];
      const real = parent === path || name === '..' ? null : await this.#resolve(parent);
      if (real === null) return null;
      const isFolder = (await this.#fs.stat(real))?.isDirectory === true;
      const isDangling = isFolder && (await this.#fs.list(real)).includes(name);
      return isDangling ? null : posix.join(real, name);
    } catch (error) {
      if (error instanceof IoException) return null;
      throw error;
    }
  }
}

/** Converts backslashes on Windows. On other systems they are ordinary characters of a name. */
const withSlashes = (path: string): string =>
  process.platform === 'win32' ? path.replaceAll('\\', '/') : path;
