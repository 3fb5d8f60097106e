/**
 * The cells of a bulk-loaded or staged file get their write number, and perhaps their timestamp,
 * from the file's manifest record. This file converts those values to the reader's `FileStamp`.
 */
import { BEFORE_LOW, LATEST_HIGH, highOf, joinHalves, lowOf } from '../../../base/cell/index.ts';
import type { FileStamp } from '../../../storage/hfile/index.ts';
import type { FileRecord } from '../../../storage/manifest/index.ts';

/** Returns null for a file whose cells carry their own write numbers. */
export function readerStampOf(
  record: Pick<FileRecord, 'stamp' | 'maxTimestamp'>,
): FileStamp | null {
  if (record.stamp === null) return null;
  const { writeNumber, timestamp } = record.stamp;
  return {
    writeHigh: highOf(writeNumber),
    writeLow: lowOf(writeNumber),
    timestamp: timestamp === null ? null : { high: highOf(timestamp), low: lowOf(timestamp) },
    // The record has the timestamps as readers see them, so a staged file's maximum is never this
    // placeholder. If it is, the cell really has that timestamp.
    keepsBefore: record.maxTimestamp === joinHalves(LATEST_HIGH, BEFORE_LOW),
  };
}
