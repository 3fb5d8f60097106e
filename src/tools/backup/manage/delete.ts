/** Deletes backups by name. */
import type { Env } from '../../../io/index.ts';
import { Work } from '../../common/index.ts';
import { closingId, dependentsOf, findBackup, isBackupOf, listBackups } from '../chain/chains.ts';
import type { BackupSet } from '../chain/chains.ts';
import { BackupException } from '../../common/errors.ts';
import { removingBackups } from './removal.ts';

/** With `dryRun` the backups that would go are returned, and nothing is changed. */
export interface DeleteOptions {
  readonly dryRun?: boolean;
}

/**
 * Deletes backups and returns their ids. Throws BackupException if others depend on one, unless
 * `cascade`.
 */
export async function deleteBackups(
  env: Env,
  dest: string,
  ids: readonly string[],
  cascade: boolean,
  options: DeleteOptions = {},
): Promise<string[]> {
  const choose = async (): Promise<string[]> =>
    withDependents(await listBackups(env, dest), ids, cascade);
  if (options.dryRun === true) return choose();
  return removingBackups(new Work(env, {}), dest, {}, async (removal) => {
    const chosen = await choose();
    await removal.remove(chosen);
    return chosen;
  });
}

/** Returns the ids in the order of their deletion: the newest first. */
function withDependents(set: BackupSet, ids: readonly string[], cascade: boolean): string[] {
  const broken = set.broken.map(({ id }) => id).filter((id) => ids.includes(id));
  const gone = new Set(ids.filter((id) => !broken.includes(id)).map((id) => findBackup(set, id)));
  for (const backup of gone) {
    if (ids.includes(backup.id)) continue;
    const named = ids.filter((id) => isBackupOf(backup, id));
    throw new BackupException(
      `cannot delete ${named.join(', ')}: merged into ${backup.id}, which holds other backups too; delete that one if all may go`,
    );
  }
  const unread = set.broken.filter(({ isUnread }) => isUnread);
  const unreadNamed = unread
    .filter(({ id }) => ids.includes(id))
    .map(({ id }) => ({ id, replaces: parentIdsFor(set, id) }));
  for (const backup of [...gone, ...unreadNamed]) {
    const later = unread.find(({ id }) => id > backup.id && !ids.includes(id));
    if (later !== undefined) {
      throw new BackupException(
        `cannot tell whether ${later.id} depends on backup ${backup.id}: ${later.what}; try again, or delete both`,
      );
    }
    const dependents = dependentsOf(set, backup).filter((other) => !gone.has(other));
    if (dependents.length > 0 && !cascade) {
      throw new BackupException(
        `${dependents.map(({ id }) => id).join(', ')} depend(s) on backup ${backup.id}: delete them too with --cascade, or merge them with it`,
      );
    }
    for (const other of dependents) gone.add(other);
  }
  const ordered = [...gone].sort((a, b) => (a.toTso > b.toTso ? -1 : 1)).map(({ id }) => id);
  // Without a manifest, only the id tells which backups one may depend on.
  for (const id of broken) ordered.splice(ordered.findLastIndex((other) => other > id) + 1, 0, id);
  return ordered;
}

/** Returns the ids by which others name a backup as their parent, also from before its merges. */
const parentIdsFor = ({ backups }: BackupSet, id: string): string[] =>
  backups
    .flatMap(({ parentId }) => parentId ?? [])
    .filter((one) => closingId(one) === closingId(id));
