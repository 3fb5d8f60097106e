/**
 * A typed write with a TTL may overwrite a value that would live longer. That older version would
 * reappear when the new cell expires, so the write deletes it.
 *
 * Only the visible version is read. If it expires before the new cell, so do the versions beneath
 * it, because its own write has deleted any that would not. So a value that is always renewed with
 * the same `ttl` needs no marker, and keeps its history.
 */
import { TYPE_PUT, mapKeyOf, rowIn } from '../../../base/cell/index.ts';
import { ALL_TIME, DoNotRetryIOException, columnName } from '../../../base/model/index.ts';
import { shownRecord } from '../../../base/model/shown_keys.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';
import type { CommitPart } from '../commit/commit_queue.ts';
import type { Steps } from '../read/steps.ts';
import { covers } from '../state/table_indexes.ts';
import { columnAt } from './encode_cells.ts';
import { AT_COMMIT, addErasure, timeOf, versionOf } from './index_values.ts';
import type { Version } from './index_values.ts';
import type { IndexDependencies } from './index_writer.ts';
import { findTtlOverwrite } from './version_rules.ts';
import { AHEAD_MS_MAX } from '../../../base/model/times.ts';

/**
 * Adds the markers for `MutationBuffer#erasing`, while the part's rows are locked or free. Throws
 * DoNotRetryIOException for a put at the timestamp of a value that would outlast it.
 */
export function* eraseOverwritten(
  { reads, rowTimes }: Pick<IndexDependencies, 'reads' | 'rowTimes'>,
  { table, region, mutation }: CommitPart,
): Steps<void> {
  const nowMs = reads.clock.followedMs();
  const endMs = ({ ts, ttlMs }: Version): number =>
    (ts < AT_COMMIT ? ts : nowMs) + (ttlMs || Infinity);
  const earlyPuts = findEarlyPuts(mutation);
  for (const edit of mutation.erasing!) {
    const at = mutation.at[edit]!;
    const [row, column] = [rowIn(mutation.buf, at), columnAt(table, mutation.buf, at)];
    const versionAt = (one: number): Version =>
      versionOf(mutation, one, column, timeOf(mutation, one));
    const put = versionAt(edit);
    const own = earlyPuts?.get(mapKeyOf(row))?.filter((one) => covers(mutation, one, column)) ?? [];
    const beneath = own.map(versionAt).filter(({ ts }) => ts < put.ts);
    const cell = yield* reads.newestCell(region, row, column, ALL_TIME);
    const stored = cell && {
      value: cell.value,
      ts: cell.tsHigh * 2 ** 32 + cell.tsLow,
      ttlMs: cell.ttlMs,
    };
    // A cell that is far ahead of the clock stays above a put at the commit's time.
    const topMs = put.ts < AT_COMMIT ? put.ts : rowTimes.latestMs + AHEAD_MS_MAX;
    if (stored !== null) beneath.push(stored);
    const outlasting = beneath.filter(
      (one) => (one.ts <= topMs || one.ts === AT_COMMIT) && endMs(one) > endMs(put),
    );
    const fault = outlasting.includes(stored!) ? findTtlOverwrite(stored, put) : null;
    if (fault !== null) {
      const name = columnName(table.families[column.familyIndex]!.settings.name, column.qualifier);
      throw new DoNotRetryIOException(
        `Cannot write ${name} of record ${shownRecord(table, row)}. ${fault.way} would uncover that value when it expires. ${fault.remedy}`,
        { table: table.name },
      );
    }
    for (const { ts } of outlasting.filter((one) => one.ts < put.ts)) {
      addErasure(mutation, row, column, ts);
      if (ts < AT_COMMIT && put.ts >= AT_COMMIT)
        mutation.leastMs = Math.max(mutation.leastMs, ts + 1);
    }
  }
}

/** Returns the puts that may lie beneath another of their commit, by row; null if there are none. */
function findEarlyPuts(buffer: MutationBuffer): Map<string, number[]> | null {
  let byRow: Map<string, number[]> | null = null;
  for (let edit = 0; edit < buffer.count; edit++) {
    const isEarly = !buffer.isLatest(edit) || buffer.late?.has(edit) === false;
    if (!isEarly || buffer.typeOf(edit) !== TYPE_PUT) continue;
    const key = mapKeyOf(rowIn(buffer.buf, buffer.at[edit]!));
    byRow ??= new Map();
    if (byRow.get(key)?.push(edit) === undefined) byRow.set(key, [edit]);
  }
  return byRow;
}
