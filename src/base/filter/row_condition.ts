/**
 * A filter of SingleColumnValueFilters on the newest version is a function of some values of a row.
 * A reader can then test those values where they lie, instead of showing each cell to the filter.
 */
import { shortLived } from '../../io/index.ts';
import { NO_BYTES, equalBytes, mapKeyOf } from '../cell/index.ts';
import type { CellFilter, FilterInput, FilterMaker, FilterSpec, RowCells } from '../model/index.ts';
import { comparisonOf, ownBytes } from './build_comparator.ts';
import { isColumn } from './cells.ts';
import { Comparison, SetComparator } from './comparators.ts';
import { FLAG_DEFAULTS } from './fields.ts';
import { needsFamily } from './filter.ts';
import { Meter } from './meter.ts';
import { joinTests, type ValueTest } from './value_tests.ts';

/** These comparators cannot throw, and their cost does not depend on the stored value. */
const COMPARATORS: readonly string[] = ['BinaryComparator', 'BinaryPrefixComparator'];
const CONDITION: unique symbol = Symbol('row condition');
type MarkedMaker = FilterMaker & { [CONDITION]?: () => RowCondition | null };

export interface ColumnCondition {
  readonly family: Uint8Array;
  readonly qualifier: Uint8Array;
  /** Null if every value passes. */
  readonly test: ValueTest | null;
  /** Whether a row without the column passes. */
  readonly ifAbsent: boolean;
  /** The most comparisons that a value takes. A lookup in a set counts as one. */
  readonly cost: number;
}

/** It has no state, so all regions of a read share it. */
export interface RowCondition {
  /** A row must pass each of them. Each column occurs once. */
  readonly columns: readonly ColumnCondition[];
  /** The family that a FamilyFilter confines the read to, or null. */
  readonly onlyFamily: Uint8Array | null;
  /** A KeyOnlyFilter empties the values of the rows that pass. */
  readonly dropsValues: boolean;
  /** Whether the filter calls families essential that it does not test. */
  readonly needsAllFamilies: boolean;
}

/** Returns whether a row that was read without the filter passes. */
export function passesRow({ columns }: RowCondition, row: RowCells): boolean {
  return columns.every(({ family, qualifier, test, ifAbsent }) => {
    for (let i = 0; i < row.count; i++) {
      const cell = row.cellAt(i);
      if (!isColumn(cell, family, qualifier)) continue;
      return test?.holds(cell.block, cell.valueAt, cell.valueLength) ?? true;
    }
    return ifAbsent;
  });
}

/** Returns the condition that stands for a result of `filterMaker`, or null if none does. */
export const rowConditionOf = (filter: FilterInput): RowCondition | null =>
  (filter as MarkedMaker)[CONDITION]?.() ?? null;

/** Returns whether the maker came from `withRowCondition`. */
export const isSpecMaker = (maker: FilterMaker): boolean => CONDITION in maker;

/** Returns the maker of a valid spec, prepared for `rowConditionOf`. `built` is a filter of that spec. */
export function withRowCondition(
  maker: MarkedMaker,
  spec: FilterSpec,
  built: CellFilter,
): FilterMaker {
  // No family has the empty name.
  const needsAllFamilies = needsFamily(built, NO_BYTES);
  let known: RowCondition | null | undefined;
  maker[CONDITION] = shortLived(() =>
    known === undefined ? (known = toCondition(spec, needsAllFamilies)) : known,
  );
  return maker;
}

function toCondition(spec: FilterSpec, needsAllFamilies: boolean): RowCondition | null {
  const byColumn = new Map<string, ColumnCondition[]>();
  let onlyFamily: Uint8Array | null = null;
  let dropsValues = false;
  for (const [i, term] of termsOf(spec).entries()) {
    if (term.type === 'KeyOnlyFilter' && !term.lenAsVal) dropsValues = true;
    else if (term.type === 'FamilyFilter' && i === 0) {
      onlyFamily = comparisonOf(term.operator, term.comparator, new Meter()).soleValue;
      if (onlyFamily === null) return null;
    } else {
      const column = reduce(term);
      if (column === null) return null;
      const key = `${column.family.length} ${mapKeyOf(column.family)}${mapKeyOf(column.qualifier)}`;
      byColumn.getOrInsert(key, []).push(column);
    }
  }
  const columns = [...byColumn.values()].map((members) => join(members, false));
  return columns.length === 0 ? null : { columns, onlyFamily, dropsValues, needsAllFamilies };
}

const termsOf = (spec: FilterSpec): FilterSpec[] =>
  spec.type === 'FilterList' && spec.operator === 'MUST_PASS_ALL'
    ? spec.filters.flatMap(termsOf)
    : [spec];

/** Returns null unless the filter depends on nothing but the newest value of one column. */
function reduce(spec: FilterSpec): ColumnCondition | null {
  if (spec.type === 'FilterList') {
    const members: ColumnCondition[] = [];
    for (const filter of spec.filters) {
      const member = reduce(filter);
      if (member === null || !isSameColumn(member, members[0] ?? member)) return null;
      members.push(member);
    }
    return members.length === 0 ? null : join(members, spec.operator === 'MUST_PASS_ONE');
  }
  if (spec.type !== 'SingleColumnValueFilter' || !COMPARATORS.includes(spec.comparator.type))
    return null;
  if (!(spec.latestVersionOnly ?? FLAG_DEFAULTS.latestVersionOnly)) return null;
  const comparison = comparisonOf(spec.operator, spec.comparator, new Meter());
  return {
    family: ownBytes(spec.family, 'family'),
    qualifier: ownBytes(spec.qualifier, 'qualifier'),
    test: comparison.alwaysHolds ? null : comparison,
    ifAbsent: !(spec.filterIfMissing ?? FLAG_DEFAULTS.filterIfMissing),
    cost: 1,
  };
}

const isSameColumn = (a: ColumnCondition, b: ColumnCondition): boolean =>
  equalBytes(a.family, b.family) && equalBytes(a.qualifier, b.qualifier);

/** Returns the condition that all members hold or, with `needsOne`, that any does. */
function join(members: ColumnCondition[], needsOne: boolean): ColumnCondition {
  const { family, qualifier } = members[0]!;
  const ifAbsent = needsOne
    ? members.some((one) => one.ifAbsent)
    : members.every((one) => one.ifAbsent);
  const tests: (ValueTest | null)[] = [];
  const listed: Uint8Array[] = [];
  let cost = 0;
  for (const { test, cost: own } of members) {
    const value = needsOne && test instanceof Comparison ? test.soleValue : null;
    if (value === null || listed.length === 0) cost += own;
    if (value === null) tests.push(test);
    else listed.push(value);
  }
  if (listed.length > 0) tests.push(new Comparison('EQUAL', new SetComparator(listed)));
  const some = tests.filter((one) => one !== null);
  const takesAny = needsOne ? some.length < tests.length : some.length === 0;
  return { family, qualifier, test: takesAny ? null : joinTests(some, needsOne), ifAbsent, cost };
}
