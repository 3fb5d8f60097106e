/**
 * A *claim* is a data folder's own record that it continues the backups which a target's lease
 * names (chain/lease_note.ts). A folder with a claim announces and confirms each of its backups in
 * the lease, also a manual one. The folder is *overtaken* once another store has taken that lease.
 *
 *     setting                value, for the target with this key
 *     backup.claim.KEY       `Claim` in JSON
 *     backup.overtaken.KEY   the path of the data folder when it found that it was overtaken
 */
import { shellWord } from '../../../io/index.ts';
import { locationKey, backupDetail } from '../../../core/engine/index.ts';
import type { StoreParts } from '../../../core/engine/index.ts';
import { resolvePlace } from '../../../storage/manifest/index.ts';
import type { Manifest, ManifestReader } from '../../../storage/manifest/index.ts';
import { backupIdsIn, closingId, listBackups } from '../chain/chains.ts';
import type { Backup } from '../chain/format.ts';
import { LEASE_NAME, decodeLease, handOver } from '../chain/lease_note.ts';
import type { LeaseNote, LeaseState, Terms } from '../chain/lease_note.ts';
import { BackupException } from '../../common/errors.ts';
import type { Env } from '../../../io/index.ts';
import { storageOf } from '../storage/index.ts';
import { newKey, readKey } from './destination.ts';

const PREFIX = 'backup.claim.';
const OVERTAKEN_PREFIX = 'backup.overtaken.';

/** The data folder that took a backup. */
export type StorePlace = Pick<Backup, 'storeDir' | 'storeInode' | 'leased'>;

export type LocatedStore = StorePlace & { readonly storeDir: string };

export interface Claim {
  /** The token of the folder's last run and, since its write may have failed, the one before. */
  readonly tokens: readonly string[];
  readonly storeDir?: string;
  readonly storeInode?: string;
  /** The end of the last backup that the lease has confirmed, in decimal digits. */
  readonly headTso: string;
  /** The last head that the folder had. It outlasts the records, which a repair removes. */
  readonly head?: string | null;
}

/** Another store has taken the lease. */
export class ReplacedException extends BackupException {
  constructor(dest: string) {
    super(describeReplaced(dest));
  }
}

/** Returns the state of a data folder that is overtaken, with both remedies. */
export const describeReplaced = (dest: string): string =>
  `another store has taken over the backups in ${dest}: stop this one, and either move its data folder aside and start again with restoreIfMissing, which abandons the commits that only this folder has, or ${adviseToPromote(dest)}`;

export const adviseToPromote = (dest: string): string =>
  `make it the line with 'cellar backup create ${shellWord(dest)} --data DIR --promote', which abandons the commits that only the present line has`;

export const readClaim = (manifest: ManifestReader, key: string | null): Claim | null =>
  JSON.parse(manifest.get('setting', `${PREFIX}${key}`)?.value ?? 'null') as Claim | null;

export const saveClaim = (manifest: Manifest, key: string, claim: Claim | null): Promise<void> =>
  manifest.saveSetting(PREFIX + key, claim && JSON.stringify(claim));

/** Returns false for the claim of `inheritClaim`, whose folder has never held the lease. */
export const hasHeld = ({ headTso, storeInode }: Claim): boolean =>
  headTso !== '0' || storeInode !== undefined;

/** Returns the path at which the data folder was overtaken, or null. A copy elsewhere was not. */
export const readOvertaken = (manifest: ManifestReader, key: string): string | null =>
  manifest.get('setting', OVERTAKEN_PREFIX + key)?.value ?? null;

/** Records whether the data folder is overtaken, for the starts that cannot reach the target. */
export async function saveOvertaken(
  engine: StoreParts,
  key: string,
  isOvertaken: boolean,
): Promise<void> {
  const storeDir = isOvertaken ? (await locateStore(engine)).storeDir : null;
  if (storeDir === readOvertaken(engine.manifest, key)) return;
  await engine.manifest.saveSetting(OVERTAKEN_PREFIX + key, storeDir);
}

/** Gives a store that was restored to the lease's head the claim of an up-to-date copy. */
export async function inheritClaim(engine: StoreParts, dest: string, last: Backup): Promise<void> {
  const { env, manifest } = engine;
  const lease = decodeLease(await storageOf(env, dest).read(LEASE_NAME), dest);
  // A holder that was killed may have published a backup beyond the head.
  if (lease === null || ![lease.head, ...lease.pending].includes(closingId(last.id))) return;
  if (closingId(last.id) !== lease.head) {
    // A full backup ends before the incremental ones that were confirmed during its copy.
    const { backups } = await listBackups(env, dest);
    if (backups.some(({ id, toTso }) => closingId(id) === lease.head && toTso > last.toTso)) return;
  }
  const [key, { storeDir }] = [await readKey(env, dest), last];
  if (key === null || storeDir === undefined) return;
  await saveClaim(manifest, key, {
    tokens: [newKey(env)],
    storeDir,
    head: lease.head,
    headTso: '0',
  });
}

