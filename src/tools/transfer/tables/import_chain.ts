/**
 * Remembers which chain of a series has filled a table, so that the next import of the series
 * writes only the new exports, and warns if they are of another chain.
 *
 *     setting                            value
 *     imported.chain.<origin>.<table>    <table id>:<first export>:<last export>:<choice>:<mixed>
 *
 * The origin is a digest of the exported table's name, rows and columns. It has no store's id,
 * because a restore changes that. `mixed` is 1 once the table has cells of two chains.
 */
import type { RegionServer } from '../../../core/engine/index.ts';
import { selectionIn } from '../formats/export_chain.ts';
import { shortDigest } from '../formats/import_source.ts';
import { isPositionOutside } from './import_position.ts';
import type { Chosen } from './import_targets.ts';

export interface ChainImport {
  /** The exports that the table has. Written again, they could bring deleted rows back. */
  readonly imported: readonly Chosen[];
  readonly warning: string | null;
  /** Records that the table has the whole chain. Its cells must be durable. */
  finish(): Promise<void>;
}

/** Records the start of an import of one table's exports. `choice` stands for its filter and renames. */
export async function beginChain(
  engine: RegionServer,
  chain: readonly Chosen[],
  choice: string,
): Promise<ChainImport> {
  const { source, table, target } = chain[0]!;
  const origin = shortDigest(JSON.stringify([table.name, selectionIn(source.manifest!.options)]));
  const name = `imported.chain.${origin}.${target}`;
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
    const value = [tableId, source.id, end?.source.id ?? '', choice, Number(isMixed)].join(':');
    await engine.manifest.saveSetting(name, value);
  };
  await save(imported.at(-1));
  const warning = `${source.dir}: table ${target} was filled by another chain, and may keep rows that were deleted since: drop or truncate it, and import again`;
  return { imported, warning: isMixed ? warning : null, finish: () => save(chain.at(-1)) };
}
