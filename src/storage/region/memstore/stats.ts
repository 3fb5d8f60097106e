/** What a memstore holds, counted as cells come in. */
import { TYPE_DELETE, TYPE_DELETE_FAMILY_VERSION, TYPE_PUT } from '../../../base/cell/index.ts';
import type { Probe } from './probe.ts';

/**
 * 64-bit numbers are two unsigned halves. While `cellCount` is 0, the minimums are all ones and the
 * maximums are 0. It is a plain object, so that it can be cloned into a worker.
 */
export interface MemstoreStats {
  cellCount: number;
  /** Sum of the KeyValues' lengths. */
  cellBytes: number;
  /** The greatest such sum for one edit. */
  editBytesMax: number;
  /** Cells that are delete markers of any kind. */
  deleteCount: number;
  /** The greatest timestamp of such a marker, replaced ones too; -1 without any. */
  newestMarkerMs: number;
  /** Whether a marker of a single version was inserted. */
  hasVersionMarker: boolean;
  /** Cells with tags that were inserted, replaced ones too. */
  tagCount: number;
  minWriteHigh: number;
  minWriteLow: number;
  maxWriteHigh: number;
  maxWriteLow: number;
  minTimestampHigh: number;
  minTimestampLow: number;
  maxTimestampHigh: number;
  maxTimestampLow: number;
}

export function emptyStats(): MemstoreStats {
  return {
    cellCount: 0,
    cellBytes: 0,
    editBytesMax: 0,
    deleteCount: 0,
    newestMarkerMs: -1,
    hasVersionMarker: false,
    tagCount: 0,
    minWriteHigh: 0xffffffff,
    minWriteLow: 0xffffffff,
    maxWriteHigh: 0,
    maxWriteLow: 0,
    minTimestampHigh: 0xffffffff,
    minTimestampLow: 0xffffffff,
    maxTimestampHigh: 0,
    maxTimestampLow: 0,
  };
}

/** Counts a new edit whose first key `probe` holds. `bytes` is the size of its cells as KeyValues. */
export function countEdit(stats: MemstoreStats, probe: Probe, cells: number, bytes: number): void {
  stats.cellCount += cells;
  stats.cellBytes += bytes;
  if (bytes > stats.editBytesMax) stats.editBytesMax = bytes;
  const { writeHigh, writeLow, timestampHigh, timestampLow } = probe;
  if (probe.type !== TYPE_PUT) {
    stats.deleteCount += cells;
    stats.newestMarkerMs = Math.max(stats.newestMarkerMs, timestampHigh * 2 ** 32 + timestampLow);
    stats.hasVersionMarker ||=
      probe.type === TYPE_DELETE || probe.type === TYPE_DELETE_FAMILY_VERSION;
  }
  if (isBelow(writeHigh, writeLow, stats.minWriteHigh, stats.minWriteLow)) {
    stats.minWriteHigh = writeHigh;
    stats.minWriteLow = writeLow;
  }
  if (isBelow(stats.maxWriteHigh, stats.maxWriteLow, writeHigh, writeLow)) {
    stats.maxWriteHigh = writeHigh;
    stats.maxWriteLow = writeLow;
  }
  if (isBelow(timestampHigh, timestampLow, stats.minTimestampHigh, stats.minTimestampLow)) {
    stats.minTimestampHigh = timestampHigh;
    stats.minTimestampLow = timestampLow;
  }
  if (isBelow(stats.maxTimestampHigh, stats.maxTimestampLow, timestampHigh, timestampLow)) {
    stats.maxTimestampHigh = timestampHigh;
    stats.maxTimestampLow = timestampLow;
  }
}

function isBelow(aHigh: number, aLow: number, bHigh: number, bLow: number): boolean {
  return aHigh < bHigh || (aHigh === bHigh && aLow < bLow);
}
