/**
 * The files that an HBase cluster shares with its clients through HDFS, as folders of this machine:
 * the default file system, from which bulk loads take files, and the snapshots in `hbase.rootdir`.
 */
import { posix } from 'node:path';
import { exportSnapshot } from '../../tools/export/index.ts';
import type { StoreConnection } from '../../embedded/index.ts';
import { Mutex } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import { SnapshotExistsException } from '../../base/model/index.ts';
import { SNAPSHOTS } from '../../storage/rootdir/index.ts';

/** A Hadoop file system whose files are those of a local folder. */
export interface MountedFs {
  /** `scheme://authority`. */
  readonly uri: string;
  readonly dir: string;
}

export interface ClusterFolders {
  /** The clients' `fs.defaultFS`. */
  readonly defaultFs?: MountedFs | undefined;
  /** The folder that the clients know as `hbase.rootdir`. */
  readonly snapshotDir?: string | undefined;
}

export class ClusterFiles {
  readonly #connection: StoreConnection;
  readonly #env: Env;
  readonly #folders: ClusterFolders;
  /** The folder may also hold snapshots from elsewhere, which must never be removed. */
  readonly #published = new Set<string>();
  /** An export locks the folder, and waits only briefly for another. */
  readonly #exports = new Mutex();

  constructor(connection: StoreConnection, env: Env, folders: ClusterFolders) {
    this.#connection = connection;
    this.#env = env;
    this.#folders = folders;
  }

  /** The folder of the default file system, if there is one. */
  get mountDir(): string | undefined {
    return this.#folders.defaultFs?.dir;
  }

  /** The folder of the published snapshots, if there is one. */
  get snapshotDir(): string | undefined {
    return this.#folders.snapshotDir;
  }

  /** Returns the local path of a Hadoop path on the default file system; null for any other. */
  resolve(path: string): string | null {
    const { defaultFs } = this.#folders;
    if (defaultFs === undefined) return null;
    const inner = path.startsWith(`${defaultFs.uri}/`) ? path.slice(defaultFs.uri.length) : path;
    return inner.startsWith('/') ? defaultFs.dir + posix.normalize(inner) : null;
  }

  /**
   * Prepares the folder for a new snapshot. Throws SnapshotExistsException if it has a foreign
   * snapshot of this name, which jobs would read instead of the new one.
   */
  async prepareSnapshot(name: string): Promise<void> {
    const { snapshotDir } = this.#folders;
    if (snapshotDir === undefined) return;
    // Cellar's own clients delete snapshots without the master, and leave their folders.
    await this.withdrawSnapshot(name);
    const { fs } = this.#env;
    const folder = `${snapshotDir}/${SNAPSHOTS}`;
    if ((await fs.stat(folder)) === null || !(await fs.list(folder)).includes(name)) return;
    throw new SnapshotExistsException(
      `Snapshot '${name}' already stored on the filesystem: remove ${folder}/${name}, or choose another name`,
    );
  }

  /** Writes the snapshot in HBase's layout. A failure is logged: the snapshot itself is usable. */
  async publishSnapshot(name: string): Promise<void> {
    const { snapshotDir } = this.#folders;
    if (snapshotDir === undefined) return;
    const { engine } = this.#connection;
    try {
      await this.#exports.run(() => exportSnapshot(engine, this.#env, name, snapshotDir));
      this.#published.add(name);
    } catch (error) {
      engine.logger.warn(
        { err: error, snapshot: name },
        `failed to write a snapshot to ${snapshotDir}`,
      );
    }
  }

  /** Removes a published snapshot's manifest. Its HFiles stay, because a job may be reading them. */
  async withdrawSnapshot(name: string): Promise<void> {
    if (!this.#published.delete(name)) return;
    await this.#env.fs.remove(`${this.#folders.snapshotDir}/${SNAPSHOTS}/${name}`);
  }
}
