/**
 * Tells apart the histories whose backups share a target. It does no I/O.
 *
 * A timeline is the backups of one running copy of a store. A store that was restored, copied or
 * set back begins a new one, whose full backups name its ancestors. A timeline continues an ancestor
 * for as long as that has no backup beyond the point where they parted, and has not been seen since
 * (marks.ts). Otherwise the two have diverged. A line is a timeline and all that it continues.
 */
import type { Ancestor, Backup } from './format.ts';

/** The current mark of each timeline that has one. */
export type Marks = ReadonlyMap<string, string>;

/** The backups of a line, the oldest first. */
export type Line = readonly Backup[];

/** Returns the id of the backup's timeline. A store's first timeline has the store's id. */
export const timelineOf = ({ storeId, branch }: Pick<Backup, 'storeId' | 'branch'>): string =>
  branch === undefined ? storeId : `${storeId}.${branch.id}`;

/** Returns whether a schedule, which leaves marks, has taken any of these backups. */
export const isMarked = (backups: readonly Backup[]): boolean =>
  backups.some(({ takenBy }) => takenBy === 'schedule');

export class Timelines {
  readonly #backups: ReadonlyMap<string, Backup[]>;
  readonly #marks: Marks;

  /** `backups` are in the order of their TSOs. */
  constructor(backups: readonly Backup[], marks: Marks) {
    this.#marks = marks;
    this.#backups = Map.groupBy(backups, timelineOf);
  }

  backupsOf(timeline: string): readonly Backup[] {
    return this.#backups.get(timeline) ?? [];
  }

  ancestorsOf(timeline: string): readonly Ancestor[] {
    return this.backupsOf(timeline).findLast(({ ancestors }) => ancestors)?.ancestors ?? [];
  }

  /** Returns the line of each timeline that no other continues. */
  lines(): Line[] {
    return this.#ends().map((end) => this.lineTo(end));
  }

  /** Returns the line that ends with this timeline. Its order does not depend on any clock. */
  lineTo(timeline: string): Line {
    const found = new Set([timeline]);
    for (const one of found) for (const earlier of this.#continuedBy(one)) found.add(earlier);
    return [...found].reverse().flatMap((one) => this.backupsOf(one));
  }

  /** Returns whether another timeline passes for the successor of this one. */
  isContinued(timeline: string): boolean {
    return !this.#ends().includes(timeline);
  }

  /** Returns the other lines that descend from the same store as this timeline. */
  divergedFrom(timeline: string): Line[] {
    return this.linesFrom(timeline).filter((line) => timelineOf(line.at(-1)!) !== timeline);
  }

  /** Returns all lines that descend from the same store as this timeline. */
  linesFrom(timeline: string): Line[] {
    const rootOf = (one: string): string | undefined =>
      (this.ancestorsOf(one)[0]?.timeline ?? one).split('.')[0];
    return this.#ends()
      .filter((end) => rootOf(end) === rootOf(timeline))
      .map((end) => this.lineTo(end));
  }

  #ends(): string[] {
    const all = [...this.#backups.keys()];
    const continued = new Set(all.flatMap((one) => this.#continuedBy(one)));
    return all.filter((one) => !continued.has(one));
  }

  /** Returns the timelines with backups that this one continues, the latest first. */
  #continuedBy(timeline: string): string[] {
    const ancestors = this.ancestorsOf(timeline);
    const ended = ancestors.filter((one) => this.#hasEnded(one)).map((one) => one.timeline);
    const [first] = this.backupsOf(timeline);
    if (first?.branch === undefined) return ended.reverse();
    const named = new Set(ancestors.map((one) => one.timeline));
    const unnamed = [...this.#backups.keys()].filter(
      (other) => !named.has(other) && replacesUnmarked(first, this.backupsOf(other)),
    );
    return [...ended, ...unnamed]
      .map((one) => this.backupsOf(one)[0]!)
      .sort((a, b) => Number(sinceIn(first, a) - sinceIn(first, b)))
      .map(timelineOf)
      .reverse();
  }

  #hasEnded({ timeline, tso, mark }: Ancestor): boolean {
    const last = this.backupsOf(timeline).at(-1);
    const isUnseen = (this.#marks.get(timeline) ?? mark) === mark;
    return last !== undefined && last.toTso <= tso && isUnseen;
  }
}

const sinceOf = ({ branch }: Backup): bigint => branch?.sinceTso ?? 0n;

/** Ranks the branches of one store after the stores from which it was restored. */
const sinceIn = ({ storeId }: Backup, other: Backup): bigint =>
  other.storeId === storeId ? sinceOf(other) : -1n;

/**
 * Backups by hand and those of earlier releases leave no marks. Such a timeline counts as replaced
 * by a branch that began later at the same path, as after a repair.
 */
function replacesUnmarked(first: Backup, earlier: readonly Backup[]): boolean {
  const last = earlier.at(-1)!;
  return (
    first.storeId === last.storeId &&
    (last.branch?.id ?? '') < first.branch!.id &&
    last.toTso <= sinceOf(first) &&
    (last.storeDir ?? first.storeDir) === first.storeDir &&
    !isMarked(earlier)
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

/** Names each line with its newest backup. */
export const linesText = (lines: readonly Line[]): string =>
  lines.map((line) => `${storeText(line.at(-1)!)} up to ${line.at(-1)!.id}`).join(', ');

/** Follows `storeText` where the timelines of one store must be told apart. */
export const branchText = (id: string | null = null): string =>
  id === null ? '' : ` on branch ${id}`;