/** As `readClaim`, but null for a copy of the folder at another path. A moved folder keeps its claim. */
export async function findClaim(
  engine: StoreParts,
  key: string | null,
  here: StorePlace,
): Promise<Claim | null> {
  const claim = readClaim(engine.manifest, key);
  if (claim === null) return null;
  if (claim.storeDir === here.storeDir) return claim;
  if (here.storeInode === undefined || claim.storeInode !== here.storeInode) return null;
  // A path that this user may not look at counts as occupied.
  return (await engine.env.fs.stat(claim.storeDir!).catch(() => undefined)) === null ? claim : null;
}

/** Returns whether the claim's last run used this very folder, whose lock shows that it has ended. */
export const isClaimedAt = (claim: Claim, { storeDir, storeInode }: StorePlace): boolean =>
  claim.storeDir === storeDir && claim.storeInode === storeInode;

/** Returns the path and inode of the store's data folder, by which it differs from its copies. */
export async function locateStore({ env, layout }: StoreParts): Promise<LocatedStore> {
  const storeDir = await resolvePlace(env.fs, layout.dir);
  // The data folder itself may be the root of a volume, and all such roots have one number.
  const storeInode = await env.fs.inodeOf?.(layout.manifest);
  return { storeDir, ...(storeInode === undefined ? {} : { storeInode }) };
}

export const isRecorded = ({ manifest }: StoreParts, id: string): boolean =>
  [...manifest.all('backup')].some((record) => closingId(record.id) === id);

/** Returns whether the store has had the lease's head, or that backup has been deleted. */
export async function hasHead(
  engine: StoreParts,
  dest: string,
  { head }: LeaseState,
  claim: Claim | null,
): Promise<boolean> {
  if (head === null || head === claim?.head || isRecorded(engine, head)) return true;
  return !(await isListed(engine.env, dest, head));
}

/** Returns whether the target has this backup. A schedule's listing may be older than the lease. */
export async function isListed(env: Env, dest: string, head: string): Promise<boolean> {
  const look = async (): Promise<boolean> =>
    (await backupIdsIn(env, dest)).some((id) => closingId(id) === head);
  return (await look()) || storageOf(env, dest).list(true).then(look);
}

const releasedBy = ([holder]: readonly string[]): Terms => ({
  holder: holder!,
  durationMs: 0,
  isLocked: false,
});

/**
 * Announces a backup before it is published. Throws ReplacedException, unless it is a promotion,
 * which takes the lease from any holder. A schedule takes no released lease here: that would be
 * the one which a promotion has just taken from it.
 */
export async function announce(
  engine: StoreParts,
  note: LeaseNote,
  key: string,
  {
    id,
    by,
    place,
  }: Readonly<{ id: string; by: 'schedule' | 'hand' | 'promotion'; place: StorePlace }>,
): Promise<void> {
  const isDone = await note.update(engine.env, async (state) => {
    // The store's own schedule may take the lease meanwhile, with a new token.
    const claim = readClaim(engine.manifest, key);
    if (claim === null) return null;
    const { tokens } = claim;
    const isOwn = state !== null && tokens.includes(state.holder);
    const isFree =
      state === null ||
      (((isOwn && isClaimedAt(claim, place)) || (state.durationMs === 0 && by === 'hand')) &&
        (await hasHead(engine, note.dest, state, claim)));
    if (!isFree && by !== 'promotion') return null;
    const own = isOwn
      ? state
      : handOver(state, releasedBy(tokens), (one) => isRecorded(engine, one));
    return { ...own, pending: [...new Set([...own.pending, id])] };
  });
  if (!isDone) throw new ReplacedException(note.dest);
}

/**
 * Makes the store's newest backup the lease's head. The announced backups that have failed are
 * fenced, because a late request may still publish one. Throws ReplacedException.
 */
export function confirm(engine: StoreParts, note: LeaseNote, key: string): Promise<void> {
  // Otherwise a late reply could set the claim back to an earlier end.
  return note.confirmations.run(() => moveHead(engine, note, key));
}

async function moveHead(engine: StoreParts, note: LeaseNote, key: string): Promise<void> {
  const { env, manifest, archive } = engine;
  let end: Partial<Claim> = {};
  const isDone = await note.update(env, (state) => {
    const tokens = readClaim(manifest, key)?.tokens;
    if (tokens === undefined) return null;
    if (state !== null && !tokens.includes(state.holder)) return null;
    const records = [...manifest.all('backup')].filter((one) => locationKey(one) === key);
    const complete = records.filter((one) => one.state === 'complete');
    const [head] = complete
      .filter((one) => backupDetail(one).all)
      .sort((a, b) => Number(b.toTso - a.toTso));
    // A store without a backup of all tables, as after a repair, leaves the head where it is.
    end = head === undefined ? {} : { head: closingId(head.id), headTso: `${head.toTso}` };
    const isOpen = (id: string): boolean => archive.underWay.has(id) || isRecorded(engine, id);
    const own = handOver(state, state ?? releasedBy(tokens), isOpen);
    const pending = own.pending.filter((id) => !complete.some((one) => closingId(one.id) === id));
    return { ...own, pending, head: end.head ?? own.head };
  });
  if (!isDone) throw new ReplacedException(note.dest);
  await saveClaim(manifest, key, { ...readClaim(manifest, key)!, ...end });
}
