/**
 * Finds the tables that an incremental backup cannot restore. Its catalog is the store's at its
 * end, and a store keeps no record of a table that was dropped without its history, as on a full
 * disk.
 */
import type { Env } from '../../../io/index.ts';
import { LogReader, controlOf } from '../../../storage/wal/index.ts';
import { hasTables } from '../chain/chains.ts';
import type { ChosenChain } from '../chain/chains.ts';
import type { Backup, BackupPart, CatalogTable } from '../chain/format.ts';
import { logOfPart } from '../chain/part_log.ts';
import { BackupException } from '../../common/errors.ts';

/** Returns the tables of a part's catalog that existed as of `tso`. */
export const tablesAsOf = ({ catalog }: BackupPart, tso: bigint): CatalogTable[] =>
  catalog.tables.filter(
    ({ record }) =>
      record.createdTso <= tso && (record.droppedTso === null || record.droppedTso > tso),
  );

/**
 * Throws BackupException if one of the tables `wanted` (null: all) existed at the chosen point in
 * time, and the chain lacks it there.
 */
export async function refuseForgotten(
  env: Env,
  dirOf: (backup: Backup) => string,
  { chain, tso }: ChosenChain,
  wanted: readonly string[] | null,
): Promise<void> {
  const parts = chain.flatMap((backup) => backup.parts.map((part) => ({ backup, part })));
  const index = parts.findIndex(({ part }) => tso <= part.toTso);
  if (index < 1 || parts[index]!.part.toTso === tso) return;
  const { backup, part } = parts[index]!;
  const before = tablesAsOf(parts[index - 1]!.part, part.fromTso).map(({ record }) => record.name);
  const names = await namesAsOf(env, dirOf(backup), part, before, tso);
  for (const { record } of tablesAsOf(part, tso)) names.delete(record.name);
  const lacking = [...names].filter(
    (name) => hasTables(backup, [name]) && (wanted?.includes(name) ?? true),
  );
  if (lacking.length === 0) return;
  const earlier = lacking.filter((name) => before.includes(name));
  const remedy = earlier.length === 0 ? '' : `, and ${earlier.join(', ')} as of ${part.fromTso}`;
  throw new BackupException(
    `cannot restore as of ${tso}: backup ${backup.id} lacks table ${lacking.join(', ')}, which was later dropped or replaced without its history; restore the other tables with --tables${remedy}`,
  );
}

/** Returns the names of tables that existed as of `tso`, by the part's control records. */
async function namesAsOf(
  env: Env,
  dir: string,
  part: BackupPart,
  before: readonly string[],
  tso: bigint,
): Promise<Set<string>> {
  const names = new Set(before);
  // A crash may lose the control record of a drop that the manifest has.
  let unlogged = part.catalog.tables
    .map(({ record }) => record)
    .filter(
      ({ droppedTso }) => droppedTso !== null && droppedTso > part.fromTso && droppedTso <= tso,
    );
  const endedLater = new Set<string>();
  const log = logOfPart(dir, part);
  if (log === null) return names;
  const createdLater = new Set<string>();
  // The control record of a clone or a restore does not name its tables.
  const isPlacedBetween = (name: string, end: bigint): boolean =>
    part.catalog.tables.some(
      ({ record }) => record.name === name && record.createdTso > tso && record.createdTso < end,
    );
  await using reader = new LogReader(env, log.dirs, log.bounds);
  while (await reader.nextBatch()) {
    while (reader.next()) {
      const control = controlOf(reader.record);
      if (control === null) continue;
      const at = reader.record.tso;
      unlogged = unlogged.filter(({ droppedTso }) => droppedTso !== at);
      if (!('table' in control)) continue;
      const { kind, table } = control;
      if (at <= tso) {
        if (kind === 'dropTable' && at > part.fromTso) names.delete(table);
      } else if (kind === 'createTable') createdLater.add(table);
      else if (kind === 'dropTable' || kind === 'truncateTable') {
        if (!createdLater.has(table) && !isPlacedBetween(table, at)) endedLater.add(table);
      }
    }
  }
  for (const { name } of unlogged) names.delete(name);
  return new Set([...names, ...endedLater]);
}
