/** Shows and sets how long the WAL is kept beyond recovery's needs, for `cellar wal archive`. */
import { ARCHIVE_SETTING } from '../../../core/engine/index.ts';
import type { LogNeed, BackupHost } from '../../../core/engine/index.ts';
import { listSegments } from '../../../storage/wal/index.ts';
import type { ArchivedSegment } from '../../../storage/wal/index.ts';

/** Segments of a log's folder. */
export interface SegmentSum {
  readonly segments: number;
  readonly bytes: number;
}

export interface LogKeeping {
  readonly live: SegmentSum;
  readonly archived: SegmentSum;
  /** The holders of the WAL, each with the TSO above which it needs the records. */
  readonly needs: readonly LogNeed[];
  /** Names the chains that keep much of it. */
  readonly warnings?: readonly string[];
}

/**
 * Keeps the WAL from now on (true), only as long as others need it (false), or as before (null).
 * Ends the chain of the backup `release`, if any. Then releases the segments that are not needed,
 * and returns the state. Throws IllegalArgumentException.
 */
export async function keepLog(
  engine: BackupHost,
  keep: boolean | null,
  release?: string,
): Promise<LogKeeping> {
  const { manifest, env, layout, archive } = engine;
  if (release !== undefined) await archive.endChain(release);
  const isKept = manifest.get('setting', ARCHIVE_SETTING) !== undefined;
  if (keep === true && !isKept) {
    await manifest.saveSetting(ARCHIVE_SETTING, String(await engine.tso()));
  }
  if (keep === false && isKept) await manifest.saveSetting(ARCHIVE_SETTING, null);
  await engine.background.releaseLog();
  const live = await listSegments(env, layout.wal);
  const archived = await listSegments(env, layout.archivedWal);
  const { warnings } = archive;
  return { live: sumOf(live), archived: sumOf(archived), needs: archive.needs(), warnings };
}

const sumOf = (segments: readonly ArchivedSegment[]): SegmentSum => ({
  segments: segments.length,
  bytes: segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
});
