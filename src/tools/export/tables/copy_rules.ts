/** Decides whether an import must empty an existing table, and whether it may empty or alter it. */
import { familySettings } from '../../../base/model/index.ts';
import type { TableSchema } from '../../../base/model/index.ts';
import type { EmbeddedConnection, RegionServer } from '../../../core/engine/index.ts';
import { outlastsTtl } from '../../../core/engine/state/delete_markers.ts';
import { backupStoreId } from '../../backup/chain/origin.ts';
import { hasRows } from '../../common/index.ts';
import { timeText } from '../formats/export_chain.ts';
import { followChain, listDifferences } from './copy_schema.ts';
import { isNewChain } from './import_chain.ts';
import { findPositionIn, isAfter, isKin, listPositions, readPosition } from './import_position.ts';
import { exportedOf, selectedFamilies, type Chosen } from './import_targets.ts';
import type { OwnChanges } from './own_changes.ts';
import type { ImportOptions } from './table_import.ts';

/** Why a table cannot take its exports, in words that follow its name. */
export type Objection = readonly [why: string, ...remedies: string[]];

/** The commands follow this remedy. */
export const GIVE_UP = 'If this is the copy, give its rows up, and then import again';
const NEW_FOLDER = 'To keep its rows, import into a new folder, with --create --data NEW_FOLDER';
const MAY_BE_LIVE =
  'may be the live table: the export is of this store, or of a copy of its folder';
const NOT_IMPORTED = 'has rows that no import has written, which its source may have deleted';
const FOREIGN = 'was filled by another store or job, and may be the last copy of a lost store';
const OLDER_CHAIN = 'has an earlier chain, whose rows and deletes would stay beside the new chain';

/**
 * Returns whether a table must be emptied before it gets these chains and the schema `wanted`, or an
 * objection. A table without rows takes any store's chain with `replace`, and one without any cell
 * takes a later chain without it.
 */
export async function judgeCopy(
  store: EmbeddedConnection,
  chains: readonly (readonly Chosen[])[],
  { wanted, isWritten, isAltered, lacksCells }: OwnChanges & { readonly wanted: TableSchema },
  options: ImportOptions,
): Promise<boolean | Objection> {
  const [{ engine }, { replace = false }] = [store, options];
  const { name, schema } = engine.catalog.get(wanted.name);
  const altered = listDifferences(schema, wanted);
  const firsts = chains.map((chain) => chain[0]!);
  const whole = chains.filter(([first]) => exportedOf(first!)?.isIncremental !== true);
  const positions = listPositions(engine, name);
  const related = positions.filter((position) => firsts.some((one) => isKin(position, one)));
  const [isFilled, hasStranger] = [positions.length > 0, related.length < positions.length];
  const isFollowed = firsts.every((one) => readPosition(engine, one) !== null);
  // A copy of a store's folder looks like that store until an import has filled it.
  const mayBeLive = (isWritten || !isFollowed) && firsts.some((one) => isOwnExport(engine, one));
  const isStale = isFilled
    ? whole.some((chain) => isNewChain(engine, chain, { replace, hasStranger })) ||
      (replace && (lacksCells || needsRefill(engine, chains, wanted, options)))
    : replace && whole.length > 0;
  const [later] = chains.flatMap((chain) => {
    const known = isStale ? positions : [readPosition(engine, chain[0]!)];
    return known.filter((one) => one !== null && isAfter(one, chain.at(-1)!));
  });
  if (replace ? !isStale && altered.length === 0 && !later : !isStale || mayBeLive) return false;
  if (isStale && whole.length < chains.length) {
    return ['must be filled again, which takes a full export', 'Import the whole chain'];
  }

  const isChanged = isWritten || (isAltered && altered.length > 0);
  // After a failover, even the deletes of all rows are writes that the old source must not undo.
  const isInUse = isChanged && altered.length + related.length > 0;
  if (replace && !isInUse && !(await hasRows(store, name))) {
    return isStale && (isFilled || (await hasRows(store, name, true)));
  }
  const add = `To add the cells, import ${firsts[0]!.source.series?.pattern ?? 'it'} without --replace`;
  // A shorter TTL would end the cells of other jobs too.
  const endsCells = selectedFamilies(firsts[0]!) === undefined && outlastsTtl(wanted, schema);
  if (mayBeLive) return [MAY_BE_LIVE, NEW_FOLDER, add, GIVE_UP];
  if (!isFilled) return [NOT_IMPORTED, NEW_FOLDER, add, GIVE_UP];
  if (isStale || endsCells ? hasStranger : !isFollowed) return [FOREIGN, NEW_FOLDER, add, GIVE_UP];
  if (later) {
    const why = `has a later export, of ${timeText(later.endMs)}`;
    return [why, 'Import the folder that has the newest chain', GIVE_UP];
  }
  // Even a delete marker would hide a row of a source that was restored to before that delete.
  if (!replace && !(await hasRows(store, name, true))) return false;
  if (!isChanged) return replace ? isStale : [OLDER_CHAIN, 'Give --replace to empty it first'];
  const change = isStale ? 'empty it' : `change its schema (${altered.join(', ')})`;
  const why = `was ${isWritten ? 'written' : 'altered'} since an import filled it, as after a failover`;
  return [`${why}, and this import would ${change}`, NEW_FOLDER, GIVE_UP];
}

/** Returns whether the export was taken from the table into which it is imported. */
function isOwnExport({ manifest }: RegionServer, { source, table, target }: Chosen): boolean {
  const { storeId, lineId = storeId } = source.manifest ?? {};
  const isSameStore = storeId === manifest.store.storeId || lineId === backupStoreId(manifest);
  return isSameStore && table.name === target;
}

/** Returns whether an alter cannot give a filled table this schema, or the cells that go with it. */
function needsRefill(
  engine: RegionServer,
  chains: readonly (readonly Chosen[])[],
  wanted: TableSchema,
  options: ImportOptions,
): boolean {
  const copy = engine.catalog.get(wanted.name).schema;
  if (listDifferences(copy, wanted).includes('key') || outlastsTtl(copy, wanted)) return true;
  // A table that has kept fewer versions than the export that it has lacks some.
  const versions = new Map(copy.families.map((one) => [one.name, familySettings(one).versions]));
  return chains
    .flatMap((chain) => findPositionIn(engine, chain) ?? [])
    .flatMap((imported) => followChain(copy, [imported], options, true).families)
    .some((one) => familySettings(one).versions > (versions.get(one.name) ?? Infinity));
}
