/** Finds the staged files of prepared transactions in a backup. */
import type { FileRecord } from '../../../storage/manifest/index.ts';
import type { BackedFile, Backup, BackupPart } from './format.ts';

/** A transaction's staged file, with the backup that holds it and its manifest record. */
export interface StagedSource {
  readonly backup: Backup;
  readonly file: BackedFile;
  readonly record: FileRecord;
}

/**
 * Returns the staged files of one backup part by transaction id, in the order of their file ids. If
 * a transaction was sealed again, a later part lists its files too, and the caller must use those.
 */
export function stagedIn(backup: Backup, { files }: BackupPart): Map<bigint, StagedSource[]> {
  const staged = files
    .flatMap((file) => file.records.map((backed) => ({ ...backed, backup, file })))
    .filter(({ role, txnId }) => role === 'staged' && txnId !== undefined)
    .sort((a, b) => a.record.id - b.record.id);
  return Map.groupBy(staged, ({ txnId }) => txnId!);
}
