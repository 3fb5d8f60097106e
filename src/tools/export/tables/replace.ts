/** Plans how an import empties and alters its tables, so that they equal their exports. */
import { DoNotRetryIOException } from '../../../base/model/index.ts';
import type { PortableConnection, TableSchema } from '../../../base/model/index.ts';
import { EmbeddedConnection } from '../../../core/engine/index.ts';
import type { Work } from '../../common/index.ts';
import { followChain, listDifferences } from './copy_schema.ts';
import { GIVE_UP, judgeCopy, type Objection } from './copy_rules.ts';
import { commandsFor } from './import_chain.ts';
import { listPositions } from './import_position.ts';
import { chainsOf, type Chosen } from './import_targets.ts';
import { CopyState } from './own_changes.ts';
import type { ImportContext, ImportOptions } from './table_import.ts';

export interface Replacement {
  readonly target: string;
  readonly isEmptied: boolean;
  /** The aspects of its schema that change (copy_schema.ts). */
  readonly altered: readonly string[];
  readonly wanted: TableSchema;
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
  const replacements: Replacement[] = [];
  const refused = new Map<string, Objection>();
  for (const [target, own] of groupByTarget(existing)) {
    const copy = store.engine.catalog.get(target).schema;
    const wanted = options.replace === true ? wantedSchema(store, own, options) : copy;
    const changes = await new CopyState(store, work, own, wanted).find();
    const isEmptied = await judgeCopy(store, chainsOf(own), { ...changes, wanted }, options);
    const altered = listDifferences(copy, wanted);
    if (typeof isEmptied !== 'boolean') refused.set(target, isEmptied);
    else if (isEmptied || altered.length > 0)
      replacements.push({ target, isEmptied, altered, wanted });
  }
  if (refused.size === 0) return replacements;
  const { dir, series } = existing.at(-1)!.source;
  const text = describeObjections(store, refused);
  throw new DoNotRetryIOException(`cannot import ${series?.pattern ?? dir}: ${text}`);
}

/** Returns each reason and remedy once. The text ends with the commands, so that they can be pasted. */
function describeObjections(
  { engine }: EmbeddedConnection,
  byTable: Map<string, Objection>,
): string {
  const tablesWith = (text: string): string[] =>
    [...byTable].flatMap(([table, texts]) => (texts.includes(text) ? table : []));
  const reasons = [...new Set(byTable.values().map(([why]) => why))].map((why) => {
    const tables = tablesWith(why);
    return `${tables.length > 1 ? 'each of the tables' : 'table'} ${tables.join(', ')} ${why}`;
  });
  const remedies = new Set(byTable.values().flatMap(([, ...texts]) => texts));
  if (remedies.delete(GIVE_UP))
    remedies.add(`${GIVE_UP}: ${commandsFor(engine, 'truncate', tablesWith(GIVE_UP))}`);
  return [reasons.join('; '), ...remedies].join('. ');
}

/** Records the import for each table, so that the next one finds the changes of others. */
export async function recordImport(
  { store, work, chosen, options }: ImportContext,
  state: 'begun' | 'ended',
): Promise<void> {
  if (!(store instanceof EmbeddedConnection)) return;
  const save = (own: readonly Chosen[]): Promise<void> =>
    new CopyState(store, work, own, wantedSchema(store, own, options)).save(state);
  // Commits that are queued together share their syncs.
  await Promise.all(groupByTarget(chosen).values().map(save));
}
