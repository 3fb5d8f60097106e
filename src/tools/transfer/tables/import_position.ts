/**
 * Remembers up to when a table has every export of an origin, so that a later import can report a
 * gap. An origin is a digest of the exported store's id, table, rows and columns.
 *
 *     setting                     value
 *     imported.<origin>.<table>   <table id>:<end in milliseconds>:<end TSO, or nothing>
 */
import type { RegionServer } from '../../../core/engine/index.ts';
import { IMPORTED_PREFIX, digestOrigin } from '../../backup/chain/origin.ts';
import { ExportFormatException } from '../../backup/common/errors.ts';
import { hasGap, rangeOfExport, selectionIn, timeText } from '../formats/export_chain.ts';
import type { ExportEnd, ExportRange } from '../formats/export_chain.ts';
import type { ExportManifest } from '../formats/export_manifest.ts';
import { exportedOf, type Chosen } from './import_targets.ts';

/**
 * Records the import of one table's export. Returns null, or a warning if it begins after the table's
 * position, which then stays, so that each import warns until the gap is filled.
 */
export async function advancePosition(
  engine: RegionServer,
  imported: Chosen,
): Promise<string | null> {
  const range = rangeOf(imported);
  if (range === null) return null;
  const position = readPosition(engine, imported);
  if (
    position !== null &&
    exportedOf(imported)?.isIncremental === true &&
    hasGap(position, range)
  ) {
    return `${imported.source.dir}: table ${imported.target} has the exports up to ${timeText(position.endMs)}, and this one begins at ${timeText(range.startMs)}; an export between them is missing: import it with the later ones`;
  }
  if (position === null || !reaches(position, range)) {
    const { id } = engine.catalog.get(imported.target);
    const value = `${id}:${range.endMs}:${range.endTso ?? ''}`;
    await engine.manifest.saveSetting(settingOf(imported), value);
  }
  return null;
}

/** Returns whether the table has an export of the chain's origin that is not of this chain. */
export function isPositionOutside(engine: RegionServer, chain: readonly Chosen[]): boolean {
  const position = readPosition(engine, chain[0]!);
  return (
    position !== null &&
    !chain.map(rangeOf).some((end) => end && reaches(end, position) && reaches(position, end))
  );
}

function readPosition({ manifest, catalog }: RegionServer, imported: Chosen): ExportEnd | null {
  const { id } = catalog.get(imported.target);
  const positionAt = (setting: string): ExportEnd | null => {
    const saved = /^(\d+):(\d+):(\d*)$/.exec(manifest.get('setting', setting)?.value ?? '');
    // A truncation or a drop has removed the imported cells, and changed the id.
    if (saved === null || Number(saved[1]) !== id) return null;
    return { endMs: BigInt(saved[2]!), endTso: saved[3] ? BigInt(saved[3]) : null };
  };
  // The exports of the whole table hold every part of it.
  const [own, whole] = [positionAt(settingOf(imported)), positionAt(settingOf(imported, []))];
  return own === null || (whole !== null && reaches(whole, own)) ? whole : own;
}

const reaches = (a: ExportEnd, b: ExportEnd): boolean =>
  a.endMs === b.endMs ? (a.endTso ?? 0n) >= (b.endTso ?? 0n) : a.endMs > b.endMs;

function settingOf(
  { source: { manifest }, table, target }: Chosen,
  selection: unknown[] = selectionIn(manifest?.options ?? {}),
): string {
  return `${IMPORTED_PREFIX}${digestOrigin(manifest?.storeId, table.name, selection)}.${target}`;
}

/** Returns the origin of each table of an export. */
export const originsIn = ({ storeId, tables, options }: ExportManifest): string[] =>
  tables.map(({ name }) => digestOrigin(storeId, name, selectionIn(options)));

/** Returns null if the folder has no manifest with a valid range. It can be imported all the same. */
function rangeOf({ source: { manifest } }: Chosen): ExportRange | null {
  try {
    return manifest && rangeOfExport(manifest);
  } catch (error) {
    if (error instanceof ExportFormatException) return null;
    throw error;
  }
}
