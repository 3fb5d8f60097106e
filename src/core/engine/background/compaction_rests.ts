/**
 * Backs off after a compaction that was interrupted or ran out of disk space. A program that runs
 * only briefly would otherwise begin the same large compaction each time, and never finish one.
 *
 * For an hour, the store then *rests*: compactions of more than half that work wait, and smaller
 * ones go first. The record is written before the work begins, because a killed process writes
 * nothing.
 *
 *     setting                          value
 *     maintenance.unfinished/STORE     "TIME WORK REASON FILE…": two times in milliseconds and,
 *                                      while it runs, the names of its inputs and outputs
 */
import { baseName, put, remove, settingsUnder } from '../../../storage/manifest/index.ts';
import type { Edit, Manifest } from '../../../storage/manifest/index.ts';
import type { FilePlace } from '../state/store_files.ts';

const PREFIX = 'maintenance.unfinished/';
export const REST_MS = 3_600_000;
/** An older record is dropped, because its region may be gone. */
const KEPT_MS: number = 90 * 24 * REST_MS;

export interface Rest {
  readonly atMs: number;
  /** Compactions of more work than this rest. */
  readonly workMsMax: number;
  readonly reason: 'interrupted' | 'space';
}

export const isResting = ({ atMs }: Pick<Rest, 'atMs'>, nowMs: number): boolean =>
  Math.abs(nowMs - atMs) < REST_MS;

/** Identifies a store across the versions of its region. */
export const storeKeyOf = ({ region, family }: FilePlace): string => `${region.id}/${family.id}`;

/** Returns the names of the files that the compactions of a killed process read or wrote. */
export const listKilledFiles = (manifest: Manifest): string[] =>
  [...settingsUnder(manifest, PREFIX)].flatMap(([, value]) => value.split(' ').slice(3));

export class CompactionRests {
  /** Whether this process has cancelled a compaction. */
  hasInterrupted = false;
  readonly #manifest: Manifest;
  /** Lacks the records of running compactions, and has those that a full disk has refused. */
  readonly #rests = new Map<string, Rest>();

  constructor(manifest: Manifest) {
    this.#manifest = manifest;
    for (const [key, value] of settingsUnder(manifest, PREFIX)) {
      const [atMs, workMsMax, text] = value.split(' ');
      const reason = text === 'space' ? text : 'interrupted';
      this.#rests.set(key, { atMs: Number(atMs), workMsMax: Number(workMsMax), reason });
    }
  }

  of(place: FilePlace): Rest | null {
    return this.#rests.get(storeKeyOf(place)) ?? null;
  }

  /** Saves the rest that applies if the process ends now. Never rejects. */
  begin(place: FilePlace, rest: Rest, paths: readonly string[]): Promise<void> {
    return this.#save(storeKeyOf(place), rest, paths.map(baseName));
  }

  /** Makes the store's compactions rest. Never rejects. */
  stopped(place: FilePlace, rest: Rest): Promise<void> {
    this.hasInterrupted ||= rest.reason === 'interrupted';
    this.#rests.set(storeKeyOf(place), rest);
    return this.#save(storeKeyOf(place), rest);
  }

  /** Undoes `begin`, and ends a rest that applied to this much work. Never rejects. */
  ended(place: FilePlace, workMs: number): Promise<void> {
    if (workMs > (this.of(place)?.workMsMax ?? Infinity)) this.#rests.delete(storeKeyOf(place));
    return this.#save(storeKeyOf(place), this.of(place));
  }

  async #save(key: string, rest: Rest | null, names: string[] = []): Promise<void> {
    const name = PREFIX + key;
    const value =
      rest === null ? undefined : [rest.atMs, rest.workMsMax, rest.reason, ...names].join(' ');
    if (value === this.#manifest.get('setting', name)?.value) return;
    const edits: Edit[] = [];
    for (const [other, { atMs }] of this.#rests) {
      if (other === key || atMs >= (rest?.atMs ?? 0) - KEPT_MS) continue;
      this.#rests.delete(other);
      edits.push(remove('setting', PREFIX + other));
    }
    edits.push(value === undefined ? remove('setting', name) : put('setting', { name, value }));
    // The compaction may be what frees a full disk, so it goes on without its record.
    await this.#manifest.commit(edits).catch(() => undefined);
  }
}
