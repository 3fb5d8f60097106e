/** Prunes a folder of backups: plans, verifies what the plan relies on, and only then deletes. */
import type { Env } from '../../../io/index.ts';
import { Work } from '../../common/index.ts';
import { listBackups } from '../chain/chains.ts';
import type { BackupSet } from '../chain/chains.ts';
import type { BackupOwner } from '../create/own_backups.ts';
import type { VerifyOptions } from '../../common/verification.ts';
import type { DeleteOptions } from './delete.ts';
import { readMarks } from '../chain/marks.ts';
import { storageOf } from '../storage/index.ts';
import { retainByExpiry } from './expiry.ts';
import type { Expiry } from './expiry.ts';
import { placesOf } from './places.ts';
import { planPrune, prunedIds, retainByRule } from './prune_plan.ts';
import type { PrunePlan, PruneRule } from './prune_plan.ts';
import { listReaders } from './readers.ts';
import { verifyBackup } from './verify.ts';
import { removingBackups } from './removal.ts';
import type { RemovalOptions } from './removal.ts';

interface PruneOptions extends DeleteOptions, VerifyOptions, RemovalOptions {
  /** Limits the prune to one store (see `describeOwner`). Default: every store in the folder. */
  readonly owner?: BackupOwner;
}

/**
 * Deletes the chains that the rule does not keep and that verified ones replace. Returns the plan
 * that it carried out, in which damage is listed. Throws IoException or InterruptedIOException.
 */
export async function pruneBackups(
  env: Env,
  dest: string,
  rule: PruneRule | Expiry,
  options: PruneOptions = {},
): Promise<PrunePlan> {
  const work = new Work(env, options);
  const verified = new Set<string>();
  const damage = new Map<string, string>();
  const prove = async (): Promise<PrunePlan> => {
    const set = await listBackups(env, dest);
    const folder = { set, vacated: await findVacated(env, set), nowMs: env.clock.nowMs() };
    for (;;) {
      const facts = { ...folder, owner: options.owner ?? null, damage };
      const retention =
        'timeline' in rule
          ? retainByExpiry({ ...facts, marks: await readMarks(env, dest) }, rule)
          : retainByRule(facts, rule);
      // A reader may have come during the last verification.
      const plan = planPrune(retention, await listReaders(env, dest));
      const needed = new Set(plan.pruned.flatMap(({ replacedBy }) => replacedBy.flat()));
      const unproved = [...needed].filter(({ id }) => !verified.has(id));
      if (unproved.length === 0) return plan;
      for (const backup of unproved) {
        const [fault] = (await verifyBackup(work, set, backup, options.quick === true)).faults;
        if (fault === undefined) verified.add(backup.id);
        else damage.set(backup.id, `${fault.path}: ${fault.what}`);
      }
    }
  };
  // Most is verified before the lock is taken, so that backups can be published meanwhile.
  const draft = await prove();
  if (options.dryRun === true) return draft;
  return removingBackups(work, dest, options, async (removal) => {
    await storageOf(env, dest).list(true);
    const plan = await prove();
    work.check();
    await removal.remove(prunedIds(plan));
    return plan;
  });
}

async function findVacated({ fs }: Env, { backups }: BackupSet): Promise<Set<string>> {
  const vacated = new Set<string>();
  for (const dir of new Set(placesOf(backups).flatMap(({ storeDir }) => storeDir ?? []))) {
    // A path that this user may not look at counts as occupied.
    if ((await fs.stat(dir).catch(() => undefined)) === null) vacated.add(dir);
  }
  return vacated;
}
