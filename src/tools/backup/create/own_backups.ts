/**
 * Finds out which backups in a folder this store took. The store id in a backup proves nothing,
 * because it is copied with the data folder. The proof is the backup's closing record: the manifest
 * record that is committed with it, or its control record in the WAL.
 */
import { backupFolder, locationKey } from '../../../core/engine/index.ts';
import type { StoreParts } from '../../../core/engine/index.ts';
import { CorruptionException, IoException } from '../../../io/index.ts';
import { resolvePlace } from '../../../storage/manifest/index.ts';
import type { BackupRecord, Edit } from '../../../storage/manifest/index.ts';
import { controlOf } from '../../../storage/wal/index.ts';
import { backupIdsIn, closingId, readBackups } from '../chain/chains.ts';
import { timelineOf } from '../chain/timelines.ts';
import type { Backup } from '../chain/format.ts';
import { buildEdits, classify } from './classify.ts';
import type { FolderFacts } from './classify.ts';
import { readKey, removeAbandoned, stayingWith } from './destination.ts';
import { absoluteDest, storageOf } from '../storage/index.ts';
import { backupStoreId } from '../chain/origin.ts';
import { readContents } from '../chain/retired.ts';
import { findClaim, isListed, locateStore } from './claim.ts';
import type { Claim, LocatedStore, StorePlace } from './claim.ts';
import { readerFrom } from '../chain/part_log.ts';
import { partsOf } from './source.ts';

/** A folder of backups as one store sees it. */
export interface Survey {
  readonly dest: string;
  /** Null if the folder has none yet. */
  readonly key: string | null;
  /** The ids of all backups, in order. */
  readonly ids: readonly string[];
  /** The records of the store's own backups in the folder, the newest first. */
  readonly own: readonly BackupRecord[];
  /** The newest of them that can be read. */
  readonly last: Backup | null;
  /** Backups with this store's id that came after its own, and that it did not take. */
  readonly foreign: readonly Backup[];
  /** The edits that make the manifest's records of this folder equal to `own`. */
  readonly edits: readonly Edit[];
  readonly place: LocatedStore;
  /** Null unless the store continues the head of the folder's lease. */
  readonly claim: Claim | null;
  /** The lease names a head, and the store does not continue it. */
  readonly isBehind: boolean;
}

export interface SurveyOptions {
  /** If the folder is a copy, it takes over the records of its original, which is not looked at. */
  readonly replacesOriginal?: boolean;
}

/** Looks at `dest`, which may be absent, and changes nothing. Reads only new backups and `last`. */
export async function surveyBackups(
  host: StoreParts,
  dest: string,
  options: SurveyOptions = {},
): Promise<Survey> {
  const key = await readKey(host.env, dest);
  const engine = partsOf(host, stayingWith(host.env, dest, key));
  const facts = await readFacts(engine, dest, key, options);
  const { own, foreign } = classify(facts, await findLogged(engine, facts));
  const place = await locateStore(engine);
  const claim = await findClaim(engine, facts.key, place);
  const head = claim === null ? (await readContents(engine.env, dest))?.lease?.head : null;
  return {
    place,
    claim,
    isBehind: typeof head === 'string' && (await isListed(engine.env, dest, head)),
    dest,
    key: facts.key,
    ids: facts.ids,
    own,
    last: await firstReadable(engine, dest, own),
    foreign,
    edits: buildEdits(facts, own),
  };
}

async function readFacts(
  engine: StoreParts,
  dest: string,
  key: string | null,
  { replacesOriginal = false }: SurveyOptions,
): Promise<FolderFacts> {
  const { env, manifest, archive } = engine;
  // Taken before the listing, so that a backup which ends meanwhile does not seem to be missing.
  const records = [...manifest.all('backup')];
  const underWay = new Set(archive.underWay);
  let ids = await backupIdsIn(env, dest);
  const listed = new Set([...ids, ...underWay]);
  const unlisted = records.filter((one) => locationKey(one) === key && !listed.has(one.id));
  if (unlisted.length > 0) {
    const storage = storageOf(env, dest);
    const withRetired = new Set(await storage.list());
    // A schedule's listing of a bucket may be older than a backup by hand.
    if (unlisted.some(({ id }) => !withRetired.has(id))) await storage.list(true);
    ids = await backupIdsIn(env, dest);
  }
  const recorded = new Set(records.map(({ id }) => id));
  const newestId = ids.findLast((id) => recorded.has(id)) ?? '';
  const isNew = (id: string): boolean =>
    !recorded.has(id) && (id > newestId || closingId(id) !== id);
  const { backups, broken } = await readBackups(env, dest, ids.filter(isNew));
  const location = locationOf(engine, dest, key);
  const movedFrom = new Set<string>();
  for (const other of new Set(records.map((record) => record.location))) {
    if (other === location || locationKey({ location: other }) !== key) continue;
    if (replacesOriginal || !(await isSeparateFolder(engine, other, dest))) movedFrom.add(other);
  }
  return {
    records,
    underWay,
    ids,
    key,
    location,
    movedFrom,
    // Earlier releases recorded a relative path as it was typed.
    pathPrefixes: [locationOf(engine, dest, ''), `${dest}#`],
    unrecorded: backups.filter(({ storeId }) => storeId === backupStoreId(manifest)),
    unreadable: broken.map(({ id }) => id),
  };
}

