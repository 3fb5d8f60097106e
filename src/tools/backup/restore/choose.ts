/** Decides which store's backups a restore uses. It never guesses between stores. */
import type { Env } from '../../../io/index.ts';
import { resolvePlace } from '../../../storage/manifest/index.ts';
import type { ManifestReader } from '../../../storage/manifest/index.ts';
import { canonicalTableName } from '../../../base/model/index.ts';
import { fromInstant, type TemporalInstant } from '../../../base/model/temporal.ts';
import { chooseChain } from '../chain/chains.ts';
import type { BackupSet, ChosenChain } from '../chain/chains.ts';
import { Timelines, linesText, storeText, timelineOf } from '../chain/timelines.ts';
import type { Line } from '../chain/timelines.ts';
import { readMarks } from '../chain/marks.ts';
import type { Backup } from '../chain/format.ts';
import { backupStoreId, findLostStores, restoredFromOf } from '../chain/origin.ts';
import { BackupException } from '../../common/errors.ts';
import { hasHadSchedule } from '../schedule/settings.ts';
import type { Redo } from './drops.ts';

/** Selects the backups, tables and point in time of a restore. */
export interface ChoiceOptions {
  /**
   * The point in time to restore: a TSO, or a time, which includes all commits of its millisecond.
   * Default: the newest state.
   */
  readonly asOf?: bigint | Date | TemporalInstant;
  /** The backup whose chain is used. Default: the newest that covers `asOf`. */
  readonly id?: string;
  /**
   * The id of the store whose backups are used, or a prefix of it. Default: the target's own
   * backups, or else those of the only store in the folder.
   */
  readonly store?: string;
  /** The tables to restore. Default: all. */
  readonly tables?: readonly string[];
}

/** An existing store that is restored into. */
interface ExistingStore {
  readonly dir: string;
  readonly manifest: ManifestReader;
}

export interface RestoreChoice extends ChosenChain {
  /** The chain is another store's, and the caller named neither that store nor a backup. */
  readonly isForeign: boolean;
  /** The chain is the checkpoint of a fork, whose files lie in a data folder and have no CRCs. */
  readonly isCheckpoint?: boolean;
  /** Takes the drops that the restore would apply. Their files are then placed as they are. */
  readonly leaveDrops?: (redo: Redo) => void;
}

type LinesOf = (backups: readonly Backup[]) => Line[];

/** Returns the chain to restore. Throws BackupException, which names what there is to choose. */
export async function chooseForRestore(
  env: Env,
  set: BackupSet,
  target: ExistingStore | null,
  options: ChoiceOptions,
): Promise<RestoreChoice> {
  const { id = null, store } = options;
  const asOf = fromInstant(options.asOf ?? null);
  const tables = options.tables?.map(canonicalTableName) ?? null;
  const marks = await readMarks(env, set.dir);
  const linesOf: LinesOf = (backups) => new Timelines(backups, marks).lines();
  const named = store === undefined ? set.backups : backupsOfStore(set, store, linesOf);
  if (id !== null) {
    return { ...chooseChain(set, asOf, { id, tables, among: named }), isForeign: false };
  }
  const own = target === null ? [] : await ownAmong(env, named, target, linesOf);
  if (target !== null && own.length > 0) await refuseAfterLoss(env, named, target, own.at(-1)!);
  const restoredFrom = target === null ? null : restoredFromOf(target.manifest);
  const inherited = named.filter(({ storeId }) => storeId === restoredFrom);
  const among =
    own.length > 0
      ? withEarlierStores(own, new Timelines(named, marks))
      : onlyLine(set.dir, linesOf(inherited.length > 0 ? inherited : named), tables);
  const isForeign = target !== null && store === undefined && own.length + inherited.length === 0;
  return { ...chooseChain(set, asOf, { id, tables, among }), isForeign };
}

/** Throws BackupException if tables would be replaced by those of a store that was not named. */
export function refuseForeign(
  { chain, isForeign }: RestoreChoice,
  replaced: readonly string[],
): void {
  if (!isForeign || replaced.length === 0) return;
  const last = chain.at(-1)!;
  throw new BackupException(
    `cannot overwrite ${replaced.join(', ')}: backup ${last.id} is of another store, ${storeText(last)}; if that is meant, name it with --store ${last.storeId.slice(0, 8)} or --id ${last.id}`,
  );
}

/** Automatic backups of a store that began empty must not pass for those of the one that was lost. */
async function refuseAfterLoss(
  env: Env,
  backups: readonly Backup[],
  { dir, manifest }: ExistingStore,
  own: Backup,
): Promise<void> {
  if (!hasHadSchedule(manifest)) return;
  const lost = findLostStores(backups, await resolvePlace(env.fs, dir), manifest).at(-1);
  if (lost === undefined) return;
  throw new BackupException(
    `${storeText(own)} began empty in the place of ${storeText(lost)}, and both have backups: choose with --store ${lost.storeId.slice(0, 8)} for the earlier data, or --store ${own.storeId.slice(0, 8)}`,
  );
}

function backupsOfStore({ backups, dir }: BackupSet, store: string, linesOf: LinesOf): Backup[] {
  const found = backups.filter(({ storeId }) => store !== '' && storeId.startsWith(store));
  if (found.length > 0) return found;
  const held = backups.length === 0 ? '' : `; it has ${linesText(linesOf(backups))}`;
  throw new BackupException(`${dir} has no backup of store '${store}'${held}`);
}

/**
 * Returns the target's own backups, the oldest first. A backup that was taken at the target's path
 * counts without a record, because the folder may have been put back or repaired since.
 */
async function ownAmong(
  env: Env,
  backups: readonly Backup[],
  { dir, manifest }: ExistingStore,
  linesOf: LinesOf,
): Promise<readonly Backup[]> {
  const place = await resolvePlace(env.fs, dir);
  const isRecorded = ({ id, replaces, toTso }: Backup): boolean =>
    [id, ...replaces].some((known) => manifest.get('backup', known)?.toTso === toTso);
  const copies = linesOf(
    backups.filter(
      (backup) =>
        backup.storeId === backupStoreId(manifest) &&
        (isRecorded(backup) || (backup.storeDir ?? place) === place),
    ),
  );
  // Two machines may use the same path.
  const newest = backups.findLast(isRecorded);
  const current = copies.findLast((copy) => copy.some((backup) => backup === newest));
  if (current === undefined) return copies.length === 1 ? copies[0]! : [];
  return [...backups.filter((one) => isRecorded(one) && !current.includes(one)), ...current];
}

/** Puts the backups of the stores that this one continues before its own. */
function withEarlierStores(own: Line, timelines: Timelines): Line {
  const last = own.at(-1)!;
  const line = timelines.lineTo(timelineOf(last));
  return [...line.filter(({ storeId }) => storeId !== last.storeId), ...own];
}

/** Returns the one line that has the tables. Throws BackupException if there are more. */
function onlyLine(dir: string, copies: readonly Line[], tables: readonly string[] | null): Line {
  const having = copies.filter((copy) =>
    (tables ?? []).every((table) => copy.some((backup) => backup.tables.includes(table))),
  );
  const fitting = having.length > 0 ? having : copies;
  if (fitting.length <= 1) return fitting[0] ?? [];
  const haveOneId = new Set(fitting.map((line) => line.at(-1)!.storeId)).size === 1;
  throw new BackupException(
    `${dir} holds backups of ${haveOneId ? 'several copies of a store' : 'several stores'}: ${linesText(fitting)}; choose with ${haveOneId ? '--id' : '--store or --id'}`,
  );
}
