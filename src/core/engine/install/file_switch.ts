/**
 * Replaces a store's files at the end of a flush or compaction. This install (installer.ts) is a
 * commit of its own. Time-travel reads before its TSO, the *drop TSO*, still see the cells that the
 * rewrite left out. The manifest records the install before the read point passes that TSO.
 */
import { put, remove } from '../../../storage/manifest/index.ts';
import type { Edit, FileRecord } from '../../../storage/manifest/index.ts';
import type { Memstore, RewriteOutput, StoreFile } from '../../../storage/region/index.ts';
import type { Control } from '../../../storage/wal/index.ts';
import type { FilePlace, StoreFiles } from '../state/store_files.ts';
import { recordDrops } from './drop_log.ts';
import type { DropLogDependencies } from './drop_log.ts';
import { reportDrops } from './dropped_rows.ts';
import type { DroppedRowsDependencies } from './dropped_rows.ts';
import { STALE } from './installer.ts';
import type { Installer } from './installer.ts';
import { markUnsynced } from './late_sync.ts';
import type { LateSyncs } from './late_sync.ts';
import type { VersionEdit } from './version_swap.ts';

/** The output of one store's rewrite, and the inputs that it replaces. */
export interface StoreSwitch {
  readonly place: FilePlace;
  readonly output: RewriteOutput;
  /** For a flush: its memstores, and the TSO up to which the store is in files afterwards. */
  readonly flush: { readonly memstores: readonly Memstore[]; readonly flushedTso: bigint } | null;
  /** For a compaction: its input files. */
  readonly inputs: readonly StoreFile[];
  /** False: the files are synced once they are live (late_sync.ts). */
  readonly isSynced: boolean;
  readonly flags: readonly string[];
  readonly historyFlags?: readonly string[];
  readonly level: number;
  /** For a compaction that wrote no history file. */
  readonly waiver?: HistoryWaiver | undefined;
  /** Returns edits that are committed only if this rewrite is installed. */
  readonly edits?: () => readonly Edit[];
}

/** Lets a compaction drop cells without keeping them as history, which takes as much space again. */
export interface HistoryWaiver {
  /** Returns whether no reader, backup or feed needs the table's history at this instant. */
  readonly holds: () => boolean;
  /** Gives running scans a moment to end. */
  readonly settle: () => Promise<void>;
  /** Refuses reads of the table below the TSO, and returns the edit that makes that durable. */
  readonly raiseHorizon: (tso: bigint) => Edit;
}

/**
 * Returns further edits of the same commit, given the records of the new store files and history
 * files. That commit is made even if no store has anything to install.
 */
type FurtherEdits = (written: readonly FileRecord[]) => readonly Edit[];

export interface FileSwitchDependencies extends DropLogDependencies, DroppedRowsDependencies {
  readonly installer: Installer;
  readonly files: StoreFiles;
  readonly lateSyncs: LateSyncs;
}

/**
 * Installs the rewrites as one commit and returns how many were installed. A rewrite whose region,
 * family or table is gone, or whose waiver no longer holds, is left out, and its output is deleted.
 * Throws as `install` does.
 */
export async function switchFiles(
  deps: FileSwitchDependencies,
  control: Control,
  switches: readonly StoreSwitch[],
  further: FurtherEdits | null = null,
): Promise<number> {
  const places = switches.map(({ place }) => place);
  let live: readonly StoreSwitch[] = [];
  await deps.installer.install({
    tables: [...new Set(places.map(({ table }) => table))],
    changes: 'files',
    regions: places.map(({ region }) => region),
    control,
    freesSpace: switches.some(({ waiver }) => waiver !== undefined),
    syncsLate: switches.length > 0 && switches.every(({ isSynced }) => !isSynced),
    plan: (takeTso) => {
      live = switches.filter(hasItsInputs).filter(({ waiver }) => waiver?.holds() ?? true);
      if (live.length === 0 && further === null) return STALE;
      return planSwitch(deps, live, takeTso(), further);
    },
  });
  for (const { output } of switches.filter((change) => !live.includes(change))) {
    await deps.files.discard([output.file, output.history].flatMap((file) => file?.path ?? []));
  }
  return live.length;
}

function hasItsInputs({ place, flush, inputs }: StoreSwitch): boolean {
  const store = place.table.liveStore(place.region, place.family.id);
  return (
    store !== null &&
    inputs.every((file) => store.files.includes(file)) &&
    (flush?.memstores ?? []).every((memstore) => store.frozen.includes(memstore))
  );
}

function planSwitch(
  deps: FileSwitchDependencies,
  switches: readonly StoreSwitch[],
  tso: bigint,
  further: FurtherEdits | null,
): VersionEdit {
  const { files, lateSyncs } = deps;
  const drops = switches.map(({ place, output: { rule } }) => ({
    place,
    rules: rule ? [rule] : [],
  }));
  const written = switches.map((change) => buildRecords(files, change, tso));
  return {
    edits: [
      ...switches.flatMap((change, i) => buildEdits(change, written[i]!)),
      ...switches.flatMap(({ waiver }) => waiver?.raiseHorizon(tso) ?? []),
      ...recordDrops(deps, tso, drops),
      ...(further?.(written.flat()) ?? []),
    ],
    flushes: switches.flatMap(({ place: { region, family }, flush }) =>
      flush === null ? [] : [{ region, familyId: family.id, ...flush }],
    ),
    installed: () => {
      switches.forEach(({ place, output, flush, inputs, isSynced }, i) => {
        if (flush !== null && !isSynced) lateSyncs.begin(place, written[i]!, flush.flushedTso);
        reportDrops(deps, place, tso, flush?.memstores ?? inputs, output);
      });
    },
  };
}

function buildRecords(files: StoreFiles, change: StoreSwitch, tso: bigint): FileRecord[] {
  const { output, place, flags, level } = change;
  const common = { maxFlushedTso: change.flush?.flushedTso ?? null, addedTso: tso };
  const records: FileRecord[] = [];
  if (output.file !== null) {
    const facts = { kind: 'store', dropTso: null, flags, level } as const;
    records.push(files.recordOf(output.file, place, { ...common, ...facts }));
  }
  if (output.history !== null) {
    const facts = {
      kind: 'history',
      dropTso: tso,
      flags: change.historyFlags ?? [],
      level: 0,
    } as const;
    records.push(files.recordOf(output.history, place, { ...common, ...facts }));
  }
  return records;
}

function buildEdits(change: StoreSwitch, written: readonly FileRecord[]): Edit[] {
  const { place, flush, inputs } = change;
  const edits: Edit[] = [
    ...inputs.map((file) => remove('file', file.info.id)),
    ...written.map((record) => put('file', record)),
    ...(change.edits?.() ?? []),
  ];
  if (flush === null) return edits;
  if (!change.isSynced) return [...edits, ...markUnsynced(written)];
  const flushed = { regionId: place.region.id, familyId: place.family.id, tso: flush.flushedTso };
  return [...edits, put('flushed', flushed)];
}
