/**
 * Opens the WAL that a replay reads (wal_replay.ts): a data folder's, live and archived, or that of
 * a folder of backups.
 */
import path from 'node:path';
import type { BackupHost } from '../../../core/engine/index.ts';
import { LEDGER_TABLE } from '../../../core/two_phase/index.ts';
import { joinHalves } from '../../../base/cell/index.ts';
import type { Env } from '../../../io/index.ts';
import type { TableRecord } from '../../../storage/manifest/index.ts';
import { LogReader } from '../../../storage/wal/index.ts';
import { readingBackups } from '../../backup/manage/readers.ts';
import type { SkippedRange } from '../../backup/chain/format.ts';
import { chainOf, holdsBackups } from '../../backup/chain/chains.ts';
import type { BackupSet } from '../../backup/chain/chains.ts';
import { logOfPart } from '../../backup/chain/part_log.ts';
import type { BoundedLog } from '../../backup/chain/part_log.ts';
import { BackupException } from '../../common/errors.ts';
import { refuseBucket, resolvePlace } from '../../../storage/manifest/index.ts';
import { openReadOnly, throwForFolder } from '../views/read_only.ts';
import { Timelines, linesText } from '../../backup/chain/timelines.ts';

/** The commits in (fromTso, toTso]. */
interface LogSpan extends BoundedLog {
  readonly fromTso: bigint;
  readonly toTso: bigint;
  /** The tables whose cells it has; null for all. */
  readonly tableIds: ReadonlySet<number> | null;
}

/** A log and the tables that its records name. */
export interface LogSource {
  readonly env: Env;
  /** In the order of their starts. Those of different chains may overlap. */
  readonly logs: readonly LogSpan[];
  readonly tables: readonly TableRecord[];
  /** The id of the transaction status table, if there is one. */
  readonly ledgerId: number | undefined;
  /** Returns the TSO ranges that it lacks, oldest first. The one before its start has `first` 0. */
  holes(): Promise<readonly SkippedRange[]>;
}

/**
 * Returns an open store's WAL up to the durable point. The caller syncs first, and holds the WAL.
 */
function logOfServer(engine: BackupHost): LogSource {
  const { layout, env, manifest, readPoint } = engine;
  const dirs = [layout.archivedWal, layout.wal];
  const bounds = { writer: engine.log };
  const toTso = joinHalves(readPoint.durableHigh, readPoint.durableLow);
  const tables = [...manifest.all('table')];
  return {
    env,
    logs: [{ dirs, bounds, fromTso: 0n, toTso, tableIds: null }],
    tables,
    ledgerId: tables.find(({ name }) => name === LEDGER_TABLE)?.id,
    holes: () => releasedOf(env, { dirs, bounds }),
  };
}

async function releasedOf(env: Env, { dirs, bounds }: BoundedLog): Promise<SkippedRange[]> {
  await using oldest = new LogReader(env, dirs, bounds);
  if (!(await oldest.nextBatch()) || !oldest.next()) return [];
  const { segment, tso } = oldest.record;
  return segment === 1 ? [] : [{ first: 0n, last: tso - 1n }];
}

/** Returns the TSO ranges without a WAL: a full backup has a state, not the commits before it. */
function holesOf({ backups }: BackupSet): SkippedRange[] {
  const parts = backups.flatMap(({ parts }) => parts);
  const logged = parts.filter(({ kind }) => kind === 'log');
  const holes: SkippedRange[] = [];
  let first = 0n;
  for (const { fromTso, toTso } of logged.sort((a, b) => Number(a.fromTso - b.fromTso))) {
    if (fromTso >= first) holes.push({ first, last: fromTso });
    if (toTso >= first) first = toTso + 1n;
  }
  const last = parts.reduce((most, { toTso }) => (toTso > most ? toTso : most), 0n);
  return last < first ? holes : [...holes, { first, last }];
}

/**
 * Throws BackupException for a broken chain, whose replay would look complete, and for backups of
 * several stores, whose table ids differ in meaning.
 */
function requireWhole(set: BackupSet): void {
  const [broken] = set.broken;
  if (broken !== undefined)
    throw new BackupException(`backup ${broken.id} in ${set.dir} is damaged: ${broken.what}`);
  const stores = [...Map.groupBy(set.backups, ({ storeId }) => storeId).values()];
  const copies = stores.flatMap((backups) => new Timelines(backups, new Map()).lines());
  if (copies.length > 1) {
    throw new BackupException(
      `${set.dir} holds backups of several stores, whose logs are not one: ${linesText(copies)}; move the chain to replay into a folder of its own`,
    );
  }
  for (const backup of set.backups) chainOf(set, backup);
}

/** Returns the logs of all backups in a folder. Throws BackupException. */
function logOfSet(env: Env, set: BackupSet): LogSource {
  const dest = set.dir;
  requireWhole(set);
  const tables = new Map<number, TableRecord>();
  const logs: LogSpan[] = [];
  let ledgerId: number | undefined;
  for (const { id, all, parts } of set.backups) {
    for (const part of parts) {
      for (const { record } of part.catalog.tables) {
        // A data folder that was put back or restored gives the same ids to other tables.
        if (
          part.resumed !== undefined ||
          (tables.get(record.id) ?? record).createdTso !== record.createdTso
        ) {
          throw new BackupException(
            `${dest} holds backups from before and after the store was put back, whose logs are not one: move the chain to replay into a folder of its own`,
          );
        }
        tables.set(record.id, record);
      }
      ledgerId = part.ledger?.record.id ?? ledgerId;
      const log = logOfPart(`${dest}/${id}`, part);
      const tableIds = all ? null : new Set(part.catalog.tables.map(({ record }) => record.id));
      if (log !== null) logs.push({ ...log, fromTso: part.fromTso, toTso: part.toTso, tableIds });
    }
  }
  logs.sort((a, b) => Number(a.fromTso - b.fromTso));
  const holes = (): Promise<SkippedRange[]> => Promise.resolve(holesOf(set));
  return { env, logs, tables: [...tables.values()], ledgerId, holes };
}

/**
 * Runs `work` on the WAL at `src`: a folder of backups, a data folder that is not in use, or that
 * of `target`, whose WAL is then held. Relative paths start at the working directory. Throws what
 * opening the source throws.
 */
export async function withLogSource<T>(
  env: Env,
  src: string,
  target: BackupHost | null,
  work: (source: LogSource) => Promise<T>,
): Promise<T> {
  refuseBucket(src, 'read the WAL in');
  if (await holdsBackups(env, src)) {
    return readingBackups(
      env,
      src,
      (set) => ({ chain: set.backups, source: logOfSet(env, set) }),
      ({ source }) => work(source),
    );
  }
  // A command sends an absolute path, which a file system without a working directory does not make.
  const placeOf = async (dir: string): Promise<string> =>
    path.resolve(await resolvePlace(env.fs, dir));
  if (target !== null && (await placeOf(target.layout.dir)) === (await placeOf(src))) {
    await target.sync();
    using _hold = target.archive.hold(0n, 'wal replay');
    await target.archive.settled();
    return await work(logOfServer(target));
  }
  const view = await openReadOnly(env, src);
  try {
    return await work(logOfServer(view.engine));
  } catch (error) {
    return throwForFolder(error, src);
  } finally {
    await view.close();
  }
}
