/**
 * A schedule's rules, as pure functions of the store's records of its backups: which form a chain,
 * which are merged, and when a new chain begins.
 */
import { backupDetail } from '../../../core/engine/index.ts';
import type { BackupRecord } from '../../../storage/manifest/index.ts';
import { closingId } from '../chain/chains.ts';

/** So many backups of one tier are merged into one of the next. */
const MERGE_WIDTH = 16;
/** Syncs do not wait for merges, so one merge must be able to take a backlog of small backups. */
const BACKLOG_MAX: number = 15 * MERGE_WIDTH;
const BACKLOG_BYTES_MAX: number = 4 << 20;
/** A larger backup is mostly whole WAL segments, so a merge would read much to save few files. */
const MERGED_BYTES_MAX: number = 64 << 20;
/** A shorter WAL replays in seconds, which is not worth a new chain however small the store. */
const REPLAY_BYTES_MIN: number = 64 << 20;
/** With more chains than this, that minimum grows in proportion, which bounds their number. */
const CHAINS_FEW = 16;
const LAG_GRACE_MS = 30_000;

/** A full backup of all tables, and the incremental ones that follow it without a gap. */
export type RecordedChain = readonly BackupRecord[];

/** An incremental backup. */
export interface Increment {
  readonly id: string;
  readonly bytes: number;
  /** The number of backups that were taken and are now this one. */
  readonly taken: number;
  /** It keeps its id, and outlasts the automatic ones after it. */
  readonly isByHand?: boolean;
}

/** Returns the chains among one folder's complete backups, in the order of their ends. */
export function linkChains(records: readonly BackupRecord[]): RecordedChain[] {
  const ordered = records.toSorted((a, b) => Number(a.toTso - b.toTso));
  // Not by TSO: a full backup may end at that of an incremental one which was taken meanwhile. Of
  // two followers, the later one replaced the earlier.
  const followers = new Map(ordered.map((record) => [closingId(record.parentId ?? ''), record]));
  const follow = (full: BackupRecord): RecordedChain => {
    const chain = [full];
    for (let next; (next = followers.get(closingId(chain.at(-1)!.id))) !== undefined;)
      chain.push(next);
    return chain;
  };
  return ordered
    .filter((record) => record.kind === 'full' && backupDetail(record).all)
    .map(follow)
    .sort((a, b) => Number(a.at(-1)!.toTso - b.at(-1)!.toTso));
}

/** Returns the ids of the chain's backups that one outside it follows, as 0.6.0 allowed. */
export function findForks(chain: RecordedChain, records: readonly BackupRecord[]): string[] {
  const ids = new Set(chain.map(({ id }) => id));
  const others = records.filter(({ id }) => !ids.has(id));
  const parents = new Set(others.map(({ parentId }) => closingId(parentId ?? '')));
  return [...ids].filter((id) => parents.has(closingId(id)));
}

/** Returns the newest backup that a restore reaches without a damaged one, or null. */
export function findRestorable(
  chains: readonly RecordedChain[],
  isDamaged: (id: string) => boolean,
): BackupRecord | null {
  let newest: BackupRecord | null = null;
  for (const chain of chains) {
    for (const record of chain) {
      if (isDamaged(record.id)) break;
      if (newest === null || record.toTso > newest.toTso) newest = record;
    }
  }
  return newest;
}

/**
 * Returns the ids of a chain's increments that are to be merged next, or none. While the chain
 * grows, only backups of like size are merged, so their number and the rewrites of a record grow
 * with the logarithm of its length. A merge ends at each of `forkIds`, whose second follower would
 * otherwise lose its parent.
 */
export function chooseMerged(
  increments: readonly Increment[],
  isGrowing: boolean,
  forkIds: readonly string[] = [],
): string[] {
  const stretches: Increment[][] = [[]];
  for (const increment of increments) {
    if (increment.bytes >= MERGED_BYTES_MAX || increment.isByHand === true) stretches.push([]);
    else stretches.at(-1)!.push(increment);
    if (forkIds.includes(increment.id)) stretches.push([]);
  }
  const growing = isGrowing ? stretches.pop()! : [];
  const chosen = stretches.find(({ length }) => length > 1)?.slice(-MERGE_WIDTH);
  return (findBacklog([...stretches, growing]) ?? chosen ?? findFullTier(growing)).map(
    ({ id }) => id,
  );
}

/** Returns the oldest consecutive small backups that were never merged, if they fill two merges. */
function findBacklog(stretches: readonly Increment[][]): Increment[] | null {
  for (const stretch of stretches) {
    const backlog: Increment[] = [];
    let bytes = 0;
    for (const one of stretch.slice(stretch.findIndex(({ taken }) => taken === 1))) {
      bytes += one.bytes;
      if (one.taken > 1 || bytes > BACKLOG_BYTES_MAX || backlog.length === BACKLOG_MAX) break;
      backlog.push(one);
    }
    if (backlog.length >= 2 * MERGE_WIDTH) return backlog;
  }
  return null;
}

/** Returns the oldest consecutive backups that fill a tier, the lowest tier first; or none. */
function findFullTier(increments: readonly Increment[]): readonly Increment[] {
  const most = increments.reduce((count, { taken }) => Math.max(count, taken), 0);
  for (let tier = 1; tier <= most; tier *= MERGE_WIDTH) {
    let from = 0;
    let count = 0;
    for (const [i, { taken }] of increments.entries()) {
      if (taken >= tier * MERGE_WIDTH) [from, count] = [i + 1, 0];
      else if (taken >= tier && ++count === MERGE_WIDTH) return increments.slice(from, i + 1);
    }
  }
  return [];
}

/**
 * Returns whether a new chain is to begin. Chains are deleted whole, so one that spans half of
 * `keepMs` ends too: otherwise its oldest data would never expire.
 */
export function needsNewChain(chain: {
  readonly incrementBytes: number;
  readonly storeBytes: number;
  readonly spanMs: number;
  readonly keepMs: number;
  readonly chainCount: number;
}): boolean {
  const { incrementBytes, storeBytes, spanMs, keepMs, chainCount } = chain;
  const bytesMin = REPLAY_BYTES_MIN * Math.max(1, chainCount / CHAINS_FEW);
  return incrementBytes > Math.max(storeBytes, bytesMin) || spanMs >= keepMs / 2;
}

/** Returns whether a lag deserves a warning. It allows for one missed interval and a slow backup. */
export const isBehind = (lagMs: number, everyMs: number): boolean =>
  lagMs > 2 * everyMs + LAG_GRACE_MS;
