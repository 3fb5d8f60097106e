/**
 * Takes backups of a store that is at work. A full one copies the files of a capture; an incremental one the log's records since
 * the backup before, with the files that the log does not carry. Everything is written below `.partial-<id>`, synced, and
 * gets its name last: a folder `<id>` is whole. The store's manifest keeps a record of it, which keeps the log from there on.
 */
import { verifyFile } from '../../check/index.ts';
import { locationKey, packBackupDetail } from '../../engine/index.ts';
import type { Capture, CapturedTable, BackupHost, RegionServer } from '../../engine/index.ts';
import { IoException } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import { put, refuseManagedPlace, remove, resolvePlace } from '../../manifest/index.ts';
import type { BackupRecord, Edit } from '../../manifest/index.ts';
import {
  IllegalArgumentException,
  TableNotFoundException,
  canonicalTableName,
} from '../../model/index.ts';
import { requireWholeLedger } from '../../txn/index.ts';
import type { LogPlace } from '../../wal/index.ts';
import { BACKUP_MANIFEST, PARTIAL_PREFIX, sealedOf, writeBackup } from '../chain/format.ts';
import type {
  BackedFile,
  BackedRecord,
  Backup,
  BackupBody,
  BackupCatalog,
  BackupPart,
  PreparedName,
  SkippedRange,
} from '../chain/format.ts';
import {
  ledgerNames,
  ledgerOf,
  namesOf,
  preparedReaderOf,
  splitLedger,
  stagedIn,
  stagedRecords,
} from './backup_transactions.ts';
import type { PreparedReader } from './backup_transactions.ts';
import { chainOf, hasTables, listBackups, partialsIn } from '../chain/chains.ts';
import type { BackupSet } from '../chain/chains.ts';
import {
  copyChecked,
  ensureDurableFolder,
  linkSynced,
  readEntry,
  syncFolders,
} from '../common/checked_file.ts';
import { BackupException, requireFolder } from '../common/errors.ts';
import { changingBackups } from '../common/folder_lock.ts';
import { coveringRecords, incrementalCatalog, loadedFiles } from '../chain/increments.ts';
import { copyLog } from './log_copy.ts';
import { holdHistory, tableNames, withState } from './store_state.ts';
import type { StoreState } from './store_state.ts';
import { sideBySide, Work } from '../common/work.ts';
import type { WorkOptions } from '../common/work.ts';

export interface BackupOptions extends WorkOptions {
  /** Default: all tables, including those created later. */
  readonly tables?: readonly string[];
  /** Only the commits since the newest backup in the folder that has the tables. */
  readonly incremental?: boolean;
  /** Full only: link store files instead of copying them. The log and the manifest never are. */
  readonly link?: boolean;
  /** For a full backup: no incremental one will follow, so the store keeps no WAL for it. */
  readonly standalone?: boolean;
  /** The number of files copied at a time. Default 2. */
  readonly parallel?: number;
}

interface Target {
  readonly server: BackupHost;
  readonly preparedAsOf: PreparedReader;
  readonly work: Work;
  readonly dest: string;
  /** The path, '#', and what the folder is known by wherever it lies. */
  readonly location: string;
  readonly id: string;
  /** The folder while it is written. */
  readonly partial: string;
  readonly options: BackupOptions;
}

/**
 * Takes a backup into `dest/<id>`; answers its manifest. Throws BackupException (with the reason why an incremental one cannot
 * be taken), TableNotFoundException, InterruptedIOException, CorruptionException, IoException; then nothing of it is left.
 */
export async function createBackup(
  server: RegionServer,
  dest: string,
  options: BackupOptions = {},
): Promise<Backup> {
  const { env } = server;
  requireFolder(env, 'backup');
  const { link = false, standalone = false, incremental = false } = options;
  if (incremental && (link || standalone)) {
    throw new IllegalArgumentException('link and standalone are for full backups');
  }
  requireWholeLedger(server);
  const work = new Work(env, options);
  const key = await prepareDest(server, work, dest);
  const set = await reconcile(server, dest);
  const id = idOf(env.clock.nowMs(), env.random.bytes(2));
  const partial = `${dest}/${partialPrefix(server)}${id}`;
  const location = `${dest}#${key}`;
  const preparedAsOf = preparedReaderOf(server);
  const target = { server, preparedAsOf, work, dest, location, id, partial, options };
  server.archive.underWay.add(partial);
  try {
    await env.fs.ensureFolder(partial);
    const backup = incremental ? await incrementalBackup(target, set) : await fullBackup(target);
    await writeBackup(env, partial, backup);
    await changingBackups(work, dest, async () => {
      // Throws if what it hangs on was deleted meanwhile.
      if (incremental) chainOf(await listBackups(env, dest), sealedOf(backup));
      await env.fs.rename(partial, `${dest}/${id}`);
    });
    await env.fs.syncFolder(dest);
    if (!standalone) await server.manifest.commit([put('backup', recordOf(target, backup))]);
    // What only older backups needed of the log goes.
    await server.background.releaseLog();
    return sealedOf(backup);
  } catch (error) {
    await env.fs.remove(partial);
    if ((await env.fs.stat(`${dest}/${id}/${BACKUP_MANIFEST}`)) === null) {
      await forget(server, id);
    }
    throw error;
  } finally {
    server.archive.underWay.delete(partial);
  }
}

