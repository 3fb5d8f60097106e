/**
 * Restores the last backup that a target's lease names (chain/lease_note.ts) into a new store. That
 * store then continues the same chain, without a new full backup.
 */
import { packBackupDetail, warnOwner } from '../../../core/engine/index.ts';
import type { BackupHost, Logger } from '../../../core/engine/index.ts';
import type { Env } from '../../../io/index.ts';
import { put } from '../../../storage/manifest/index.ts';
import type { TableRecord } from '../../../storage/manifest/index.ts';
import { closingId } from '../chain/chains.ts';
import type { Backup } from '../chain/format.ts';
import { LEASE_NAME } from '../chain/lease_note.ts';
import { putResumed } from '../chain/origin.ts';
import { timelineOf } from '../chain/timelines.ts';
import { buildInside } from '../../common/store_place.ts';
import { recordOf } from '../create/classify.ts';
import { locationOf } from '../create/own_backups.ts';
import { readingBackups } from '../manage/readers.ts';
import { BACKUP_WARNING, BackupException } from '../../common/errors.ts';
import type { Lease } from '../schedule/lease.ts';
import { chooseForRestore } from './choose.ts';
import { tablesAsOf } from './forgotten.ts';
import { raiseOracle } from './place_tables.ts';
import { restoreInto, withManager, withStore } from './restore.ts';
import type { RestoreReport } from './restore_run.ts';

/**
 * Builds the store in the locked folder `dir`, with a claim for it. If the lease names no
 * backup, it is a plain restore, which a full backup follows. Throws as `restoreBackup` and
 * `refuseLostHead` do.
 */
export function resumeFromHead(
  env: Env,
  lease: Lease,
  dir: string,
  logger: Logger,
): Promise<RestoreReport> {
  const { dest } = lease.note;
  return readingBackups(
    env,
    dest,
    async (set) => {
      const isHead = ({ id }: { readonly id: string }): boolean => closingId(id) === lease.head;
      const merged = set.backups.findLast(({ replaces }) => replaces.includes(lease.head ?? ''));
      const id =
        (set.backups.findLast(isHead) ?? set.broken.find(isHead))?.id ?? (merged && lease.head);
      if (!id) refuseLostHead(lease, dir);
      const choice = await chooseForRestore(env, set, null, id ? { id } : {});
      const last = choice.chain.at(-1)!;
      const newer = set.backups.findLast(({ leased, toTso }) => !leased && toTso > last.toTso);
      if (newer !== undefined) {
        const warning = `${dir} starts without the commits of backup ${newer.id} in ${dest}, which a copy or an earlier release took without the lease: if it has the right state, restore it with --id and run 'cellar backup create --promote' on that folder`;
        warnOwner(logger, BACKUP_WARNING, warning);
      }
      return { ...choice, backups: isHead(last) && last.leased ? set.backups : null };
    },
    (choice) =>
      buildInside(env, dir, (building) =>
        withStore(env, building, { isNew: true }, async (engine) => {
          const last = choice.chain.at(-1)!;
          if (choice.backups !== null) raiseOracle(engine, last.toTso, 'the last backup was taken');
          // The first backup copies the WAL from its start, which has the status table.
          const hold = engine.log!.hold(0, 0);
          try {
            const report = await withManager(engine, (manager) =>
              restoreInto({ engine, manager, isNew: true }, dest, choice, {}),
            );
            if (choice.backups !== null) await adoptChain(engine, lease, last, choice.backups);
            await lease.saveClaim(engine, dir, choice.backups === null ? 0n : last.toTso);
            return report;
          } finally {
            hold.release();
          }
        }),
      ),
  );
}

/** Throws BackupException if the lease names a last backup. Call it if the target lacks that one. */
export function refuseLostHead({ head, note: { dest } }: Lease, dir: string): void {
  if (head === null) return;
  throw new BackupException(
    `cannot restore ${dir}: the last backup in ${dest}, ${head}, is gone. Put it back or, to start without its commits, remove ${dest}/${LEASE_NAME}`,
  );
}

/** Records the backups of the timeline as the store's own. */
async function adoptChain(
  engine: BackupHost,
  lease: Lease,
  last: Backup,
  backups: readonly Backup[],
): Promise<void> {
  const { manifest, catalog, readPoint } = engine;
  const families: Record<string, string> = {};
  for (const { record } of tablesAsOf(last.parts.at(-1)!, last.toTso)) {
    const own = manifest.get('table', catalog.get(record.name).id)!;
    const keyOf = ({ id, schemas }: TableRecord, family: string): string =>
      `${id}/${schemas.findLast(({ tso }) => tso <= last.toTso)?.familyIds[family] ?? schemas[0]!.familyIds[family]}`;
    for (const family of Object.keys(own.schemas[0]!.familyIds)) {
      families[keyOf(own, family)] = keyOf(record, family);
    }
  }
  const location = locationOf(engine, lease.note.dest, lease.key);
  const merged = new Set(backups.flatMap(({ replaces }) => replaces));
  const records = backups
    .filter((one) => timelineOf(one) === timelineOf(last) && !merged.has(one.id))
    .filter(({ toTso }) => toTso <= last.toTso)
    .map((one) => recordOf(one, location, packBackupDetail({ all: one.all, tables: one.tables })));
  const { storeId, toTso: fromTso } = last;
  // A restore of no tables commits nothing.
  const tso = readPoint.appliedTso > fromTso ? readPoint.appliedTso : fromTso + 1n;
  await manifest.commit([
    ...records.map((one) => put('backup', one)),
    putResumed({ storeId, fromTso, tso, families }),
  ]);
}
