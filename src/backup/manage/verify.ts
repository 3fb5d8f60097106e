/** Verifies backups. */
import type { Env } from '../../io/index.ts';
import { FileNotFoundException, isUnreadable, StoreException } from '../../io/index.ts';
import { verifyFile } from '../../check/index.ts';
import { LogReader } from '../../wal/index.ts';
import { Work } from '../../work/index.ts';
import { chainOf, findBackup, hasVanished, listBackups } from '../chain/chains.ts';
import type { BackupSet } from '../chain/chains.ts';
import { entriesOf, sizeOf } from '../chain/format.ts';
import type { Backup, BackupPart } from '../chain/format.ts';
import { logOfPart } from '../chain/part_log.ts';
import { entryFault } from '../common/checked_file.ts';
import { BackupException } from '../common/errors.ts';
import type { Fault, VerifyOptions, VerifyReport } from '../formats/verify_export.ts';
import { vanishedError } from './readers.ts';
import { transactionFaults } from './verify_transactions.ts';

type Findings = Pick<VerifyReport, 'faults' | 'cells'>;

/**
 * Verifies backups (null: all): checksums, cells, WAL records and the links of each chain. Returns
 * the damage as `faults`. A backup that is deleted meanwhile is left out, or throws BackupException
 * if it was named.
 */
export async function verifyBackups(
  env: Env,
  dest: string,
  ids: readonly string[] | null,
  options: VerifyOptions = {},
): Promise<VerifyReport> {
  const work = new Work(env, options);
  const set = await listBackups(env, dest);
  const chosen = ids === null ? set.backups : ids.map((id) => findBackup(set, id));
  const faults: Fault[] = [];
  if (ids === null) {
    faults.push(...set.broken.map(({ id, what }) => ({ path: `${dest}/${id}`, what })));
  }
  let cells = 0;
  let files = 0;
  let bytes = 0;
  for (const backup of chosen) {
    const found = await verifyBackup(work, set, backup, options.quick === true);
    if (found.faults.length > 0 && (await hasVanished(env, dest, backup.id))) {
      if (ids === null) continue;
      throw vanishedError(dest, backup.id);
    }
    faults.push(...chainFaults(set, backup), ...found.faults);
    cells += found.cells;
    files += entriesOf(backup).length;
    bytes += sizeOf(backup);
  }
  return { files, bytes, cells, faults };
}

/** Returns the damage in one backup's files and transactions. Its ancestors are not verified. */
export async function verifyBackup(
  work: Work,
  set: BackupSet,
  backup: Backup,
  quick: boolean,
): Promise<Findings> {
  const found = await verifyFiles(work, `${set.dir}/${backup.id}`, backup, quick);
  // Check transactions only if the files are intact, or the same damage is reported twice.
  if (found.faults.length > 0) return found;
  return { ...found, faults: await transactionFaults(work, set, backup, quick) };
}

function chainFaults(set: BackupSet, backup: Backup): Fault[] {
  try {
    chainOf(set, backup);
    return [];
  } catch (error) {
    if (!(error instanceof BackupException)) throw error;
    return [{ path: `${set.dir}/${backup.id}`, what: error.message }];
  }
}

/** Returns the damage in the files of a backup that lies in `dir`, published or not. */
export async function verifyFiles(
  work: Work,
  dir: string,
  backup: Backup,
  quick: boolean,
): Promise<Findings> {
  work.bytesTotal += sizeOf(backup);
  const faults: Fault[] = [];
  let cells = 0;
  for (const part of backup.parts) {
    for (const entry of [...part.files, ...part.log]) {
      work.begin(entry.path);
      const path = `${dir}/${entry.path}`;
      const fault = await guarded(() => entryFault(work, dir, entry));
      if (fault !== null) {
        faults.push({ path, what: fault });
        continue;
      }
      if (quick || part.log.includes(entry)) continue;
      const nativeChecksums = work.env.loadsNativeCode === true;
      const found = await guarded(() =>
        verifyFile({ work, nativeChecksums }, { path, records: [] }, 'cells'),
      );
      if (typeof found === 'string') faults.push({ path, what: found });
      else cells += found;
    }
    if (!quick && faults.length === 0) {
      const found = await countLog(work, dir, part);
      if (typeof found === 'string') faults.push({ path: `${dir}/log`, what: found });
      else cells += found;
    }
  }
  return { faults, cells };
}

async function countLog(work: Work, dir: string, part: BackupPart): Promise<number | string> {
  const log = logOfPart(dir, part);
  if (log === null) return 0;
  return guarded(async () => {
    const reader = new LogReader(work.env, log.dirs, log.bounds);
    try {
      let count = 0;
      while (await reader.nextBatch()) {
        while (reader.next()) {
          while (reader.record.nextGroup())
            while (reader.record.nextEdit()) count += reader.record.editCells;
        }
        work.check();
      }
      return count;
    } finally {
      await reader.close();
    }
  });
}

/** Returns the result of `read`, or the message of the damage that it met. */
async function guarded<T>(read: () => Promise<T>): Promise<T | string> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof StoreException)) throw error;
    const { code, message } = error;
    const isMissing = error instanceof FileNotFoundException;
    if (code === 'CorruptionException' || isMissing || isUnreadable(error)) return message;
    throw error;
  }
}
