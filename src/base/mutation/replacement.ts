/**
 * The rules of `replace`, for the engine and for the client of Apache HBase.
 *
 * A replace reads the columns that it covers, its scope. It then commits an ordinary delete of the
 * scope at the newest timestamp that it found, and an ordinary put at the commit's time. That time is
 * later than the delete and than any marker that would hide the put: a replace waits for the clock
 * or, if that stands still, advances the row's time. So its markers cannot hide a later write.
 * The WAL, the change feed and replicas need to know nothing of it.
 */
import {
  LATEST,
  TYPE_DELETE_FAMILY,
  TYPE_DELETE_FAMILY_VERSION,
  equalBytes,
  toStringBinary,
} from '../cell/index.ts';
import { isPlainObject } from '../../io/index.ts';
import {
  DoNotRetryIOException,
  IllegalArgumentException,
  READ_DEFAULT,
  checkOptionNames,
  normalizeRead,
  normalizeScan,
} from '../model/index.ts';
import type {
  Bytes,
  Cell,
  DeleteSpec,
  ReadSpec,
  ReplaceOptions,
  ScanSpec,
  Values,
} from '../model/index.ts';
import { shownRecord, type KeyedTable } from '../model/shown_keys.ts';
import { cellKeysOf, columnKey, rowDeleteTs } from './cell_keys.ts';
import type { CellColumn, CellKey } from './cell_keys.ts';
import { toByteMutation } from './from_values.ts';
import { MUTATE_PUT, limitedSizeAt } from './mutation.ts';
import type { ByteMutation, CallerMutation, Replacement } from './mutation.ts';
import { AHEAD_MS_MAX } from '../model/times.ts';

const OPTION_NAMES: ReadonlySet<string> = new Set(['columns', 'ttl', 'durability', 'nonce']);

/** Returns the byte form of a replace. Throws as `toByteMutation` does. */
export function toReplacement(row: Bytes, values: Values, given: ReplaceOptions = {}): Replacement {
  if ((given as { ts?: unknown } | null)?.ts !== undefined) throw takesNoTimestamp();
  checkOptionNames(given, OPTION_NAMES, 'replace');
  const { columns, ttl, durability, nonce } = given;
  const scope = columns === undefined ? READ_DEFAULT : normalizeRead({ columns });
  // A list that is named but unset would replace the whole row.
  if ('columns' in given && scope.families === null) {
    throw new IllegalArgumentException('No columns to replace');
  }
  const put = isEmpty(values)
    ? toByteMutation({ delete: row, spec: { durability, nonce } as object })
    : toByteMutation({ put: row, values, options: { ttl, durability, nonce } as object });
  checkWithinScope(put, scope);
  return { ...put, type: MUTATE_PUT, scope, leastTs: 0n };
}

/** Throws IllegalArgumentException for a cell of a replace with a timestamp, or outside its scope. */
export function checkWithinScope(put: ByteMutation, scope: ReadSpec): void {
  for (const cell of cellKeysOf(put)) {
    if (cell.ts !== LATEST) throw takesNoTimestamp();
    if (selects(scope.families, cell)) continue;
    throw new IllegalArgumentException(
      `Column ${nameOf(cell)} is not among the columns to replace`,
    );
  }
}

const takesNoTimestamp = (): Error =>
  new IllegalArgumentException('replace takes no ts: its cells get the time of the commit');

/** A Map or a Promise has no members either, and must not delete a row. */
function isEmpty(values: unknown): boolean {
  if (Array.isArray(values)) return values.length === 0;
  const isPlain = typeof values === 'object' && values !== null && isPlainObject(values);
  return isPlain && Reflect.ownKeys(values).length === 0;
}

const nameOf = ({ family, qualifier }: CellColumn): string =>
  `${family}:${toStringBinary(qualifier)}`;

/** Returns whether a read of these families, or of all, includes the column. */
export function selects(families: ReadSpec['families'], cell: CellColumn): boolean {
  if (families === null) return true;
  const read = families.find(({ family }) => family === cell.family);
  return (
    read !== undefined && (read.qualifiers?.some((one) => equalBytes(one, cell.qualifier)) ?? true)
  );
}

