/**
 * The position of a remote reader is the TSO of a record in the WAL. The server's id cannot prove
 * that a store has all commits up to a position, because an older copy of the data folder has the
 * same id, and its clock moves on. That record does.
 */
import { highOf, lowOf } from '../../base/cell/index.ts';
import type { FeedHost } from '../engine/index.ts';
import { openLog } from './record_cursor.ts';

/** `expired`: the WAL no longer reaches back to the position. `foreign`: it never had it. */
type PositionState = 'present' | 'expired' | 'foreign';

/** Looks for the record of a position. Throws CorruptionException and IoException. */
export async function findPosition(engine: FeedHost, tso: bigint): Promise<PositionState> {
  if (engine.log === null) return 'expired';
  const hold = engine.archive.hold(tso - 1n, 'a remote reader');
  try {
    await engine.archive.settled();
    await engine.sync();
    if ((await firstRecordFrom(engine, tso))?.tso === tso) return 'present';
    const oldest = await firstRecordFrom(engine, 0n);
    return oldest === null || (oldest.segment > 1 && oldest.tso > tso) ? 'expired' : 'foreign';
  } finally {
    hold.release();
  }
}

/** Returns the first record at or above the TSO; null if there is none. */
export async function firstRecordFrom(
  engine: FeedHost,
  tso: bigint,
): Promise<{ readonly tso: bigint; readonly segment: number } | null> {
  await using reader = openLog(engine, {
    fromHigh: highOf(tso),
    fromLow: lowOf(tso),
    isSyncedOnly: false,
    // The oldest record needs no search, and each new feed asks for it.
    ...(tso === 0n ? { batchBytes: 1024 } : {}),
  });
  while (await reader.nextBatch()) {
    if (reader.next()) return { tso: reader.record.tso, segment: reader.record.segment };
  }
  return null;
}

/** Explains a position that is `foreign`. */
export const FOREIGN_POSITION =
  'this store never had that position: its data folder was replaced by an older copy, or repaired';