/** Of the folders that this store writes. */
const partialPrefix = ({ manifest }: BackupHost): string =>
  `${PARTIAL_PREFIX}${manifest.store.storeId.slice(0, 8)}-`;

/** Sorts by time: `20261130T173500123Z-4f2a`. */
function idOf(nowMs: number, chance: Uint8Array): string {
  const time = new Date(nowMs).toISOString().replaceAll(/[-:.]/g, '');
  return `${time}-${Buffer.from(chance).toString('hex')}`;
}

/** Lies in a folder of backups: 16 hex digits by which stores know it. */
const DEST_KEY = '.cellar-id';

/** Makes the folder; answers its key. */
async function prepareDest({ env, layout }: BackupHost, work: Work, dest: string): Promise<string> {
  const stat = await env.fs.stat(dest);
  if (stat !== null && !stat.isDirectory) throw new IoException(`${dest} is a file`, dest);
  const [place, own] = [await resolvePlace(env.fs, dest), await resolvePlace(env.fs, layout.dir)];
  if (place === own || place.startsWith(`${own}/`)) {
    throw new IllegalArgumentException(
      `backups of ${layout.dir} must be outside it, not in ${dest}`,
    );
  }
  await refuseManagedPlace(env.fs, dest, 'back up to');
  await ensureDurableFolder(env, dest);
  return (await destKey(env, dest)) ?? changingBackups(work, dest, () => makeKey(env, dest));
}

async function makeKey(env: Env, dest: string): Promise<string> {
  const known = await destKey(env, dest);
  if (known !== null) return known;
  const key = Buffer.from(env.random.bytes(8)).toString('hex');
  const passing = `${dest}/${DEST_KEY}.new`;
  await env.fs.remove(passing);
  const handle = await env.fs.open(passing, 'create');
  try {
    await handle.write(Buffer.from(key, 'latin1'), 0);
    await handle.sync();
  } finally {
    await handle.close();
  }
  await env.fs.rename(passing, `${dest}/${DEST_KEY}`);
  await env.fs.syncFolder(dest);
  return key;
}

/** Null for a folder that holds no backups yet. */
async function destKey(env: Env, dest: string): Promise<string | null> {
  const path = `${dest}/${DEST_KEY}`;
  if ((await env.fs.stat(path)) === null) return null;
  return Buffer.from(await env.fs.readFile(path)).toString('latin1');
}

function recordOf({ location, options }: Target, backup: BackupBody): BackupRecord {
  const { id, kind, parentId, fromTso, toTso, createdMs } = backup;
  return {
    id,
    kind,
    parentId,
    location,
    fromTso,
    toTso,
    createdMs,
    tableIds: [],
    state: 'complete',
    detail: packBackupDetail({ all: options.tables === undefined, tables: backup.tables }),
  };
}

async function forget({ manifest }: BackupHost, id: string): Promise<void> {
  if (manifest.get('backup', id) === undefined || manifest.hasFailed) return;
  await manifest.commit([remove('backup', id)]);
}

/**
 * Makes the store's records of backups in this folder those that are there: what a crash left undone is finished or undone, what
 * somebody removed is forgotten. Answers what is there; null for a folder that is none of backups yet.
 */
