/** Decides which store's backups a restore uses. It never guesses between stores. */
import type { Env } from '../../io/index.ts';
import { put, resolvePlace } from '../../manifest/index.ts';
import type { Edit, ManifestReader } from '../../manifest/index.ts';
import { canonicalTableName } from '../../model/index.ts';
import { chooseChain } from '../chain/chains.ts';
import type { BackupSet, ChosenChain } from '../chain/chains.ts';
import { copiesText, groupByCopy, storeText } from '../chain/copies.ts';
import type { Backup } from '../chain/format.ts';
import { BackupException } from '../common/errors.ts';

/** A manifest setting: the id of the store from which this one was restored or forked. */
const ORIGIN_SETTING = 'store.origin';

export const putOrigin = ({ storeId }: Backup): Edit =>
  put('setting', { name: ORIGIN_SETTING, value: storeId });

export interface ChoiceOptions {
  /** A TSO, or a time, which includes all commits of its millisecond. Default: the newest state. */
  readonly asOf?: bigint | Date;
  /** The backup whose chain is used. Default: the newest that covers `asOf`. */
  readonly id?: string;
  /**
   * The id of the store whose backups are used, or its start. Default: the target's own backups,
   * else those of the only store in the folder.
   */
  readonly store?: string;
  readonly tables?: readonly string[];
}

/** An existing store that is restored into. */
export interface ExistingStore {
  readonly dir: string;
  readonly manifest: ManifestReader;
}

export interface RestoreChoice extends ChosenChain {
  /** The chain is another store's, and the caller named neither that store nor a backup. */
  readonly isForeign: boolean;
}

/** Returns the chain to restore. Throws BackupException, which names what there is to choose. */
export async function chooseForRestore(
  env: Env,
  set: BackupSet,
  target: ExistingStore | null,
  options: ChoiceOptions,
): Promise<RestoreChoice> {
  const { id = null, asOf = null, store } = options;
  const tables = options.tables?.map(canonicalTableName) ?? null;
  const named = store === undefined ? set.backups : backupsOfStore(set, store);
  if (id !== null) {
    return { ...chooseChain(set, asOf, { id, tables, among: named }), isForeign: false };
  }
  const own = target === null ? [] : await ownAmong(env, named, target);
  const origin = target?.manifest.get('setting', ORIGIN_SETTING)?.value;
  const inherited = named.filter(({ storeId }) => storeId === origin);
  const among =
    own.length > 0 ? own : onlyCopy(set.dir, inherited.length > 0 ? inherited : named, tables);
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

function backupsOfStore({ backups, dir }: BackupSet, store: string): Backup[] {
  const found = backups.filter(({ storeId }) => store !== '' && storeId.startsWith(store));
  if (found.length > 0) return found;
  const held = backups.length === 0 ? '' : `; it has ${copiesText(groupByCopy(backups))}`;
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
): Promise<readonly Backup[]> {
  const place = await resolvePlace(env.fs, dir);
  const [store] = manifest.all('store');
  const isRecorded = ({ id, replaces, toTso }: Backup): boolean =>
    [id, ...replaces].some((known) => manifest.get('backup', known)?.toTso === toTso);
  const copies = groupByCopy(
    backups.filter(
      (backup) =>
        backup.storeId === store?.storeId &&
        (isRecorded(backup) || (backup.storeDir ?? place) === place),
    ),
  );
  // Two machines may use the same path.
  const current = copies.findLast((copy) => copy.some(isRecorded));
  if (current === undefined) return copies.length === 1 ? copies[0]! : [];
  return copies.flatMap((copy) => (copy === current ? copy : copy.filter(isRecorded)));
}

/** Returns the backups of the one copy of a store that has the tables. Throws if there are more. */
function onlyCopy(
  dir: string,
  backups: readonly Backup[],
  tables: readonly string[] | null,
): readonly Backup[] {
  const copies = groupByCopy(backups);
  const having = copies.filter((copy) =>
    (tables ?? []).every((table) => copy.some((backup) => backup.tables.includes(table))),
  );
  const fitting = having.length > 0 ? having : copies;
  if (fitting.length <= 1) return fitting[0] ?? [];
  const haveOneId = new Set(fitting.map(([first]) => first!.storeId)).size === 1;
  throw new BackupException(
    `${dir} holds backups of ${haveOneId ? 'several copies of a store' : 'several stores'}: ${copiesText(fitting)}; choose with ${haveOneId ? '--id' : '--store or --id'}`,
  );
}
