/**
 * A running store regularly writes a *mark* into its backup target. A store that was restored or
 * copied from it can thus see whether the original still runs (timelines.ts). Each mark differs
 * from all earlier ones, and only their equality counts, so the clocks of two machines need not
 * agree.
 *
 *     DEST/.seen-<timeline>      a time, for people, and random digits
 *     setting backup.mark.KEY    `OwnMark` in JSON, for the target with this key
 */
import type { StoreParts } from '../../../core/engine/index.ts';
import { isUnreadable } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { storageOf } from '../storage/index.ts';
import type { Marks } from './timelines.ts';

const NAME_PREFIX = '.seen-';
const SETTING_PREFIX = 'backup.mark.';

interface OwnMark {
  readonly timeline: string;
  readonly storeDir: string;
  /** The last mark and, since its write may have failed, the one before. */
  readonly marks: readonly string[];
}

/** A target, its key, and the data folder that leaves marks there. */
interface Marker {
  readonly dest: string;
  readonly key: string | null;
  readonly place: { readonly storeDir: string };
}

/** Returns the marks in a target. Throws IoException. */
export async function readMarks(env: Env, dest: string): Promise<Map<string, string>> {
  const storage = storageOf(env, dest);
  const marks = new Map<string, string>();
  for (const name of (await storage.list()) ?? []) {
    if (!name.startsWith(NAME_PREFIX) || name.endsWith('.new')) continue;
    const bytes = await storage.read(name).catch((error: unknown) => {
      if (!isUnreadable(error)) throw error;
      return Buffer.from('unreadable');
    });
    if (bytes !== null) marks.set(name.slice(NAME_PREFIX.length), Buffer.from(bytes).toString());
  }
  return marks;
}

/** Returns a timeline's mark as it is now, or null. Throws IoException. */
export async function readMark(env: Env, dest: string, timeline: string): Promise<string | null> {
  const found = await storageOf(env, dest).readCurrent(NAME_PREFIX + timeline);
  return found && Buffer.from(found.bytes).toString();
}

/**
 * Returns the timeline whose current mark this data folder wrote, or null. A copy of the folder has
 * the same marks until the original runs again, so the path is compared too.
 */
export function findHeldTimeline(
  { manifest }: StoreParts,
  { key, place }: Marker,
  marks: Marks,
): string | null {
  const text = manifest.get('setting', `${SETTING_PREFIX}${key}`)?.value;
  const own = text === undefined ? null : (JSON.parse(text) as OwnMark);
  if (own === null || !own.marks.includes(marks.get(own.timeline) ?? '')) return null;
  return own.storeDir === place.storeDir ? own.timeline : null;
}

/** Replaces the timeline's mark, in the target and in `marks`. It takes no TSO. */
export async function writeMark(
  { env, manifest }: StoreParts,
  { dest, key, place: { storeDir } }: Marker,
  timeline: string,
  marks: Map<string, string>,
): Promise<void> {
  const digits = Buffer.from(env.random.bytes(8)).toString('hex');
  const mark = `${new Date(env.clock.nowMs()).toISOString()} ${digits}`;
  const own: OwnMark = { timeline, storeDir, marks: [mark, marks.get(timeline) ?? mark] };
  await manifest.saveSetting(`${SETTING_PREFIX}${key}`, JSON.stringify(own));
  await storageOf(env, dest).write(NAME_PREFIX + timeline, Buffer.from(mark));
  marks.set(timeline, mark);
}

/** Removes the mark of a timeline that has no backups left. */
export const removeMark = (env: Env, dest: string, timeline: string): Promise<void> =>
  storageOf(env, dest).remove(NAME_PREFIX + timeline);
