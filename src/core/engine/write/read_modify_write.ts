/**
 * The general read-modify-write: evaluates conditions and turns mutations in byte form into the
 * cells of one commit. It runs under the row locks and reads the newest applied state, durable or
 * not; the caller's result waits for the read point (row_writer.ts).
 */
import { highOf, joinHalves, lowOf, putU64, timestampAt, u32 } from '../../../base/cell/index.ts';
import { ALL_TIME, DoNotRetryIOException, READ_DEFAULT } from '../../../base/model/index.ts';
import {
  MUTATE_PUT,
  checkCells,
  checkRow,
  isDelta,
  isNewestVersion,
  isReplacement,
  needsNewestVersion,
} from '../../../base/mutation/index.ts';
import type { ByteCondition, ByteMutation, Replacement } from '../../../base/mutation/index.ts';
import type { MutationBuffer, Region } from '../../../storage/region/index.ts';
import { chooseDurability } from '../commit/commit_options.ts';
import { readCheckedRow } from '../read/checked_row.ts';
import type { Steps } from '../read/steps.ts';
import type { ResolvedColumn, TableState } from '../state/table_state.ts';
import { comparisonHolds } from '../../../base/mutation/condition.ts';
import { Delta, OldCell } from './delta.ts';
import type { WriteDependencies } from './dependencies.ts';
import { NO_FLOOR, addCell, columnAt, encodeCells, namedColumn } from './encode_cells.ts';
import { newCellsOf } from './new_cells.ts';
import type { NewCell } from './new_cells.ts';
import { prepareReplace, scopeToRead } from './replace.ts';

/** The region that is read and the buffer that is filled. */
interface WriteContext {
  readonly table: TableState;
  readonly region: Region;
  readonly buffer: MutationBuffer;
  readonly engine: WriteDependencies;
  /** The durability of families that set none. */
  readonly defaultDurability: number;
  /**
   * The conditions of a multi-row mutation, unlike that of a checkAndMutate, set no minimum
   * timestamp (HBase: MultiRowMutationEndpoint).
   */
  readonly isMultiRow: boolean;
}

interface PreparedMutations {
  /** No two cells have the same key. */
  readonly distinct: boolean;
  readonly durability: number;
  /** The cells to return, ordered by mutation and then by column. */
  readonly returned: readonly NewCell[];
}

/**
 * Adds the cells of the mutations to the buffer; returns null, with nothing added, if a condition
 * does not hold. As in HBase, no mutation sees the cells of another. Throws WrongRegionException,
 * NoSuchColumnFamilyException and DoNotRetryIOException.
 */
export function* prepareMutations(
  context: WriteContext,
  mutations: readonly ByteMutation[],
  conditions: readonly ByteCondition[],
): Steps<PreparedMutations | null> {
  const { table, region, buffer, defaultDurability } = context;
  for (const { row } of conditions) checkRow(row, table, region, 'row lock');
  for (const { row } of mutations) checkRow(row, table, region, 'row lock');
  let seenTs = 0n;
  for (const condition of conditions) {
    const ts = yield* checkCondition(context, condition);
    if (ts === null) return null;
    if (ts > seenTs && !context.isMultiRow) seenTs = ts;
  }
  // The timestamp that a condition read is a minimum for puts only (HBase:
  // HRegion#checkAndMutateInternal).
  const putFloor = { floorHigh: highOf(seenTs), floorLow: lowOf(seenTs) };
  const returned: NewCell[] = [];
  let distinct = false;
  let durability = 0;
  for (const mutation of mutations) {
    const from = buffer.count;
    if (isDelta(mutation)) {
      yield* addDeltas(context, mutation);
      if (mutation.returnResults) for (const cell of newCellsOf(buffer, from)) returned.push(cell);
    } else if (needsNewestVersion(mutation)) yield* addVersionDeletes(context, mutation);
    else if (isReplacement(mutation)) yield* addReplacement(context, mutation);
    else {
      const floor = mutation.type === MUTATE_PUT ? putFloor : NO_FLOOR;
      distinct = encodeCells(buffer, table, mutation, floor);
    }
    const own = chooseDurability(table, buffer, from, mutation.durability, defaultDurability);
    durability = Math.max(durability, own);
  }
  return { distinct: distinct && mutations.length === 1, durability, returned };
}