/** Returns whether the folder of a recorded location is still there, and is not `dest`. */
async function isSeparateFolder(
  { env }: StoreParts,
  location: string,
  dest: string,
): Promise<boolean> {
  const folder = backupFolder({ location });
  try {
    if ((await readKey(env, folder)) !== locationKey({ location })) return false;
    if ([folder, dest].some((one) => storageOf(env, one).folder === null)) return true;
    return (await resolvePlace(env.fs, folder)) !== (await resolvePlace(env.fs, dest));
  } catch (error) {
    if (!(error instanceof IoException)) throw error;
    // A folder that cannot be read keeps its records, and must not fail the work on another.
    return true;
  }
}

/** Earlier releases wrote the manifest record last, and none for a standalone backup. */
async function findLogged(engine: StoreParts, facts: FolderFacts): Promise<Backup[]> {
  const { own, foreign } = classify(facts, []);
  const [newest] = own;
  return newest === undefined ? [] : closedInLog(engine, newest.toTso, foreign);
}

/** Returns a record's location. Its path is absolute: a relative one names another folder elsewhere. */
export function locationOf({ env }: StoreParts, dest: string, key: string | null): string {
  return `${absoluteDest(env.fs, dest)}#${key}`;
}

/** A store, and the ids of the backups in one folder of which it has a record. */
export interface BackupOwner extends StorePlace {
  readonly storeId: string;
  readonly ids: readonly string[];
  /** The ids of the folder's other backups. One that is in neither list has appeared since. */
  readonly otherIds: readonly string[];
}

/** Returns what limits a prune of `dest` to this store. It changes nothing. */
export async function describeOwner(engine: StoreParts, dest: string): Promise<BackupOwner> {
  const survey = await surveyBackups(engine, dest);
  const own = new Set(survey.own.map(({ id }) => id));
  const otherIds = survey.ids.filter((id) => !own.has(id));
  const storeId = backupStoreId(engine.manifest);
  const place = { ...survey.place, ...(survey.claim && { leased: true as const }) };
  return { storeId, ...place, ids: [...own], otherIds };
}

/** Returns the first of these backups whose `backup.json` is intact, or null. */
export async function firstReadable(
  { env }: StoreParts,
  dest: string,
  records: readonly BackupRecord[],
): Promise<Backup | null> {
  for (const { id, toTso } of records) {
    const [backup] = (await readBackups(env, dest, [id])).backups;
    if (backup?.toTso === toTso) return backup;
  }
  return null;
}

/**
 * Returns a backup by which another copy of the store has continued this store's branch, or null.
 * For a store without own backups in the folder, any backup with its id counts. A lease keeps
 * rivals off the timeline of its holder.
 */
export function rivalIn({ last, foreign, claim }: Survey): Backup | null {
  if (claim !== null) return null;
  return (
    foreign.findLast((other) => last === null || timelineOf(other) === timelineOf(last)) ?? null
  );
}

/** Returns those of the backups whose closing record is in the store's WAL, at or after `from`. */
export async function closedInLog(
  { env, layout, log }: StoreParts,
  from: bigint,
  backups: readonly Backup[],
): Promise<Backup[]> {
  const to = backups.at(-1)?.toTso;
  if (to === undefined) return [];
  const closed = new Set<string>();
  const dirs = [layout.archivedWal, layout.wal];
  await using reader = readerFrom(env, { dirs, bounds: { writer: log } }, from);
  try {
    while (reader.record.tso < to && (await reader.nextBatch())) {
      while (reader.next()) {
        const control = controlOf(reader.record);
        if (control?.kind === 'backup') closed.add(control.id);
      }
    }
  } catch (error) {
    // A damaged WAL proves no more, and must not prevent the full backup that replaces it.
    if (!(error instanceof CorruptionException)) throw error;
  }
  return backups.filter(({ id }) => closed.has(closingId(id)));
}

/**
 * Brings the store's records of the backups in `dest` up to date, after backups were merged or
 * deleted there, and removes what a crash left unfinished.
 */
export async function reconcile(engine: StoreParts, dest: string): Promise<void> {
  if ((await storageOf(engine.env, dest).list()) === null) return;
  await applySurvey(engine, await surveyBackups(engine, dest));
}

/** As `reconcile`, for a folder that has just been surveyed. */
export async function applySurvey(engine: StoreParts, { dest, edits }: Survey): Promise<void> {
  await removeAbandoned(engine, dest);
  if (edits.length > 0) await engine.manifest.commit(edits);
}
