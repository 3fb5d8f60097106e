/**
 * Decides what a clean close flushes. Cells that skipped the WAL have no other copy, so it flushes
 * their regions, and fails if it cannot.
 *
 * Replaying the WAL is nearly all the time of an open, so a close
 * flushes a long WAL and records in the manifest where the next replay starts. The flushed records stay
 * in their segment, for the change feed. A short WAL is left alone: it replays in milliseconds, and a
 * program that opens the store for each write would otherwise leave a store file each time.
 */
import { joinHalves } from '../../../base/cell/index.ts';
import { IoException, toError } from '../../../io/index.ts';
import { flushedRecordsOf, putLogFlushed } from '../../../storage/manifest/index.ts';
import type { DataLayout, Edit, Manifest } from '../../../storage/manifest/index.ts';
import type { LogWriter } from '../../../storage/wal/index.ts';
import type { Nonces } from '../commit/nonces.ts';
import type { LateSyncs } from '../install/late_sync.ts';
import type { Catalog } from '../state/catalog.ts';
import { hasUnlogged, mayBeUnlogged } from '../state/unlogged.ts';
import type { RegionPlace } from './flusher.ts';

const REPLAY_BYTES_MAX: number = 256 * 1024;
/** Writing and syncing a region's file takes longer than replaying this much. */
const REPLAY_BYTES_PER_REGION: number = 16 * 1024;

interface CloseDependencies {
  readonly log: LogWriter | null;
  readonly layout: DataLayout;
  readonly catalog: Catalog;
  readonly manifest: Manifest;
  readonly nonces: Nonces;
  readonly lateSyncs: LateSyncs;
}

/** A close has lost cells that were in no WAL. To programs it is a plain IoException. */
export class CloseLossException extends IoException {}

/** Returns the regions whose memstores may hold cells that are in no WAL. */
export const findUnlogged = ({ log, catalog }: CloseDependencies): RegionPlace[] =>
  log === null || log.unloggedTables.size === 0
    ? []
    : findUnflushed(catalog).filter(({ table, region }) => hasUnlogged(log, table, region));

/**
 * Returns the error of a close that leaves cells in neither the WAL nor a synced file, or null if it
 * leaves none. Call it when commits and flushes have stopped.
 */
export function findCloseLoss(deps: CloseDependencies, cause: unknown): IoException | null {
  const { log, layout, lateSyncs } = deps;
  const unsynced = lateSyncs
    .list()
    .filter(({ place, minWrite }) => mayBeUnlogged(log, place.table, minWrite));
  const places = [...findUnlogged(deps), ...unsynced.map(({ place }) => place)];
  const [name, ...others] = new Set(places.map(({ table }) => table.name));
  if (name === undefined) return null;
  const tables =
    others.length === 0
      ? `table ${name} since its`
      : `tables ${[name, ...others].join(', ')} since their`;
  return new CloseLossException(
    `failed to flush at close: the SKIP_WAL writes to ${tables} last flush are lost: ${toError(cause).message}`,
    layout.dir,
    { cause },
  );
}

/**
 * Returns the regions to flush for a shorter replay, which may be none. Returns null if the next open is to replay the WAL:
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