export async function reconcile(server: BackupHost, dest: string): Promise<BackupSet | null> {
  const { manifest, env } = server;
  const key = await destKey(env, dest);
  if (key === null) return null;
  const edits: Edit[] = [];
  const set = await listBackups(env, dest);
  const { backups } = set;
  for (const record of manifest.all('backup')) {
    // By its path, too: a folder that was removed and made anew has another key.
    const isHere = locationKey(record) === key || record.location.startsWith(`${dest}#`);
    if (!isHere) continue;
    const merged = backups.find(({ replaces }) => replaces.includes(record.id));
    if (merged !== undefined) {
      edits.push(remove('backup', record.id));
      const { id, kind, parentId, fromTso, toTso } = merged;
      if (record.toTso === toTso) {
        const location = `${dest}#${key}`;
        edits.push(
          put('backup', { ...record, id, kind, parentId, fromTso, location, state: 'complete' }),
        );
      }
      continue;
    }
    // Asked before the wait, in which it may end.
    if (isUnderWay(server, record.id)) continue;
    const isThere =
      backups.some(({ id }) => id === record.id) ||
      (await env.fs.stat(`${dest}/${record.id}/${BACKUP_MANIFEST}`)) !== null;
    if (isThere && record.state === 'running')
      edits.push(put('backup', { ...record, state: 'complete' }));
    if (!isThere) edits.push(remove('backup', record.id));
  }
  for (const name of await partialsIn(env, dest)) {
    const path = `${dest}/${name}`;
    const isOurs = name.startsWith(partialPrefix(server));
    if (isOurs && !server.archive.underWay.has(path)) await env.fs.remove(path);
  }
  for (const backup of backups) {
    // Its parent is ours and it was not noted any more.
    if (backup.storeId !== manifest.store.storeId || backup.parentId === null) continue;
    const parent = manifest.get('backup', backup.parentId);
    if (parent === undefined || manifest.get('backup', backup.id) !== undefined) continue;
    const { id, kind, parentId, fromTso, toTso, createdMs } = backup;
    edits.push(
      put('backup', {
        ...parent,
        id,
        kind,
        parentId,
        fromTso,
        toTso,
        createdMs,
        state: 'complete',
      }),
    );
  }
  if (edits.length > 0) await manifest.commit(edits);
  return set;
}

const isUnderWay = ({ archive }: BackupHost, id: string): boolean =>
  [...archive.underWay].some((path) => path.endsWith(id));

// ---- Full ----------------------------------------------------------------------------------------------------------------

async function fullBackup(target: Target): Promise<BackupBody> {
  const { server, work, id, options } = target;
  const all = options.tables === undefined;
  const createdMs = server.env.clock.nowMs();
  work.begin('flushing');
  const common = { id, kind: 'full', parentId: null, fromTso: 0n, createdMs } as const;
  const shell = (toTso: bigint, names: readonly string[]): BackupBody => ({
    ...common,
    storeId: server.manifest.store.storeId,
    toTso,
    all,
    tables: names,
    linked: options.link === true,
    replaces: [],
    parts: [],
  });
  // A stamp of now: the moments since the last commit, which may be long ago, are covered, too.
  const { logAt } = await mark(server, id, () => null);
  const further = (tso: bigint, names: readonly string[]): Edit[] =>
    options.standalone === true
      ? []
      : [put('backup', { ...recordOf(target, shell(tso, names)), state: 'running' })];
  const { preparedAsOf } = target;
  const wishes = { owner: `backup ${id}`, tables: options.tables ?? null, preparedAsOf, further };
  return withState(server, wishes, async (state) => {
    const { tso, tables } = state.capture;
    const names = splitLedger(tables).own.map(({ record }) => record.name);
    return { ...shell(tso, names), ...(await captured(target, state, logAt)) };
  });
}

/** The base part, with the transactions that are prepared. */
async function captured(
  target: Target,
  { capture, prepared }: StoreState,
  logAt: LogPlace | null,
): Promise<Pick<Backup, 'parts' | 'prepared'>> {
  const { server, options } = target;
  const { tso } = capture;
  const { own, ledger } = splitLedger(capture.tables);
  const tableIds =
    options.tables === undefined ? null : new Set(own.map(({ record }) => record.id));
  const staged = stagedRecords(server, prepared, { from: tso, to: tso }, tableIds);
  try {
    const part: BackupPart = {
      kind: 'base',
      fromTso: 0n,
      toTso: tso,
      catalog: catalogOf(server, own),
      ...(ledger === null ? {} : { ledger }),
      files: await backUpFiles(target, [...rolesOf(capture), ...staged.records]),
      log: [],
      skipped: [],
      ...(logAt === null ? {} : { logAt }),
    };
    return { parts: [part], prepared: namesOf(prepared) };
  } finally {
    await staged.release();
  }
}

function rolesOf(capture: Capture): BackedRecord[] {
  return capture.tables.flatMap(({ files }) =>
    files.map(({ record, isHistory }) => ({ role: isHistory ? 'history' : 'live', record })),
  );
}

