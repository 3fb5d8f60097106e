/**
 * `replace` on Apache HBase, which has no row locks for clients. The client reads the row, and commits
 * the delete and the put on the condition that the scope has no newer cell. It cannot ask for the
 * server's time, so its own clock decides which cells lie in the future.
 */
import { equalBytes, mapKeyOf } from '../../base/cell/index.ts';
import { failed } from '../../base/calls/index.ts';
import {
  ALL_TIME,
  TransactionConflictException,
  toTimeRange,
  shownRecord,
  type KeyedTable,
} from '../../base/model/index.ts';
import type {
  Cell,
  FilterSpec,
  OperationOutcome,
  ReadSpec,
  Result,
  ScanSpec,
} from '../../base/model/index.ts';
import { columnKey, isReplacement, markerScan, planReplace } from '../../base/mutation/index.ts';
import type { ByteMutation, ReplacePlan, Replacement } from '../../base/mutation/index.ts';
import { encodeCondition } from '../../protocol/hbase/client/index.ts';
import { OutcomeUnknownException } from '../errors.ts';
import type { ClientEnv } from '../options.ts';
import { unwrap } from './actions.ts';
import type { Action } from './actions.ts';
import { cellsOf, stamped } from './cells.ts';
import { allOf, anyOf, compare, isAbsent } from './conditions.ts';

/** HBase's own bound on the clocks of a cluster (hbase.master.maxclockskew). */
const SKEW_MS_MAX = 30_000;
/** After this time the server has left the millisecond of a read, whatever its clock shows. */
export const TICK_MS = 2;
const ATTEMPTS_MAX = 50;
const BACKOFF_MS_MAX = 200;
const CONCURRENT_MAX = 64;

/** The calls on one table within an operation that has begun. */
export interface RowAccess {
  readonly table: KeyedTable;
  readonly env: ClientEnv;
  get(row: Uint8Array, spec: ReadSpec): Promise<Result | null>;
  scan(spec: ScanSpec): Promise<Result[]>;
  multi(actions: readonly Action[]): Promise<OperationOutcome[]>;
}

export interface SurveyedReplace extends ReplacePlan {
  readonly stored: readonly Cell[];
  /** Holds while the scope has no cell that the deletion would miss; null if it is empty. */
  readonly condition: Uint8Array | null;
  /** The server's clock may not have reached `leastTs`. */
  readonly isRecent: boolean;
}

/** Reads the row, and returns the plan when its time has come. Throws as `planReplace` does. */
export async function surveyReplace(
  access: RowAccess,
  replacement: Replacement,
): Promise<SurveyedReplace> {
  const { clock, timers } = access.env;
  const { row, scope } = replacement;
  const stored = (await access.get(row, scope))?.cells ?? [];
  const [recent] = await access.scan(markerScan(row, clock.nowMs() - SKEW_MS_MAX));
  const nowMs = clock.nowMs();
  const raw = recent?.cells ?? [];
  const plan = planReplace(replacement, {
    table: access.table,
    stored,
    raw,
    nowMs,
    keepsOneVersion: () => false,
  });
  const waitMs = Number(plan.leastTs) - nowMs;
  const isRecent = waitMs > -SKEW_MS_MAX;
  if (isRecent) await timers.sleep(Math.max(waitMs, 0) + TICK_MS);
  const condition = stored.length === 0 ? null : hasNoNewerCell(replacement, plan.newestTs);
  return { ...plan, stored, condition, isRecent };
}

/** SkipFilter drops the whole row if one cell from `ts` on is in the scope and is not at `ts`. */
function hasNoNewerCell({ row, scope }: Replacement, ts: bigint): Uint8Array {
  const allowed: FilterSpec[] = [{ type: 'TimestampsFilter', timestamps: [ts] }];
  const outside = scope.families?.map(({ family, qualifiers }) => {
    const otherFamily = compare('FamilyFilter', 'NOT_EQUAL', family);
    const others = qualifiers?.map((one) => compare('QualifierFilter', 'NOT_EQUAL', one));
    return others === undefined ? otherFamily : anyOf([otherFamily, allOf(others)]);
  });
  if (outside !== undefined) allowed.push(allOf(outside));
  const since = toTimeRange({ min: ts }, 'timeRange');
  return encodeCondition(row, { type: 'SkipFilter', filter: anyOf(allowed) }, since);
}

