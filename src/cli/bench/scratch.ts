/** The table and the folder of one run: the checks before they are made, and their removal. */
import { tmpdir } from 'node:os';
import { isOnHBase } from '../../base/model/index.ts';
import { openEmbedded } from '../../embedded/index.ts';
import { DiskFullException, StoreException, measureSync, parentOf } from '../../io/index.ts';
import type { Env, FileSystem, SyncMeasure } from '../../io/index.ts';
import { OutcomeUnknownException } from '../../client/index.ts';
import { childOf, hasStore, refuseBackupPlace } from '../../storage/manifest/index.ts';
import { dropIfPresent } from '../../tools/migration/index.ts';
import { CliContext, UsageError, type CliIo, type TargetConnection } from '../runtime/context.ts';
import { withStore } from '../targets/target.ts';
import { runOrAsk } from '../targets/task.ts';
import type { BenchFlags } from './flags.ts';
import { STOP_POLL_MS } from './measure.ts';
import { splitKeys } from './rows.ts';

export interface Scratch {
  readonly store: TargetConnection;
  readonly table: string;
  /** For exports and backups. A scratch store on a disk is in its folder `store`. */
  readonly folder: string;
  /** What is measured, in words. */
  readonly target: string;
  readonly durability: string;
  /** Null unless the store is on a disk of this machine. */
  readonly sync: SyncMeasure | null;
}

/** Matches the name of a run's table or folder at the end of a text. */
export const SCRATCH_NAME: RegExp = /cellar_bench_[\da-f]{16}$/;
/** The key of a cell and its framing. */
const CELL_OVERHEAD = 50;
/** An indexed field of a row, and its entry. */
const INDEX_BYTES = 150;
/** The WAL, the store files, their compaction, and an export or a backup. */
const COPIES = 4;
/** A run leaves this share of the free space to the disk's other users, or else this many bytes. */
const [SPARE_SHARE, SPARE_BYTES_MAX] = [0.1, 2 ** 30];

/**
 * Runs `work` on a new table, and then always removes the table and the folder called `name`. What
 * cannot be removed is passed to `onLeft`. Throws UsageError before anything is written.
 */
export async function withScratch(
  context: CliContext,
  flags: BenchFlags,
  name: string,
  work: (scratch: Scratch) => Promise<void>,
  onLeft: (what: string, error: unknown) => unknown,
): Promise<void> {
  const { env } = context.io;
  const folder = childOf(await checkDisk(env, flags), name);
  const place = { table: name, folder, sync: null };
  const onServer = async (store: TargetConnection): Promise<void> => {
    const [kind, durability] = await checkServer(context, flags, store);
    const left = (error: unknown): unknown => onLeft(`the table ${name}`, error);
    try {
      await createTable(store, name, flags).catch(async (error: unknown) => {
        // The server may still be creating it after the drop below has found nothing.
        if (error instanceof OutcomeUnknownException) await left(error);
        throw error;
      });
      await work({ ...place, store, durability, target: `${kind}, table ${name}` });
    } finally {
      await dropIfPresent(store, name).catch(left);
    }
  };
  try {
    if (flags.server !== undefined) return await withStore(context, flags, onServer);
    if (flags.memory !== true) await env.fs.ensureFolder(folder);
    const sync = flags.memory === true ? null : await measureSync(env, folder);
    await using store = await (sync === null
      ? openEmbedded()
      : openEmbedded(`${folder}/store`, { env }));
    await createTable(store, name, flags);
    const target = `a scratch store in ${sync === null ? 'memory' : folder}`;
    await work({ ...place, store, sync, target, durability: store.status().durability });
  } finally {
    await env.fs.remove(folder).catch((error: unknown) => onLeft(`the folder ${folder}`, error));
  }
}

/** Returns the scratch folders beside that of this run, or none if they cannot be listed. */
export async function listOtherFolders(fs: FileSystem, { folder }: Scratch): Promise<string[]> {
  const dir = parentOf(folder);
  return (await fs.list(dir).catch(() => []))
    .filter((name) => name.search(SCRATCH_NAME) === 0)
    .map((name) => childOf(dir, name))
    .filter((other) => other !== folder);
}