function catalogOf(server: BackupHost, tables: readonly CapturedTable[]): BackupCatalog {
  return {
    namespaces: [...server.manifest.all('namespace')],
    tables: tables.map(({ record, regions }) => ({ record, regions })),
  };
}

/** Copies (or links) the physical files of these records, each once. */
async function backUpFiles(
  target: Target,
  records: readonly BackedRecord[],
): Promise<BackedFile[]> {
  const { server, work, partial, options } = target;
  const byPath = new Map<string, BackedRecord[]>();
  for (const backed of records) {
    const known = byPath.get(backed.record.path);
    if (known === undefined) byPath.set(backed.record.path, [backed]);
    else known.push(backed);
  }
  const files = [...byPath].map(([path, of]) => ({ path, of }));
  for (const { path } of files) {
    work.bytesTotal += (await server.env.fs.stat(server.layout.resolve(path)))?.sizeBytes ?? 0;
  }
  const folders = new Set(files.map(({ path }) => `${partial}/files/${folderOf(path)}`));
  for (const folder of folders) await server.env.fs.ensureFolder(folder);
  const done: BackedFile[] = [];
  await sideBySide(files, options.parallel ?? 2, async ({ path, of }) => {
    work.begin(path);
    const from = server.layout.resolve(path);
    const to = `${partial}/files/${path}`;
    // The backup's own checksum would only seal the damage.
    const context = { work, nativeChecksums: server.files.nativeChecksums };
    await verifyFile(context, { path: from, records: of.map(({ record }) => record) }, 'checksums');
    const facts =
      options.link === true
        ? await linkFile(work, from, to)
        : await copyChecked(work, from, to, null);
    done.push({ path: `files/${path}`, ...facts, records: of });
  });
  if (files.length > 0) await syncFolders(server.env, folders, partial);
  done.sort((a, b) => (a.path < b.path ? -1 : 1));
  return done;
}

async function linkFile(
  work: Work,
  from: string,
  to: string,
): Promise<{ sizeBytes: number; crc32: string }> {
  await linkSynced(work.env, from, to);
  return readEntry(work, to);
}

const folderOf = (path: string): string => path.slice(0, path.lastIndexOf('/'));

// ---- Incremental ---------------------------------------------------------------------------------------------------------

async function incrementalBackup(target: Target, set: BackupSet | null): Promise<BackupBody> {
  const { server, id } = target;
  if (server.log === null) {
    throw new BackupException('a store in memory has no log: take a full backup');
  }
  const { parent, chain } = parentOf(target, set ?? { dir: target.dest, backups: [], broken: [] });
  const hold = server.archive.hold(parent.toTso, `backup ${id}`);
  const history = holdHistory(server, `backup ${id}`);
  try {
    const names = parent.all ? null : parent.tables;
    const { to, logAt, seen } = await mark(server, id, () => ({
      catalog: incrementalCatalog(server, names, parent.toTso),
      tables: names ?? tableNames(server, null),
    }));
    const { catalog, tables } = seen;
    await server.installer.whenRecorded();
    const { part, prepared } = await incrementalPart(target, {
      parent,
      chain,
      catalog,
      to,
      logAt,
    });
    return {
      id,
      kind: 'incremental',
      parentId: parent.id,
      storeId: parent.storeId,
      createdMs: server.env.clock.nowMs(),
      fromTso: parent.toTso,
      toTso: to,
      all: parent.all,
      tables,
      linked: false,
      replaces: [],
      ...(prepared === null ? {} : { prepared }),
      parts: [part],
    };
  } finally {
    history.release();
    hold.release();
  }
}

interface Increment {
  readonly parent: Backup;
  /** Up to the parent. */
  readonly chain: readonly Backup[];
  readonly catalog: BackupCatalog;
  readonly to: bigint;
  readonly logAt: LogPlace | null;
}