/** Returns the raw scan that finds the row's markers from `sinceMs` on. */
export function markerScan(row: Uint8Array, sinceMs: number): ScanSpec {
  const timeRange = { min: Math.max(0, Math.floor(sinceMs)) };
  const rows = { start: row, stop: row, stopInclusive: true, limit: 1 };
  return normalizeScan({ ...rows, timeRange, raw: true, versions: Infinity });
}

/** The state of a row before a replace. */
export interface RowSurvey {
  readonly table: KeyedTable;
  /** The visible cells of the scope. */
  readonly stored: readonly Cell[];
  /** Set if `stored` lacks the cells up to this timestamp. They are then deleted unread. */
  readonly unreadTs?: bigint;
  /** The cells of `markerScan`. */
  readonly raw: readonly Cell[];
  readonly nowMs: number;
  /** Returns true if the family is known to keep one version, so that a put needs no marker. */
  readonly keepsOneVersion: (family: string) => boolean;
}

export interface ReplacePlan {
  /** The delete of the scope; null if the put alone replaces everything. */
  readonly deletion: CallerMutation | null;
  /** The newest timestamp in the scope; 0 if it is empty. */
  readonly newestTs: bigint;
  /** The commit's timestamp must not be earlier. */
  readonly leastTs: bigint;
}

/** Returns what to commit, and when. Throws DoNotRetryIOException if that is too far ahead. */
export function planReplace(replacement: Replacement, survey: RowSurvey): ReplacePlan {
  const { stored, unreadTs, raw, nowMs, keepsOneVersion } = survey;
  const horizon = BigInt(Math.floor(nowMs) + AHEAD_MS_MAX);
  const refuse = (what: string, ts: bigint, remedy: string): never => {
    throw new DoNotRetryIOException(
      `Cannot replace row ${shownRecord(survey.table, replacement.row)}: ${what} has timestamp ${ts}, which is ahead of the clock. ${remedy}`,
      { table: survey.table.name },
    );
  };
  const written = new Set<string>();
  const expires = mayExpireFirst(replacement);
  for (const { family, qualifier } of cellKeysOf(replacement)) {
    written.add(family).add(columnKey(family, qualifier));
  }
  let needsDeletion = written.size === 0 || unreadTs !== undefined;
  let newestTs = unreadTs ?? 0n;
  for (const cell of stored) {
    const { family, qualifier, ts } = cell;
    if (ts > horizon) refuse(`the cell ${nameOf(cell)}`, ts, 'Delete that version first');
    newestTs = later(newestTs, ts);
    // An overwritten value would come back when the new one expires.
    needsDeletion ||= needsMarker(
      keepsOneVersion(family),
      !expires && written.has(columnKey(family, qualifier)),
    );
  }
  let { leastTs } = replacement;
  if (leastTs - 1n > horizon) refuse('a delete of this transaction', leastTs - 1n, 'Leave it out');
  for (const { type, family, qualifier, ts } of raw) {
    const covered = type.startsWith('DeleteFamily') ? family : columnKey(family, qualifier);
    if (type === 'Put' || !written.has(covered)) continue;
    if (ts <= horizon) leastTs = later(leastTs, ts + 1n);
    else if (type === 'DeleteFamily' || type === 'DeleteColumn') {
      refuse(`a delete marker in family ${family}`, ts, 'A major compaction removes it');
    }
  }
  const deletion = needsDeletion ? deletionOf(replacement, newestTs) : null;
  return { deletion, newestTs, leastTs: later(leastTs, leastTsAfter(newestTs, needsDeletion)) };
}

/** Returns whether a replace must delete a stored cell, because its put alone would leave it. */
export const needsMarker = (keepsOneVersion: boolean, isOverwritten: boolean): boolean =>
  !keepsOneVersion || !isOverwritten;

/** Returns the earliest timestamp of a put that follows the stored cells, and their delete. */
export const leastTsAfter = (newestTs: bigint, needsDeletion: boolean): bigint =>
  needsDeletion ? newestTs + 1n : newestTs;

