/** Finds what may still hold a table's deleted data after a vacuum, and says how to release it. */
import { toStringBinary } from '../../../base/cell/index.ts';
import { listIfPermitted } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { lostAndFound, lostFiles } from '../../../storage/manifest/index.ts';
import type { DataLayout, Manifest } from '../../../storage/manifest/index.ts';
import type { VacuumHolder, VacuumHolderKind } from '../../../base/model/index.ts';
import type { LogWriter } from '../../../storage/wal/index.ts';
import { FEED_OWNER, backupDetail, backupFolder } from '../install/log_archive.ts';
import type { LogArchive } from '../install/log_archive.ts';
import type { Pins } from '../state/pins.ts';
import type { StoreFiles } from '../state/store_files.ts';
import type { TableState } from '../state/table_state.ts';
import { relativesOf } from './lineage.ts';

const BOUNDARIES_SHOWN_MAX = 5;

export interface HolderDependencies {
  readonly env: Env;
  readonly layout: DataLayout;
  readonly manifest: Manifest;
  readonly pins: Pins;
  readonly files: StoreFiles;
  readonly archive: LogArchive;
  readonly log: LogWriter | null;
}

/** The goals and leftovers of a vacuum. */
interface VacuumFacts {
  readonly table: TableState;
  /** The vacuum tried to delete the history up to this TSO. */
  readonly horizon: bigint;
  /** The vacuum tried to release the WAL segments below this number. */
  readonly firstSegment: number;
  /** Old files that are still on the disk, although the manifest does not name them. */
  readonly unremoved: readonly string[];
}

const holder = (kind: VacuumHolderKind, name: string, detail: string): VacuumHolder => ({
  kind,
  name,
  detail,
});

/** Returns the holders, each kind and name once. Throws IoException. */
export async function findHolders(
  deps: HolderDependencies,
  facts: VacuumFacts,
): Promise<VacuumHolder[]> {
  const holders = [
    ...findReaders(deps, facts),
    ...findCopies(deps.manifest, facts.table.name),
    ...findLogHolders(deps, facts),
    ...(deps.manifest.get('table', facts.table.id) === undefined ? [] : findInTable(facts.table)),
    ...facts.unremoved.map((path) => describeUnremoved(deps, path)),
    ...(await findFolders(deps)),
  ];
  return [...new Map(holders.map((one) => [`${one.kind} ${one.name}`, one])).values()];
}

function findReaders({ pins }: HolderDependencies, facts: VacuumFacts): VacuumHolder[] {
  return pins.olderThan(facts.horizon).map(({ tso, owner, name, isPin }) => {
    const release = name === undefined ? 'release it' : 'release it with cellar unpin';
    const remedy = isPin ? release : 'let it end';
    const detail = `keeps the history since TSO ${tso}: ${remedy}, then vacuum again`;
    return holder(isPin ? 'pin' : 'reader', name ?? owner, detail);
  });
}

function describeUnremoved({ files, layout }: HolderDependencies, path: string): VacuumHolder {
  const detail = files.isInUse(path)
    ? 'is still being read, and is deleted after that'
    : 'belongs to no table: delete it, unless you put it back for a repair';
  return holder('file', layout.relative(path), detail);
}

/** Returns the snapshots, tables and backups that have a copy of the table or of a relative. */
export function findCopies(manifest: Manifest, name: string): VacuumHolder[] {
  const relatives = relativesOf(manifest, name);
  const snapshots = [...manifest.all('snapshot')].filter(({ schemas }) =>
    schemas.some((schema) => relatives.has(schema.name)),
  );
  const tables = new Set([...manifest.all('table')].map((table) => table.name));
  const detail =
    'has had cells in common with the table: delete the data there too, and vacuum it. It stays listed after that';
  return [
    ...snapshots.map((snapshot) =>
      holder('snapshot', snapshot.name, 'keeps old store files: delete it, then vacuum again'),
    ),
    ...[...relatives]
      .filter((other) => other !== name && tables.has(other))
      .map((other) => holder('clone', other, detail)),
    ...findBackups(manifest, relatives),
  ];
}

function findBackups(manifest: Manifest, names: ReadonlySet<string>): VacuumHolder[] {
  const detail =
    'may hold the table as it was: take a full backup now, prune or delete the older ones, and vacuum again. The folder stays listed after that';
  return [...manifest.all('backup')]
    .filter((record) => {
      const { all, tables } = backupDetail(record);
      return all || tables.some((name) => names.has(name));
    })
    .map((record) => holder('backup', backupFolder(record), detail));
}

function findLogHolders({ archive, log }: HolderDependencies, facts: VacuumFacts): VacuumHolder[] {
  if (log === null) return [];
  const holders = archive
    .needs()
    .filter(({ tso }) => tso < facts.horizon)
    .map(({ tso, owner }) => {
      const kept = `keeps the WAL and dropped tables since TSO ${tso}`;
      const detail = `${kept}: vacuum again once it has moved on or ended`;
      return holder(owner === FEED_OWNER ? 'feed' : 'wal', owner, detail);
    });
  const old = log.segments.filter(({ number }) => number < facts.firstSegment);
  const detail = 'is still needed for recovery: vacuum again';
  return [...holders, ...old.map(({ path }) => holder('wal', path, detail))];
}

function findInTable({ settings, families, regions }: TableState): VacuumHolder[] {
  const remedy = 'alter it, then vacuum again';
  const holders = families
    .filter((family) => family.settings.keepDeletedCells !== 'FALSE')
    .map(({ settings: { name } }) =>
      holder('setting', `KEEP_DELETED_CELLS of ${name}`, `keeps deleted cells: ${remedy}`),
    );
  if (!settings.compactionEnabled) {
    const detail = `is false, so the store files were not compacted: ${remedy}`;
    holders.push(holder('setting', 'COMPACTION_ENABLED', detail));
  }
  if (regions.length === 1) return holders;
  const keys = regions.slice(1).map(({ startKey }) => `'${toStringBinary(startKey)}'`);
  const more = keys.length - BOUNDARIES_SHOWN_MAX;
  const name =
    keys.slice(0, BOUNDARIES_SHOWN_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '');
  const detail = 'may be keys of deleted rows: merge the regions around one, then vacuum again';
  return [...holders, holder('region-boundary', name, detail)];
}

async function findFolders({ env, layout, manifest }: HolderDependencies): Promise<VacuumHolder[]> {
  const folders = [
    [lostAndFound(layout), 'has files that recovery or a repair set aside: delete them'],
    [`${layout.tmp}/bulk`, 'has files of unfinished bulk loads: the next open removes them'],
  ] as const;
  const holders: VacuumHolder[] = [];
  for (const [folder, detail] of folders) {
    const names = await listIfPermitted(env.fs, folder);
    if (names.length > 0) holders.push(holder('file', layout.relative(folder), detail));
  }
  if (lostFiles(manifest).length === 0) return holders;
  const detail = 'keeps the first and last row key of each file that a repair gave up';
  return [...holders, holder('file', layout.relative(layout.manifest), detail)];
}
