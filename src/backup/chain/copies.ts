/**
 * Tells apart the stores whose backups share a folder. A store's id is copied with its data folder,
 * so it is not enough: a store that finds its last backup followed by one that it did not take
 * starts a new branch (`Backup#branch`) with its next full backup.
 */
import type { Backup } from './format.ts';

/** Returns what the backups of one branch share. */
export const branchKey = ({ storeId, branch }: Backup): string => `${storeId} ${branch?.id ?? ''}`;

const sinceOf = ({ branch }: Backup): bigint => branch?.sinceTso ?? 0n;

/**
 * Groups backups, given in the order of their TSOs, by the running copy of a store that took them.
 * Each group has its oldest backup first.
 */
export function groupByCopy(backups: readonly Backup[]): Backup[][] {
  const byKey = new Map<string, Backup[]>();
  for (const backup of backups) {
    const branch = byKey.get(branchKey(backup));
    if (branch === undefined) byKey.set(branchKey(backup), [backup]);
    else branch.push(backup);
  }
  const branches = [...byKey.values()].sort((a, b) => Number(sinceOf(a[0]!) - sinceOf(b[0]!)));
  const copies: Backup[][] = [];
  for (const branch of branches) {
    const ended = copies.filter((copy) => succeeds(branch[0]!, copy.at(-1)!));
    for (const copy of ended) copies.splice(copies.indexOf(copy), 1);
    copies.push([...ended.flat(), ...branch]);
  }
  return copies;
}

/**
 * Returns whether a branch replaced the one that ends with `last`, as after a repair or when a data
 * folder was put back: it began later, at the same path.
 */
function succeeds(first: Backup, last: Backup): boolean {
  return (
    first.storeId === last.storeId &&
    last.toTso <= sinceOf(first) &&
    (last.storeDir ?? first.storeDir) === first.storeDir
  );
}

/** Names the store of a backup for people: the start of its id, and its path if that is known. */
export function storeText(backup: {
  readonly storeId: string;
  readonly storeDir?: string | null;
}): string {
  const { storeId, storeDir = null } = backup;
  return `store ${storeId.slice(0, 8)}${storeDir === null ? '' : ` (${storeDir})`}`;
}

/** Names each copy with its newest backup. */
export const copiesText = (copies: readonly (readonly Backup[])[]): string =>
  copies.map((copy) => `${storeText(copy.at(-1)!)} up to ${copy.at(-1)!.id}`).join(', ');