/** Calls `onShort` if the disk gets nearly full, since updates grow a store as long as they run. */
export async function watchDisk(
  { fs, timers }: Env,
  folder: string,
  onShort: (error: Error) => void,
): Promise<Disposable> {
  const measure = async (): Promise<number> =>
    (await fs.freeBytes?.(folder).catch(() => null)) ?? Infinity;
  const spareBytes = Math.min(SPARE_SHARE * (await measure()), SPARE_BYTES_MAX);
  let isOver = false;
  const check = async (): Promise<void> => {
    const freeBytes = await measure();
    if (isOver) return;
    if (freeBytes >= spareBytes) return void timers.after(STOP_POLL_MS, () => void check());
    const message = `only ${Math.floor(freeBytes / 2 ** 20)} MiB are free in ${parentOf(folder)}: give a shorter --time, fewer --rows or another --dir`;
    onShort(new DiskFullException(message, folder));
  };
  await check();
  return { [Symbol.dispose]: () => void (isOver = true) };
}

/** Returns the folder below which the run may write. Throws UsageError or IllegalArgumentException. */
async function checkDisk({ fs, memoryBytes }: Env, flags: BenchFlags): Promise<string> {
  const { dir: given = tmpdir(), rows, columns, valueSize, server, memory, workloads } = flags;
  if ((await fs.stat(given))?.isDirectory !== true) throw new UsageError(`${given} is no folder`);
  const dir = await fs.realPath(given);
  for (let at = dir; parentOf(at) !== at; at = parentOf(at)) {
    if (await hasStore(fs, at)) throw new UsageError(`${at} holds a store: give another --dir`);
  }
  await refuseBackupPlace(fs, dir);
  const refuse = (copies: number, freeBytes: number, where: string): void => {
    const bytes =
      copies * rows * (columns * (valueSize + CELL_OVERHEAD) + (flags.indexes ?? 0) * INDEX_BYTES);
    if (bytes <= freeBytes) return;
    const [needed, free] = [bytes, freeBytes].map((one) => Math.ceil(one / 2 ** 20));
    throw new UsageError(`these rows need about ${needed} MiB in ${where}, which has ${free} MiB`);
  };
  if (memory === true) refuse(COPIES, memoryBytes ?? Infinity, 'memory');
  const isOnDisk = server === undefined && memory !== true;
  const copies = isOnDisk ? COPIES : Number(workloads.includes('export'));
  refuse(copies, (await fs.freeBytes?.(dir)) ?? Infinity, dir);
  return dir;
}

/** Returns what the server is, and its default durability. Throws UsageError if it has backups. */
async function checkServer(
  context: CliContext,
  flags: BenchFlags,
  store: TargetConnection,
): Promise<[string, string]> {
  if (isOnHBase(store)) return [`Apache HBase at ${flags.server}`, 'SYNC_WAL'];
  const { backup, disk, durability } = await store.status();
  if (flags.acceptBackups !== true) {
    // The status shows backups by hand only once they have archived WAL. Only HTTP can ask earlier.
    const io = Object.create(context.io, { progressStream: { value: null } }) as CliIo;
    const asked = runOrAsk(new CliContext(io), flags, { task: 'archive', keep: null }, 'asking');
    const kept = await asked.catch((error: unknown) => {
      if (error instanceof StoreException) return null;
      throw error;
    });
    const holders = kept?.needs.map(({ owner }) => owner) ?? disk.flatMap(({ heldBy }) => heldBy);
    if (backup !== undefined || holders.some((owner) => /^backup|^wal archive/.test(owner))) {
      throw new UsageError(
        "the server has backups, which would keep the benchmark's rows: give --accept-backups to run anyway",
      );
    }
  }
  return [`the Cellar server at ${flags.server}`, durability];
}

function createTable(store: TargetConnection, name: string, flags: BenchFlags): Promise<unknown> {
  const policy = 'DelimitedKeyPrefixRegionSplitPolicy';
  const endpoint = '|org.apache.hadoop.hbase.coprocessor.MultiRowMutationEndpoint|1073741823|';
  const forTransactions = {
    SPLIT_POLICY: `org.apache.hadoop.hbase.regionserver.${policy}`,
    METADATA: {
      [`${policy}.delimiter`]: '/',
      ...(isOnHBase(store) && { coprocessor$1: endpoint }),
    },
  };
  return store.admin.createTable({
    name,
    families: [{ name: 'f', COMPRESSION: flags.compression }],
    ...(flags.regions > 1 && { SPLITS: splitKeys(flags.regions) }),
    ...(flags.durability !== undefined && { DURABILITY: flags.durability }),
    ...(flags.workloads.includes('transactions') && forTransactions),
  });
}
