/** What is known of a store file without opening it. */
import { isLess, joinHalves } from '../../base/cell/index.ts';
import type { FileStamp, HFileIdentity } from '../hfile/index.ts';

/** What the manifest says of a file. */
export interface StoreFileInfo {
  readonly id: number;
  readonly path: string;
  readonly sizeBytes: number;
  readonly cellCount: number;
  readonly level: number;
  readonly hasTags: boolean;
  /** The name of its family; absent: not known. */
  readonly family?: Uint8Array;
  /** Null when the file is empty. */
  readonly firstRow: Uint8Array | null;
  readonly lastRow: Uint8Array | null;
  /** The inclusive time range, in halves. It starts at 0 if there is a column or family marker. */
  readonly minTimestampHigh: number;
  readonly minTimestampLow: number;
  readonly maxTimestampHigh: number;
  readonly maxTimestampLow: number;
  /** The minimum write number, in halves. A read at an earlier TSO can skip the file. */
  readonly minWriteHigh: number;
  readonly minWriteLow: number;
  /** Greatest one, in halves; absent: not known. */
  readonly maxWriteHigh?: number;
  readonly maxWriteLow?: number;
  readonly stamp: FileStamp | null;
  readonly inMemory: boolean;
  /** The file is a row range of another region's file, left by a split or merge. */
  readonly isReference: boolean;
  /** Only these rows belong to the region; empty bounds are open. */
  readonly fromRow: Uint8Array;
  readonly toRow: Uint8Array;
}

/** Returns whether it is known that no write of the file is above this read point. */
export const isVisibleAt = (info: StoreFileInfo, high: number, low: number): boolean =>
  !isLess(high, low, info.maxWriteHigh ?? Infinity, info.maxWriteLow ?? 0);

/** Returns the properties by which a different file under the same name is detected. */
export function identityOf(info: StoreFileInfo): HFileIdentity {
  const { stamp, maxWriteHigh = 0, maxWriteLow = 0 } = info;
  const isWhole = !info.isReference && info.fromRow.length + info.toRow.length === 0;
  const isKnown = stamp === null && maxWriteHigh > 0;
  return {
    cellCount: isWhole ? info.cellCount : null,
    writeNumberMax: isKnown ? joinHalves(maxWriteHigh, maxWriteLow) : null,
    lastRow: isWhole ? info.lastRow : null,
    family: info.family ?? null,
  };
}
