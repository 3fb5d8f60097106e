/**
 * Decides when a load or an import may use `StagedRows`, and from which size it bypasses the WAL.
 */
import type { RegionServer } from '../region_server.ts';
import type { TableState } from '../state/table_state.ts';

/** Returns whether a command alone holds the folder, nothing keeps the WAL, and the table is empty. */
export function allowsStaging(engine: RegionServer, table: TableState): boolean {
  if (!engine.isHeldByWriteCommand || !table.enabled || table.settings.readOnly) return false;
  if (engine.archive.isWanted || engine.pins.list().length > 0) return false;
  // The cells of a sorted load share one write number, and these families order cells by it.
  if (table.families.some(({ settings }) => settings.newVersionBehavior)) return false;
  return table.intents === null && isEmpty(table);
}

/**
 * Returns the size of row edits from which a load is large. The live WAL would not keep so much
 * whole either, so a reader of the feed loses nothing that it could have counted on.
 */
export const largeBytesOf = ({ settings }: RegionServer): number => settings.logSegmentBytes;

/** An index of a table without records has only stale entries, which readers ignore. */
const isEmpty = ({ regions }: TableState): boolean =>
  regions
    .flatMap(({ stores }) => stores)
    .every((one) => one.settings.index !== undefined || one.files.length + one.memstoreCells === 0);
