/** The `onHidden` option of a put: reports its cells that delete markers hide. */
import { highOf, lowOf, u32 } from '../../../base/cell/index.ts';
import { READ_DEFAULT } from '../../../base/model/index.ts';
import type { Cell, HiddenPut } from '../../../base/model/index.ts';
import { columnKey } from '../../../base/mutation/index.ts';
import type { CallerMutation } from '../../../base/mutation/index.ts';
import { oneRowOf, readOneRow } from '../read/read_filter.ts';
import type { WriteDependencies } from './dependencies.ts';
import { columnAt } from './encode_cells.ts';
import { hides } from './stored_markers.ts';

/** Reads the rows of puts that were committed at `tso` and calls `onHidden` for each hidden cell. */
export async function reportHidden(
  engine: WriteDependencies,
  tableName: string,
  puts: readonly CallerMutation[],
  tso: bigint,
): Promise<void> {
  for (const { row, cells, from, to, onHidden } of puts) {
    if (onHidden === undefined) continue;
    const table = engine.catalog.enabled(tableName);
    const own = new Set<string>();
    for (let at = from; at < to; at += 4 + u32(cells, at)) {
      const { familyIndex, qualifier } = columnAt(table, cells, at + 4);
      const { name, newVersionBehavior } = table.families[familyIndex]!.settings;
      // With NEW_VERSION_BEHAVIOR, markers hide older writes only.
      if (!newVersionBehavior) own.add(columnKey(name, qualifier));
    }
    const isOwn = (cell: Cell): boolean =>
      cell.tso === tso && own.has(columnKey(cell.family, cell.qualifier));
    const raw = await readRaw(engine, tableName, row, tso);
    for (const hidden of hiddenPuts(raw, isOwn)) onHidden(hidden);
  }
}

/** Returns all cells of a row as of a commit, markers and hidden cells too. */
async function readRaw(
  { reads, env }: WriteDependencies,
  tableName: string,
  row: Uint8Array,
  tso: bigint,
): Promise<Cell[]> {
  const spec = { ...oneRowOf(READ_DEFAULT, row), raw: true, versions: 0x7fffffff };
  const moment = { high: highOf(tso), low: lowOf(tso), nowMs: reads.clock.followedMs() };
  const table = reads.table(tableName, spec);
  const scanner = reads.openRegion(table, table.regionOf(row), spec, moment);
  if (scanner === null) return [];
  return (await readOneRow(scanner, (ms) => env.timers.sleep(ms)))?.cells ?? [];
}

/** Returns the puts for which `isOwn` holds and that a marker among `cells` hides. */
function hiddenPuts(cells: readonly Cell[], isOwn: (cell: Cell) => boolean): HiddenPut[] {
  const hidden: HiddenPut[] = [];
  for (const cell of cells) {
    if (cell.type !== 'Put' || !isOwn(cell)) continue;
    const { row, family, qualifier, ts } = cell;
    let marker: HiddenPut['marker'] | null = null;
    for (const other of cells) {
      const { type } = other;
      if (type === 'Put' || other.family !== family || !hides(other, cell)) continue;
      if (marker === null || RANKS[type] > RANKS[marker.type]) {
        marker = { type, qualifier: other.qualifier, ts: other.ts, tso: other.tso };
      }
    }
    if (marker !== null) hidden.push({ row, family, qualifier, ts, marker });
  }
  return hidden;
}

/** Marker types, ranked by scope. The widest marker that hides a put is the one reported. */
const RANKS: Readonly<Record<HiddenPut['marker']['type'], number>> = {
  Delete: 0,
  DeleteFamilyVersion: 1,
  DeleteColumn: 2,
  DeleteFamily: 3,
};
