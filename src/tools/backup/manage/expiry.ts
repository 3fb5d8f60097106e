/**
 * Decides which chains a schedule prunes. The store must stay restorable as far back as `keep`, and
 * older chains must go, because they hold deleted data. It does no I/O.
 */
import { shellWord } from '../../../io/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';
import { firstTso } from '../chain/chains.ts';
import type { Backup } from '../chain/format.ts';
import { Timelines, isMarked, timelineOf } from '../chain/timelines.ts';
import type { Marks } from '../chain/timelines.ts';
import type { Chain, PruneFacts, Retention, SparedChain } from './prune_plan.ts';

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

type Facts = Pick<PruneFacts, 'set' | 'damage'> & { readonly marks: Marks };

/** Returns the retention of the store's line. It keeps every backup that was taken by hand. */
export function retainByExpiry({ set, damage, marks }: Facts, rule: Expiry): Retention {
  const line = new Timelines(set.backups, marks).lineTo(rule.timeline);
  const isOwn = ownership(line, rule);
  const isSound = (chain: Chain): boolean =>
    chain[0]!.kind === 'full' && !chain[0]!.linked && !chain.some(({ id }) => damage.has(id));
  const judge: Retention['judge'] = (chain, newer, spare) => {
    // A staging copy looks like a successor at first. Its shorter `keep` must not prune the
    // original's chains.
    const isInherited = timelineOf(chain[0]!) !== rule.timeline;
    const keepMs = Math.max(rule.keepMs, isInherited ? (chain.at(-1)!.keepMs ?? 0) : 0);
    const isOld = (tso: bigint): boolean => physicalMsOf(tso) < rule.nowMs - keepMs;
    const holders = newer.filter(isSound);
    // A new chain ends before the one that it replaces until it has caught up, and in a quiet store
    // its TSO is old from the start. So a chain that began earlier covers nothing.
    const startTso = isInherited ? 0n : firstTso(chain[0]!);
    const covering = holders.find(
      ([full]) => full!.all && isOld(firstTso(full!)) && firstTso(full!) >= startTso,
    );
    if (covering === undefined || !isOld(chain.at(-1)!.toTso)) return null;
    if (!chain.every(isOwn)) {
      if (isInherited && isMarked(chain)) spare({ reason: 'other-copy', chain });
      return null;
    }
    const staying = chain.slice(0, chain.findLastIndex(({ takenBy }) => takenBy === 'hand') + 1);
    if (staying.some(({ takenBy }) => takenBy !== 'hand')) {
      spare({ reason: 'by-hand', chain: staying });
    }
    const successors = [holders[0]!, covering];
    return staying.length < chain.length ? { successors, holders, staying } : null;
  };
  return {
    backups: line,
    unreadable: set.broken.filter(({ id }) => rule.isRecorded(id)),
    judge,
    split: (own) => [{ own, counts: () => true }],
    listDamage: () => [...damage].map(([id, what]) => ({ id, what })),
  };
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
    `the schedule spares chains in ${dest} that are older than keep: ${named.join(', ')}${more}; to delete one, run 'cellar backup delete ${shellWord(dest)} ID --cascade'`,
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
