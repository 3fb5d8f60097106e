/**
 * Refuses a typed write with a `ts` that no read would return, because it has expired or a delete
 * marker hides it. A row is read only if it may have a marker that is at least as new.
 */
import { joinHalves, mapKeyOf, rowIn } from '../../../base/cell/index.ts';
import {
  ALL_TIME,
  IllegalArgumentException,
  TTL_FOREVER,
  TYPE_NAMES,
} from '../../../base/model/index.ts';
import { shownRecord } from '../../../base/model/shown_keys.ts';
import { HAS_EXPIRED } from '../../../base/mutation/index.ts';
import type { MutationBuffer, Region } from '../../../storage/region/index.ts';
import type { CommitPart } from '../commit/commit_queue.ts';
import type { Steps } from '../read/steps.ts';
import { namedColumn } from './encode_cells.ts';
import { ttlOfEdit } from './index_values.ts';
import type { IndexDependencies } from './index_writer.ts';
import { hides, readRaw, type CellKey } from './stored_markers.ts';

const IS_DELETED =
  'is not after a delete, which would hide the write: omit ts, and keep that time in a field';

/** Returns whether `refuseUnreadable` would neither read nor throw. */
export function isReadable(region: Region, buffer: MutationBuffer, nowMs: number): boolean {
  for (let i = 0; i < buffer.count; i++)
    if (hasExpired(region, buffer, i, nowMs) || mayHide(region, buffer, i)) return false;
  return buffer.dated!.length === buffer.count;
}

/** Checks `MutationBuffer#dated`, while its rows are locked or free. Throws IllegalArgumentException. */
export function* refuseUnreadable(
  deps: Pick<IndexDependencies, 'reads' | 'rowTimes'>,
  { table, region, mutation }: CommitPart,
): Steps<void> {
  const { reads, rowTimes } = deps;
  const dated = new Set(mutation.dated);
  // The commit's own markers, by family and row. One that follows a put is meant to delete it.
  const earlier = new Map<string, CellKey[]>();
  for (let edit = 0; edit < mutation.count; edit++) {
    const type = TYPE_NAMES.get(mutation.typeOf(edit))!;
    if (type === 'Put' && !dated.has(edit)) continue;
    const [row, familyIndex] = [rowIn(mutation.buf, mutation.at[edit]!), mutation.family[edit]!];
    const ms = mutation.isLatest(edit) ? rowTimes.latestMs : mutation.timestampOf(edit);
    const qualifiers: Uint8Array[] = [];
    mutation.someQualifier(edit, (at, n) => !qualifiers.push(mutation.buf.subarray(at, at + n)));
    const cells = qualifiers.map((qualifier) => ({ type, qualifier, ts: BigInt(ms) }));
    const { settings } = region.stores[familyIndex]!;
    const own = earlier.getOrInsert(`${familyIndex} ${mapKeyOf(row)}`, []);
    if (type !== 'Put') {
      // With NEW_VERSION_BEHAVIOR, markers hide older writes only.
      if (!settings.newVersionBehavior) own.push(...cells);
      continue;
    }
    const refusal = (reason: string): Error =>
      new IllegalArgumentException(`The ts ${ms} of record ${shownRecord(table, row)} ${reason}`);
    if (hasExpired(region, mutation, edit, reads.clock.followedMs())) throw refusal(HAS_EXPIRED);
    if (cells.some((put) => own.some((marker) => hides(marker, put)))) throw refusal(IS_DELETED);
    if (!mayHide(region, mutation, edit)) continue;
    const { name: family, versions } = settings;
    const stored = yield* readRaw(deps, table, row, family, qualifiers, ms);
    for (const { qualifier } of cells.filter((put) => stored.some((one) => hides(one, put)))) {
      // A late write beneath the only version loses anyway, and the marker may be that of a replace.
      const column = namedColumn(table, familyIndex, qualifier);
      const newest = versions > 1 ? null : yield* reads.newestCell(region, row, column, ALL_TIME);
      if (newest === null || joinHalves(newest.tsHigh, newest.tsLow) < ms)
        throw refusal(IS_DELETED);
    }
  }
}

function hasExpired(region: Region, buffer: MutationBuffer, edit: number, nowMs: number): boolean {
  const { ttlSeconds, minVersions } = region.stores[buffer.family[edit]!]!.settings;
  const familyMs = minVersions > 0 || ttlSeconds >= TTL_FOREVER ? Infinity : ttlSeconds * 1000;
  return buffer.timestampOf(edit) + Math.min(familyMs, ttlOfEdit(buffer, edit) || Infinity) < nowMs;
}

/** Returns false only if no stored marker hides a cell of the edit. */
function mayHide(region: Region, buffer: MutationBuffer, edit: number): boolean {
  const store = region.stores[buffer.family[edit]!]!;
  const ts = buffer.timestampOf(edit);
  if (store.settings.newVersionBehavior || !store.mayHaveMarkerSince(ts)) return false;
  return store.mayHaveMarkerSince(ts, rowIn(buffer.buf, buffer.at[edit]!));
}
