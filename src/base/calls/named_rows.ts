/**
 * The rows that the arguments of a table's call name, for the check of calls beside `tx`. An invalid
 * argument names none, and the method itself then refuses it.
 */
import { mapKeyOf } from '../cell/index.ts';
import { normalizeScan, toRow } from '../model/index.ts';
import type { Bytes, KeyedTable, ScanOptions, TransactTarget } from '../model/index.ts';
import type { RowArgument } from './table_methods.ts';
import { toRegionTransact } from './transact_options.ts';
import { rangeOfRow } from './work_uses.ts';
import type { RowRange } from './work_uses.ts';

/** Converts the keys of a table's methods to rows. */
export interface Keys {
  readonly table?: KeyedTable;
  row(key: unknown): Bytes;
  toRange(options: object | undefined): ScanOptions | undefined;
}

export const UNTYPED: Keys = { row: (key) => key as Bytes, toRange: (options) => options };

/** The members in which an operation that writes, or a cell, has its row. */
const ROW_MEMBERS = 'put update replace delete increment append mutateRow checkAndMutate row'.split(
  ' ',
);

/** Returns what `parse` returns, or null if it throws. */
export function ifValid<T>(parse: () => T): T | null {
  try {
    return parse();
  } catch {
    return null;
  }
}

/** Returns the objects of a list. Any other iterable is left to the method, which would find it used. */
export const itemsOf = (given: unknown): Record<string, unknown>[] =>
  Array.isArray(given) ? given.map((one) => Object(one) as Record<string, unknown>) : [];

/** Returns the single rows in a first argument. Of operations, it returns those that are written. */
export function rowsOf(keys: Keys, form: RowArgument, first: unknown): Uint8Array[] {
  const written = (one: Record<string, unknown>): unknown[] =>
    ROW_MEMBERS.filter((name) => name in one).map((name) => one[name]);
  const all = form === 'rows' && Array.isArray(first) ? first : [first];
  const given = form === 'operations' || form === 'cells' ? itemsOf(first).flatMap(written) : all;
  return given.flatMap((key) => ifValid(() => [toRow(keys.row(key))]) ?? []);
}

/** As `rowsOf`, and also for a range. */
export function rangesOf(keys: Keys, form: RowArgument, first: unknown): RowRange[] {
  if (form !== 'range') return rowsOf(keys, form, first).map(rangeOfRow);
  const parse = (): RowRange[] => {
    const { prefix, start, stop, startInclusive, stopInclusive, reversed } =
      keys.toRange(first as object | undefined) ?? {};
    const bounds = { prefix, start, stop, startInclusive, stopInclusive, reversed };
    const { from, to } = normalizeScan(bounds as ScanOptions);
    return [{ from: mapKeyOf(from), to: mapKeyOf(to) }];
  };
  return ifValid(parse) ?? [];
}

/** Returns the rows of a transaction's `{ prefix }`; null for any other target. */
export function rangeOfTarget(given: unknown, work: unknown): RowRange | null {
  const region = ifValid(() => toRegionTransact('', given as TransactTarget, work).region);
  if (region === null || region.covers === 'region' || region.covers === 'tenant') return null;
  const prefix = region.target as Uint8Array;
  return region.covers === 'key' ? rangeOfRow(prefix) : rangesOf(UNTYPED, 'range', { prefix })[0]!;
}

/** A value of the past cannot change, so its read needs no transaction. */
export const readsPast = (args: readonly unknown[]): boolean =>
  args.some((one) => ((Object(one) as { asOf?: unknown }).asOf ?? 'now') !== 'now');
