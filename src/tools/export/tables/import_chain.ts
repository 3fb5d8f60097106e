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
import type { EmbeddedConnection, RegionServer } from '../../../core/engine/index.ts';
import { shellWord } from '../../../io/index.ts';
import { settingsUnder } from '../../../storage/manifest/index.ts';
import { selectionIn, timeText } from '../formats/export_chain.ts';
import { tablesKnownTo } from '../formats/export_manifest.ts';
import { backupStoreId } from '../../backup/chain/origin.ts';
import { shortDigest } from '../../common/short_digest.ts';
import type { ImportSource } from '../formats/import_source.ts';
import {
  beginPosition,
  findPositionIn,
  isAfter,
  isKin,
  listPositions,
  readPosition,
} from './import_position.ts';
import type { Position } from './import_position.ts';
import { exportedOf, hasRows, type Chosen } from './import_targets.ts';
import type { OwnChanges } from './own_changes.ts';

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

/** How an existing table relates to the exports that it is to get. */
interface Copy extends OwnChanges {
  readonly replace: boolean;
  /** The aspects of its schema that the import would change. */
  readonly altered: readonly string[];
  readonly needsRefill: boolean;
  /** That change would shorten a TTL, also for the cells of other jobs. */
  readonly endsCells: boolean;
}

/** Why a table cannot take its exports. */
export interface Objection {
  /** Follows the table's name. */
  readonly why: string;
  readonly remedies: readonly string[];
  readonly offersTruncate: boolean;
}

const NEW_FOLDER = 'To keep its rows, import into a new folder, with --create --data NEW_FOLDER';

/**
 * Returns whether a table must be emptied before it gets these chains, or why it may not be emptied
 * or altered. A table without rows takes any store's chain with `replace`, and one without any cell
 * takes a later chain without it.
 */
export async function judgeCopy(
  store: EmbeddedConnection,
  chains: readonly (readonly Chosen[])[],
  { replace, altered, needsRefill, endsCells, isWritten, isAltered }: Copy,
): Promise<boolean | Objection> {
  const { engine } = store;
  const firsts = chains.map((chain) => chain[0]!);
  const { target, source } = firsts[0]!;
  const positions = listPositions(engine, target);
  const whole = chains.filter(([first]) => exportedOf(first!)?.isIncremental !== true);
  const isRelated = (position: Position): boolean => firsts.some((one) => isKin(position, one));
  const isNew = (chain: readonly Chosen[]): boolean => {
    const first = chain[0]!;
    if (first.source.series === undefined && !replace) return false;
    const [firstId, , , mixed] = readRecord(engine, first);
    if (mixed === '1') return true;
    if (firstId === first.source.id || findPositionIn(engine, chain)) return false;
    if (firstId !== undefined || readPosition(engine, first) !== null) return true;
    return positions.some((one) => isKin(one, first) || (replace && !isRelated(one)));
  };
  const isFilled = positions.length > 0;
  // A copy of a store's folder cannot be told from that store until an import has filled it.
  const isFollowed = firsts.every((one) => readPosition(engine, one) !== null);
  const mayBeSource =
    (isWritten || !isFollowed) && firsts.some((one) => isExportOfTarget(engine, one));
  const isStale = isFilled ? needsRefill || whole.some(isNew) : replace && whole.length > 0;
  const later = chains
    .flatMap((chain) =>
      (isStale ? positions : [readPosition(engine, chain[0]!)]).filter(
        (one) => one !== null && isAfter(one, chain.at(-1)!),
      ),
    )
    .at(0);
  if (!replace && (!isStale || mayBeSource)) return false;
  if (!isStale && altered.length === 0 && !later) return false;

  const object = (why: string, ...remedies: string[]): Objection => ({
    why,
    remedies,
    offersTruncate: true,
  });
  if (isStale && whole.length < chains.length) {
    const why = 'must be filled again, which takes a full export';
    return { why, remedies: ['Import the whole chain'], offersTruncate: false };
  }
  const isChanged = isWritten || (isAltered && altered.length > 0);
  // After a failover, even the deletes of all rows are writes that the old source must not undo.
  const isInUse = isChanged && (altered.length > 0 || positions.some(isRelated));
  if (replace && !isInUse && !(await hasRows(store, target))) {
    return isStale && (isFilled || (await hasRows(store, target, true)));
  }
  const add = `To add the cells to them, import ${source.series?.pattern ?? 'it'} without --replace`;
  if (mayBeSource) {
    const why =
      'may be the live table, because the export is of this store or of a copy of its folder';
    return object(why, NEW_FOLDER, add);
  }
  if (!isFilled) {
    return object(
      'has rows that no import has written, which its source may have deleted',
      NEW_FOLDER,
      add,
    );
  }
  const isForeign = isStale || endsCells ? !positions.every(isRelated) : !isFollowed;
  if (isForeign) {
    const why =
      'was filled by the exports of another store or job, and may be the last copy of a lost store';
    return object(why, NEW_FOLDER, add);
  }
  if (later) {
    return object(
      `has a later export, of ${timeText(later.endMs)}`,
      'Import the folder that has the newest chain',
    );
  }
  // Even a delete marker would hide a row of a source that was restored to before that delete.
  if (!replace && !(await hasRows(store, target, true))) return false;
  if (isChanged) {
    const change = isStale ? 'empty it' : `change its schema (${altered.join(', ')})`;
    const why = `was ${isWritten ? 'written' : 'altered'} since an import filled it, as after a failover, and this import would ${change}`;
    return object(why, NEW_FOLDER);
  }
  if (replace) return isStale;
  const why =
    'was filled by an earlier chain, whose rows and deletes would stay beside the new chain';
  return { why, remedies: ['Give --replace to empty it first'], offersTruncate: false };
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

/** Returns whether the export was taken from the table into which it is imported. */
function isExportOfTarget({ manifest }: RegionServer, { source, table, target }: Chosen): boolean {
  const { storeId, lineId = storeId } = source.manifest ?? {};
  const isSameStore = storeId === manifest.store.storeId || lineId === backupStoreId(manifest);
  return isSameStore && table.name === target;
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
