/**
 * One write of a record that expires as a whole. It reads the record and replaces it, so that all
 * cells have one timestamp and one TTL, and no older version beneath them outlasts them. Reads,
 * indexes and compactions therefore need to know nothing of it.
 */
import {
  LATEST,
  TIMESTAMP_SIZE,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  equalBytes,
  timestampAt,
  u32,
} from '../../base/cell/index.ts';
import { IllegalArgumentException, READ_DEFAULT, columnName } from '../../base/model/index.ts';
import type { Cell, Result } from '../../base/model/index.ts';
import {
  MUTATE_DELETE,
  cellKeysOf,
  columnKey,
  isDelta,
  isReplacement,
  selects,
  toReplacement,
  ttlOfTags,
  withoutCells,
} from '../../base/mutation/index.ts';
import type { CallerMutation, CellKey } from '../../base/mutation/index.ts';
import type { TransactionBackend } from '../../base/calls/transaction_backend.ts';
import type { ExpiryRule, IsRecord } from './expiry_rule.ts';
import {
  DEADLINE_QUALIFIER,
  checkTtl,
  isDeadlineCell,
  parseDeadlineCell,
  sealRecord,
} from './seal.ts';

type Value = Pick<Cell, 'family' | 'qualifier' | 'value'>;

export interface RecordChange {
  readonly row: Uint8Array;
  readonly mutations: readonly CallerMutation[];
  /** The record's life from now on; null to keep its deadline. */
  readonly ttlMs: number | null;
  /** Null if the change may create its record. */
  readonly isRecord: IsRecord | null;
  /** Allows `overwrites`. The change must be the only write of its transaction. */
  readonly mayOverwrite?: boolean;
}

export interface Rewritten {
  readonly mutations: readonly CallerMutation[];
  /** The new values of an increment or append. */
  readonly sums: Uint8Array[];
}

interface StoredRecord {
  /** By `columnKey`. Empty if there is no record. */
  readonly values: Map<string, Value>;
  readonly deadlineMs: number;
  /** The record's families that have cells in this row, even if the deadline has passed. */
  readonly families: Set<string>;
}

export const isOfRecord = ({ family, maps }: ExpiryRule, name: string): boolean =>
  name === family || maps.includes(name);

/**
 * Returns whether a write needs `rewrite`. Removing a field does, because the row could otherwise
 * be left with only its deadline cell.
 */
export function needsRewrite(rule: ExpiryRule, mutation: CallerMutation): boolean {
  if (isReplacement(mutation)) return true;
  const cells = cellKeysOf(mutation);
  if (!cells.some(({ family }) => isOfRecord(rule, family))) return false;
  const isRemoval = ({ ts, code }: CellKey): boolean =>
    ts === LATEST && (code === TYPE_DELETE_COLUMN || code === TYPE_DELETE_FAMILY);
  return mutation.type !== MUTATE_DELETE || cells.every(isRemoval);
}

/**
 * Checks a write and returns it as a change. With `renews`, as for a put or a replace, a write
 * without a `ttl` gets the table's. Throws IllegalArgumentException.
 */
export function toChange(
  rule: ExpiryRule,
  mutations: readonly CallerMutation[],
  renews: boolean,
  isRecord: IsRecord | null,
): RecordChange {
  if (
    mutations.some(
      (one) => !one.timeRange.isAllTime || cellKeysOf(one).some(({ ts }) => ts !== LATEST),
    )
  ) {
    throw new IllegalArgumentException(
      "With expiry: 'record', a write takes no ts or timeRange, because all values of a record share one timestamp",
    );
  }
  const ownMs = Math.max(...mutations.map(({ ttlMs }) => ttlMs));
  checkTtl(rule, ownMs);
  const ttlMs = ownMs > 0 ? ownMs : renews ? rule.ttlMs : null;
  return { row: mutations[0]!.row, mutations, ttlMs, isRecord };
}

/**
 * Adds a change to a transaction. A change that has a deadline cell, as the line of a dump does, sets
 * that deadline. Returns null if it has passed, or if the change needs an existing record and there
 * is none. Throws as `backend` and `toChange` do.
 */
