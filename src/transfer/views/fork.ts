/**
 * Forks a store: flushes it, then hard-links its store files into a new folder, or copies them
 * where links are impossible. The fork has its own id and no history, snapshots or backups.
 */
import type { Logger, BackupHost, RegionServer } from '../../engine/index.ts';
import { IoException } from '../../io/index.ts';
import { requireWholeLedger } from '../../txn/index.ts';
import type { BackedFile, BackedRecord, Backup } from '../../backup/chain/format.ts';
import {
  preparedReaderOf,
  splitLedger,
  stagedRecords,
} from '../../backup/create/backup_transactions.ts';
import { requireFolder } from '../../backup/common/errors.ts';
import { isVacant } from '../../backup/common/store_place.ts';
import { buildStore, restoreFrom, withManager } from '../../backup/restore/restore.ts';
import { withState } from '../../backup/create/store_state.ts';
import type { StoreState } from '../../backup/create/store_state.ts';
import type { WorkOptions } from '../../work/index.ts';

/** The options of {@link Backups.fork}. */
export interface ForkOptions extends WorkOptions {
  /** The tables to copy. Default: all. */
  readonly tables?: readonly string[];
  readonly logger?: Logger;
  /** With `restore`, the default, prepared transactions are copied too. `leave` omits them. */
  readonly transactions?: 'restore' | 'leave';
}

/** The result of {@link Backups.fork}. */
export interface ForkReport {
  /** The commits up to here are in the fork. */
  readonly tso: bigint;
  readonly tables: readonly string[];
  readonly files: number;
  /** Transactions that are PREPARED in the fork, too: each store decides for itself. */
  readonly prepared: number;
}

/** Forks an open store into `dir`, which must be absent or empty. Writers go on. Throws IoException, BackupException. */
export async function forkStore(
  engine: RegionServer,
  dir: string,
  options: ForkOptions = {},
): Promise<ForkReport> {
  const { env } = engine;
  requireFolder(env, 'fork');
  if (!(await isVacant(env, dir))) throw new IoException(`${dir} is not empty`, dir);
  requireWholeLedger(engine);
  const preparedAsOf = preparedReaderOf(engine);
  const wishes = { owner: 'fork', tables: options.tables ?? null, preparedAsOf };
  return withState(engine, wishes, (state) => forkOf(engine, dir, options, state));
}

async function forkOf(
  engine: BackupHost,
  dir: string,
  options: ForkOptions,
  { capture, prepared }: StoreState,
): Promise<ForkReport> {
  const { env, layout } = engine;
  const { tso } = capture;
  const { own, ledger } = splitLedger(capture.tables);
  const staged = stagedRecords(engine, prepared, { from: tso, to: tso }, null);
  try {
    const records = capture.tables.flatMap(({ files }) =>
      files.map(({ record, isHistory }): BackedRecord => ({
        role: isHistory ? 'history' : 'live',
        record,
      })),
    );
    const state = stateOf(engine, tso, [...records, ...staged.records], own);
    const [part] = state.parts;
    const whole = { ...state, parts: [{ ...part!, ...(ledger === null ? {} : { ledger }) }] };
    const report = await buildStore(env, dir, options, (fork) =>
      withManager(fork, (manager) =>
        restoreFrom({ engine: fork, manager, isNew: true }, layout.dir, whole, {
          ...options,
          link: true,
        }),
      ),
    );
    const { tables, files, prepared: preparedCount } = report;
    return { tso, tables, files, prepared: preparedCount };
  } finally {
    await staged.release();
  }
}

/** Returns the checkpoint in the form of a backup whose files lie in the data folder. */
function stateOf(
  engine: BackupHost,
  tso: bigint,
  records: readonly BackedRecord[],
  tables: Backup['parts'][number]['catalog']['tables'],
): Backup {
  const files = new Map<string, BackedFile & { records: BackedRecord[] }>();
  for (const backed of records) {
    const { path, sizeBytes } = backed.record;
    const file = files.get(path) ?? { path, sizeBytes, crc32: '', records: [] };
    file.records.push(backed);
    files.set(path, file);
  }
  const catalog = { namespaces: [...engine.manifest.all('namespace')], tables };
  return {
    format: '',
    version: 1,
    id: 'fork',
    kind: 'full',
    parentId: null,
    storeId: engine.manifest.store.storeId,
    createdMs: engine.env.clock.nowMs(),
    fromTso: 0n,
    toTso: tso,
    all: true,
    tables: tables.map(({ record }) => record.name),
    linked: true,
    replaces: [],
    parts: [
      {
        kind: 'base',
        fromTso: 0n,
        toTso: tso,
        catalog,
        files: [...files.values()],
        log: [],
        skipped: [],
      },
    ],
  };
}
