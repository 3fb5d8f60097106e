/** Chooses the chains that `prune` deletes. */
import type { Env } from '../../io/index.ts';
import { TSO_KNOB_DEFAULTS } from '../../tso/index.ts';
import { dependentsOf, hasTables } from '../chain/chains.ts';
import type { BackupSet } from '../chain/chains.ts';
import { groupByCopy } from '../chain/copies.ts';
import { entriesOf } from '../chain/format.ts';
import type { Backup } from '../chain/format.ts';
import { entryLengthFault } from '../common/checked_file.ts';

/** What `prune` keeps: so many of the newest chains, or those that reach into the last `ageMs`. */
export type PruneRule = { readonly chains: number } | { readonly ageMs: number };

/** A full backup and those that depend on it, in order. */
type Chain = readonly Backup[];

/**
 * Returns the ids of the chains that the rule does not keep, each chain's newest first. A chain is
 * outranked only by chains of the same running store that hold a newer state of all its tables.
 */
export async function choosePruned(env: Env, set: BackupSet, rule: PruneRule): Promise<string[]> {
  const oldestMs = 'ageMs' in rule ? trustedNowMs(env, set) - rule.ageMs : Infinity;
  const count = 'chains' in rule ? Math.max(1, rule.chains) : 1;
  const kept: Chain[] = [];
  const pruned: Chain[] = [];
  for (const copy of groupByCopy(set.backups)) {
    const rankOf = (chain: Chain): number => copy.indexOf(chain.at(-1)!);
    const chains = copy
      .filter(({ kind }) => kind === 'full')
      .map((full) => [full, ...dependentsOf(set, full)])
      .reverse();
    chains.sort((a, b) => rankOf(b) - rankOf(a));
    const newer: Backup[] = [];
    for (const chain of chains) {
      const full = chain[0]!;
      const isOutranked = newer.filter((other) => covers(other, full)).length >= count;
      if (isOutranked && chain.every(({ createdMs }) => createdMs < oldestMs)) pruned.push(chain);
      else {
        kept.push(chain);
        if (await hasItsFiles(env, set.dir, chain)) newer.push(full);
      }
    }
  }
  // After an interrupted merge, two full backups share their incremental ones.
  const staying = new Set(kept.flat());
  const gone = new Set(pruned.flatMap((chain) => chain.toReversed()));
  return [...gone].filter((backup) => !staying.has(backup)).map(({ id }) => id);
}

/**
 * Returns the time from which ages count: the clock's, or the newest backup's if the clock has leapt
 * since. No store is open to tell a leap from a long pause, and a deletion cannot be taken back.
 */
function trustedNowMs({ clock }: Env, { backups }: BackupSet): number {
  const nowMs = clock.nowMs();
  const newestMs = backups.reduce((ms, { createdMs }) => Math.max(ms, createdMs), 0);
  const leapMs = TSO_KNOB_DEFAULTS.tso_clock_forward_threshold_second * 1000;
  return nowMs - newestMs > leapMs ? newestMs : nowMs;
}

const covers = (newer: Backup, older: Backup): boolean =>
  older.all ? newer.all : hasTables(newer, older.tables);

/** Compares lengths only. A chain that lacks a file cannot stand for an older one. */
async function hasItsFiles(env: Env, dest: string, chain: Chain): Promise<boolean> {
  for (const backup of chain) {
    for (const entry of entriesOf(backup)) {
      if ((await entryLengthFault(env, `${dest}/${backup.id}`, entry)) !== null) return false;
    }
  }
  return true;
}
