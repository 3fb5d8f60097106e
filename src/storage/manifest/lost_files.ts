/**
 * The records of store files that a repair has given up, kept in case the files come back.
 *
 *     setting            value
 *     lost.file/<path>   JSON: `records`, as packed edits in base64, and `remainder`
 */
import { settingsUnder } from './settings.ts';
import { decodeEdits } from './journal.ts';
import { Packer } from './pack.ts';
import type { FileRecord } from './records.ts';
import { type Edit, type ManifestReader, packEdit, put, remove } from './state.ts';

/** On disk. */
const PREFIX = 'lost.file/';

/** Paths are relative to the data folder. */
export interface LostFile {
  readonly path: string;
  readonly records: readonly FileRecord[];
  /** The file into which its intact blocks were salvaged; null if there were none. */
  readonly remainder: string | null;
}

/** Returns the edit that remembers a lost file. */
export function putLostFile({ path, records, remainder }: LostFile): Edit {
  const packed = new Packer().encode(records.map((record) => packEdit(put('file', record))));
  const value = JSON.stringify({ records: Buffer.from(packed).toString('base64'), remainder });
  return put('setting', { name: `${PREFIX}${path}`, value });
}

/** Returns the edit that forgets a lost file. */
export const removeLostFile = (path: string): Edit => remove('setting', `${PREFIX}${path}`);

/** Returns the remembered files. */
export function lostFiles(manifest: ManifestReader): LostFile[] {
  return Array.from(settingsUnder(manifest, PREFIX), ([path, value]) => {
    const kept = JSON.parse(value) as { records: string; remainder: string | null };
    const edits = decodeEdits(new Packer(), Buffer.from(kept.records, 'base64'), { path, at: 0 });
    const records = edits.flatMap((edit) => ('record' in edit ? [edit.record as FileRecord] : []));
    return { path, records, remainder: kept.remainder };
  });
}
