/** Decides which chains a prune deletes and what replaces each. It does no I/O. */
import { invariant } from '../../io/index.ts';
import { withoutLeap } from '../../tso/index.ts';
import { dependentsOf, hasTables, isBackupOf } from '../chain/chains.ts';
import type { BackupSet, BrokenBackup } from '../chain/chains.ts';
import { timelineOf } from '../chain/timelines.ts';
import type { Backup } from '../chain/format.ts';
import type { BackupOwner, StorePlace } from '../create/own_backups.ts';
import { placesOf } from './places.ts';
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
  readonly readers: Readers;
  /** The damage that has been found, by id. The plan takes all other backups to be intact. */
  readonly damage: ReadonlyMap<string, string>;
  /** The paths of data folders, named in backups, at which nothing is found now. */
  readonly vacated: ReadonlySet<string>;
}

export interface PrunedChain {
  /** In the order of their deletion, the newest first. */
  readonly backups: readonly Backup[];
  /** Chains that stay, and must be verified first. They hold as new a state of all its tables. */
  readonly replacedBy: readonly Chain[];
}

/** Why a chain stays although the rule has no place for it. */
export type SpareReason =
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
}

type Verdict = 'kept' | SpareReason | Pick<PrunedChain, 'replacedBy'>;

/** Returns the plan. It may be carried out once every chain in `replacedBy` has been verified. */
export function planPrune(facts: PruneFacts, rule: PruneRule): PrunePlan {
  const { set, owner } = facts;
  // No store is open, so the newest backup has the last known time.
  const knownMs = set.backups.reduce((ms, { createdMs }) => Math.max(ms, createdMs), 0);
  const oldestMs = 'ageMs' in rule ? withoutLeap(facts.nowMs, knownMs) - rule.ageMs : Infinity;
  const count = 'chains' in rule ? Math.max(1, rule.chains) : 1;
  const kept: Chain[] = [];
  const spared: SparedChain[] = [];
  const replaced = new Map<Chain, readonly Chain[]>();
  const surveyed = owner === null ? null : new Set([...owner.ids, ...owner.otherIds]);
  for (const chain of chainsNewestFirst(set)) {
    if (owner !== null && chain[0]!.storeId !== owner.storeId) continue;
    const isOld = chain.every(({ createdMs }) => createdMs < oldestMs);
    // A running store may have extended or merged the chain since it named its backups.
    const isSurveyed = chain.every(({ id }) => surveyed?.has(id) ?? true);
    const verdict = isOld && isSurveyed ? judge(facts, chain, kept, count) : 'kept';
    if (verdict !== 'kept' && 'replacedBy' in verdict) replaced.set(chain, verdict.replacedBy);
    else kept.push(chain);
    if (verdict !== 'kept' && 'reason' in verdict) spared.push({ ...verdict, chain });
  }
  const damaged = kept
    .filter((chain) => isInScope(facts, chain))
    .flatMap((chain) => damageIn(facts, chain));
  return {
    pruned: listPruned(replaced, kept),
    spared,
    damaged: [...unreadable(facts), ...damaged],
  };
}

/** Returns the backups of the replaced chains, without those that a kept chain has too. */
export function listPruned(
  replaced: ReadonlyMap<Chain, readonly Chain[]>,
  kept: readonly Chain[],
): PrunedChain[] {
  // After an interrupted merge, two full backups share their incremental ones.
  const settled = new Set(kept.flat());
  return [...replaced].map(([chain, replacedBy]) => {
    const isReplaced = replacedBy.length > 0 && replacedBy.every((one) => kept.includes(one));
    invariant(isReplaced, 'a pruned chain is replaced by chains that stay', chain[0]!.id);
    const backups = chain.filter((backup) => !settled.has(backup)).reverse();
    for (const backup of backups) settled.add(backup);
    return { backups, replacedBy };
  });
}

/** Returns the ids of the backups that a plan deletes, in the order of their deletion. */
export const prunedIds = ({ pruned }: PrunePlan): string[] =>
  pruned.flatMap(({ backups }) => backups.map(({ id }) => id));

/** Returns the chains in the reverse order of their last backups in the set. */
export function chainsNewestFirst(set: BackupSet): Chain[] {
  const known = new Set(set.backups.flatMap(({ id, replaces }) => [id, ...replaces]));
  const rankOf = (chain: Chain): number => set.backups.indexOf(chain.at(-1)!);
  const chains = set.backups
    .filter(({ parentId }) => parentId === null || !known.has(parentId))
    .map((first) => [first, ...dependentsOf(set, first)])
    .reverse();
  chains.sort((a, b) => rankOf(b) - rankOf(a));
  return chains;
}

