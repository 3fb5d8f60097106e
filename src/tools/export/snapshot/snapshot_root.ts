/**
 * Adds snapshots to a folder that may hold others, or be the root folder of an HBase.
 *
 * Everything is written into a staging folder first. The HFiles then move into `archive`, and one
 * rename makes each snapshot visible. After a kill, the next export removes the staging folder, and
 * a repeat replaces the HFiles that had moved.
 */
import { SNAPSHOTS, archivePathOf, encodeSnapshot } from '../../../storage/rootdir/index.ts';
import type { HBaseSnapshot } from '../../../storage/rootdir/index.ts';
import { IoException, parentOf, replaceFile } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { refuseManagedPlace, resolvePlace } from '../../../storage/manifest/index.ts';
import { SnapshotExistsException } from '../../../base/model/index.ts';
import { ensureDurableFolder, syncFolders } from '../../common/checked_file.ts';
import { withLock } from '../../common/folder_lock.ts';
import { newFoldersOf } from '../../common/new_folders.ts';
import type { Work } from '../../common/index.ts';

const STAGING = '.cellar-snapshot.tmp';
/** In a snapshot's folder: the store and TSO that it came from. HBase does not read it. */
const IDENTITY_FILE = '.cellar-origin';
/** Another export into the same folder may have been stopped and be about to end. */
const LOCK_WAIT_MS = 3_000;

interface SnapshotTarget {
  readonly root: string;
  /** The store's folder, or null if it has none. */
  readonly source: string | null;
  /** Tells these snapshots from others of the same names. */
  readonly identity: string;
  readonly names: readonly string[];
}

/**
 * Calls `write`, which creates the snapshots' HFiles in the folder that it is given, and publishes
 * and returns the snapshots. A failure removes what was added. Throws SnapshotExistsException if
 * `root` has one of the names with another identity, IllegalArgumentException for a store's folder,
 * FolderLockedException, InterruptedIOException and IoException.
 */
export async function publishSnapshots(
  work: Work,
  target: SnapshotTarget,
  write: (staging: string) => Promise<HBaseSnapshot[]>,
): Promise<HBaseSnapshot[]> {
  const { env } = work;
  if ((await env.fs.stat(target.root))?.isDirectory === false) {
    throw new IoException(`cannot export to ${target.root}: it is a file`, target.root);
  }
  await refuseManagedPlace(env.fs, `${target.root}/archive`, 'export to');
  const root = await resolvePlace(env.fs, target.root);
  const removeNewFolders = await newFoldersOf(env, root);
  try {
    await ensureDurableFolder(env, root, { source: target.source });
    return await withLock(work, root, LOCK_WAIT_MS, () =>
      stageAndPublish(work, { ...target, root }, write),
    );
  } catch (error) {
    await removeNewFolders();
    throw error;
  }
}

async function stageAndPublish(
  work: Work,
  target: SnapshotTarget,
  write: (staging: string) => Promise<HBaseSnapshot[]>,
): Promise<HBaseSnapshot[]> {
  const { fs } = work.env;
  const staging = `${target.root}/${STAGING}`;
  for (const name of target.names) await refuseOtherIdentity(work.env, target, name);
  await fs.remove(staging);
  const moves = new Moves(work.env, target.root);
  try {
    await fs.ensureFolder(staging);
    const snapshots = await write(staging);
    work.check();
    for (const { info, files } of snapshots.flatMap(({ regions }) => regions)) {
      for (const file of files)
        await moves.move(`${staging}/${file.name}`, archivePathOf(info, file));
    }
    await moves.sync();
    for (const [index, snapshot] of snapshots.entries()) {
      await publishFolder(work, moves, target, snapshot, `${staging}/${index}`);
    }
    await moves.sync();
    return snapshots;
  } catch (error) {
    await moves.undo();
    throw error;
  } finally {
    await fs.remove(staging);
  }
}

async function refuseOtherIdentity(
  { fs }: Env,
  { root, identity }: SnapshotTarget,
  name: string,
): Promise<void> {
  const folder = `${root}/${SNAPSHOTS}/${name}`;
  if ((await fs.stat(folder)) === null) return;
  const path = `${folder}/${IDENTITY_FILE}`;
  const found = (await fs.stat(path)) === null ? null : Buffer.from(await fs.readFile(path));
  if (found?.toString() === identity) return;
  throw new SnapshotExistsException(
    `cannot export snapshot ${name} to ${root}: ${folder} is another snapshot of that name; remove it, or choose another folder`,
  );
}

/** Writes the snapshot's own folder as `staged` and moves it into place. */
async function publishFolder(
  work: Work,
  moves: Moves,
  { root, identity }: SnapshotTarget,
  snapshot: HBaseSnapshot,
  staged: string,
): Promise<void> {
  const { fs } = work.env;
  const contents = encodeSnapshot(snapshot).set(IDENTITY_FILE, Buffer.from(identity));
  await fs.ensureFolder(staged);
  for (const [name, bytes] of contents) await replaceFile(fs, `${staged}/${name}`, bytes);
  const folder = `${SNAPSHOTS}/${snapshot.name}`;
  if ((await fs.stat(`${root}/${folder}`)) === null) return moves.move(staged, folder);
  for (const name of contents.keys()) await moves.move(`${staged}/${name}`, `${folder}/${name}`);
}

/** Renames into the root, and remembers what is new there. */
class Moves {
  readonly #env: Env;
  readonly #root: string;
  readonly #unsynced = new Set<string>();
  readonly #undos: (() => Promise<void>)[] = [];

  constructor(env: Env, root: string) {
    this.#env = env;
    this.#root = root;
  }

  /** `path` is relative to the root. */
  async move(from: string, path: string): Promise<void> {
    const { fs } = this.#env;
    const to = `${this.#root}/${path}`;
    this.#undos.push(await newFoldersOf(this.#env, parentOf(to)));
    await fs.ensureFolder(parentOf(to));
    const isNew = (await fs.stat(to)) === null;
    await fs.rename(from, to);
    // Undo by one rename, so that a kill cannot leave half a snapshot folder.
    if (isNew) this.#undos.push(() => fs.rename(to, from));
    this.#unsynced.add(parentOf(to));
  }

  async sync(): Promise<void> {
    await syncFolders(this.#env, this.#unsynced, this.#root);
    this.#unsynced.clear();
  }

  /** Last first, so that no snapshot is visible without its files. */
  async undo(): Promise<void> {
    for (const undo of this.#undos.toReversed()) await undo();
  }
}
