/**
 * Removes backups under the storage's lock. An operator's removal deletes them at once. A schedule
 * only retires them, and deletes their files after a grace period (chain/retired.ts).
 */
import { DiskFullException } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { BACKUP_ID } from '../../../storage/manifest/index.ts';
import { Work } from '../../common/index.ts';
import { revalidateListing, readContents, saveRetired } from '../chain/retired.ts';
import type { RetiredBatch } from '../chain/retired.ts';
import { storageOf } from '../storage/index.ts';
import { listReaders, sweepLeases } from './readers.ts';

/** The tag of a merge's draft. */
export const MERGE_TAG = 'merge-';
/** How long a schedule keeps the files of a retired backup, at most. */
const GRACE_MS = 3_600_000;
/** An hour of merges at one backup a second. Beyond it every listing would be slow. */
const BATCHES_MAX = 256;

/** Returns a schedule's grace. A short `keepMs` limits it, or it would multiply the space needed. */
export const graceOf = ({ keepMs }: { readonly keepMs: number }): number =>
  Math.min(GRACE_MS, keepMs);

export interface RemovalOptions {
  /** @internal Retires the backups for so long. Default: they are deleted, with all retired ones. */
  readonly graceMs?: number;
}

/** The steps that the holder of the lock may take. */
export interface Removal {
  /** Throws if the lock has expired. */
  readonly confirm: () => void;
  /** Removes the leftovers of interrupted merges, deletions and readers. */
  readonly sweep: () => Promise<void>;
  /** Removes backups in the given order, which must leave whole chains at every step. */
  readonly remove: (ids: readonly string[]) => Promise<void>;
}

/** Runs `change` under the lock of `dest`. Throws FileNotFoundException, FolderLockedException. */
export function removingBackups<T>(
  work: Work,
  dest: string,
  { graceMs }: RemovalOptions,
  change: (removal: Removal) => Promise<T>,
): Promise<T> {
  const { env } = work;
  const storage = storageOf(env, dest);
  const sweep = async (): Promise<void> => {
    await sweepLeases(env, dest);
    await storage.removeDrafts(({ label, isStale }) => isStale || label.startsWith(MERGE_TAG));
  };
  return storage.exclusive(work, graceMs === undefined ? 'remove' : 'tidy', async (confirm) => {
    if (graceMs !== undefined) await revalidateListing(env, dest);
    const remove = async (ids: readonly string[]): Promise<void> => {
      await sweep();
      confirm();
      // A prune by hand that finds nothing to delete must not end the grace of others.
      const keepMs = graceMs ?? (ids.length === 0 ? GRACE_MS : 0);
      await retire(env, dest, ids, keepMs).catch((error: unknown) => {
        if (error instanceof DiskFullException) return retire(env, dest, ids, 0);
        throw error;
      });
    };
    return change({ confirm, sweep, remove });
  });
}

/** Deletes the retired backups whose time is over, or all if `graceMs` is 0. */
export async function deleteRetired(env: Env, dest: string, graceMs: number): Promise<void> {
  const { batches = [] } = (await readContents(env, dest)) ?? {};
  if (findDue(env, batches, graceMs).length === 0) return;
  await removingBackups(new Work(env, {}), dest, { graceMs }, ({ remove }) => remove([]));
}

/** Deletes the retired backups that are due. Then retires `ids` or, without grace, deletes them. */
async function retire(
  env: Env,
  dest: string,
  ids: readonly string[],
  graceMs: number,
): Promise<void> {
  const storage = storageOf(env, dest);
  const { names = [], batches = [] } = (await readContents(env, dest)) ?? {};
  const readers = await listReaders(env, dest);
  const due = findDue(env, batches, graceMs).filter(
    (one) => !one.ids.some((id) => readers.has(id)),
  );
  const expired = new Set(due.flatMap((one) => one.ids));
  const present = new Set(names.filter((name) => BACKUP_ID.test(name)));
  await storage.removeBackups([...expired].filter((id) => present.has(id)));
  const staying = batches.filter((one) => !due.includes(one));
  if (graceMs === 0) await storage.removeBackups(ids);
  else if (ids.length > 0) staying.push({ ids, untilMs: env.clock.nowMs() + graceMs });
  if (due.length + ids.length > 0) await saveRetired(env, dest, { names, batches: staying });
}

function findDue(
  { clock }: Env,
  batches: readonly RetiredBatch[],
  graceMs: number,
): RetiredBatch[] {
  const nowMs = clock.nowMs();
  // A time far ahead is from a clock that was wrong, and might never come.
  const isOver = ({ untilMs }: RetiredBatch): boolean =>
    untilMs <= nowMs || untilMs > nowMs + 24 * GRACE_MS;
  return batches.filter(
    (one, i) => graceMs === 0 || isOver(one) || i < batches.length - BATCHES_MAX,
  );
}
