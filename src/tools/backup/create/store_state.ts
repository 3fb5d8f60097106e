/** Takes a checkpoint of a running store's tables and transactions, for full backups and forks. */
import { joinHalves } from '../../../base/cell/index.ts';
import type { Capture, PastHold, StoreParts } from '../../../core/engine/index.ts';
import type { Edit } from '../../../storage/manifest/index.ts';
import { SYSTEM_NAMESPACE, parseTableName } from '../../../base/model/index.ts';
import { LEDGER_TABLE } from '../../../core/two_phase/index.ts';
import type { BackedRecord, BackupBody, BackupPart } from '../chain/format.ts';
import { backupStoreId } from '../chain/origin.ts';
import { describeStore } from '../chain/store_wide.ts';
import { ledgerNames, namesOf, stagedRecords } from './backup_transactions.ts';
import type { StagedRecords } from './backup_transactions.ts';
import type { BackupSource } from './source.ts';

/** The contents of a full backup, whose files still lie in the data folder. */
export interface Checkpoint extends Required<Pick<BackupBody, 'tables' | 'prepared'>> {
  readonly part: Omit<BackupPart, 'files'>;
  readonly records: readonly BackedRecord[];
}

interface CheckpointOptions {
  /** The name that status and errors show for the holder of the WAL and the history. */
  readonly owner: string;
  /** Null for all tables that exist at the checkpoint. */
  readonly tables: readonly string[] | null;
  /** Edits that are committed with the checkpoint. */
  readonly further?: (tso: bigint) => readonly Edit[];
}

/**
 * Returns the names of the wanted tables or, for null, of all but the system tables, sorted. Throws
 * TableNotFoundException.
 */
export function tableNames(engine: StoreParts, wanted: readonly string[] | null): string[] {
  if (wanted !== null) return wanted.map((name) => engine.catalog.get(name).name);
  return [...engine.catalog.tables()]
    .map(({ name }) => name)
    .filter((name) => parseTableName(name).namespace !== SYSTEM_NAMESPACE)
    .sort();
}

/** Keeps every TSO from now on readable until the release, whatever the retention. */
export function holdHistory({ pins, readPoint }: StoreParts, owner: string): PastHold {
  return pins.hold(joinHalves(readPoint.high, readPoint.low), owner, Infinity);
}

/** Returns the manifest of a full backup that has no contents yet. */
export function emptyBackup(
  engine: StoreParts,
  id: string,
  tables: readonly string[] | null,
): BackupBody {
  return {
    id,
    kind: 'full',
    parentId: null,
    storeId: backupStoreId(engine.manifest),
    createdMs: engine.env.clock.nowMs(),
    fromTso: 0n,
    toTso: 0n,
    all: tables === null,
    tables: tables ?? [],
    linked: false,
    replaces: [],
    parts: [],
  };
}

/** Takes the checkpoint, and holds its files until `use` settles. Throws TableNotFoundException. */
export async function withCheckpoint<T>(
  engine: BackupSource,
  { owner, tables, further = () => [] }: CheckpointOptions,
  use: (checkpoint: Checkpoint) => Promise<T>,
): Promise<T> {
  // Keep the files that leave between the checkpoint's TSO and its install, such as the staged
  // files of a transaction that aborts.
  const log = engine.archive.hold(engine.readPoint.appliedTso, owner);
  const history = holdHistory(engine, owner);
  let capture: Capture | null = null;
  let staged: StagedRecords | null = null;
  try {
    // No table is created or dropped between the two callbacks.
    const names = (): string[] => [...tableNames(engine, tables), ...ledgerNames(engine)];
    capture = await engine.capture(names, further);
    const { tso } = capture;
    const all = capture.tables.map(({ record, regions }) => ({ record, regions }));
    const ledger = all.find(({ record }) => record.name === LEDGER_TABLE);
    const own = all.filter((table) => table !== ledger);
    const prepared = ledger === undefined ? [] : await engine.preparedAsOf(tso);
    history.release();
    const tableIds = tables && new Set(own.map(({ record }) => record.id));
    staged = stagedRecords(engine, prepared, { from: tso, to: tso }, tableIds);
    // During a copy only the backup's record holds the WAL, so the folder's limit applies.
    log.release();
    const stored = capture.tables
      .flatMap(({ files }) => files)
      .map(({ record, isHistory }): BackedRecord => ({
        role: isHistory ? 'history' : 'live',
        record,
      }));
    const catalog = { ...describeStore(engine.manifest), tables: own };
    return await use({
      part: {
        kind: 'base',
        fromTso: 0n,
        toTso: tso,
        catalog,
        ...(ledger && { ledger }),
        log: [],
        skipped: [],
      },
      records: [...stored, ...staged.records],
      tables: own.map(({ record }) => record.name),
      prepared: namesOf(prepared),
    });
  } finally {
    history.release();
    log.release();
    await staged?.release();
    await capture?.release();
  }
}
