/** Chooses the backup that an incremental one continues, or says why there is none. */
import { backupDetail } from '../../../core/engine/index.ts';
import type { StoreParts } from '../../../core/engine/index.ts';
import { closingId, hasTables, readBackups } from '../chain/chains.ts';
import { timelineOf, storeText } from '../chain/timelines.ts';
import { BACKUP_MANIFEST } from '../chain/format.ts';
import type { Backup } from '../chain/format.ts';
import type { BackupException } from '../../common/errors.ts';
import { closedInLog, firstReadable, rivalIn } from './own_backups.ts';
import type { Survey } from './own_backups.ts';
import { storageOf } from '../storage/index.ts';
import { ReplacedException } from './claim.ts';
import { ChainEndedException } from './errors.ts';

/**
 * Returns the store's newest backup in the folder that has the tables `wanted`. For null that is a
 * backup of all tables, or of some if the folder has no chain of all. With `onlyId` only that backup
 * will do, or a merge that ends with it. Throws BackupException, which asks for a full backup.
 */
export async function chooseParent(
  engine: StoreParts,
  survey: Survey,
  wanted: readonly string[] | null,
  onlyId?: string,
): Promise<Backup> {
  const { dest, own, last } = survey;
  refuseRival(survey);
  const chained = own.filter((record) => backupDetail(record).standalone !== true);
  const fitting = chained.filter((record) => hasTables(backupDetail(record), wanted));
  const ofAll = wanted === null ? fitting.filter((record) => backupDetail(record).all) : [];
  const candidates = (ofAll.length > 0 ? ofAll : fitting).filter(
    ({ id }) => closingId(id) === closingId(onlyId ?? id),
  );
  const parent =
    candidates[0]?.id === last?.id ? last : await firstReadable(engine, dest, candidates);
  if (parent === null) {
    const why =
      candidates.length > 0 || own.length === 0
        ? `${dest} has no backup of this store`
        : chained.length === 0
          ? `the store does not keep its log for the backups in ${dest}`
          : `no backup in ${dest} has the tables ${wanted?.join(', ')}`;
    throw new ChainEndedException(why, 'take a full backup first');
  }
  if (last !== null && timelineOf(parent) !== timelineOf(last)) {
    throw new ChainEndedException(
      `backup ${parent.id} in ${dest} is from before this store and a copy of it parted`,
    );
  }
  if (wanted === null && !parent.all) await refuseEndedChainOfAll(engine, survey, parent);
  // Earlier releases, which wrote no `storeDir`, also recorded the increments of other copies.
  const isUnproved = parent.storeDir === undefined && parent.parts.at(-1)?.kind === 'log';
  if (isUnproved && (await closedInLog(engine, parent.toTso, [parent])).length === 0) {
    throw notTakenHere(parent, dest);
  }
  return parent;
}

/**
 * Throws BackupException unless an incremental backup may follow `parent` now. It checks that each
 * backup of the chain is there, and reads none.
 */
export async function requireChain(
  { env }: StoreParts,
  survey: Survey,
  parent: Backup,
): Promise<void> {
  const { dest, own } = survey;
  refuseRival(survey);
  const byId = new Map(own.map((record) => [closingId(record.id), record]));
  const ids: string[] = [];
  for (let id: string | null = parent.id; id !== null;) {
    const link = byId.get(closingId(id));
    if (link === undefined) throw missingLink(dest, id);
    ids.push(link.id);
    id = link.parentId;
  }
  const sizes = await storageOf(env, dest).sizes(ids.map((id) => `${id}/${BACKUP_MANIFEST}`));
  if (sizes.includes(null)) throw missingLink(dest, ids[sizes.indexOf(null)]!);
}

/** Throws BackupException unless these backups are there now. Each takes one request. */
export async function requireLinks(
  { env }: StoreParts,
  dest: string,
  ids: readonly string[],
): Promise<void> {
  const storage = storageOf(env, dest);
  const requireOne = async (id: string): Promise<void> => {
    const [size] = (await storage.has(id)) ? await storage.sizes([`${id}/${BACKUP_MANIFEST}`]) : [];
    if (typeof size !== 'number') throw missingLink(dest, id);
  };
  await Promise.all(ids.map(requireOne));
}

const missingLink = (dest: string, id: string): BackupException =>
  new ChainEndedException(`the incremental backup depends on ${id}, which is missing from ${dest}`);

/** A job that backed up all tables must not go on with some, after their chain has ended. */
async function refuseEndedChainOfAll(
  { env }: StoreParts,
  { dest, ids, own }: Survey,
  parent: Backup,
): Promise<void> {
  const recorded = new Set(own.map(({ id }) => id));
  const unrecorded = ids.filter((id) => !recorded.has(id));
  const { backups } = await readBackups(env, dest, unrecorded);
  const ended = backups.findLast(({ all, storeId }) => all && storeId === parent.storeId);
  if (ended === undefined) return;
  throw new ChainEndedException(
    `cannot back up all tables incrementally: this store has no record of backup ${ended.id} in ${dest}, and backup ${parent.id} has only ${parent.tables.join(', ')}`,
    'take a full backup, or name those with --tables',
  );
}

function refuseRival(survey: Survey): void {
  const rival = rivalIn(survey);
  if (survey.isBehind && survey.last?.leased) throw new ReplacedException(survey.dest);
  if (rival !== null) throw notTakenHere(rival, survey.dest);
}

const notTakenHere = (backup: Backup, dest: string): BackupException =>
  new ChainEndedException(
    `cannot back up incrementally: this store has no record of backup ${backup.id} of ${storeText(backup)} in ${dest}; it was repaired or put back from a copy, or a copy of it runs elsewhere`,
  );
