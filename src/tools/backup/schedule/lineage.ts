/** A schedule's view of all backups in its target, and of the store's timeline among them. */
import { isDeepStrictEqual } from 'node:util';
import type { StoreParts } from '../../../core/engine/index.ts';
import { byEnd, readBackups } from '../chain/chains.ts';
import type { BackupSet } from '../chain/chains.ts';
import type { Backup } from '../chain/format.ts';
import type { LeaseNote } from '../chain/lease_note.ts';
import { readMark, readMarks, removeMark, writeMark } from '../chain/marks.ts';
import { describeLostStore } from '../chain/origin.ts';
import { describeStore } from '../chain/store_wide.ts';
import { Timelines, branchText, storeText, timelineOf } from '../chain/timelines.ts';
import type { Line } from '../chain/timelines.ts';
import { mustBranch } from '../create/branching.ts';
import type { Survey } from '../create/own_backups.ts';
import type { ScheduleSettings } from './settings.ts';
import { adviseToPromote, confirm } from '../create/claim.ts';

export const MARK_EVERY_MS = 600_000;

export class Lineage {
  /** The members are as of the last `look`. */
  set: BackupSet;
  marks: Map<string, string> = new Map();
  /** Null while the store needs a full backup to begin one. */
  timeline: string | null = null;
  storeDir = '';
  line: Line = [];
  warnings: readonly string[] = [];
  /** See `Survey`. */
  isBehind = false;
  /** The target has no backups but those of this store's line. */
  isAlone = false;
  lookCount = 0;
  readonly #restoresAtOpen: boolean;
  #markedAtMs = -Infinity;

  constructor({ to, restoreIfMissing = false }: ScheduleSettings) {
    this.set = { dir: to, backups: [], broken: [] };
    this.#restoresAtOpen = restoreIfMissing;
  }

  /** Makes the next `look` leave a mark. */
  markSoon(): void {
    this.#markedAtMs = -Infinity;
  }

  find(id: string): Backup | undefined {
    return this.set.backups.find((backup) => backup.id === id);
  }

  /** Adds a backup that the store has taken since the last `look`. */
  add(backup: Backup): void {
    if (this.find(backup.id) !== undefined) return;
    this.set = { ...this.set, backups: [...this.set.backups, backup].sort(byEnd) };
  }

  /** Returns whether a recorded backup is on the timeline. A copy has its original's records too. */
  includes(id: string): boolean {
    const backup = this.find(id);
    if (backup !== undefined) return timelineOf(backup) === this.timeline;
    // A renewal, or a backup by hand, may have ended since the last look.
    return this.timeline !== null && !this.set.broken.some((one) => one.id === id);
  }

  /** Returns false if the target has a lease, or a copy has marked the timeline. Throws IoException. */
  async isUncontested({ env }: StoreParts, note: LeaseNote): Promise<boolean> {
    const { timeline } = this;
    if (timeline === null) return false;
    const [lease, mark] = await Promise.all([note.read(env), readMark(env, note.dest, timeline)]);
    return lease === null && mark === this.marks.get(timeline);
  }

  /** Returns whether a kept setting has changed since a backup. Such a change is no commit. */
  lacksSettings({ manifest }: StoreParts, id: string): boolean {
    const { settings = {} } = this.find(id)?.parts.at(-1)?.catalog ?? {};
    return !isDeepStrictEqual(settings, describeStore(manifest).settings);
  }

  /** Reads the marks and new backups, and leaves a due mark. Throws IoException, ReplacedException. */
  async look(engine: StoreParts, survey: Survey, note: LeaseNote): Promise<void> {
    const { dest, last } = survey;
    this.lookCount++;
    this.marks = await readMarks(engine.env, dest);
    this.storeDir = survey.place.storeDir;
    const isDisplaced = mustBranch(engine, survey, this.marks);
    await this.#readNew(engine, survey.ids);
    const timelines = new Timelines(this.set.backups, this.marks);
    const timeline = (this.timeline = last === null || isDisplaced ? null : timelineOf(last));
    // A holder may not know yet of a promotion, and its mark would make the two lines diverge.
    if (survey.claim !== null && timeline !== null && timelines.isContinued(timeline)) {
      await confirm(engine, note, survey.key!);
    }
    this.line = timeline === null ? [] : timelines.lineTo(timeline);
    const others = timeline === null ? [] : timelines.divergedFrom(timeline);
    const lines = timelines.lines();
    this.isBehind = survey.isBehind;
    this.isAlone = !isDisplaced && lines.every((line) => timelineOf(line.at(-1)!) === timeline);
    const cannotRestart =
      this.#restoresAtOpen && lines.length > 1 && !survey.isBehind && survey.claim === null;
    this.warnings = [
      ...(survey.isBehind ? [describeBehind(dest)] : []),
      ...(isDisplaced ? [describeDisplaced(dest)] : []),
      ...(others.length > 0 ? [describeDiverged(dest, others)] : []),
      ...(cannotRestart ? [describeAmbiguous(dest)] : []),
      ...describeLostStore(this.set, this.storeDir, engine.manifest),
    ];
    if (timeline !== null) await this.#markIfDue(engine, survey, timelines, timeline);
  }

  /** A backup never changes, so its manifest is read once. */
  async #readNew({ env }: StoreParts, ids: readonly string[]): Promise<void> {
    const unread = new Set(ids);
    const known = this.set.backups.filter(({ id }) => unread.delete(id));
    const fresh = await readBackups(env, this.set.dir, [...unread]);
    this.set = { ...fresh, backups: [...known, ...fresh.backups].sort(byEnd) };
  }

  async #markIfDue(
    engine: StoreParts,
    survey: Survey,
    timelines: Timelines,
    timeline: string,
  ): Promise<void> {
    const atMs = engine.env.clock.monotonicMs();
    // Until the next mark, a restore would take the rows of a supposed successor.
    const isUrgent = !this.marks.has(timeline) || timelines.isContinued(timeline);
    if (!isUrgent && atMs - this.#markedAtMs < MARK_EVERY_MS) return;
    await writeMark(engine, survey, timeline, this.marks);
    this.#markedAtMs = atMs;
    if (this.set.broken.length > 0) return;
    for (const other of this.marks.keys()) {
      if (timelines.backupsOf(other).length === 0) await removeMark(engine.env, survey.dest, other);
    }
  }
}

const describeDisplaced = (dest: string): string =>
  `this data folder was copied, moved, repaired or set back, so a restore from ${dest} may not give its rows until it has taken a new full backup`;

export const describeBehind = (dest: string): string =>
  `a start from ${dest} restores another line of backups, without the new commits of this store: give this data folder another target, or ${adviseToPromote(dest)}`;

const describeAmbiguous = (dest: string): string =>
  `restoreIfMissing will fail, because ${dest} holds the backups of several stores or copies: give each its own target`;

/** It names no backup, so that it stays the same, and is logged once, while the others go on. */
function describeDiverged(dest: string, others: readonly Line[]): string {
  const names = others.map(
    (line) => `${storeText(line.at(-1)!)}${branchText(line.at(-1)!.branch?.id)}`,
  );
  return `this store has diverged from ${names.sort().join(', ')} in ${dest}, so a restore will ask which is meant: give each copy its own target, and delete the backups that are not wanted there`;
}
