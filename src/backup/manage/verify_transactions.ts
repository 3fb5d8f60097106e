/** Checks that a backup has the intact staged files of its PREPARED transactions. */
import { StoreException } from '../../io/index.ts';
import { digestFiles, digestText, originOf } from '../../txn/index.ts';
import type { Backup, BackedFile, PreparedName } from '../chain/format.ts';
import { chainOf } from '../chain/chains.ts';
import type { BackupSet } from '../chain/chains.ts';
import { BackupException } from '../common/errors.ts';
import type { Fault } from '../common/verification.ts';
import type { Work } from '../../work/index.ts';
import { storageOf } from '../storage/index.ts';

interface Placed {
  readonly key: string;
  readonly id: number;
  readonly tableId: number;
  readonly familyId: number;
}

/** Returns the faults. `isQuick` checks only that the files are listed, and not their digests. */
export async function transactionFaults(
  work: Work,
  set: BackupSet,
  backup: Backup,
  isQuick: boolean,
): Promise<Fault[]> {
  const staged = (backup.prepared ?? []).filter(({ isStaged }) => isStaged);
  if (staged.length === 0) return [];
  const files = stagedFilesOf(set, backup);
  const faults: Fault[] = [];
  for (const one of staged) {
    const own = files.get(one.txnId) ?? [];
    const path = `${set.dir}/${backup.id}`;
    if (own.length === 0) {
      // A backup of some tables has only the files of the transactions that write those.
      if (backup.all) {
        faults.push({ path, what: `no staged files of the prepared transaction ${one.label}` });
      }
      continue;
    }
    const fault = isQuick ? null : await digestFault(work, set.dir, one, own);
    if (fault !== null) {
      faults.push({
        path: `${set.dir}/${own[0]!.key}`,
        what: `prepared transaction ${one.label}: ${fault}`,
      });
    }
    work.check();
  }
  return faults;
}

/** Returns the chain's staged files by transaction. `chainFaults` reports a broken chain. */
function stagedFilesOf(set: BackupSet, backup: Backup): Map<bigint, Placed[]> {
  let chain: readonly Backup[] = [backup];
  try {
    chain = chainOf(set, backup);
  } catch (error) {
    if (!(error instanceof BackupException)) throw error;
  }
  const found = new Map<bigint, Placed[]>();
  for (const link of chain) {
    for (const { files } of link.parts) {
      const own = new Map<bigint, Placed[]>();
      for (const file of files) note(own, file, link.id);
      // If a transaction was sealed again, the later files count.
      for (const [txnId, placed] of own) {
        found.set(
          txnId,
          placed.sort((a, b) => a.id - b.id),
        );
      }
    }
  }
  return found;
}

function note(own: Map<bigint, Placed[]>, file: BackedFile, backupId: string): void {
  for (const { role, record, txnId } of file.records) {
    if (role !== 'staged' || txnId === undefined) continue;
    const { id, tableId, familyId } = record;
    const placed = { key: `${backupId}/${file.path}`, id, tableId, familyId };
    own.set(txnId, [...(own.get(txnId) ?? []), placed]);
  }
}

async function digestFault(
  work: Work,
  dest: string,
  { cells, digest, origins }: PreparedName,
  own: readonly Placed[],
): Promise<string | null> {
  await using mirror = await storageOf(work.env, dest).mirror(work);
  await mirror.fetch(own.map(({ key }) => key));
  const files = own.map(({ key, ...place }) => ({
    path: `${mirror.dir}/${key}`,
    ...originOf(place, origins),
  }));
  try {
    const found = await digestFiles({ files }, work.env);
    if (found.cells !== cells) return `its files hold ${found.cells} cells, not ${cells}`;
    const text = digestText(found.crc);
    return text === digest ? null : `its files have the digest ${text}, not ${digest}`;
  } catch (error) {
    if (!(error instanceof StoreException)) throw error;
    return error.message;
  }
}
