/**
 * Remembers which chain of a series has filled a table, so that the next import of the series
 * writes only the new exports, and warns if they lack the table. Decides whether a new chain may
 * replace what an earlier one has written.
 *
 *     setting                            value
 *     imported.chain.<origin>.<table>    <table id>:<first export>:<last export>:<choice>:<mixed>:
 *                                        <digest of the series' path>:<exported table>
 *
 * The origin is a digest of the exported table's name, rows and columns. It has no store's id,
 * because a restore changes that. `mixed` is 1 if release 0.9.0 or an earlier one has written two
 * chains into the table.
 */
import { DoNotRetryIOException } from '../../../base/model/index.ts';
import type { RegionServer } from '../../../core/engine/index.ts';
import { shellWord } from '../../../io/index.ts';
import { settingsUnder } from '../../../storage/manifest/index.ts';
import { selectionIn, timeText } from '../formats/export_chain.ts';
import { tablesKnownTo } from '../formats/export_manifest.ts';
import { backupStoreId } from '../../backup/chain/origin.ts';
import { shortDigest } from '../../common/short_digest.ts';
import type { ImportSource } from '../formats/import_source.ts';
import {
  beginPosition,
  isAfter,
  isKin,
  isPositionIn,
  listPositions,
  readPosition,
} from './import_position.ts';
import type { Position } from './import_position.ts';
import { exportedOf, type Chosen } from './import_targets.ts';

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
 * Returns whether a table must be emptied before it gets these chains, because an earlier chain has
 * filled it. Throws DoNotRetryIOException if it must and may not be emptied: `replace` is not set, it
 * is the exported table itself, it has later exports or those of an unrelated table, or no import
 * has written its rows. A table without rows takes any chain with `replace`, and one without any
 * cell takes a later chain without it.
 */
export async function mustEmpty(
  engine: RegionServer,
  chains: readonly (readonly Chosen[])[],
  replace: boolean,
  hasRows: (raw: boolean) => Promise<boolean>,
): Promise<boolean> {
  const { target } = chains[0]![0]!;
  const positions = listPositions(engine, target);
  // An increment cannot fill the table again.
  const whole = chains.filter(([first]) => exportedOf(first!)?.isIncremental !== true);
  const isRelated = (position: Position): boolean => whole.some(([one]) => isKin(position, one!));
  const isNew = (chain: readonly Chosen[]): boolean => {
    const first = chain[0]!;
    if (first.source.series === undefined && !replace) return false;
    const [firstId, , , mixed] = readRecord(engine, first);
    if (mixed === '1') return true;
    if (firstId === first.source.id || isPositionIn(engine, chain)) return false;
    if (firstId !== undefined || readPosition(engine, first) !== null) return true;
    return positions.some((one) => isKin(one, first) || (replace && !isRelated(one)));
  };
  const isSource = whole.some(([first]) => isExportOfTarget(engine, first!));
  const isForeign = replace && !isSource && positions.length === 0;
  const renewed = whole.find(isNew);
  const chain = renewed ?? (isForeign ? whole[0] : undefined);
  if (chain === undefined || (isSource && !replace)) return false;
  if (replace && !(await hasRows(false))) return !isSource && renewed !== undefined;

  const { dir, series } = chain[0]!.source;
  const refuse = (why: string): never => {
    throw new DoNotRetryIOException(`cannot import ${dir}: ${why}`);
  };
  const truncate = `run 'cellar truncate ${shellWord(target)}' on the copy and import again`;
  if (isSource) {
    refuse(
      `it is an export of this store's own table ${target}, whose later changes would be lost. Import it into another store or table, or leave out --replace to add its cells`,
    );
  }
  if (positions.length === 0 || !positions.every(isRelated)) {
    const add =
      series === undefined ? 'leave out --replace' : `import ${series.pattern} without --replace`;
    const origin =
      renewed === undefined
        ? 'has rows that no import has written, which its source may have deleted'
        : 'was filled by the exports of another store or job, and may be the last copy of a lost store';
    refuse(
      `table ${target} ${origin}. To give those rows up, ${truncate}. To add the cells to them, ${add}`,
    );
  }
  const later = positions.find((one) => isAfter(one, chain.at(-1)!));
  if (later !== undefined) {
    refuse(
      `table ${target} has a later export, of ${timeText(later.endMs)}. Import the folder that has the newest chain. To go back to this one, ${truncate}`,
    );
  }
  // Even a delete marker would hide a row of a source that was restored to before that delete.
  if (!replace && (await hasRows(true))) {
    refuse(
      `it begins a new chain, and table ${target} was filled by an earlier one, whose rows and deletes would stay. Give --replace to empty the table first`,
    );
  }
  return replace;
}

/** Returns whether the export was taken from the table into which it is imported. */
function isExportOfTarget({ manifest }: RegionServer, { source, table, target }: Chosen): boolean {
  const { storeId, lineId = storeId } = source.manifest ?? {};
  const isSameStore = storeId === manifest.store.storeId || lineId === backupStoreId(manifest);
  return isSameStore && table.name === target;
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
      `${last.dir}: table ${name} is no longer exported: if it was dropped, drop its copy ${target} too. To keep that, name the other tables in --tables`,
    );
  }
  return warnings;
}