/** Returns whether a value that the put overwrites may come back when the put's cells expire. */
export const mayExpireFirst = (replacement: Replacement): boolean =>
  replacement.outlasts !== true && hasTtl(replacement);

/** Returns whether the put, or one of its cells, has a TTL. */
export function hasTtl(replacement: Replacement): boolean {
  const hasTags = ({ from, to }: CellKey): boolean =>
    to - from - 4 > limitedSizeAt(replacement.cells, from + 4);
  return replacement.ttlMs > 0 || cellKeysOf(replacement).some(hasTags);
}

/** Returns the plan of a replace, given those for two parts of its scope that name their families. */
export function joinPlans(a: ReplacePlan, b: ReplacePlan): ReplacePlan {
  const deletions = [a, b].flatMap(({ deletion }) => deletion ?? []);
  const cells = Buffer.concat(deletions.map((one) => one.cells.subarray(one.from, one.to)));
  const deletion = deletions[0] ? { ...deletions[0], cells, from: 0, to: cells.length } : null;
  return {
    deletion,
    newestTs: later(a.newestTs, b.newestTs),
    leastTs: later(a.leastTs, b.leastTs),
  };
}

const later = (a: bigint, b: bigint): bigint => (a > b ? a : b);

function deletionOf({ row, scope, durability }: Replacement, ts: bigint): CallerMutation {
  return { ...toByteMutation({ delete: row, spec: deletionSpecOf(scope, ts) }), durability };
}

/** Returns the delete of a whole scope up to this timestamp. */
export function deletionSpecOf(scope: ReadSpec, ts: bigint): DeleteSpec {
  const families: string[] = [];
  const columns: [string, Bytes][] = [];
  for (const { family, qualifiers } of scope.families ?? []) {
    if (qualifiers === null) families.push(family);
    else for (const qualifier of qualifiers) columns.push([family, qualifier]);
  }
  return { families, columns, ts };
}

/**
 * Returns a replace within a transaction, given the transaction's earlier writes of its row. Their
 * markers of the row or of a family may reach beyond the scope, so they stay, and the put must be
 * later than a timestamp that they name. Apply `withoutScope` to those writes afterwards.
 */
export function afterOwnWrites(given: Replacement, earlier: readonly ByteMutation[]): Replacement {
  const { families } = given.scope;
  if (families === null || earlier.length === 0) return given;
  let leastTs = 0n;
  for (const write of earlier) {
    const markers = cellKeysOf(write).filter(
      (cell) => isFamilyMarker(cell) && families.some(({ family }) => family === cell.family),
    );
    for (const ts of [rowDeleteTs(write), ...markers.map((marker) => marker.ts)]) {
      if (ts !== null && ts !== LATEST) leastTs = later(leastTs, ts + 1n);
    }
  }
  return { ...given, leastTs };
}

const isFamilyMarker = ({ code }: CellKey): boolean =>
  code === TYPE_DELETE_FAMILY || code === TYPE_DELETE_FAMILY_VERSION;

/** Returns a write without its cells in the scope. If none is left, it is a put without cells. */
export function withoutScope<M extends ByteMutation>(write: M, { families }: ReadSpec): M {
  if (families !== null && rowDeleteTs(write) !== null) return write;
  const whole = families?.filter(({ qualifiers }) => qualifiers === null) ?? null;
  return withoutCells(write, (cell) => selects(isFamilyMarker(cell) ? whole : families, cell));
}

/** Returns a write without the cells that pass the test. If none is left, it is a put without cells. */
export function withoutCells<M extends ByteMutation>(
  write: M,
  test: (cell: CellKey) => boolean,
): M {
  const kept = cellKeysOf(write)
    .filter((cell) => !test(cell))
    .map(({ from, to }) => write.cells.subarray(from, to));
  const cells = Buffer.concat(kept);
  const type = kept.length === 0 ? MUTATE_PUT : write.type;
  return { ...write, type, cells, from: 0, to: cells.length };
}

/** Returns whether this is a put without cells. */
export const isVoid = ({ type, from, to }: ByteMutation): boolean =>
  type === MUTATE_PUT && from === to;
