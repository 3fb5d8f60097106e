/**
 * Decides which chains a prune deletes and what replaces each. It does no I/O. A `Retention` says
 * which chains are due: an operator's rule, or a schedule's (expiry.ts). The safeguards are shared.
 */
import { invariant } from '../../../io/index.ts';
import { withoutLeap } from '../../../storage/tso/index.ts';
import { dependentsOf, hasTables, isBackupOf } from '../chain/chains.ts';
import type { BackupSet, BrokenBackup } from '../chain/chains.ts';
import type { Backup } from '../chain/format.ts';
import type { BackupOwner } from '../create/own_backups.ts';
import { isOfOwner, isOfSameCopy, splitByPlace } from './places.ts';
import type { Readers } from './readers.ts';

/** What `prune` keeps: so many of the newest chains, or those that reach into the last `ageMs`. */
export type PruneRule = { readonly chains: number } | { readonly ageMs: number };

/** A full backup, or one that has lost its parent, and those that depend on it, in order. */
export type Chain = readonly Backup[];

/** Everything that a prune has read. */
export interface PruneFacts {
  readonly set: BackupSet;
  readonly nowMs: number;
  /** The store whose chains may go; null for every store. */
  readonly owner: BackupOwner | null;
  /** The damage that has been found, by id. The plan takes all other backups to be intact. */
  readonly damage: ReadonlyMap<string, string>;
  /** The paths of data folders, named in backups, at which nothing is found now. */
  readonly vacated: ReadonlySet<string>;
}

interface PrunedChain {
  /** In the order of their deletion, the newest first. */
  readonly backups: readonly Backup[];
  /** Chains that stay, and must be verified first. They hold as new a state of all its tables. */
  readonly replacedBy: readonly Chain[];
}

/** Why a chain stays although the rule has no place for it. */
type SpareReason =
  /** It has the last state of tables that newer chains lack. */
  | { readonly reason: 'last-backup'; readonly tables: readonly string[] }
  /** The intact chains that could replace it share their files with the store, and it does not. */
  | { readonly reason: 'last-independent' }
  | { readonly reason: 'being-read'; readonly reader: string }
  /** A schedule keeps it because a backup that was taken by hand depends on it. */
  | { readonly reason: 'by-hand' }
  /** A newer backup is damaged. */
  | { readonly reason: 'damage' }
  /** Another copy of the data folder took it, and that copy may still be in use. */
  | { readonly reason: 'other-copy' };

export type SparedChain = SpareReason & { readonly chain: Chain };

export interface PrunePlan {
  readonly pruned: readonly PrunedChain[];
  readonly spared: readonly SparedChain[];
  /** The damaged backups that stay. */
  readonly damaged: readonly BrokenBackup[];
  /** For a rule with an age: a chain with a backup since this time stays. */
  readonly cutOffMs?: number | undefined;
}

/** A chain that the rule has no place for. */
interface Due {
  /** The chains that take its place in the rule. */
  readonly successors: readonly Chain[];
  /** The intact, newer chains that may hold the state of its tables. */
  readonly holders: readonly Chain[];
  /** Its first backups, if they stay in any case. */
  readonly staying?: Chain;
}

/** What one kind of prune keeps. */
export interface Retention {
  readonly cutOffMs?: number | undefined;
  /** The backups that it judges. */
  readonly backups: readonly Backup[];
  /** The store's backups whose manifests cannot be read. */
  readonly unreadable: readonly BrokenBackup[];
  /** Returns null for a chain that stays, and may give `spare` a reason. `newer` stay too. */
  judge(chain: Chain, newer: readonly Chain[], spare: (one: SparedChain) => void): Due | null;
  /** Splits a chain's backups by their writers, and says which others each may rely on. */
  split(chain: Chain): { readonly own: Chain; readonly counts: (other: Backup) => boolean }[];
  listDamage(kept: readonly Chain[]): BrokenBackup[];
}

