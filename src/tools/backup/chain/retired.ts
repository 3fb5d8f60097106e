/**
 * Retired backups: merged or pruned, and no longer listed, but not yet deleted. A reader or a copy
 * that has listed them earlier still finds their files.
 *
 *     DEST/.retired-<16 hex digits>    sealed JSON: format "cellar-retired", version 1, batches
 *
 * A note never changes. It is replaced under a new name, so that a slow copy cannot get a note that
 * hides backups whose replacement it has not listed. Without its note, a retired backup is only what
 * an interrupted merge or prune leaves.
 */
import { CorruptionException, isUnreadable } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { decodeSealed, encodeSealed } from '../../common/sealed_json.ts';
import { storageOf } from '../storage/index.ts';
import type { BackupStorage } from '../storage/index.ts';
import { LEASE_NAME, decodeLease } from './lease_note.ts';
import type { LeaseState } from './lease_note.ts';

const PREFIX = '.retired-';
const SEAL = { format: 'cellar-retired', version: 1 };
const LISTINGS_MAX = 5;

/** The backups that one merge or prune has retired. */
export interface RetiredBatch {
  /** In the order of their deletion. */
  readonly ids: readonly string[];
  readonly untilMs: number;
}

export interface Contents {
  /** All names in the storage. */
  readonly names: readonly string[];
  /** With the backups that the lease has fenced, which are due at once. */
  readonly batches: readonly RetiredBatch[];
  readonly lease: LeaseState | null;
}

/** Returns the names in `dest` without those of retired backups, or null for an absent folder. */
export async function listCurrent(env: Env, dest: string): Promise<string[] | null> {
  const contents = await readContents(env, dest);
  const retired = new Set(contents?.batches.flatMap(({ ids }) => ids));
  return contents?.names.filter((name) => !retired.has(name)) ?? null;
}

/** Returns the names and the retired backups in `dest`, or null for an absent folder. */
export async function readContents(env: Env, dest: string): Promise<Contents | null> {
  const storage = storageOf(env, dest);
  for (let listings = 1; ; listings++) {
    const names = await storage.list();
    if (names === null) return null;
    const notes = [];
    for (const name of names.filter((one) => isNote(one) && !one.endsWith('.new'))) {
      notes.push(await readNote(storage, dest, name));
    }
    if (notes.includes(null) && listings < LISTINGS_MAX) continue;
    // An interruption leaves the old note beside the new one.
    const batches = new Map(notes.flatMap((note) => note ?? []).map((one) => [one.ids[0], one]));
    const lease = decodeLease(
      names.includes(LEASE_NAME) ? await storage.read(LEASE_NAME) : null,
      dest,
    );
    for (const id of lease?.fenced ?? []) {
      if (names.includes(id)) batches.set(id, { ids: [id], untilMs: 0 });
    }
    return { names, batches: [...batches.values()].sort((a, b) => a.untilMs - b.untilMs), lease };
  }
}

/** Makes a schedule see the removals of other processes, which replace or delete the note. */
export const revalidateListing = (env: Env, dest: string): Promise<void> =>
  storageOf(env, dest).revalidate(PREFIX);

/** Replaces the notes among `names` by one with these batches. The caller holds the lock. */
export async function saveRetired(
  env: Env,
  dest: string,
  { names, batches }: Omit<Contents, 'lease'>,
): Promise<void> {
  const storage = storageOf(env, dest);
  if (batches.length > 0) {
    const note = { ...SEAL, batches };
    const name = PREFIX + Buffer.from(env.random.bytes(8)).toString('hex');
    await storage.write(name, encodeSealed(note));
  }
  for (const name of names.filter(isNote)) await storage.remove(name);
}

const isNote = (name: string): boolean => name.startsWith(PREFIX);

/** Returns null if the note has been replaced since it was listed. A damaged note hides nothing. */
async function readNote(
  storage: BackupStorage,
  dest: string,
  name: string,
): Promise<RetiredBatch[] | null> {
  try {
    const bytes = await storage.read(name);
    if (bytes === null) return null;
    const { batches } = decodeSealed(bytes, `${dest}/${name}`, SEAL);
    return Array.isArray(batches) ? batches.filter(isBatch) : [];
  } catch (error) {
    if (error instanceof CorruptionException || isUnreadable(error)) return [];
    throw error;
  }
}

function isBatch(batch: unknown): batch is RetiredBatch {
  const { ids, untilMs } = (batch ?? {}) as Readonly<Record<string, unknown>>;
  return typeof untilMs === 'number' && Array.isArray(ids);
}
