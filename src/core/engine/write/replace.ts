/** The engine's part of `replace`, alone or in a transaction. The rules are in `base/mutation`. */
import { NO_BYTES } from '../../../base/cell/index.ts';
import { ALL_TIME, normalizeRead } from '../../../base/model/index.ts';
import type { Cell, Column, ReadSpec, Result } from '../../../base/model/index.ts';
import {
  cellKeysOf,
  hasTtl,
  joinPlans,
  markerScan,
  mayExpireFirst,
  planReplace,
  selects,
} from '../../../base/mutation/index.ts';
import type { ReplacePlan, Replacement, RowSurvey } from '../../../base/mutation/index.ts';
import type { ReadMoment } from '../../../storage/region/index.ts';
import { ROW_LEAD_MS_MAX } from '../commit/row_times.ts';
import type { Steps } from '../read/steps.ts';
import type { TableState } from '../state/table_state.ts';
import type { WriteDependencies } from './dependencies.ts';
import { scanRow } from './scan_row.ts';

type Families = NonNullable<ReadSpec['families']>;

/** A row of a table as of a read timestamp. */
interface RowAt {
  readonly engine: WriteDependencies;
  readonly table: TableState;
  readonly row: Uint8Array;
  readonly moment: ReadMoment;
}

/** Returns the part of the scope that the caller of `prepareReplace` has to read. It may be empty. */
export function scopeToRead(table: TableState, replacement: Replacement): ReadSpec {
  const { read, unread } = divideScope(table, replacement);
  return unread.length === 0 ? replacement.scope : { ...replacement.scope, families: read };
}

/**
 * Returns the plan of a replace. `stored` is its `scopeToRead` as of `moment`. Throws as
 * `planReplace` does.
 */
export function* prepareReplace(
  engine: WriteDependencies,
  table: TableState,
  replacement: Replacement,
  stored: Result | null,
  moment: ReadMoment,
): Steps<ReplacePlan> {
  const at = { engine, table, row: replacement.row, moment };
  const { read, unread } = divideScope(table, replacement);
  const cells = stored?.cells ?? (yield* readExpired(at, replacement, read));
  const raw = yield* readMarkers(at, replacement, cells);
  const ofUnread = unread.length === 0 ? null : yield* surveyUnread(at, unread);
  const survey: RowSurvey = {
    table,
    stored: cells,
    raw,
    nowMs: engine.reads.clock.followedMs(),
    keepsOneVersion: (family) => settingsOf(table, family).versions === 1,
  };
  if (ofUnread === null) return planReplace(replacement, survey);
  const planPart = (families: Families, part: RowSurvey): ReplacePlan =>
    planReplace({ ...replacement, scope: { ...replacement.scope, families } }, part);
  const plan = planPart(unread, { ...survey, ...ofUnread });
  return read.length === 0 ? plan : joinPlans(planPart(read, survey), plan);
}

const settingsOf = (table: TableState, family: string): TableState['families'][0]['settings'] =>
  table.families[table.familyIndex(family)]!.settings;

/**
 * With NEW_VERSION_BEHAVIOR, a read must visit all markers of the row, and a marker harms no later
 * write. Such a family is left unread if the replace would delete whatever it found there.
 */
function divideScope(
  table: TableState,
  replacement: Replacement,
): Record<'read' | 'unread', Families> {
  const all: Families =
    replacement.scope.families ??
    table.families.map(({ settings: { name } }) => ({
      family: name,
      qualifiers: null,
      timeRange: ALL_TIME,
    }));
  const unread = all.filter(({ family }) => {
    const { newVersionBehavior, versions } = settingsOf(table, family);
    return newVersionBehavior && (versions > 1 || mayExpireFirst(replacement));
  });
  return { read: all.filter((one) => !unread.includes(one)), unread };
}

/** Returns the cells that a delete up to the last millisecond would miss. */
function* surveyUnread(at: RowAt, unread: Families): Steps<Pick<RowSurvey, 'stored' | 'unreadTs'>> {
  const nowMs = Math.floor(at.moment.nowMs);
  const scan = markerScan(at.row, nowMs);
  const families = unread.map((one) => ({ ...one, timeRange: scan.timeRange }));
  const puts = (yield* scanRow(at, { ...scan, families })).filter(({ type }) => type === 'Put');
  // A cell far ahead would delay or refuse the replace, and only a read shows if it was deleted.
  const isFarAhead = puts.some(({ ts }) => ts > nowMs + 2 * ROW_LEAD_MS_MAX);
  const stored = isFarAhead ? yield* readNewest(at, unread) : puts;
  return { stored, unreadTs: BigInt(Math.max(0, nowMs - 1)) };
}

/**
 * Returns the expired cells of the put's columns, for a row that has no others. Without a delete,
 * versions with a TTL of their own would pile up, and each later read would walk them.
 */
function* readExpired(at: RowAt, replacement: Replacement, read: Families): Steps<readonly Cell[]> {
  if (!hasTtl(replacement)) return [];
  const columns = cellKeysOf(replacement)
    .filter((cell) => selects(read, cell))
    .map(({ family, qualifier }): Column => [family, qualifier]);
  if (columns.length === 0) return [];
  const beforeExpiry = { ...at, moment: { ...at.moment, nowMs: 0 } };
  return yield* readNewest(beforeExpiry, normalizeRead({ columns }).families!);
}

function readNewest(at: RowAt, families: Families): Steps<readonly Cell[]> {
  return scanRow(at, { ...markerScan(at.row, 0), raw: false, versions: 1, families });
}

/** Returns the markers that could hide the put. */
function readMarkers(
  at: RowAt,
  replacement: Replacement,
  stored: readonly Cell[],
): Steps<readonly Cell[]> {
  const { nowMs } = at.moment;
  // The put is no older than any stored cell, so no older marker can hide it.
  const newestMs = stored.reduce((ms, { ts }) => Math.max(ms, Number(ts)), nowMs);
  const scan = markerScan(at.row, Math.min(newestMs, nowMs + ROW_LEAD_MS_MAX));
  const families = columnsToSurvey(replacement)
    // With NEW_VERSION_BEHAVIOR, markers hide older writes only.
    .filter(({ family }) => !settingsOf(at.table, family).newVersionBehavior)
    .map((selected) => ({ ...selected, timeRange: scan.timeRange }));
  return scanRow(at, { ...scan, families });
}

/**
 * Returns the columns whose markers can hide the put: its own, and the empty one of the family
 * markers. The row's other columns may be very many, if each renewal has written new ones.
 */
function columnsToSurvey(replacement: Replacement): Families {
  const columns = cellKeysOf(replacement).flatMap(({ family, qualifier }): Column[] => [
    [family, NO_BYTES],
    [family, qualifier],
  ]);
  return normalizeRead({ columns }).families ?? [];
}