/** Throws as `Table#replace` does, and TransactionConflictException if the row never rests. */
async function replaceRow(access: RowAccess, replacement: Replacement): Promise<void> {
  const { timers, random } = access.env;
  for (let attempts = 1; attempts <= ATTEMPTS_MAX; attempts++) {
    if (await tryReplace(access, replacement)) return;
    await timers.sleep(random.int(Math.min(2 ** attempts, BACKOFF_MS_MAX)));
  }
  throw new TransactionConflictException(
    `the replace of row ${shownRecord(access.table, replacement.row)} conflicted with other writes ${ATTEMPTS_MAX} times`,
  );
}

/** Returns false if another write came between the read and the commit. */
async function tryReplace(access: RowAccess, replacement: Replacement): Promise<boolean> {
  const { row } = replacement;
  const plan = await surveyReplace(access, replacement);
  const cells = cellsOf(replacement);
  const [first] = cells;
  const wasEmpty = plan.condition === null;
  if (first === undefined && wasEmpty) return true;
  const condition = plan.condition ?? encodeCondition(row, isAbsent(first!), ALL_TIME);
  const mutations = [plan.deletion, first && replacement].filter((one) => !!one);
  const commit = { row, get: null, mutations, condition, isAtomic: true };
  if (unwrap((await access.multi([commit]))[0]!).processed !== true) return false;
  if (first === undefined || !(wasEmpty || plan.isRecent)) return true;
  const after = await readBack(access, replacement, plan, [replacement]);
  return !wasEmpty || !hasEarlierColumn(after, cells);
}

/**
 * Returns the scope after the commit of `writes`, which are all of one row. If it is empty, the
 * server's clock may be behind this one, so that a marker has hidden them, and they are written
 * again after that marker. If instead another client has deleted the row since, its marker hides
 * them once more. Throws OutcomeUnknownException.
 */
export async function readBack(
  access: RowAccess,
  { row, scope }: Replacement,
  { isRecent, leastTs }: SurveyedReplace,
  writes: readonly ByteMutation[],
): Promise<readonly Cell[]> {
  try {
    const after = await access.get(row, scope);
    if (after !== null || !isRecent) return after?.cells ?? [];
    const mutations = writes.map((write) => stamped(write, leastTs));
    const again = { row, get: null, mutations, condition: null, isAtomic: true };
    unwrap((await access.multi([again]))[0]!);
    return [];
  } catch (cause) {
    const text = `the replace of row ${shownRecord(access.table, row)} was written, but could not be checked`;
    throw new OutcomeUnknownException(text, { cause });
  }
}

/**
 * No condition says that a row is empty, so another client may have created it with other columns
 * just before the commit. Returns whether the row has such a column beside the written ones.
 */
function hasEarlierColumn(stored: readonly Cell[], written: readonly Cell[]): boolean {
  const keyOf = ({ family, qualifier }: Cell): string => columnKey(family, qualifier);
  const values = new Map(written.map((cell) => [keyOf(cell), cell.value]));
  const own = stored.find(
    (cell) => values.has(keyOf(cell)) && equalBytes(values.get(keyOf(cell))!, cell.value),
  );
  return own !== undefined && stored.some((cell) => cell.ts <= own.ts && !values.has(keyOf(cell)));
}

export const isReplace = ({ mutations }: Action): boolean => mutations.some(isReplacement);

/** Runs a batch that has replaces, in order for each row, and returns an outcome for each action. */
export async function runWithReplaces(
  access: RowAccess,
  actions: readonly Action[],
): Promise<OperationOutcome[]> {
  // Even waves are one Multi each. Odd waves are replaces of different rows.
  const waves: number[][] = [];
  const lastWave = new Map<string, number>();
  for (const [index, action] of actions.entries()) {
    const last = lastWave.get(mapKeyOf(action.row)) ?? 0;
    const wave = last + (last % 2) + (isReplace(action) ? 1 : 0);
    lastWave.set(mapKeyOf(action.row), wave);
    (waves[wave] ??= []).push(index);
  }
  const outcomes = new Array<OperationOutcome>(actions.length);
  const replaceAll = async (left: number[]): Promise<void> => {
    for (let index = left.pop(); index !== undefined; index = left.pop()) {
      const done = replaceRow(access, actions[index]!.mutations[0] as Replacement);
      outcomes[index] = await done.then(() => ({ ok: true, tso: null, result: null }), failed);
    }
  };
  for (const [wave, indexes = []] of waves.entries()) {
    if (wave % 2 === 1) {
      await Promise.all(indexes.slice(0, CONCURRENT_MAX).map(() => replaceAll(indexes)));
    } else if (indexes.length > 0) {
      const own = await access
        .multi(indexes.map((index) => actions[index]!))
        .catch((error: unknown) => indexes.map(() => failed(error)));
      indexes.forEach((index, i) => (outcomes[index] = own[i]!));
    }
  }
  return outcomes;
}
