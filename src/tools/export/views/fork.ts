/**
 * Forks a store: flushes it, then hard-links its store files into a new folder, or copies them
 * where links are impossible. The fork has its own id and no history, snapshots or backups.
 */
import type { Logger, RegionServer } from '../../../core/engine/index.ts';
import { IoException } from '../../../io/index.ts';
import { requireWholeLedger } from '../../../core/two_phase/index.ts';
import { sealedOf } from '../../backup/chain/format.ts';
import { requireFolder } from '../../common/errors.ts';
import { makeVacant } from '../../common/store_place.ts';
import { restoreNew } from '../../backup/restore/restore.ts';
import { sourceOf } from '../../backup/create/source.ts';
import { emptyBackup, withCheckpoint } from '../../backup/create/store_state.ts';
import type { WorkOptions } from '../../common/index.ts';

/** The options of {@link Backups.fork}. */
export interface ForkOptions extends WorkOptions {
  /** The tables to copy. Default: all. */
  readonly tables?: readonly string[];
  /** Receives the log messages of the new store while it is built. Default: none. */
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
  if (!(await makeVacant(env, dir))) throw new IoException(`${dir} is not empty`, dir);
  requireWholeLedger(engine);
  const wanted = options.tables ?? null;
  return withCheckpoint(
    sourceOf(engine, 'hand'),
    { owner: 'fork', tables: wanted },
    async ({ part, records }) => {
      // The checkpoint is restored as a backup whose files lie in the data folder.
      const backed = [...Map.groupBy(records, ({ record }) => record.path)].map(([path, of]) => ({
        path,
        sizeBytes: of[0]!.record.sizeBytes,
        crc32: '',
        records: of,
      }));
      const { toTso: tso } = part;
      // A fork starts with the default settings.
      const parts = [{ ...part, catalog: { ...part.catalog, settings: {} }, files: backed }];
      const { storeId } = engine.manifest.store;
      const chain = [
        sealedOf({ ...emptyBackup(engine, 'fork', wanted), storeId, toTso: tso, parts }),
      ];
      const choice = { chain, tso, isForeign: false, isCheckpoint: true };
      const report = await restoreNew(env, engine.layout.dir, dir, choice, {
        ...options,
        link: true,
      });
      return { tso, tables: report.tables, files: report.files, prepared: report.prepared };
    },
  );
}