/** Returns the timestamp of the cell seen (0 for none), or null if the condition does not hold. */
function* checkCondition(context: WriteContext, condition: ByteCondition): Steps<bigint | null> {
  const { row, comparison, timeRange, filter } = condition;
  const { table, region, engine } = context;
  if (comparison === null) {
    // No record has a value in an index's family, so a look there would only take time.
    const families =
      table.current.indexes?.recordFamilies?.map((one) => ({ ...one, timeRange })) ?? null;
    // HBase reads families on demand for gets and scans only (HRegion#get, RSRpcServices).
    const spec = {
      ...READ_DEFAULT,
      families,
      timeRange,
      filter,
      loadColumnFamiliesOnDemand: false,
    };
    return yield* readCheckedRow(engine.reads, table, region, row, spec);
  }
  const column = namedColumn(table, table.familyIndex(comparison.family), comparison.qualifier);
  const cell = yield* engine.reads.newestCell(region, row, column, timeRange);
  if (!comparisonHolds(comparison, cell === null ? null : cell.value)) return null;
  return cell === null ? 0n : joinHalves(cell.tsHigh, cell.tsLow);
}

/** Reads each column's newest cell and adds what the increment or append makes of it. */
function* addDeltas(context: WriteContext, mutation: ByteMutation): Steps<void> {
  const { table, region, buffer, engine } = context;
  const { row, cells, from, to } = mutation;
  if (from === to) throw new DoNotRetryIOException('No columns to increment or append');
  const delta = new Delta();
  const old = new OldCell();
  for (let at = from; at < to; at += 4 + u32(cells, at)) {
    const column = columnAt(table, cells, at + 4);
    const cell = yield* engine.reads.newestCell(region, row, column, mutation.timeRange);
    if (cell !== null) {
      old.setValue(cell.value, cell.ttlMs);
      old.setTimestamp(engine.queue.rowTimes, table, row, column, cell.tsHigh, cell.tsLow);
    }
    delta.setKeyValue(mutation, at + 4).apply(buffer, table, row, column, cell && old);
  }
}

/** Reads the scope of a replace, and adds its delete and its put. */
function* addReplacement(context: WriteContext, replacement: Replacement): Steps<void> {
  const { table, region, buffer, engine } = context;
  checkCells(table, replacement);
  const scope = scopeToRead(table, replacement);
  const stored = yield* engine.reads.appliedRow(table, region, replacement.row, scope);
  const { appliedHigh: high, appliedLow: low } = engine.readPoint;
  const moment = { high, low, nowMs: engine.reads.clock.followedMs() };
  const { deletion, leastTs } = yield* prepareReplace(engine, table, replacement, stored, moment);
  buffer.leastMs = Number(leastTs);
  if (deletion !== null) encodeCells(buffer, table, deletion, NO_FLOOR);
  encodeCells(buffer, table, replacement, NO_FLOOR);
}

/**
 * Adds the markers of a delete. A version marker without a timestamp gets that of the column's
 * newest version, of the second newest if the delete names the column again, and so on. Without
 * such a version it gets the commit's time (HBase: HRegion#prepareDeleteTimestamps).
 */
function* addVersionDeletes(context: WriteContext, mutation: ByteMutation): Steps<void> {
  const { table, buffer } = context;
  const { row, cells, from, to } = mutation;
  const counts = new Map<string, number>();
  for (let at = from; at < to; at += 4 + u32(cells, at)) {
    const markerAt = buffer.end;
    addCell(buffer, table, mutation, at + 4, NO_FLOOR);
    if (!isNewestVersion(cells, at + 4)) continue;
    const column = columnAt(table, cells, at + 4);
    const key = `${column.familyIndex}:${Buffer.from(column.qualifier).toString('latin1')}`;
    const count = (counts.get(key) ?? 0) + 1;
    counts.set(key, count);
    const timestamp = yield* versionTimestamp(context, row, column, count);
    if (timestamp !== null) putU64(buffer.buf, timestampAt(buffer.buf, markerAt), timestamp);
  }
}

/** Returns the timestamp of the `count`th newest version of a column, or null if there is none. */
function* versionTimestamp(
  { table, region, engine }: WriteContext,
  row: Uint8Array,
  column: ResolvedColumn,
  count: number,
): Steps<bigint | null> {
  if (count === 1) {
    const cell = yield* engine.reads.newestCell(region, row, column, ALL_TIME);
    return cell === null ? null : joinHalves(cell.tsHigh, cell.tsLow);
  }
  const family = table.families[column.familyIndex]!.settings.name;
  const result = yield* engine.reads.appliedRow(table, region, row, {
    ...READ_DEFAULT,
    families: [{ family, qualifiers: [column.qualifier], timeRange: ALL_TIME }],
    versions: count,
  });
  return result?.cells[count - 1]?.ts ?? null;
}
