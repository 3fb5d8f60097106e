/**
 * Predicts the value that an indexed column has after a commit, by HBase's rules of timestamps.
 *
 * The predicted value may turn out to be hidden or expired. That is harmless, because reads ignore
 * such an entry, and a spare entry (spare_entries.ts) covers the absent value. But no other value
 * may become visible instead, since it would have no entry. Two rules ensure that:
 *
 * 1. A cell without a timestamp is written later than all cells that have one.
 * 2. No older value stays beneath one that expires or is deleted.
 */
import {
  BEFORE_LOW,
  LATEST_HIGH,
  LATEST_LOW,
  ROW_AT,
  TIMESTAMP_FROM_KEY_END,
  TYPE_DELETE,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY_VERSION,
  TYPE_PUT,
  compareRanges,
  laterCellsAt,
  rowLengthAt,
  timestampAt,
  u32,
} from '../../../base/cell/index.ts';
import { PACKED_CELL_HEADER } from '../../../base/model/index.ts';
import type { IndexEntries, Lifetime, Result } from '../../../base/model/index.ts';
import { ttlOfTags } from '../../../base/mutation/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';
import type { IndexFault, WatchedColumn } from '../state/table_indexes.ts';
import type { ResolvedColumn } from '../state/table_state.ts';
import { newCellFields } from './encode_cells.ts';
import { findTtlOverwrite } from './version_rules.ts';

/** Stand for the commit's time and for the millisecond after it, in comparisons. */
export const AT_COMMIT: number = 2 ** 64;
const LATE: number = 2 ** 65;
/** Stands for the millisecond before the commit's, which only a two-phase transaction can name. */
export const BEFORE_COMMIT: number = -Infinity;

export interface Version extends Lifetime {
  readonly value: Uint8Array;
}

/** The versions of an index's columns. Null stands for an absent one. */
export type Versions = readonly (Version | null)[];

interface ColumnChange {
  /** Null if the column is absent afterwards. */
  readonly next: Version | null;
  /** The commit's time must not be earlier. */
  readonly leastMs: number;
  /** The versions up to this timestamp must be deleted; -1 for none. */
  readonly eraseTs: number;
  /** Why the index could not follow the change; null if it can. */
  readonly fault: IndexFault | null;
}

const VERSION_DELETE = {
  way: 'Deleting the newest version of an indexed column',
  remedy: 'Delete all versions of the column, as deleteall does in the shell',
};

/** Returns the refusal of a write that would have to wait longer than `AHEAD_MS_MAX`. */
export const aheadOfClock = (entries: IndexEntries, key: Uint8Array, ms: number): Error =>
  entries.refusal(key, `an indexed column has the timestamp ${ms}, which is ahead of the clock`);

export const valuesOf = (versions: Versions): (Uint8Array | null)[] =>
  versions.map((version) => version && version.value);

/** Returns the column's newest version in a result, or null. `Result#cells` would decode far more. */
export function storedVersion(record: Result, { keyBytes }: WatchedColumn): Version | null {
  const { packedIn: buf, packedAt, heldTo } = record;
  for (let end = packedAt; end < heldTo;) {
    const at = end + PACKED_CELL_HEADER;
    end = at + u32(buf, end);
    const columnAt = at + ROW_AT + rowLengthAt(buf, at);
    const tsAt = timestampAt(buf, at);
    if (compareRanges(buf, columnAt, tsAt - columnAt, keyBytes, 0, keyBytes.length) !== 0) continue;
    const valueEnd = laterCellsAt(buf, at);
    return {
      value: buf.subarray(tsAt + TIMESTAMP_FROM_KEY_END, valueEnd),
      ts: u32(buf, tsAt) * 2 ** 32 + u32(buf, tsAt + 4),
      ttlMs: end > valueEnd ? ttlOfTags(buf, valueEnd + 2, end - valueEnd - 2) : 0,
    };
  }
  return null;
}

/**
 * `edits` are those of `buffer` that cover the column in one row, in order. Without `mayErase`, a
 * delete of the newest version is a fault.
 */
