/** The files of a staged transaction, and their records in the manifest. */
import { ARCHIVED_FLAG } from '../../engine/index.ts';
import { invariant } from '../../../io/index.ts';
import type { FileRecord, TransactionRecord } from '../../../storage/manifest/index.ts';
import type { SpillFile } from './spills.ts';

export interface StagedFiles {
  /** OPEN: the sorted spill files of the loaded cells. */
  spills: SpillFile[];
  /** PREPARED: the manifest's records of the files that the commit will link. */
  files: FileRecord[];
  /** Bytes on the disk. */
  bytes: number;
  /** The files' digest was computed in this process. */
  isVerified: boolean;
  /** Whether the commit must add index entries (late_entries.ts). Unset unless this process sealed it. */
  hasLateRecords?: boolean;
}

const STAGED_FLAG = 'staged:';

/**
 * Returns archive records of the files as they were while the transaction was PREPARED. A backup of
 * that time needs them.
 */
export function archivedStaged(
  id: bigint,
  files: readonly FileRecord[],
  tso: bigint,
): FileRecord[] {
  return files.map((file) => ({
    ...file,
    flags: [...file.flags, `${STAGED_FLAG}${id}`],
    addedTso: tso,
  }));
}

/** Returns the transaction whose staged file an archive record names; null for other records. */
export function archivedFor({ flags }: Pick<FileRecord, 'flags'>): bigint | null {
  const flag = flags.find((one) => one.startsWith(STAGED_FLAG));
  return flag === undefined ? null : BigInt(flag.slice(STAGED_FLAG.length));
}

/** Returns a staged file's own flags, without those that the archive added. */
export const stagedFlags = ({ flags }: Pick<FileRecord, 'flags'>): string[] =>
  flags.filter((flag) => flag !== ARCHIVED_FLAG && !flag.startsWith(STAGED_FLAG));

/** Returns the manifest's record of a prepared transaction with these files. */
export function recordOfStaged(
  facts: Pick<TransactionRecord, 'id' | 'namespace' | 'label' | 'createdMs'>,
  digest: string | null,
  files: readonly FileRecord[],
): TransactionRecord {
  const { id, namespace, label, createdMs } = facts;
  invariant(files.length > 0, 'a staged transaction has files');
  return {
    id,
    namespace,
    label,
    state: 'PREPARED',
    reason: null,
    tso: null,
    digest,
    createdMs,
    deadlineMs: null,
    fileIds: files.map((file) => file.id),
    detail: Buffer.from(files.map(({ path }) => path).join('\n'), 'utf8'),
  };
}

/** Returns the paths of the transaction's staged files. */
export const pathsOfRecord = ({ detail }: Pick<TransactionRecord, 'detail'>): string[] =>
  Buffer.from(detail).toString('utf8').split('\n');
