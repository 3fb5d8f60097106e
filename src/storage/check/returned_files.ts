/** Finds store files that a repair recorded as lost, and that have since reappeared. */
import { CorruptionException } from '../../io/index.ts';
import { type DataLayout, type FileRecord, type LostFile, lostFiles } from '../manifest/index.ts';
import type { ManifestReader } from '../manifest/index.ts';
import { verifyFile } from './file_check.ts';
import type { CheckWork } from './report.ts';

/** Returns these files, each with the records whose family or snapshot still exists. */
export async function returnedFiles(
  work: CheckWork,
  layout: DataLayout,
  manifest: ManifestReader,
): Promise<LostFile[]> {
  const returned: LostFile[] = [];
  for (const lost of lostFiles(manifest)) {
    const path = layout.resolve(lost.path);
    const records = lost.records.filter((record) => hasOwner(manifest, record));
    if (records.length === 0 || (await work.env.fs.stat(path)) === null) continue;
    try {
      // Only an intact file is better than what was salvaged of it.
      if (lost.remainder !== null) await verifyFile(work, { path, records }, 'cells');
      returned.push({ ...lost, records });
    } catch (error) {
      if (!(error instanceof CorruptionException)) throw error;
    }
  }
  return returned;
}

function hasOwner(manifest: ManifestReader, { tableId, familyId }: FileRecord): boolean {
  const table = manifest.get('table', tableId);
  if (table === undefined) {
    return [...manifest.all('snapshot')].some(({ tables }) =>
      tables.some(({ id }) => id === tableId),
    );
  }
  const familyIds = Object.values(table.schemas.at(-1)!.familyIds);
  return table.droppedTso === null && familyIds.includes(familyId);
}
