/**
 * Remembers up to when a table has every imported export, so that a later import can report a gap.
 *
 *     setting            value
 *     imported.<table>   <table id>:<end in milliseconds>:<end TSO, or nothing>
 */
import type { RegionServer } from '../../../core/engine/index.ts';
import { ExportFormatException } from '../../backup/common/errors.ts';
import { hasGap, rangeOfExport, timeText } from '../formats/export_chain.ts';
import type { ExportEnd, ExportRange } from '../formats/export_chain.ts';
import { exportedOf, type Chosen } from './import_targets.ts';

/**
 * Records the import of one table's exports, the oldest first. Returns a warning if they begin after
 * the table's position, which then stays, so that each import warns until the gap is filled.
 */
export async function advancePosition(
  { manifest, catalog }: RegionServer,
  chain: readonly Chosen[],
): Promise<string[]> {
  const [first, last] = [chain[0]!, chain.at(-1)!];
  const [next, end] = [rangeOf(first), rangeOf(last)];
  if (next === null || end === null) return [];
  const [name, { id }] = [`imported.${first.target}`, catalog.get(first.target)];
  const saved = /^(\d+):(\d+):(\d*)$/.exec(manifest.get('setting', name)?.value ?? '');
  // A truncation or a drop has removed the imported cells, and changed the id.
  const position: ExportEnd | null =
    saved !== null && Number(saved[1]) === id
      ? { endMs: BigInt(saved[2]!), endTso: saved[3] ? BigInt(saved[3]) : null }
      : null;
  if (position !== null && exportedOf(first)?.isIncremental === true && hasGap(position, next)) {
    return [
      `${first.source.dir}: table ${first.target} has the exports up to ${timeText(position.endMs)}, and this one begins at ${timeText(next.startMs)}; an export between them is missing: import it with the later ones`,
    ];
  }
  const { endMs, endTso } = end;
  const isOlder =
    position !== null &&
    (endMs === position.endMs ? (endTso ?? 0n) <= (position.endTso ?? 0n) : endMs < position.endMs);
  if (!isOlder) await manifest.saveSetting(name, `${id}:${endMs}:${endTso ?? ''}`);
  return [];
}

/** Returns null if the folder has no manifest with a valid range. It can be imported all the same. */
function rangeOf({ source: { manifest } }: Chosen): ExportRange | null {
  try {
    return manifest && rangeOfExport(manifest);
  } catch (error) {
    if (error instanceof ExportFormatException) return null;
    throw error;
  }
}
