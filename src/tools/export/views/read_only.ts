/**
 * Opens a data folder or a backup read only, without changing any of its files. Store files are
 * read in place. The WAL, the manifest and the files that a restore builds are kept in memory.
 */
import { EmbeddedConnection, openRegionServer, SILENT } from '../../../core/engine/index.ts';
import { dropOnRead } from '../../../core/engine/install/version_swap.ts';
import type { Logger, OpenOptions, RegionServer } from '../../../core/engine/index.ts';
import type { DeleteHistory } from '../../../core/engine/state/delete_markers.ts';
import {
  CorruptionException,
  FileNotFoundException,
  FolderLockedException,
  listIfPermitted,
  viewEnv,
} from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import {
  DataLayout,
  STORE_ENTRIES,
  hasStore,
  refuseBucket,
  resolveDataFolder,
} from '../../../storage/manifest/index.ts';
import { DoNotRetryIOException, type TemporalInstant } from '../../../base/model/index.ts';
import { BACKUP_MANIFEST } from '../../backup/chain/format.ts';
import { holdsBackups } from '../../backup/chain/chains.ts';
import { leaseBackups } from '../../backup/manage/readers.ts';
import { chooseForRestore } from '../../backup/restore/choose.ts';
import type { Redo } from '../../backup/restore/drops.ts';
import { restoreNew } from '../../backup/restore/restore.ts';
import type { WorkOptions } from '../../common/index.ts';

/** Where a view's own files lie, in a file system of its own. */
const VIEW_ROOT = '/cellar-view';
const VIEW_STORE = `${VIEW_ROOT}/store`;
/** Segments are small, because they are allocated whole, here in memory, and nothing is committed. */
const VIEW_OPTIONS: OpenOptions = { autoCompact: false, logSegmentBytes: 64 * 1024 };

/** The options of {@link openReadOnly}. */
export interface ReadOnlyOptions extends WorkOptions {
  /**
   * For a backup, the point in time to show. Default: the newest state. Reads of a data folder have
   * their own `asOf`.
   */
  readonly asOf?: bigint | Date | TemporalInstant;
  /**
   * For a folder of backups, the backup whose chain is shown. Default: the newest that covers
   * `asOf`.
   */
  readonly id?: string;
  /** For a folder with backups of several stores, the id of one or a prefix of it. */
  readonly store?: string;
  /** Receives the log messages of the store that is opened. Default: none. */
  readonly logger?: Logger;
}

/** A read-only connection to a data folder or a backup. Writes throw DoNotRetryIOException. */
export class ReadOnlyConnection extends EmbeddedConnection {
  /** The TSO that it shows of a backup; null for a data folder. */
  readonly moment: bigint | null;
  /** @internal The data folder, or the folder of backups. */
  readonly folder: string;
  readonly #release: (() => Promise<void>) | undefined;

  /** @internal */
  constructor(
    engine: RegionServer,
    folder: string,
    moment: bigint | null,
    release?: () => Promise<void>,
  ) {
    super(engine);
    this.folder = folder;
    this.moment = moment;
    this.#release = release;
  }

  /** @internal A view saves nothing, so its store would not know the receipt. A backup has none. */
  override async recordExport(names: readonly string[]): Promise<(DeleteHistory | null)[]> {
    const unknown = { receipt: undefined, ...(this.moment !== null && { receipts: undefined }) };
    return (await super.recordExport(names)).map((one) => one && { ...one, ...unknown });
  }

  /** Closes the view, after which its backups may be pruned or merged. */
  override async close(): Promise<void> {
    try {
      await super.close();
    } finally {
      await this.#release?.();
    }
  }
}

/**
 * Opens `dir`: a data folder, a folder of backups, or one backup of it. Writes throw DoNotRetryIOException. Throws
 * FolderLockedException for a data folder that is in use, FileNotFoundException, and what restoring throws.
 */
export async function openReadOnly(
  env: Env,
  dir: string,
  options: ReadOnlyOptions = {},
): Promise<ReadOnlyConnection> {
  refuseBucket(dir, 'read tables in');
  const view = await openView(env, await resolveDataFolder(env.fs, dir), options);
  view.engine.queue.admission.stop(new DoNotRetryIOException(`${dir} is opened read only`));
  return view;
}