export async function rewrite(
  backend: TransactionBackend,
  rule: ExpiryRule,
  { row, mutations, ttlMs, isRecord, mayOverwrite }: RecordChange,
): Promise<Rewritten | null> {
  const found = await backend.get(row, READ_DEFAULT);
  const nowMs = backend.nowMs();
  const { values, families, deadlineMs } = readRecord(rule, found, nowMs);
  const isNew = values.size === 0;
  if (isRecord !== null && (isNew || !isRecord(found!))) return null;
  if (
    isNew &&
    found !== null &&
    mutations.length > 0 &&
    mutations.every(({ type }) => type === MUTATE_DELETE)
  ) {
    // The row may predate `expiry: 'record'`, and be a record for a declaration with fewer required
    // fields. Delete only the named cells.
    for (const mutation of mutations) backend.write(mutation);
    return { mutations, sums: [] };
  }
  let sums: Uint8Array[] = [];
  let isAlone = mayOverwrite === true;
  for (const mutation of mutations) {
    if (isDelta(mutation)) {
      // A counter of an expired record starts at 0 again.
      if (isNew && families.size > 0)
        await backend.replace(toReplacement(row, {}, { columns: [...families] }));
      sums = await backend.change(mutation);
    }
    if (applyTo(values, rule, mutation, sums)) continue;
    isAlone = false;
    backend.write(withoutCells(mutation, ({ family }) => isOfRecord(rule, family)));
  }
  const lifeMs = ttlMs ?? (isNew ? rule.ttlMs : deadlineMs - nowMs);
  const sealed = sealRecord(rule, [...values.values()], nowMs, lifeMs);
  const { cells, maps, leftMs, ttl } = sealed;
  // A file with a cell a line has written a part of the record before its deadline, which must go.
  if (sealed.hasPassed && mutations.flatMap(cellKeysOf).length > 1) return null;
  const columns = [...new Set([rule.family, ...families, ...maps])];
  const options = ttl === undefined ? { columns } : { columns, ttl };
  const { durability = 0, nonce = null } = mutations[0] ?? {};
  const outlasts = isAlone && !isNew && overwrites(rule, found!, nowMs, leftMs);
  const replacement = { ...toReplacement(row, cells, options), durability, nonce, outlasts };
  const isIdle = found === null && cells.length === 0;
  if (!isIdle || backend.checksOnlyColumns !== true) await backend.replace(replacement);
  return { mutations: [replacement], sums };
}

/**
 * Returns whether a record was rewritten in this millisecond, with cells that end within `leftMs`. New
 * cells then need no delete marker beneath them, which would limit the record to one commit in each
 * millisecond.
 */
function overwrites(rule: ExpiryRule, found: Result, nowMs: number, leftMs: number): boolean {
  const { cells } = findRecord(rule, found.cells);
  const last = cells.find((one) => isDeadlineCell(rule, one));
  if (last === undefined || last.ts < nowMs) return false;
  const ttlMs = ttlOfTags(last.tags, 0, last.tags.length) || Infinity;
  const isWhole = cells.every(({ ts, tags }) => ts === last.ts && equalBytes(tags, last.tags));
  return isWhole && Number(last.ts) + ttlMs <= nowMs + leftMs;
}

/** Returns the cells of a whole row that belong to its record, and the record's deadline. */
export function findRecord(
  rule: ExpiryRule,
  row: readonly Cell[],
): { cells: Cell[]; deadlineMs: number } {
  const { deadlineMs, maps } = parseDeadlineCell(row.find((one) => isDeadlineCell(rule, one)));
  const cells = row.filter(({ family }) => isOfRecord(rule, family) || maps.includes(family));
  return { cells, deadlineMs: deadlineMs ?? deadlineOfValues(rule, cells) };
}

function readRecord(rule: ExpiryRule, found: Result | null, nowMs: number): StoredRecord {
  const { cells, deadlineMs } = findRecord(rule, found?.cells ?? []);
  const values = new Map<string, Value>();
  for (const { family, qualifier, value } of deadlineMs < nowMs ? [] : cells)
    values.set(columnKey(family, qualifier), { family, qualifier, value });
  values.delete(columnKey(rule.family, DEADLINE_QUALIFIER));
  return { values, deadlineMs, families: new Set(cells.map(({ family }) => family)) };
}

/**
 * Returns the deadline of a record that has no deadline cell: the earliest expiry among its
 * required fields or, if the table has none, the latest among its values.
 */
function deadlineOfValues({ marks, ttlMsMax }: ExpiryRule, cells: readonly Cell[]): number {
  const endOf = ({ ts, tags }: Cell): number =>
    Number(ts) + Math.min(ttlMsMax, ttlOfTags(tags, 0, tags.length) || Infinity);
  if (marks.length === 0) return cells.reduce((ms, cell) => Math.max(ms, endOf(cell)), 0);
  const needed = cells.filter(({ family, qualifier }) =>
    marks.includes(columnName(family, qualifier)),
  );
  return needed.length < marks.length ? 0 : Math.min(...needed.map(endOf));
}

/** Changes a record's values. Returns false if the mutation also has cells of other families. */
function applyTo(
  values: Map<string, Value>,
  rule: ExpiryRule,
  mutation: CallerMutation,
  sums: readonly Uint8Array[],
): boolean {
  const remove = (test: (value: Value) => boolean): void => {
    for (const [key, value] of values) if (test(value)) values.delete(key);
  };
  if (isReplacement(mutation)) remove((value) => selects(mutation.scope.families, value));
  let isWhole = true;
  for (const [i, cell] of cellKeysOf(mutation).entries()) {
    const { family, qualifier, code } = cell;
    const key = columnKey(family, qualifier);
    if (!isOfRecord(rule, family)) isWhole = false;
    else if (code === TYPE_DELETE_FAMILY) remove((value) => value.family === family);
    else if (mutation.type === MUTATE_DELETE) values.delete(key);
    else values.set(key, { family, qualifier, value: sums[i] ?? valueOf(mutation, cell) });
  }
  return isWhole;
}

function valueOf({ cells }: CallerMutation, { from }: CellKey): Uint8Array {
  const at = timestampAt(cells, from + 4) + TIMESTAMP_SIZE + 1;
  return cells.subarray(at, at + u32(cells, from + 8));
}
