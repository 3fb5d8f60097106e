/**
 * Remembers up to when a table has every export of an origin, so that a later import can find a
 * gap, or the cells of another store. An origin is a digest of the exported store's id, table, rows
 * and columns.
 *
 *     setting                     value
 *     imported.<origin>.<table>   <table id>:<end in milliseconds>:<end TSO, or nothing>:<kin>
 *
 * The end is 0 until the first export is whole. `kin` is the result of `listKin`, joined by commas;
 * release 0.9.0 wrote none. A restore writes another value (origin.ts).
 */
import type { RegionServer } from '../../../core/engine/index.ts';
import { IMPORTED_PREFIX, digestOrigin } from '../../backup/chain/origin.ts';
import { settingsUnder } from '../../../storage/manifest/index.ts';
import { ExportFormatException } from '../../common/errors.ts';
import { shortDigest } from '../../common/short_digest.ts';
import { hasGap, rangeOfExport, selectionIn, timeText } from '../formats/export_chain.ts';
import type { ExportEnd, ExportRange } from '../formats/export_chain.ts';
import type { ExportManifest } from '../formats/export_manifest.ts';
import { exportedOf, type Chosen } from './import_targets.ts';

/** Up to when a table has the exports of one origin. */
export interface Position extends ExportEnd {
  readonly origin: string;
  readonly kin: readonly string[];
}

/** Returns what the table lacks if this export begins after the table's position, or null. */
export function describeGap(engine: RegionServer, one: Chosen): string | null {
  const [range, position] = [rangeOf(one), readPosition(engine, one)];
  if (range === null || position === null || exportedOf(one)?.isIncremental !== true) return null;
  if (exportedOf(one)?.earlierCells === 0 || !hasGap(position, range)) return null;
  const had =
    position.endMs === 0n ? 'no whole export' : `the exports up to ${timeText(position.endMs)}`;
  return `table ${one.target} has ${had}, and this one begins at ${timeText(range.startMs)}; an export between them is missing: import it with the later ones`;
}

/** Records the origin of the table's cells before the first is written, unless it has a position. */
export async function beginPosition(engine: RegionServer, first: Chosen): Promise<void> {
  if (readPosition(engine, first) === null) await save(engine, first, { endMs: 0n, endTso: null });
}

/** Records the import of one table's export. After a gap, the position stays. */
export async function advancePosition(engine: RegionServer, imported: Chosen): Promise<void> {
  const [range, position] = [rangeOf(imported), readPosition(engine, imported)];
  if (range === null || describeGap(engine, imported) !== null) return;
  if (position === null || !reaches(position, range)) await save(engine, imported, range);
}

async function save(
  { catalog, manifest }: RegionServer,
  one: Chosen,
  end: ExportEnd,
): Promise<void> {
  const value = `${catalog.get(one.target).id}:${end.endMs}:${end.endTso ?? ''}:${listKin(one).join()}`;
  await manifest.saveSetting(IMPORTED_PREFIX + keyOf(one), value);
}

/** Returns the chain's export whose end is the table's position, if there is one. */
export function findPositionIn(engine: RegionServer, chain: readonly Chosen[]): Chosen | undefined {
  const position = readPosition(engine, chain[0]!);
  return chain.find((one) => {
    const end = rangeOf(one);
    return position && end && reaches(end, position) && reaches(position, end);
  });
}

/** Returns up to when the table has the exports of this one's origin, or null if that is unknown. */
export function readPosition(engine: RegionServer, one: Chosen): ExportEnd | null {
  // The exports of the whole table hold every part of it.
  const [own, whole] = [
    positionAt(engine, one.target, keyOf(one)),
    positionAt(engine, one.target, keyOf(one, [])),
  ];
  return own === null || (whole !== null && reaches(whole, own)) ? whole : own;
}

/** Returns whether the position is later than the end of this export. */
export function isAfter(position: ExportEnd, one: Chosen): boolean {
  const range = rangeOf(one);
  return range !== null && !reaches(range, position);
}

/** Returns the position of each origin whose exports have filled the table. */
export const listPositions = (engine: RegionServer, target: string): Position[] =>
  [...settingsUnder(engine.manifest, IMPORTED_PREFIX).keys()].flatMap(
    (key) => (key === `${key.split('.', 1)[0]}.${target}` && positionAt(engine, target, key)) || [],
  );

function positionAt(
  { manifest, catalog }: RegionServer,
  target: string,
  key: string,
): Position | null {
  const saved = /^(\d+):(\d+):(\d*)(?::(.+))?$/.exec(
    manifest.get('setting', IMPORTED_PREFIX + key)?.value ?? '',
  );
  // A truncation or a drop has removed the imported cells, and changed the id.
  if (saved === null || Number(saved[1]) !== catalog.get(target).id) return null;
  const origin = key.split('.', 1)[0]!;
  const kin = saved[4]?.split(',') ?? [digestKin(origin, [])];
  return { origin, kin, endMs: BigInt(saved[2]!), endTso: saved[3] ? BigInt(saved[3]) : null };
}

const reaches = (a: ExportEnd, b: ExportEnd): boolean =>
  a.endMs === b.endMs ? (a.endTso ?? 0n) >= (b.endTso ?? 0n) : a.endMs > b.endMs;

/** Returns the origin of an exported table, or of another selection of its cells. */
export const originIn = (
  manifest: ExportManifest | null,
  table: string | null,
  selection: unknown[] = selectionIn(manifest?.options ?? {}),
): string => digestOrigin(manifest?.lineId ?? manifest?.storeId, table, selection);

const keyOf = ({ source, table, target }: Chosen, selection?: unknown[]): string =>
  `${originIn(source.manifest, table.name, selection)}.${target}`;

/**
 * Returns whether the position's exports and this one select the same rows and columns, and their
 * tables are the same or descend from the same one.
 */
export const isKin = ({ origin, kin }: Position, one: Chosen): boolean =>
  origin === originIn(one.source.manifest, one.table.name) ||
  listKin(one).some((digest) => kin.includes(digest));

/** Returns a digest for the exported table and for each one from which it descends. */
function listKin(one: Chosen): string[] {
  const { manifest } = one.source;
  const own = [originIn(manifest, one.table.name), originIn(manifest, one.table.name, [])];
  const origins = new Set([...own, ...(exportedOf(one)?.origins ?? [])]);
  return [...origins].map((origin) => digestKin(origin, selectionIn(manifest?.options ?? {})));
}

/** An inherited origin has the selection of an earlier export, so the present one is added. */
const digestKin = (origin: string, selection: unknown[]): string =>
  shortDigest(JSON.stringify([origin, selection]));

/** Returns null if the folder has no manifest with a valid range. It can be imported all the same. */
function rangeOf({ source: { manifest } }: Chosen): ExportRange | null {
  try {
    return manifest && rangeOfExport(manifest);
  } catch (error) {
    if (error instanceof ExportFormatException) return null;
    throw error;
  }
}
