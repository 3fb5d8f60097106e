/** Finds the staged files of prepared transactions in a backup. */
import type { FileRecord } from '../../../storage/manifest/index.ts';
import { groupBy } from '../common/group_by.ts';
import type { BackedFile, Backup, BackupPart } from './format.ts';

/** A staged file of the backups, and the record of it. */
export interface StagedSource {
  readonly backup: Backup;
  readonly file: BackedFile;
  readonly record: FileRecord;
}

/** Returns each transaction's files in order. If it was sealed again, those of a later part count. */
export function stagedIn(backup: Backup, { files }: BackupPart): Map<bigint, StagedSource[]> {
  const staged = files
    .flatMap((file) => file.records.map((backed) => ({ ...backed, backup, file })))
    .filter(({ role, txnId }) => role === 'staged' && txnId !== undefined)
    .sort((a, b) => a.record.id - b.record.id);
  return groupBy(staged, ({ txnId }) => txnId!);
}
