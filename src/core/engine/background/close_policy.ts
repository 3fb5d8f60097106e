/**
 * Decides what a clean close flushes. Replaying the WAL is nearly all the time of an open, so a close
 * flushes a long WAL and records in the manifest where the next replay starts. The flushed records stay
 * in their segment, for the change feed. A short WAL is left alone: it replays in milliseconds, and a
 * program that opens the store for each write would otherwise leave a store file each time.
 */
import { joinHalves } from '../../../base/cell/index.ts';
import { flushedRecordsOf, putLogFlushed } from '../../../storage/manifest/index.ts';
import type { Edit, Manifest } from '../../../storage/manifest/index.ts';
import type { LogWriter } from '../../../storage/wal/index.ts';
import type { Nonces } from '../commit/nonces.ts';
import type { LateSyncs } from '../install/late_sync.ts';
import type { Catalog } from '../state/catalog.ts';
import type { RegionPlace } from './flusher.ts';

const REPLAY_BYTES_MAX: number = 256 * 1024;
/** Writing and syncing a region's file takes longer than replaying this much. */
const REPLAY_BYTES_PER_REGION: number = 16 * 1024;

interface CloseDependencies {
  readonly log: LogWriter | null;
  readonly catalog: Catalog;
  readonly manifest: Manifest;
  readonly nonces: Nonces;
  readonly lateSyncs: LateSyncs;
}

/**
 * Returns the regions to flush, which may be none. Returns null if the next open is to replay the WAL:
 * it is short, or this process has not written to it.
 */
export function planCloseFlush({
  log,
  catalog,
  manifest,
}: CloseDependencies): RegionPlace[] | null {
  const end = log?.endPlace ?? null;
  if (log === null || end === null) return null;
  const { segments } = log;
  const flushed = flushedRecordsOf(manifest);
  const skipped = flushed !== null && flushed.segment === segments[0]?.number ? flushed.offset : 0;
  const bytes = segments.slice(0, -1).reduce((sum, { sizeBytes }) => sum + sizeBytes, end.offset);
  const places = findUnflushed(catalog);
  const bytesMax = Math.max(REPLAY_BYTES_MAX, places.length * REPLAY_BYTES_PER_REGION);
  return bytes - skipped > bytesMax ? places : null;
}

/**
 * Returns the edits that let the next open skip the WAL so far, or none if the WAL still has the only
 * copy of a cell. Call it when commits have stopped and the WAL is synced.
 */
export function buildFlushedEdits(dependencies: CloseDependencies): Edit[] {
  const { log, catalog, manifest, nonces, lateSyncs } = dependencies;
  const end = log?.endPlace ?? null;
  const segment = log?.segments.at(-1);
  if (end === null || segment === undefined) return [];
  if (findUnflushed(catalog).length > 0 || lateSyncs.oldest() !== null) return [];
  const firstTso = joinHalves(segment.firstHigh, segment.firstLow);
  const lastTso = joinHalves(segment.lastHigh, segment.lastLow);
  return [
    ...nonces.checkpoint([...manifest.all('nonces')], lastTso),
    putLogFlushed({ ...end, firstTso, lastTso }),
  ];
}

const findUnflushed = (catalog: Catalog): RegionPlace[] =>
  [...catalog.tables()].flatMap((table) =>
    table.regions.filter((region) => region.memstoreCells > 0).map((region) => ({ table, region })),
  );