/** Decides on a chain, given the newer ones that stay, of which `count` must outrank it. */
function judge(facts: PruneFacts, chain: Chain, newer: readonly Chain[], count: number): Verdict {
  const ofStore = newer.filter(([first]) => first!.storeId === chain[0]!.storeId);
  if (outranking(ofStore, chain).length < count) return 'kept';
  const ofCopy = ofStore.filter((other) => isOfSameCopy(facts, chain, other));
  if (!isInScope(facts, chain)) return { reason: 'other-copy' };
  if (outranking(ofCopy, chain).length < count) {
    const inScope = ofStore.filter((other) => isInScope(facts, other));
    return outranking(inScope, chain).length < count ? 'kept' : { reason: 'other-copy' };
  }
  const intact = ofCopy.filter((other) => damageIn(facts, other).length === 0);
  const successors = outranking(intact, chain).slice(0, count);
  if (successors.length < count) return { reason: 'damage' };
  // A later backup whose manifest cannot be read just now may continue this very chain, and have
  // the last state of a table.
  if (unreadable(facts).some(({ id }) => id > chain.at(-1)!.id)) return { reason: 'damage' };

  const candidates = [...successors, ...intact];
  const { tables } = findNewerStates(facts, chain, candidates);
  if (tables.length > 0) return { reason: 'last-backup', tables };
  const asSafe = candidates.filter(([first]) => chain[0]!.linked || !first!.linked);
  const { holders, tables: onlyLinked } = findNewerStates(facts, chain, asSafe);
  if (onlyLinked.length > 0) return { reason: 'last-independent' };
  const read = chain.find(({ id }) => facts.readers.has(id));
  if (read !== undefined) return { reason: 'being-read', reader: facts.readers.get(read.id)! };
  return { replacedBy: [...new Set([...successors, ...holders])] };
}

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
  facts: PruneFacts,
  chain: Chain,
  candidates: readonly Chain[],
): { readonly holders: Chain[]; readonly tables: string[] } {
  const holders: Chain[] = [];
  const tables: string[] = [];
  // A copy of the data folder may have continued a chain. Its tables are not the original's.
  for (const place of placesOf(chain)) {
    const isHere = (other: StorePlace): boolean => isSameFolder(facts, place, other);
    const counts = (backup: Backup): boolean =>
      placesOf([backup]).every(isHere) || chain.some(({ id }) => isBackupOf(backup, id));
    const wanted = newestStates(chain.filter((backup) => placesOf([backup]).some(isHere)));
    for (const candidate of candidates) {
      if (takeHeld(wanted, candidate.filter(counts))) holders.push(candidate);
    }
    tables.push(...wanted.keys());
  }
  return { holders, tables: [...new Set(tables)].sort() };
}

/** Removes the states that the chain holds, or has newer, from `wanted`. Returns whether any. */
export function takeHeld(wanted: Map<string, bigint>, chain: Chain): boolean {
  if (wanted.size === 0) return false;
  const states = newestStates(chain);
  const held = [...wanted].filter(([table, tso]) => (states.get(table) ?? 0n) >= tso);
  for (const [table] of held) wanted.delete(table);
  return held.length > 0;
}

/** Returns, by name, the last TSO as of which the chain has each table. */
export function newestStates(chain: Chain): Map<string, bigint> {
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

/** Returns whether every data folder that wrote into `chain` also wrote into `newer`. */
function isOfSameCopy(facts: PruneFacts, chain: Chain, newer: Chain): boolean {
  if (timelineOf(chain[0]!) !== timelineOf(newer[0]!)) return false;
  const later = placesOf(newer);
  return placesOf(chain).every((place) => later.some((other) => isSameFolder(facts, place, other)));
}

function isInScope(facts: PruneFacts, chain: Chain): boolean {
  const { owner } = facts;
  if (owner === null) return true;
  const ids = new Set(owner.ids);
  // The sources that an interrupted merge has left have no records of their own.
  const recorded = facts.set.backups.filter(({ id }) => ids.has(id));
  for (const id of recorded.flatMap(({ replaces }) => replaces)) ids.add(id);
  // Earlier releases, which wrote no path, kept no record of a standalone backup either.
  const isRecorded = ({ id, storeDir }: Backup): boolean => storeDir === undefined || ids.has(id);
  return (
    chain.every(isRecorded) && placesOf(chain).every((place) => isSameFolder(facts, place, owner))
  );
}

/** A copy has another inode or another path. A folder that was renamed has left its old path. */
function isSameFolder({ vacated }: PruneFacts, earlier: StorePlace, later: StorePlace): boolean {
  if (earlier.storeInode === undefined) return earlier.storeDir === later.storeDir;
  if (earlier.storeInode !== later.storeInode) return false;
  return earlier.storeDir === later.storeDir || vacated.has(earlier.storeDir ?? '');
}

function damageIn({ damage }: PruneFacts, chain: Chain): BrokenBackup[] {
  const { id, parentId } = chain[0]!;
  if (parentId !== null)
    return [{ id, what: `it depends on ${parentId}, which is missing or damaged` }];
  return chain.filter(({ id }) => damage.has(id)).map(({ id }) => ({ id, what: damage.get(id)! }));
}

const unreadable = ({ set, owner }: PruneFacts): BrokenBackup[] =>
  set.broken.filter(({ id }) => owner?.ids.includes(id) ?? true);