async function openView(
  env: Env,
  dir: string,
  options: ReadOnlyOptions,
): Promise<ReadOnlyConnection> {
  const backup = await backupAt(env, dir, options.id ?? null);
  if (backup !== null) return openBackup(env, backup, options);
  await refuseUnlessFree(env, dir);
  const view = viewEnv(env, VIEW_ROOT);
  await linkTree(env, view, dir, VIEW_STORE);
  const engine = await openIn(view, options).catch((error) => throwForFolder(error, dir));
  return new ReadOnlyConnection(engine, dir, null);
}

const openIn = (view: Env, { logger }: ReadOnlyOptions): Promise<RegionServer> =>
  openRegionServer(VIEW_STORE, { ...VIEW_OPTIONS, env: view, ...(logger && { logger }) });

async function openBackup(
  env: Env,
  { dest, id }: { readonly dest: string; readonly id: string | null },
  options: ReadOnlyOptions,
): Promise<ReadOnlyConnection> {
  const lease = await leaseBackups(env, dest, (set) =>
    chooseForRestore(env, set, null, { ...options, ...(id === null ? {} : { id }) }),
  );
  try {
    const view = viewEnv(env, VIEW_ROOT);
    await view.fs.ensureFolder(VIEW_ROOT);
    const redos: Redo[] = [];
    const choice = { ...lease.choice, leaveDrops: (redo: Redo) => void redos.push(redo) };
    const { tso } = await restoreNew(view, dest, VIEW_STORE, choice, {
      ...options,
      link: true,
      // A read-only view could never decide them.
      transactions: 'leave',
    });
    const engine = await openIn(view, options);
    for (const { table, files, rules } of redos) {
      const { region, family } = files[0]!;
      dropOnRead(engine.catalog.get(table.schema.name).regions[region]!, family, rules);
    }
    return new ReadOnlyConnection(engine, dest, tso, () => lease.release());
  } catch (error) {
    await lease.release();
    throw error;
  }
}

/**
 * Returns where and how to open a view of the data folder `dir`, whose lock the caller holds. The
 * view takes writes, into memory. Throws IoException.
 */
export async function viewOfFolder(
  env: Env,
  dir: string,
): Promise<{ readonly dir: string; readonly options: OpenOptions }> {
  const view = viewEnv(env, VIEW_ROOT);
  await linkTree(env, view, dir, VIEW_STORE);
  return { dir: VIEW_STORE, options: { ...VIEW_OPTIONS, env: view, logger: SILENT } };
}

/** Throws the error of a view of the data folder `dir`, with damage at the file's real path. */
export function throwForFolder(error: unknown, dir: string): never {
  if (!(error instanceof CorruptionException) || !error.path.startsWith(VIEW_STORE)) throw error;
  const { what, path, offset } = error;
  throw new CorruptionException(what, dir + path.slice(VIEW_STORE.length), offset);
}

/** Returns the folder of backups and the chosen id; null if `dir` holds no backup. */
async function backupAt(
  env: Env,
  dir: string,
  id: string | null,
): Promise<{ readonly dest: string; readonly id: string | null } | null> {
  if ((await env.fs.stat(`${dir}/${BACKUP_MANIFEST}`)) !== null) {
    const at = dir.lastIndexOf('/');
    return at < 0
      ? { dest: '.', id: dir }
      : { dest: dir.slice(0, at) || '/', id: dir.slice(at + 1) };
  }
  // A data folder that has been given another store's backups still stands for its own rows.
  if (id === null && (await hasStore(env.fs, dir))) return null;
  return (await holdsBackups(env, dir)) ? { dest: dir, id } : null;
}

async function refuseUnlessFree(env: Env, dir: string): Promise<void> {
  if ((await env.fs.stat(new DataLayout(dir).manifest)) === null) {
    throw new FileNotFoundException(`${dir} holds neither a store nor backups`, dir);
  }
  const holder = await env.fs.lockHolder(dir);
  if (holder === null) return;
  throw new FolderLockedException(
    `${dir} is in use by process ${holder.pid}: read it through that process's server, or close it first`,
    dir,
    { pid: holder.pid, address: holder.address },
  );
}

async function linkTree(env: Env, view: Env, from: string, to: string): Promise<void> {
  await view.fs.ensureFolder(to);
  for (const name of await listIfPermitted(env.fs, from)) {
    if (to === VIEW_STORE && (name === 'tmp' || !STORE_ENTRIES.includes(name))) continue;
    const stat = await env.fs.stat(`${from}/${name}`);
    if (stat?.isDirectory === true) await linkTree(env, view, `${from}/${name}`, `${to}/${name}`);
    else if (stat !== null) await view.fs.link(`${from}/${name}`, `${to}/${name}`);
  }
}