/** Returns the plan. It may be carried out once every chain in `replacedBy` has been verified. */
export function planPrune(retention: Retention, readers: Readers): PrunePlan {
  const kept: Chain[] = [];
  /** As `kept`, without the remains of pruned chains. */
  const whole: Chain[] = [];
  const spared: SparedChain[] = [];
  const replaced = new Map<Chain, readonly Chain[]>();
  for (const chain of chainsNewestFirst(retention.backups)) {
    const due = retention.judge(chain, whole, (one) => spared.push(one));
    const verdict = due === null ? null : findReplacement(retention, readers, chain, due);
    if (Array.isArray(verdict)) replaced.set(chain, verdict);
    else whole.push(chain);
    if (verdict !== null && !Array.isArray(verdict)) spared.push({ ...verdict, chain });
    kept.push(Array.isArray(verdict) ? (due!.staying ?? []) : chain);
  }
  // After an interrupted merge, two full backups share their incremental ones.
  const settled = new Set(kept.flat());
  const pruned = [...replaced].map(([chain, replacedBy]) => {
    const isReplaced = replacedBy.length > 0 && replacedBy.every((one) => whole.includes(one));
    invariant(isReplaced, 'a pruned chain is replaced by chains that stay', chain[0]!.id);
    const backups = chain.filter((backup) => !settled.has(backup)).reverse();
    for (const backup of backups) settled.add(backup);
    return { backups, replacedBy };
  });
  return { pruned, spared, damaged: retention.listDamage(whole), cutOffMs: retention.cutOffMs };
}

/** Returns the ids of the backups that a plan deletes, in the order of their deletion. */
export const prunedIds = ({ pruned }: PrunePlan): string[] =>
  pruned.flatMap(({ backups }) => backups.map(({ id }) => id));

/** Returns the chains in the reverse order of their last backups. */
function chainsNewestFirst(backups: readonly Backup[]): Chain[] {
  const known = new Set(backups.flatMap(({ id, replaces }) => [id, ...replaces]));
  const rankOf = (chain: Chain): number => backups.indexOf(chain.at(-1)!);
  const chains = backups
    .filter(({ parentId }) => parentId === null || !known.has(parentId))
    .map((first) => [first, ...dependentsOf({ backups }, first)])
    .reverse();
  chains.sort((a, b) => rankOf(b) - rankOf(a));
  return chains;
}

/** Returns the chains that replace a due one, or why it stays. */
function findReplacement(
  retention: Retention,
  readers: Readers,
  chain: Chain,
  { successors, holders: candidates }: Due,
): SpareReason | Chain[] {
  // A later backup whose manifest cannot be read just now may continue this very chain, and have
  // the last state of a table.
  if (retention.unreadable.some(({ id }) => id > chain.at(-1)!.id)) return { reason: 'damage' };
  const { tables } = findNewerStates(retention, chain, candidates);
  if (tables.length > 0) return { reason: 'last-backup', tables };
  const asSafe = candidates.filter(([first]) => chain[0]!.linked || !first!.linked);
  const { holders, tables: onlyLinked } = findNewerStates(retention, chain, asSafe);
  if (onlyLinked.length > 0) return { reason: 'last-independent' };
  const read = chain.find(({ id }) => readers.has(id));
  if (read !== undefined) return { reason: 'being-read', reader: readers.get(read.id)! };
  return [...new Set([...successors, ...holders])];
}

