/** Plans how an import empties and alters its tables, so that they equal their exports. */
import { DoNotRetryIOException, familySettings } from '../../../base/model/index.ts';
import type { PortableConnection, TableSchema } from '../../../base/model/index.ts';
import { changeOf } from '../../../base/model/descriptors/changes.ts';
import { EmbeddedConnection } from '../../../core/engine/index.ts';
import { outlastsTtl } from '../../../core/engine/state/delete_markers.ts';
import type { Work } from '../../common/index.ts';
import { followChain, listDifferences } from './copy_schema.ts';
import { commandsFor, judgeCopy, type Objection } from './import_chain.ts';
import { findPositionIn, listPositions } from './import_position.ts';
import { chainsOf, selectedFamilies, type Chosen } from './import_targets.ts';
import { CopyMarks } from './own_changes.ts';
import type { ImportContext, ImportOptions } from './table_import.ts';

export interface Replacement {
  readonly target: string;
  readonly isEmptied: boolean;
  /** The aspects of its schema that change (copy_schema.ts). */
  readonly altered: readonly string[];
  readonly schema: TableSchema;
}

/** Cells from a folder without a manifest count as those of any other writer. */
const groupByTarget = (chosen: readonly Chosen[]): Map<string, Chosen[]> =>
  Map.groupBy(
    chosen.filter(({ source }) => source.manifest !== null),
    (one) => one.target,
  );

/** Returns the schema that a table needs for these exports. */
function wantedSchema(
  { engine }: EmbeddedConnection,
  own: readonly Chosen[],
  options: ImportOptions,
): TableSchema {
  const { name, schema } = engine.catalog.get(own[0]!.target);
  const chains = chainsOf(own);
  const isShared = chains.length > 1 || listPositions(engine, name).length > 1;
  return chains.reduce((copy, chain) => followChain(copy, chain, options, isShared), schema);
}

/**
 * Returns the tables to empty or alter, which are none without the option `replace`. Throws one
 * DoNotRetryIOException for all the tables that cannot take their exports.
 */
export async function planReplacements(
  store: PortableConnection,
  work: Work,
  existing: readonly Chosen[],
  options: ImportOptions,
): Promise<Replacement[]> {
  if (!(store instanceof EmbeddedConnection)) return [];
  const { replace = false } = options;
  const replacements: Replacement[] = [];
  const refused: { target: string; objection: Objection }[] = [];
  for (const [target, own] of groupByTarget(existing)) {
    const [chains, copy] = [chainsOf(own), store.engine.catalog.get(target).schema];
    const schema = replace ? wantedSchema(store, own, options) : copy;
    const altered = listDifferences(copy, schema);
    const { isWritten, isAltered } = await new CopyMarks(store, work, own).find();
    const verdict = await judgeCopy(store, chains, {
      replace,
      altered,
      isWritten,
      isAltered,
      needsRefill: replace && needsRefill(store, chains, schema, options),
      endsCells: selectedFamilies(own[0]!) === undefined && outlastsTtl(schema, copy),
    });
    if (typeof verdict !== 'boolean') refused.push({ target, objection: verdict });
    else if (verdict || altered.length > 0)
      replacements.push({ target, isEmptied: verdict, altered, schema });
  }
  if (refused.length === 0) return replacements;
  const reasons = Array.from(
    Map.groupBy(refused, ({ objection }) => objection.why),
    ([why, all]) =>
      `${all.length > 1 ? 'each of the tables' : 'table'} ${all.map(({ target }) => target).join(', ')} ${why}`,
  );
  const remedies = new Set(refused.flatMap(({ objection }) => objection.remedies));
  const givenUp = refused.flatMap(({ target, objection }) =>
    objection.offersTruncate ? target : [],
  );
  if (givenUp.length > 0) {
    remedies.add(
      `If this is the copy, give its rows up, and then import again: ${commandsFor(store.engine, 'truncate', givenUp)}`,
    );
  }
  const { dir, series } = existing.at(-1)!.source;
  throw new DoNotRetryIOException(
    `cannot import ${series?.pattern ?? dir}: ${reasons.join('; ')}. ${[...remedies].join('. ')}`,
  );
}

/** Returns whether an alter cannot give a filled table this schema, or the cells that go with it. */
function needsRefill(
  { engine }: EmbeddedConnection,
  chains: readonly (readonly Chosen[])[],
  wanted: TableSchema,
  options: ImportOptions,
): boolean {
  const copy = engine.catalog.get(wanted.name).schema;
  if (listDifferences(copy, wanted).includes('key') || outlastsTtl(copy, wanted)) return true;
  // A table that has kept fewer versions than its last export lacks some.
  const imported = chains.flatMap((chain) => findPositionIn(engine, chain) ?? []);
  const { families } = imported.reduce(
    (one, last) => followChain(one, [last], options, true),
    copy,
  );
  return copy.families
    .map(familySettings)
    .some(({ name, versions }) =>
      families.some((one) => one.name === name && familySettings(one).versions > versions),
    );
}

/** Leaves a mark for each table, by which the next import finds the changes of others. */
export async function markImport(
  { store, work, chosen, options }: ImportContext,
  state: 'begun' | 'ended',
): Promise<void> {
  if (!(store instanceof EmbeddedConnection)) return;
  const save = (own: readonly Chosen[]): Promise<void> =>
    new CopyMarks(store, work, own).save(state, wantedSchema(store, own, options));
  // Commits that are queued together share their syncs.
  await Promise.all(groupByTarget(chosen).values().map(save));
}

/** Empties a table if that is planned. The splits of one key may cut the prefixes of another. */
export async function emptyTable(
  { admin }: PortableConnection,
  planned: Replacement,
): Promise<void> {
  const preserveSplits = !planned.altered.includes('key');
  if (planned.isEmptied) await admin.truncateTable(planned.target, { preserveSplits });
}

export async function alterTable(
  { admin }: PortableConnection,
  planned: Replacement,
): Promise<void> {
  if (planned.altered.length === 0) return;
  await admin.alterTable(changeOf(await admin.describeTable(planned.target), planned.schema, true));
}
