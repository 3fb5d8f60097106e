/** Checks that a backup has the intact staged files of its PREPARED transactions. */
import { StoreException } from '../../../io/index.ts';
import { digestFiles, digestText, originOf } from '../../../core/two_phase/index.ts';
import type { Backup, PreparedName } from '../chain/format.ts';
import type { Fault } from '../../common/verification.ts';
import type { Work } from '../../common/index.ts';
import { storageOf } from '../storage/index.ts';
import { type StagedSource, stagedIn } from '../chain/staged.ts';

const keyOf = ({ backup, file }: StagedSource): string => `${backup.id}/${file.path}`;

/** Returns the last backup's faults. `isQuick` checks only that the files are listed, and not their digests. */
export async function transactionFaults(
  work: Work,
  dest: string,
  chain: readonly Backup[],
  isQuick: boolean,
): Promise<Fault[]> {
  const backup = chain.at(-1)!;
  const staged = (backup.prepared ?? []).filter(({ isStaged }) => isStaged);
  if (staged.length === 0) return [];
  const files = new Map(
    chain.flatMap((link) => link.parts.flatMap((part) => [...stagedIn(link, part)])),
  );
  const faults: Fault[] = [];
  for (const one of staged) {
    const own = files.get(one.txnId) ?? [];
    const path = `${dest}/${backup.id}`;
    if (own.length === 0) {
      // A backup of some tables has only the files of the transactions that write those.
      if (backup.all) {
        faults.push({ path, what: `no staged files of the prepared transaction ${one.label}` });
      }
      continue;
    }
    const fault = isQuick ? null : await digestFault(work, dest, one, own);
    if (fault !== null) {
      faults.push({
        path: `${dest}/${keyOf(own[0]!)}`,
        what: `prepared transaction ${one.label}: ${fault}`,
      });
    }
    work.check();
  }
  return faults;
}

async function digestFault(
  work: Work,
  dest: string,
  { cells, digest, origins }: PreparedName,
  own: readonly StagedSource[],
): Promise<string | null> {
  await using mirror = await storageOf(work.env, dest).mirror(work);
  await mirror.fetch(own.map(keyOf));
  const files = own.map((one) => ({
    ...originOf(one.record, origins),
    path: `${mirror.dir}/${keyOf(one)}`,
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
