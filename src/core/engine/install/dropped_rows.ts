/**
 * Finds the rows that a flush or compaction has changed, for the watches of their table.
 *
 * As in HBase, a rewrite may drop a surplus version that an expiry or a version delete has uncovered,
 * or purge a marker that hides a put in memory. No write names such a row, but the rewrite's history
 * file has it. So each watched row of that file is read as of just before the install, and as of the
 * install. Nothing is pinned for that, so that a watch keeps no history on a full disk.
 */
import { equalBytes, highOf, lowOf } from '../../../base/cell/index.ts';
import { normalizeRead } from '../../../base/model/index.ts';
import type { Cell } from '../../../base/model/index.ts';
import type { Reads } from '../read/reads.ts';
import type { PastTables } from '../state/past_tables.ts';
import type { FilePlace } from '../state/store_files.ts';
import type { Watches } from '../watch/watches.ts';

export interface DroppedRowsDependencies {
  readonly past: PastTables;
  readonly reads: Reads;
  readonly watches: Pick<Watches, 'of'>;
}

/** Reports a rewrite that has dropped cells to the watches. Call it in the step of its install. */
export function reportDrops(
  { past, reads, watches }: DroppedRowsDependencies,
  { table, region, family }: FilePlace,
  tso: bigint,
): void {
  const watched = watches.of(table.name);
  if (watched === undefined || family.settings.index !== undefined) return;
  const history = table
    .liveStore(region, family.id)
    ?.history.find(({ dropHigh, dropLow }) => dropHigh === highOf(tso) && dropLow === lowOf(tso));
  if (history === undefined) return watched.reset();
  const spec = normalizeRead({ families: [family.settings.name] });
  const readAt = async (row: Uint8Array, at: bigint, nowMs: number): Promise<readonly Cell[]> => {
    const moment = { high: highOf(at), low: lowOf(at), nowMs };
    return (await reads.getIn(table, table.regionOf(row), row, spec, moment))?.cells ?? [];
  };
  watched.rewrote({
    file: history.file,
    hasHistory: () => past.floors.of(table.id) < tso,
    async hasChanged(row) {
      // The TSO's own time will not do: an automatic rewrite may commit at an earlier one.
      const nowMs = reads.clock.followedMs();
      const before = await readAt(row, tso - 1n, nowMs);
      const after = await readAt(row, tso, nowMs);
      return before.length !== after.length || before.some((cell, i) => !isSame(cell, after[i]!));
    },
  });
}

const isSame = (a: Cell, b: Cell): boolean =>
  a.ts === b.ts &&
  equalBytes(a.qualifier, b.qualifier) &&
  equalBytes(a.value, b.value) &&
  equalBytes(a.tags, b.tags);
