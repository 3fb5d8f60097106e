/**
 * Finds the rows that a flush or compaction has changed, for the watches of their table. If it can have
 * changed none, the store keeps its pages.
 *
 * As in HBase, a rewrite may drop a surplus version that an expiry or a version delete has uncovered,
 * or purge a marker that hides a put in memory. No write names such a row, but the rewrite's history
 * file has it. So each watched row with a suspect cell there is read as of just before the install,
 * and as of the install. Nothing is pinned for that, so that a watch keeps no history on a full disk.
 */
import { isDeepStrictEqual } from 'node:util';
import { equalBytes, highOf, lowOf, maxMsOf } from '../../../base/cell/index.ts';
import { normalizeRead } from '../../../base/model/index.ts';
import type { Cell } from '../../../base/model/index.ts';
import { dropSettingsOf } from '../../../storage/region/index.ts';
import type { Memstore, RewriteOutput, Store, StoreFile } from '../../../storage/region/index.ts';
import type { Reads } from '../read/reads.ts';
import type { PastTables } from '../state/past_tables.ts';
import type { FilePlace } from '../state/store_files.ts';
import type { Suspects } from '../watch/rewrite_checks.ts';
import type { Watches } from '../watch/watches.ts';

export interface DroppedRowsDependencies {
  readonly past: PastTables;
  readonly reads: Reads;
  readonly watches: Pick<Watches, 'of'>;
}

type Layer = Memstore | StoreFile;
/** No put is older than the first, and no marker of a single version is newer than the second. */
type Bounds = readonly [oldestMs: number, versionMarkerMs: number];
/** For the files that this process has written. The manifest gives far wider bounds. */
const BOUNDS = new WeakMap<Layer, Bounds>();

/** Reports the cells that a rewrite has dropped to the watches. Call it in the step of each install. */
export function reportDrops(
  { past, reads, watches }: DroppedRowsDependencies,
  { table, region, family }: FilePlace,
  tso: bigint,
  inputs: readonly Layer[],
  output: RewriteOutput,
): void {
  const store = table.liveStore(region, family.id);
  const suspects = store === null ? 'all' : findSuspects(store, inputs, output);
  const suspectsNow = (): Suspects =>
    (output.outlook?.expiryMs ?? 0) < reads.clock.followedMs() ? 'all' : suspects;
  const hasDropped = output.cellsRead !== (output.file?.cellCount ?? 0);
  if (store !== null && (!hasDropped || suspectsNow() === 'none'))
    reads.pages.keep(store, [...inputs, writtenOf(store, output)]);
  if (!hasDropped) return;
  const watched = watches.of(table.name);
  if (watched === undefined || family.settings.index !== undefined) return;
  const history = store?.history.find(
    ({ dropHigh, dropLow }) => dropHigh === highOf(tso) && dropLow === lowOf(tso),
  );
  if (history === undefined) return watched.reset();
  const spec = normalizeRead({ families: [family.settings.name] });
  const readAt = async (row: Uint8Array, at: bigint, nowMs: number): Promise<readonly Cell[]> => {
    const moment = { high: highOf(at), low: lowOf(at), nowMs };
    return (await reads.getIn(table, table.regionOf(row), row, spec, moment))?.cells ?? [];
  };
  watched.rewrote({
    file: history.file,
    suspects: suspectsNow,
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

/**
 * Returns the suspects for as long as no kept cell has expired, and notes the new file's bounds.
 *
 * A dropped put has expired, is deleted, or lies beneath a kept version. Only the last can be read,
 * once that version is gone: by its own TTL, or by a marker of that version outside the rewrite. A
 * dropped marker matters only if it was purged, and a put outside the rewrite is as old.
 */
function findSuspects(store: Store, inputs: readonly Layer[], output: RewriteOutput): Suspects {
  const { settings, memstores, files } = store;
  const { rule, purged } = output;
  const written = writtenOf(store, output);
  const inside = boundsOf(inputs);
  if (written !== undefined) BOUNDS.set(written, inside);
  const [oldestMs, markerMs] = boundsOf([...memstores, ...files.filter((one) => one !== written)]);
  if (rule?.spared.length !== 0 || !isDeepStrictEqual(rule.settings, dropSettingsOf(settings)))
    return 'all';
  const isPlain = settings.keepDeletedCells === 'FALSE' && !settings.newVersionBehavior;
  if (!isPlain || markerMs >= inside[0]) return 'all';
  return rule.kind === 'major' && purged!.timestampMs >= oldestMs ? 'markers' : 'none';
}

const writtenOf = ({ files }: Store, output: RewriteOutput): StoreFile | undefined =>
  files.find(({ info }) => info.path === output.file?.path);

function boundsOf(layers: readonly Layer[]): Bounds {
  let [oldestMs, markerMs] = [Infinity, -1];
  for (const layer of layers) {
    const times = 'info' in layer ? layer.info : layer.stats;
    const mayHaveMarker = 'info' in layer || layer.stats.hasVersionMarker;
    const known = BOUNDS.get(layer) ?? [0, mayHaveMarker ? maxMsOf(times) : -1];
    const minMs = times.minTimestampHigh * 2 ** 32 + times.minTimestampLow;
    oldestMs = Math.min(oldestMs, Math.max(minMs, known[0]));
    markerMs = Math.max(markerMs, known[1]);
  }
  return [oldestMs, markerMs];
}

const isSame = (a: Cell, b: Cell): boolean =>
  a.ts === b.ts &&
  equalBytes(a.qualifier, b.qualifier) &&
  equalBytes(a.value, b.value) &&
  equalBytes(a.tags, b.tags);
