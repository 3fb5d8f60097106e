/**
 * The request of a *fold*, which computes the counts, sums, minima and maxima of a typed table's
 * `aggregate` (records/types/fold.ts). It is plain data.
 */
import { isBytes } from '../../io/index.ts';
import { partFormOf, type KeyPart, type PartForm } from './saved_types/key_parts.ts';
import { IllegalArgumentException } from './errors.ts';
import { INDEXED_TYPES, type IndexPart } from './saved_types/indexes/definition.ts';
import { requireArray, requireObject, shown } from './values.ts';

export type FoldType = IndexPart['type'];
export type FoldList = 'groupBy' | 'sum' | 'min' | 'max';

const ORDERED_TYPES = INDEXED_TYPES.filter((type) => type !== 'boolean');
/** The types that each list takes. */
export const FOLD_TYPES: Readonly<Record<FoldList, readonly FoldType[]>> = {
  groupBy: INDEXED_TYPES,
  sum: ['int', 'long', 'double'],
  min: ORDERED_TYPES,
  max: ORDERED_TYPES,
};
/** Bounds the work for one row. */
const LIST_LENGTH_MAX = 256;

interface TypedInput {
  readonly type: FoldType;
  /** For a date in `groupBy`: the length of the intervals whose starts stand for the values. */
  readonly everyMs?: number;
}

interface ColumnInput extends TypedInput {
  readonly column: string;
  /** Stands for a missing value: nothing, these bytes, or an error. */
  readonly ifAbsent: null | Uint8Array | 'refuse';
}

interface PartInput extends TypedInput {
  /** The position of a part of the key. No sum takes one. */
  readonly position: number;
}

export type FoldInput = ColumnInput | PartInput;

export const typeOfPart = ({ type }: PartForm): FoldType => (type === 'bytes' ? 'binary' : type);

export const isIntervalMs = (ms: unknown): ms is number =>
  Number.isSafeInteger(ms) && (ms as number) > 0;

export interface FoldSpec {
  /** A row that lacks one of these columns is left out. */
  readonly required: readonly string[];
  /** Each key must have this form, unless the list is empty. */
  readonly keyParts: readonly KeyPart[];
  readonly groupBy: readonly FoldInput[];
  readonly sum: readonly FoldInput[];
  readonly min: readonly FoldInput[];
  readonly max: readonly FoldInput[];
  /** If given, the fold takes only the records of this range. */
  readonly index?: FoldedRange | undefined;
}

/** The entry rows `[from, to)` of an index, without its prefix. */
export interface FoldedRange {
  readonly id: string;
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  /** As in `IndexRange`. */
  readonly bounded: number;
}

/** The groups of some rows. */
export interface GroupLists {
  readonly names: string[];
  readonly numbers: number[];
  /** For each group, its least values and then its greatest. */
  readonly extremes: (string | null)[];
}

/** Returns the spec that only counts. */
export function countSpecOf(required: readonly string[]): FoldSpec {
  return { required, keyParts: [], groupBy: [], sum: [], min: [], max: [] };
}

/** Returns the items of an option of `aggregate`. Throws IllegalArgumentException. */
export function foldListOf(name: FoldList, list: unknown): unknown[] {
  requireArray(list, name);
  if (list.length <= LIST_LENGTH_MAX) return [...list];
  throw new IllegalArgumentException(
    `${name} takes at most ${LIST_LENGTH_MAX} names, not ${list.length}`,
  );
}

/** Returns a checked copy of the spec that a client has sent. Throws IllegalArgumentException. */
export function parseFoldSpec(sent: unknown): FoldSpec {
  const given = membersOf(sent, 'A fold');
  const { required, keyParts: parts, index } = given;
  requireArray(required, 'The required columns of a fold');
  requireArray(parts, 'The key of a fold');
  const forms = Array.from(parts, (one) => partFormOf(one) ?? refuse('part', one));
  const inputsOf = (name: FoldList): FoldInput[] =>
    foldListOf(name, given[name]).map((one) => parseInput(name, one, forms));
  return {
    required: Array.from(required, parseColumn),
    keyParts: Array.from(parts) as KeyPart[],
    groupBy: inputsOf('groupBy'),
    sum: inputsOf('sum'),
    min: inputsOf('min'),
    max: inputsOf('max'),
    index: index === undefined ? undefined : parseRange(index),
  };
}

function parseInput(list: FoldList, sent: unknown, parts: readonly PartForm[]): FoldInput {
  const {
    column,
    position,
    type: named,
    ifAbsent,
    everyMs,
  } = membersOf(sent, 'An input of a fold');
  const type = FOLD_TYPES[list].find((one) => one === named) ?? refuse(`type in ${list}`, named);
  if (everyMs !== undefined && !(list === 'groupBy' && type === 'date' && isIntervalMs(everyMs)))
    refuse(`interval in ${list}`, everyMs);
  const typed = everyMs === undefined ? { type } : { type, everyMs };
  if (position !== undefined) {
    const part = typeof position === 'number' && list !== 'sum' ? parts[position] : undefined;
    if (part === undefined || typeOfPart(part) !== type) refuse(`position in ${list}`, position);
    return { ...typed, position: position as number };
  }
  const isKnown = ifAbsent === null || ifAbsent === 'refuse' || isBytes(ifAbsent);
  return {
    ...typed,
    column: parseColumn(column),
    ifAbsent: isKnown ? ifAbsent : refuse('default', ifAbsent),
  };
}

const parseColumn = (name: unknown): string =>
  typeof name === 'string' && name.includes(':') ? name : refuse('column', name);

function parseRange(sent: unknown): FoldedRange {
  const { id, from, to, bounded } = membersOf(sent, 'The index of a fold');
  if (typeof id !== 'string') refuse('index', id);
  if (!isBytes(from) || !isBytes(to)) refuse('bound', isBytes(from) ? to : from);
  if (!Number.isInteger(bounded) || (bounded as number) < 1) refuse('number of fields', bounded);
  return { id, from, to, bounded: bounded as number };
}

function membersOf(sent: unknown, what: string): Readonly<Record<string, unknown>> {
  requireObject(sent, what);
  return sent as Record<string, unknown>;
}

function refuse(what: string, value: unknown): never {
  throw new IllegalArgumentException(`${shown(value)} is no ${what} of a fold`);
}
