/** Decides which chains a schedule deletes, so that `keep` holds both ways. It does no I/O. */
import { invariant } from '../../io/index.ts';
import { physicalMsOf } from '../../tso/index.ts';
import { firstTso } from '../chain/chains.ts';
import type { Backup } from '../chain/format.ts';
import { Timelines, isMarked, timelineOf } from '../chain/timelines.ts';
import type { Marks } from '../chain/timelines.ts';
import { chainsNewestFirst, listPruned, newestStates, takeHeld } from './prune_plan.ts';
import type { Chain, PruneFacts, PrunePlan, SpareReason, SparedChain } from './prune_plan.ts';

const NAMED_MAX = 10;

/** The rule of a schedule. */
export interface Expiry {
  readonly nowMs: number;
  readonly keepMs: number;
  readonly timeline: string;
  readonly storeDir: string;
  /** Returns whether the store has a record of the backup with this id. */
  readonly isRecorded: (id: string) => boolean;
}

type Facts = Pick<PruneFacts, 'set' | 'readers' | 'damage'> & { readonly marks: Marks };

/** Returns the plan. It may be carried out once every chain in `replacedBy` has been verified. */
export function planExpiry({ set, readers, damage, marks }: Facts, rule: Expiry): PrunePlan {
  const line = new Timelines(set.backups, marks).lineTo(rule.timeline);
  const isOwn = ownership(line, rule);
  const unreadable = set.broken.filter(({ id }) => rule.isRecorded(id));
  const kept: Chain[] = [];
  /** The chains that stay and can replace others, the newest first. */
  const sound: Chain[] = [];
  const spared: SparedChain[] = [];
  const replaced = new Map<Chain, readonly Chain[]>();
  const judge = (chain: Chain, covering: Chain): SpareReason | Chain[] => {
    // A backup that cannot be read just now may continue this very chain.
    if (unreadable.some(({ id }) => id > chain.at(-1)!.id)) return { reason: 'damage' };
    const { holders, tables } = findHolders(chain, sound);
    if (tables.length > 0) return { reason: 'last-backup', tables };
    const read = chain.find(({ id }) => readers.has(id));
    if (read !== undefined) return { reason: 'being-read', reader: readers.get(read.id)! };
    return [...new Set([sound[0]!, covering, ...holders])];
  };
  for (const chain of chainsNewestFirst({ ...set, backups: line })) {
    // A staging copy passes for a successor at first, and must not impose its shorter `keep`.
    const isInherited = timelineOf(chain[0]!) !== rule.timeline;
    const keepMs = Math.max(rule.keepMs, isInherited ? (chain.at(-1)!.keepMs ?? 0) : 0);
    const isOld = (tso: bigint): boolean => physicalMsOf(tso) < rule.nowMs - keepMs;
    const covering = sound.find(([full]) => isOld(firstTso(full!)) && full!.all);
    const byHand = chain.slice(0, chain.findLastIndex(({ takenBy }) => takenBy === 'hand') + 1);
    const isExpired = covering !== undefined && isOld(chain.at(-1)!.toTso);
    const isDue = isExpired && chain.every(isOwn);
    if (isExpired && !isDue && isInherited && isMarked(chain)) {
      spared.push({ reason: 'other-copy', chain });
    }
    if (isDue && byHand.some(({ takenBy }) => takenBy !== 'hand')) {
      spared.push({ reason: 'by-hand', chain: byHand });
    }
    const verdict = isDue && byHand.length < chain.length ? judge(chain, covering) : null;
    if (Array.isArray(verdict)) replaced.set(chain, verdict);
    else if (verdict !== null) spared.push({ ...verdict, chain });
    kept.push(Array.isArray(verdict) ? byHand : chain);
    const isIntact = chain[0]!.kind === 'full' && !chain.some(({ id }) => damage.has(id));
    if (!Array.isArray(verdict) && isIntact && !chain[0]!.linked) sound.push(chain);
  }
  const damaged = [...damage].map(([id, what]) => ({ id, what }));
  const pruned = listPruned(replaced, kept);
  for (const { id, takenBy } of pruned.flatMap(({ backups }) => backups)) {
    invariant(takenBy !== 'hand', 'a schedule deletes no backup that was taken by hand', id);
  }
  return { pruned, spared, damaged };
}

/** Returns a warning that names the chains which stay beyond `keep` until an operator acts. */
export function describeSpared(dest: string, spared: readonly SparedChain[]): string[] {
  if (spared.length === 0) return [];
  const why = (one: SparedChain): string => {
    if (one.reason === 'last-backup') return `the last backup of table ${one.tables.join(', ')}`;
    if (one.reason === 'other-copy') return 'an earlier release began it, perhaps by hand';
    return one.reason === 'by-hand' ? 'a backup by hand depends on it' : 'a newer one is damaged';
  };
  const named = spared
    .slice(-NAMED_MAX)
    .reverse()
    .map((one) => `${one.chain[0]!.id} (${why(one)})`);
  const more = spared.length > NAMED_MAX ? ` and ${spared.length - NAMED_MAX} more` : '';
  return [
    `the schedule spares chains in ${dest} that are older than keep: ${named.join(', ')}${more}; to delete one, run 'cellar backup delete ${dest} ID --cascade'`,
  ];
}

/** Earlier releases left no marks, so only a record and the path make a backup of theirs its own. */
function ownership(
  line: readonly Backup[],
  { timeline, storeDir, isRecorded }: Expiry,
): (backup: Backup) => boolean {
  // The sources that an interrupted merge has left have no records of their own.
  const merged = new Set(line.filter(({ id }) => isRecorded(id)).flatMap((one) => one.replaces));
  return (backup) => {
    const hasRecord = isRecorded(backup.id) || merged.has(backup.id);
    if (backup.takenBy !== undefined) return hasRecord || timelineOf(backup) !== timeline;
    return hasRecord && (backup.storeDir ?? storeDir) === storeDir;
  };
}

/** Returns the newer chains that have the chain's tables, and the tables that none has. */
function findHolders(
  chain: Chain,
  newer: readonly Chain[],
): { readonly holders: Chain[]; readonly tables: string[] } {
  const wanted = newestStates(chain);
  const holders = newer.filter((other) => takeHeld(wanted, other));
  return { holders, tables: [...wanted.keys()].sort() };
}
