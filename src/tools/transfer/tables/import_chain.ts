/**
 * Remembers which chain of a series has filled a table, so that the next import of the series
 * writes only the new exports, and warns if they are of another chain or lack the table.
 *
 *     setting                            value
 *     imported.chain.<origin>.<table>    <table id>:<first export>:<last export>:<choice>:<mixed>:
 *                                        <digest of the series' path>:<exported table>
 *
 * The origin is a digest of the exported table's name, rows and columns. It has no store's id,
 * because a restore changes that. `mixed` is 1 once the table has cells of two chains.
 */
import type { RegionServer } from '../../../core/engine/index.ts';
import { settingsUnder } from '../../../storage/manifest/index.ts';
import { selectionIn } from '../formats/export_chain.ts';
import { tablesKnownTo } from '../formats/export_manifest.ts';
import { shortDigest } from '../../backup/common/short_digest.ts';
import type { ImportSource } from '../formats/import_source.ts';
import { isPositionOutside } from './import_position.ts';
import type { Chosen } from './import_targets.ts';

const PREFIX = 'imported.chain.';

export interface ChainImport {
  /** The exports that the table has. Written again, they could bring deleted rows back. */
  readonly imported: readonly Chosen[];
  readonly warning: string | null;
  /** Records that the import starts to write. */
  begin(): Promise<void>;
  /** Records that the table has the whole chain. Its cells must be durable. */
  finish(): Promise<void>;
}

/** Returns the state of an import of one table's exports. `choice` stands for its filter and renames. */
export function readChainImport(
  engine: RegionServer,
  chain: readonly Chosen[],
  choice: string,
): ChainImport {
  const { source, table, target } = chain[0]!;
  const origin = shortDigest(JSON.stringify([table.name, selectionIn(source.manifest!.options)]));
  const name = `${PREFIX}${origin}.${target}`;
  const tableId = `${engine.catalog.get(target).id}`;
  const [savedId, first, last = '', savedChoice, mixed] =
    engine.manifest.get('setting', name)?.value.split(':') ?? [];
  // A truncation or a drop has removed the imported cells, and changed the id.
  const isKnown = savedId === tableId;
  const isMixed = isKnown ? mixed === '1' || first !== source.id : isPositionOutside(engine, chain);
  const isSame = isKnown && savedChoice === choice;
  const imported = chain.slice(
    0,
    isSame ? chain.findIndex((one) => one.source.id === last) + 1 : 0,
  );
  const save = async (end: Chosen | undefined): Promise<void> => {
    const state = [tableId, source.id, end?.source.id ?? '', choice, Number(isMixed)];
    const from = [shortDigest(source.series!.place), table.name];
    await engine.manifest.saveSetting(name, [...state, ...from].join(':'));
  };
  const warning = `${source.dir}: table ${target} was filled by another chain, and may keep rows that were deleted since: drop or truncate it, and import again`;
  return {
    imported,
    warning: isMixed ? warning : null,
    begin: () => save(imported.at(-1)),
    finish: () => save(chain.at(-1)),
  };
}

/** Returns a warning for each table that a series has filled and no longer has, by the table's name. */
export function describeDropped(
  { manifest, catalog }: RegionServer,
  sources: readonly ImportSource[],
): Map<string, string> {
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
      `${last.dir}: table ${name} is no longer exported: if it was dropped, drop its copy ${target} too`,
    );
  }
  return warnings;
}
