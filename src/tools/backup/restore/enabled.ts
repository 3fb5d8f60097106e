/** Decides which restored tables are enabled. A catalog has only the state at its part's end. */
import type { Env } from '../../../io/index.ts';
import { controlOf } from '../../../storage/wal/index.ts';
import type { BackupPart, CatalogTable } from '../chain/format.ts';
import { logOfPart, readerFrom } from '../chain/part_log.ts';

/**
 * Returns the names of the tables that a restore as of `tso`, within the part of the backup in
 * `dir`, enables: all but those that stayed disabled from then to the end of the part. Disabling a
 * table is the first step of its truncation or drop, so a table that went is enabled too.
 */
export async function enabledAsOf(
  env: Env,
  dir: string,
  part: BackupPart,
  tables: readonly CatalogTable[],
  tso: bigint,
): Promise<Set<string>> {
  const enabled = new Set<string>();
  for (const { record } of tables) {
    if (record.enabled || record.droppedTso !== null) enabled.add(record.name);
  }
  const log = logOfPart(dir, part);
  if (log === null || tso >= part.toTso || enabled.size === tables.length) return enabled;
  await using reader = readerFrom(env, log, tso + 1n);
  while (await reader.nextBatch()) {
    while (reader.next()) {
      const control = controlOf(reader.record);
      if (control?.kind === 'disableTable') enabled.add(control.table);
    }
  }
  return enabled;
}
