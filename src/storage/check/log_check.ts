/** Checks the log of a closed store by a recovery that writes nothing, and the log's archive. */
import { CorruptionException, type Env } from '../../io/index.ts';
import {
  ONLY,
  droppedIdKey,
  logBoundsOf,
  type DataLayout,
  type ManifestReader,
} from '../manifest/index.ts';
import {
  type LogRecord,
  type RecoverOptions,
  type SegmentVerdict,
  verifyLog,
} from '../wal/index.ts';

/** Returns the options with which the engine recovers the log of this store. */
export function recoverOptionsOf(manifest: ManifestReader): RecoverOptions {
  const storeId = Buffer.from(manifest.get('store', ONLY)!.storeId, 'hex');
  return { storeId, ...logBoundsOf(manifest) };
}

/** Whether the manifest knows the family of the record's current group, live or dropped. */
export function isKnownGroup(manifest: ManifestReader, { tableId, familyId }: LogRecord): boolean {
  const ids = manifest.get('table', tableId)?.schemas.at(-1)?.familyIds ?? {};
  return (
    Object.values(ids).includes(familyId) ||
    manifest.get('droppedId', droppedIdKey('table', tableId)) !== undefined ||
    manifest.get('droppedId', droppedIdKey('family', familyId)) !== undefined
  );
}

/** Throws CorruptionException for a malformed cell, or one of a family that never existed. */
export function checkCells(manifest: ManifestReader, record: LogRecord): void {
  while (record.nextGroup()) {
    if (!isKnownGroup(manifest, record)) {
      const what = `the log has cells of table ${record.tableId}, family ${record.familyId}, which the manifest does not know,`;
      throw new CorruptionException(what, record.path, record.offset);
    }
    while (record.nextEdit());
  }
}

/** Returns the verdicts on the archived segments, and on a gap between them and the live log. */
export async function checkArchive(env: Env, layout: DataLayout): Promise<SegmentVerdict[]> {
  if ((await env.fs.stat(layout.archivedWal)) === null) return [];
  const verdicts = await verifyLog(env, layout);
  const archived = verdicts.filter(({ path }) => path.startsWith(layout.archivedWal));
  const firstLive = verdicts[archived.length];
  return firstLive?.isAfterGap === true && archived.length > 0
    ? [...archived, firstLive]
    : archived;
}
