/**
 * Checks that a remote reader of the feed can resume at its position, which is the TSO of a WAL
 * record. The data folder may have been replaced by an older copy. That copy has the same server
 * id, and its TSOs soon pass the position, although it lacks commits. So only the presence of that
 * very record proves that the store has all commits up to the position.
 */
import { highOf, lowOf } from '../../base/cell/index.ts';
import type { FeedHost } from '../engine/index.ts';
import { openLog } from './record_cursor.ts';

/** `expired`: the WAL no longer reaches back to the position. `foreign`: it never had it. */
type PositionState = 'present' | 'expired' | 'foreign';

/** Looks for the record of a position. Throws CorruptionException and IoException. */
export async function findPosition(engine: FeedHost, tso: bigint): Promise<PositionState> {
  if (engine.log === null) return 'expired';
  using _hold = engine.archive.hold(tso - 1n, 'a remote reader');
  await engine.archive.settled();
  await engine.sync();
  if ((await firstRecordFrom(engine, tso))?.tso === tso) return 'present';
  const oldest = await firstRecordFrom(engine, 0n);
  return oldest === null || (oldest.segment > 1 && oldest.tso > tso) ? 'expired' : 'foreign';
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