async function incrementalPart(
  target: Target,
  { parent, chain, catalog, to, logAt }: Increment,
): Promise<{ readonly part: BackupPart; readonly prepared: PreparedName[] | null }> {
  const { server, work } = target;
  const from = parent.toTso;
  const names = parent.all ? null : parent.tables;
  const tableIds = new Set(catalog.tables.map(({ record }) => record.id));
  const ledger = ledgerOf(server, chain);
  const isNone = ledgerNames(server).length === 0;
  const prepared = ledger === null ? [] : await target.preparedAsOf(to);
  const wanted = names === null ? null : tableIds;
  const staged = stagedRecords(server, prepared, { from, to }, wanted);
  try {
    work.begin('log');
    const logged = ledger === null ? tableIds : new Set([...tableIds, ledger.record.id]);
    const copied = await copyLog({
      work,
      server,
      from,
      to,
      top: target.partial,
      dir: 'log/0',
      startAt: parent.parts.at(-1)?.logAt ?? null,
      tableIds: names === null ? null : logged,
    });
    const known = stagedIn(chain);
    const fresh = staged.records.filter(({ record }) => !known.has(record.path));
    const loaded = loadedFiles(server, tableIds, from, to);
    const files = await backUpFiles(target, [...loaded, ...(ledger === null ? [] : fresh)]);
    const covering = await coveringFiles(target, copied.skipped, tableIds, to);
    const part: BackupPart = {
      kind: 'log',
      fromTso: from,
      toTso: to,
      catalog,
      ...(ledger === null ? {} : { ledger }),
      files: [...files, ...covering],
      log: copied.log,
      skipped: copied.skipped,
      ...(logAt === null ? {} : { logAt }),
    };
    return { part, prepared: ledger === null && !isNone ? null : namesOf(prepared) };
  } finally {
    await staged.release();
  }
}

/** The newest backup of this store in the folder that has the tables, its chain whole. */
function parentOf(
  { server, dest, options }: Target,
  set: BackupSet,
): { readonly parent: Backup; readonly chain: readonly Backup[] } {
  const { storeId } = server.manifest.store;
  const wanted = options.tables?.map(canonicalTableName) ?? null;
  for (const name of wanted ?? []) {
    if (server.catalog.find(name) === undefined) {
      throw new TableNotFoundException(`Table '${name}' was not found`);
    }
  }
  const own = set.backups.filter((backup) => backup.storeId === storeId);
  const registered = own.filter(({ id, replaces }) =>
    [id, ...replaces].some((known) => server.manifest.get('backup', known) !== undefined),
  );
  // Without names: the chain with most tables goes on.
  const fitting = registered.filter((backup) =>
    wanted === null ? true : hasTables(backup, wanted),
  );
  const parent = fitting
    .toReversed()
    .find((backup) => wanted !== null || backup.all || !fitting.some(({ all }) => all));
  if (parent !== undefined) {
    return { parent, chain: chainOf(set, parent) };
  }
  const why =
    own.length === 0
      ? `${dest} has no backup of this store`
      : registered.length === 0
        ? `the store does not keep its log for the backups in ${dest}`
        : `no backup in ${dest} has the tables ${wanted?.join(', ')}`;
  throw new BackupException(`${why}: take a full backup first`);
}

/** A control record of its own marks where the backup ends; everything up to it is on the disk then. `look` sees the tables as of it. */
async function mark<T>(
  server: BackupHost,
  id: string,
  look: () => T,
): Promise<{ readonly to: bigint; readonly logAt: LogPlace | null; readonly seen: T }> {
  let to = 0n;
  // Before the record: whatever is committed after it comes behind.
  const logAt = server.log?.endPlace ?? null;
  const seen = await server.schema.inOrder(async () => {
    to = await server.installer.commitControl({ kind: 'backup', id }, () => []);
    return look();
  });
  await server.sync();
  return { to, logAt, seen };
}

/** The files that hold the commits of these ranges, which are flushed for that. */
async function coveringFiles(
  target: Target,
  skipped: readonly SkippedRange[],
  tableIds: ReadonlySet<number>,
  to: bigint,
): Promise<BackedFile[]> {
  if (skipped.length === 0) return [];
  const { server } = target;
  for (const id of tableIds) {
    const table = server.catalog.byId(id);
    if (table !== undefined) await server.background.flushTable(table);
  }
  // A compaction moves a delete marker into history. Once that is gone, no file has the marker.
  const { floors } = server.past;
  if (floors.of(null) > to || [...tableIds].some((id) => floors.of(id) > skipped[0]!.first)) {
    throw new BackupException(
      'cannot back up incrementally: SKIP_WAL commits were removed together with their history, region or table: take a full backup',
    );
  }
  const backed = coveringRecords(server, tableIds, skipped);
  const release = server.files.hold(backed.map(({ record }) => record.path));
  try {
    // A file that was loaded and covers, too, has its place already.
    const files = await backUpFiles({ ...target, partial: `${target.partial}/skipped` }, backed);
    return files.map((file) => ({ ...file, path: `skipped/${file.path}` }));
  } finally {
    await release();
  }
}
