/** Takes a checkpoint of a running store's tables and transactions, for full backups and forks. */
import { captureTables } from '../../engine/index.ts';
import { joinHalves } from '../../cell/index.ts';
import type { Capture, BackupHost } from '../../engine/index.ts';
import type { Edit } from '../../manifest/index.ts';
import { SYSTEM_NAMESPACE, parseTableName } from '../../model/index.ts';
import type { LedgerRecord } from '../../txn/index.ts';
import { ledgerNames, splitLedger } from './backup_transactions.ts';
import type { PreparedReader } from './backup_transactions.ts';

export interface StoreState {
  readonly capture: Capture;
  readonly prepared: readonly LedgerRecord[];
  /** Releases the WAL early. The caller must hold the staged files of `prepared` by then. */
  readonly releaseLog: () => void;
}

export interface StateWishes {
  /** The name that status and errors show for the holder of the WAL and the history. */
  readonly owner: string;
  /** Null for all tables that exist at the checkpoint. */
  readonly tables: readonly string[] | null;
  readonly preparedAsOf: PreparedReader;
  /** Edits that are committed with the checkpoint. */
  readonly further?: (tso: bigint, names: readonly string[]) => readonly Edit[];
}

/**
 * Returns the names of the wanted tables or, for null, of all but the system tables, sorted. Throws
 * TableNotFoundException.
 */
export function tableNames(engine: BackupHost, wanted: readonly string[] | null): string[] {
  if (wanted !== null) return wanted.map((name) => engine.catalog.get(name).name);
  return [...engine.catalog.tables()]
    .map(({ name }) => name)
    .filter((name) => parseTableName(name).namespace !== SYSTEM_NAMESPACE)
    .sort();
}

/** Keeps every TSO from now on readable until the release, whatever the retention. */
export function holdHistory({ pins, readPoint }: BackupHost, owner: string): { release(): void } {
  return pins.hold(joinHalves(readPoint.high, readPoint.low), owner, Infinity);
}

/** Takes the checkpoint, and holds its files until `use` settles. Throws TableNotFoundException. */
export async function withState<T>(
  engine: BackupHost,
  { owner, tables, preparedAsOf, further }: StateWishes,
  use: (state: StoreState) => Promise<T>,
): Promise<T> {
  // Keep the files that leave between the checkpoint's TSO and its install, such as the staged
  // files of a transaction that aborts.
  const log = engine.archive.hold(engine.readPoint.appliedTso, owner);
  const history = holdHistory(engine, owner);
  let capture: Capture | null = null;
  try {
    // No table is created or dropped between the two callbacks.
    capture = await captureTables(
      engine,
      () => [...tableNames(engine, tables), ...ledgerNames(engine)],
      (tso) => further?.(tso, tableNames(engine, tables)) ?? [],
    );
    const { ledger } = splitLedger(capture.tables);
    const prepared = ledger === null ? [] : await preparedAsOf(capture.tso);
    history.release();
    return await use({ capture, prepared, releaseLog: () => log.release() });
  } finally {
    history.release();
    log.release();
    await capture?.release();
  }
}