export function changeOf(
  buffer: MutationBuffer,
  edits: readonly number[],
  column: WatchedColumn,
  old: Version | null,
  mayErase: boolean,
): ColumnChange {
  let next = old;
  let hiddenTs = -1;
  let leastMs = old?.ts ?? 0;
  let usesCommitTime = false;
  const putTimes = old === null ? [] : [old.ts];
  const deletedTimes: number[] = [];
  for (const edit of edits) {
    const ts = timeOf(buffer, edit);
    const type = buffer.typeOf(edit);
    usesCommitTime ||= ts >= AT_COMMIT;
    leastMs = Math.max(leastMs, ts >= AT_COMMIT ? buffer.floorOf(edit) : ts + 1);
    if (type === TYPE_PUT) {
      putTimes.push(ts);
      if (next === null || ts >= next.ts) next = versionOf(buffer, edit, column, ts);
    } else if (isOfVersion(type)) deletedTimes.push(ts);
    else hiddenTs = Math.max(hiddenTs, ts);
  }
  if (next === null || next.ts <= hiddenTs)
    return { next: null, leastMs: usesCommitTime ? leastMs : 0, eraseTs: -1, fault: null };
  const { ts, ttlMs } = next;
  if (deletedTimes.includes(ts)) {
    // Any flush may drop the older values of a family of one version, so they can go too. That does
    // not hold for a value that this commit puts.
    const ownTimes = putTimes.slice(old === null ? 0 : 1);
    const losesPut = ownTimes.some((one) => one > hiddenTs && !deletedTimes.includes(one));
    const fault = !mayErase || losesPut ? VERSION_DELETE : null;
    return { next: null, leastMs: usesCommitTime ? leastMs : ts, eraseTs: ts, fault };
  }
  const fault = findTtlOverwrite(old, next);
  const beneath =
    ttlMs === 0 || buffer.outlasts ? [] : putTimes.filter((one) => one > hiddenTs && one < ts);
  const eraseTs = Math.max(-1, ...beneath);
  if (eraseTs < AT_COMMIT) leastMs = Math.max(leastMs, eraseTs + 1);
  return { next, leastMs: usesCommitTime ? leastMs : ts, eraseTs, fault };
}

export const isOfVersion = (type: number): boolean =>
  type === TYPE_DELETE || type === TYPE_DELETE_FAMILY_VERSION;

/** Returns an edit's timestamp, or what stands for it before the commit. */
export function timeOf(buffer: MutationBuffer, edit: number): number {
  if (!buffer.isLatest(edit)) return buffer.timestampOf(edit);
  return buffer.late?.has(edit) === true ? LATE : AT_COMMIT;
}

/** Returns the version that a put gives the column. */
export function versionOf(
  buffer: MutationBuffer,
  edit: number,
  { qualifier }: ResolvedColumn,
  ts: number,
): Version {
  const value = buffer.valueOfCell(edit, buffer.findCell(edit, qualifier));
  return { value, ts, ttlMs: ttlOfEdit(buffer, edit) };
}

/** Returns the TTL of an edit's cell in milliseconds; 0 for none. */
export function ttlOfEdit(buffer: MutationBuffer, edit: number): number {
  const at = buffer.at[edit]!;
  const tagsAt = laterCellsAt(buffer.buf, at) + 2;
  const tagsLength = buffer.cells[edit] === 1 ? at + buffer.length[edit]! - tagsAt : 0;
  return tagsLength > 0 ? ttlOfTags(buffer.buf, tagsAt, tagsLength) : 0;
}

/** Returns the latest timestamp of the puts among the edits, or -Infinity if there is none. */
export function latestPutTime(buffer: MutationBuffer, edits: readonly number[]): number {
  let latest = -Infinity;
  for (const edit of edits)
    if (buffer.typeOf(edit) === TYPE_PUT) latest = Math.max(latest, timeOf(buffer, edit));
  return latest;
}

/** Adds the marker that deletes a column's versions up to `eraseTs`, or a marker of another `type`. */
export function addErasure(
  buffer: MutationBuffer,
  row: Uint8Array,
  { familyIndex, familyBytes, qualifier }: ResolvedColumn,
  eraseTs: number,
  type: number = TYPE_DELETE_COLUMN,
): void {
  const isLatest = eraseTs >= AT_COMMIT || eraseTs === BEFORE_COMMIT;
  const latestLow = eraseTs === BEFORE_COMMIT ? BEFORE_LOW : LATEST_LOW;
  buffer.add({
    ...newCellFields(),
    familyIndex,
    row,
    family: familyBytes,
    qualifier,
    timestampHigh: isLatest ? LATEST_HIGH : Math.floor(eraseTs / 2 ** 32),
    timestampLow: isLatest ? latestLow : eraseTs >>> 0,
    type,
  });
}