/** Returns the retention of `backup prune`. */
export function retainByRule(facts: PruneFacts, rule: PruneRule): Retention {
  const { set, owner, vacated } = facts;
  // No store is open, so the newest backup has the last known time.
  const knownMs = set.backups.reduce((ms, { createdMs }) => Math.max(ms, createdMs), 0);
  const oldestMs = 'ageMs' in rule ? withoutLeap(facts.nowMs, knownMs) - rule.ageMs : Infinity;
  const count = 'chains' in rule ? Math.max(1, rule.chains) : 1;
  const surveyed = owner === null ? null : new Set([...owner.ids, ...owner.otherIds]);
  const unreadable = set.broken.filter(({ id }) => owner?.ids.includes(id) ?? true);
  const isInScope = (chain: Chain): boolean =>
    owner === null || isOfOwner(vacated, set.backups, owner, chain);
  const judge: Retention['judge'] = (chain, newer, spare) => {
    const isOutranked = (by: readonly Chain[]): boolean => outranking(by, chain).length >= count;
    // A start restores the lease's head, however new the backups of other copies are.
    const ofStore = newer.filter(
      (other) => other[0]!.storeId === chain[0]!.storeId && (isLeased(other) || !isLeased(chain)),
    );
    const isOld = chain.every(({ createdMs }) => createdMs < oldestMs);
    // A running store may have extended or merged the chain since it named its backups.
    const isSurveyed = chain.every(({ id }) => surveyed?.has(id) ?? true);
    if (!isOld || !isSurveyed || !isOutranked(ofStore)) return null;
    const ofCopy = ofStore.filter((other) => isOfSameCopy(vacated, chain, other));
    const intact = ofCopy.filter((other) => damageIn(facts, other).length === 0);
    const successors = outranking(intact, chain).slice(0, count);
    if (!isInScope(chain) || (!isOutranked(ofCopy) && isOutranked(ofStore.filter(isInScope)))) {
      spare({ reason: 'other-copy', chain });
    } else if (isOutranked(intact)) return { successors, holders: [...successors, ...intact] };
    else if (isOutranked(ofCopy)) spare({ reason: 'damage', chain });
    return null;
  };
  return {
    backups: set.backups.filter(({ storeId }) => storeId === (owner?.storeId ?? storeId)),
    cutOffMs: 'ageMs' in rule ? Math.max(0, oldestMs) : undefined,
    unreadable,
    judge,
    split: (chain) => splitByPlace(vacated, chain),
    listDamage: (kept) => [
      ...unreadable,
      ...kept.filter(isInScope).flatMap((chain) => damageIn(facts, chain)),
    ],
  };
}

const isLeased = (chain: Chain): boolean => chain.some(({ leased }) => leased);

/** Returns the chains that were asked for all tables of `chain`. A merge's sources do not count. */
function outranking(newer: readonly Chain[], chain: Chain): Chain[] {
  const { all, tables } = chain[0]!;
  const isMerged = (first: Backup): boolean =>
    newer.some(([other]) => other !== first && isBackupOf(other!, first.id));
  return newer.filter(
    ([first]) => (all ? first!.all : hasTables(first!, tables)) && !isMerged(first!),
  );
}

/** Returns the candidates that hold as new a state of the chain's tables, and the tables left over. */
function findNewerStates(
  retention: Retention,
  chain: Chain,
  candidates: readonly Chain[],
): { readonly holders: Chain[]; readonly tables: string[] } {
  const holders: Chain[] = [];
  const tables: string[] = [];
  for (const { own, counts } of retention.split(chain)) {
    const wanted = newestStates(own);
    for (const candidate of candidates) {
      if (wanted.size === 0) break;
      const states = newestStates(candidate.filter(counts));
      const held = [...wanted].filter(([table, tso]) => (states.get(table) ?? 0n) >= tso);
      for (const [table] of held) wanted.delete(table);
      if (held.length > 0) holders.push(candidate);
    }
    tables.push(...wanted.keys());
  }
  return { holders, tables: [...new Set(tables)].sort() };
}

/** Returns, by name, the last TSO as of which the chain has each table. */
function newestStates(chain: Chain): Map<string, bigint> {
  const states = new Map<string, bigint>();
  for (const { catalog, toTso } of chain.flatMap(({ parts }) => parts)) {
    for (const { record } of catalog.tables) {
      const { name, createdTso, droppedTso } = record;
      const tso = droppedTso === null || droppedTso > toTso ? toTso : droppedTso - 1n;
      if (createdTso <= tso && tso > (states.get(name) ?? 0n)) states.set(name, tso);
    }
  }
  return states;
}

function damageIn({ damage }: PruneFacts, chain: Chain): BrokenBackup[] {
  const { id, parentId } = chain[0]!;
  if (parentId !== null)
    return [{ id, what: `it depends on ${parentId}, which is missing or damaged` }];
  return chain.filter(({ id }) => damage.has(id)).map(({ id }) => ({ id, what: damage.get(id)! }));
}
