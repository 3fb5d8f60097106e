/**
 * Remembers which chain of a series has filled a table, so that the next import of the series
 * writes only the new exports, and warns if they lack the table.
 *
 *     setting                            value
 *     imported.chain.<digest>.<table>    <table id>:<first export>:<last export>:<choice>:<mixed>:
 *                                        <digest of the series' path>:<exported table>
 *
 * The digest is of the exported table's name, rows and columns. Unlike an origin, it has no store's
 * id, because a restore changes that. `mixed` is 1 if release 0.9.0 or an earlier one has written
 * two chains into the table.
 */
import type { RegionServer } from '../../../core/engine/index.ts';
import { shellWord } from '../../../io/index.ts';
import { settingsUnder } from '../../../storage/manifest/index.ts';
import { selectionIn } from '../formats/export_chain.ts';
import { tablesKnownTo } from '../formats/export_manifest.ts';
import { shortDigest } from '../../common/short_digest.ts';
import type { ImportSource } from '../formats/import_source.ts';
import {
  beginPosition,
  findPositionIn,
  isKin,
  listPositions,
  readPosition,
} from './import_position.ts';
import type { Chosen } from './import_targets.ts';

const PREFIX = 'imported.chain.';

export interface ChainImport {
  /** The exports that the table has. Written again, they could bring deleted rows back. */
  readonly imported: readonly Chosen[];
  /** Records that the import starts to write. */
  begin(): Promise<void>;
  /** Records that the table has the whole chain. Its cells must be durable. */
  finish(): Promise<void>;
}

const settingOf = ({ source, table, target }: Chosen): string =>
  `${PREFIX}${shortDigest(JSON.stringify([table.name, selectionIn(source.manifest!.options)]))}.${target}`;

/** Returns the fields after the table's id; none after a truncation or a drop, which change that id. */
function readRecord({ manifest, catalog }: RegionServer, first: Chosen): string[] {
  const [id, ...fields] = manifest.get('setting', settingOf(first))?.value.split(':') ?? [];
  return id === `${catalog.get(first.target).id}` ? fields : [];
}

/** Returns the state of an import of one table's exports. `choice` stands for its filter and renames. */
export function readChainImport(
  engine: RegionServer,
  chain: readonly Chosen[],
  choice: string,
): ChainImport {
  const first = chain[0]!;
  const { source, table, target } = first;
  const tableId = engine.catalog.get(target).id;
  const [, last, savedChoice] = readRecord(engine, first);
  const count = savedChoice === choice ? chain.findIndex((one) => one.source.id === last) + 1 : 0;
  const imported = chain.slice(0, count);
  const save = async (end: Chosen | undefined): Promise<void> => {
    const state = [tableId, source.id, end?.source.id ?? '', choice, 0];
    const from = [shortDigest(source.series!.place), table.name];
    await engine.manifest.saveSetting(settingOf(first), [...state, ...from].join(':'));
  };
  return {
    imported,
    begin: () => beginPosition(engine, first).then(() => save(imported.at(-1))),
    finish: () => save(chain.at(-1)),
  };
}

/**
 * Returns whether a chain that begins with a full export is not the one that has filled its table.
 * `hasStranger`: the table has exports that are unrelated to this import.
 */
export function isNewChain(
  engine: RegionServer,
  chain: readonly Chosen[],
  { replace, hasStranger }: { readonly replace: boolean; readonly hasStranger: boolean },
): boolean {
  const first = chain[0]!;
  if (first.source.series === undefined && !replace) return false;
  const [firstId, , , mixed] = readRecord(engine, first);
  if (mixed === '1') return true;
  if (firstId === first.source.id || findPositionIn(engine, chain)) return false;
  if (firstId !== undefined || readPosition(engine, first) !== null) return true;
  const hasKin = listPositions(engine, first.target).some((one) => isKin(one, first));
  return hasKin || (replace && hasStranger);
}

/** Returns a line for the shell that runs a command on each of the store's tables. */
export function commandsFor(
  engine: RegionServer,
  command: string,
  tables: readonly string[],
): string {
  const data = engine.isInMemory ? '' : ` --data ${shellWord(engine.layout.dir)}`;
  return tables.map((table) => `cellar ${command} ${shellWord(table)}${data}`).join(' && ');
}

/** Returns a warning for each table that a series has filled and no longer has, by the table's name. */
export function describeDropped(
  engine: RegionServer,
  sources: readonly ImportSource[],
): Map<string, string> {
  const { manifest, catalog } = engine;
  const newest = new Map(
    sources.flatMap((one) => (one.series ? [[shortDigest(one.series.place), one] as const] : [])),
  );
  const warnings = new Map<string, string>();
  for (const [key, value] of settingsUnder(manifest, PREFIX)) {
    const target = key.slice(key.indexOf('.') + 1);
    const [tableId, , , , , place = '', ...parts] = value.split(':');
    const [last, name] = [newest.get(place), parts.join(':')];
    if (last === undefined || `${catalog.find(target)?.id}` !== tableId) continue;
    if (tablesKnownTo(last.manifest!).includes(name)) continue;
    warnings.set(
      target,
      `${last.dir}: table ${name} is no longer exported. To keep its copy, name the other tables in --tables. If it was dropped, drop the copy too: ${commandsFor(engine, 'drop --force', [target])}`,
    );
  }
  return warnings;
}
