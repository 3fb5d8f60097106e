/** Checks the options of `aggregate`, and turns them into a fold and the read that feeds it. */
import type { OwnTable } from '../base/calls/index.ts';
import { hiddenMembersOf } from '../base/model/argument_copy.ts';
import {
  BUILT_IN_CODECS,
  IllegalArgumentException,
  builtInTypeOf,
  checkOptionNames,
  shown,
} from '../base/model/index.ts';
import { toMs } from '../base/model/durations.ts';
import { FOLD_TYPES, foldListOf, isIntervalMs, typeOfPart } from '../base/model/fold_spec.ts';
import type { FoldInput, FoldList, FoldSpec, GroupLists } from '../base/model/fold_spec.ts';
import { isJsonObject } from '../base/model/saved_types/attribute.ts';
import { DURATION_FORMS } from '../base/model/times.ts';
import { VALUE_BOUNDS } from './key_range.ts';
import { isWholeMap, type KeyPartInfo, type RecordSchema } from './record_schema.ts';
import { TotalsDecoder } from './totals_decoder.ts';

const NAMES: ReadonlySet<string> = new Set([
  ...['prefix', 'start', 'startInclusive', 'stop', 'stopInclusive', 'where', 'asOf', 'signal'],
  ...VALUE_BOUNDS,
  ...Object.keys(FOLD_TYPES),
]);

const INTERVAL_NAMES: ReadonlySet<string> = new Set(['of', 'every']);

interface TotalsPlan {
  readonly spec: FoldSpec;
  /** The options of a typed scan of the records, with just the fields that the fold needs. */
  readonly read: object;
  /** Returns the result of `aggregate`. Throws RangeError for a sum that would not be exact. */
  readonly decode: (groups: GroupLists) => unknown;
}

/** Throws IllegalArgumentException. */
export function planTotals(schema: RecordSchema, given: object = {}): TotalsPlan {
  checkOptionNames(given, NAMES, 'aggregate');
  const members: Partial<Record<FoldList, unknown>> = { ...hiddenMembersOf(given), ...given };
  const { groupBy, sum = [], min = [], max = [], ...range } = members;
  const names = {
    groupBy: groupBy === undefined ? [] : foldListOf('groupBy', groupBy),
    sum: foldListOf('sum', sum) as string[],
    min: foldListOf('min', min) as string[],
    max: foldListOf('max', max) as string[],
  };
  const select: unknown[] = [];
  const inputOf = (list: FoldList, name: unknown): FoldInput => {
    const part = findKeyPart(schema, list, name);
    if (part !== null) return { position: part.position, type: typeOfPart(part) };
    select.push(name);
    return inputOfField(schema, list, name);
  };
  const spec: FoldSpec = {
    required: schema.presence.required,
    keyParts: schema.keyParts.length > 0 ? schema.key!.parts : [],
    groupBy: names.groupBy.map((one) =>
      isJsonObject(one)
        ? toIntervals(one, (of) => inputOf('groupBy', of))
        : inputOf('groupBy', one),
    ),
    sum: names.sum.map((one) => inputOf('sum', one)),
    min: names.min.map((one) => inputOf('min', one)),
    max: names.max.map((one) => inputOf('max', one)),
  };
  return {
    spec,
    read: { select, ...range },
    decode(groups) {
      const decoder = new TotalsDecoder(schema.table.name, spec, names, groups);
      return groupBy === undefined ? decoder.totals() : decoder.sortedGroups();
    },
  };
}

/** Returns whether the table's store can fold this read. Only a client compares documents. */
export const canFold = (
  { backend }: OwnTable,
  { keepsByValue }: { readonly keepsByValue?: boolean },
): boolean => backend.fold !== undefined && keepsByValue !== true;

function inputOfField(schema: RecordSchema, list: FoldList, name: unknown): FoldInput {
  const part = schema.part(name, `use ${list} on`);
  const { kind, codec, defaultBytes } = part.field;
  const builtIn = builtInTypeOf(codec);
  const type = FOLD_TYPES[list].find((one) => one === builtIn);
  const refusal = (reason: string): Error =>
    new IllegalArgumentException(`Cannot use ${list} on ${String(name)}: ${reason}`);
  if (isWholeMap(part)) throw refusal(`it is a map. Name one key, as ${part.column}:KEY`);
  if (type === undefined) {
    const known = FOLD_TYPES[list].map((one) => (one === 'binary' ? 'bytes' : one));
    throw refusal(`${list} takes the codecs ${known.join(', ')}`);
  }
  // A codec that decodes cents as euros has the same bytes as an int, but other values.
  if (codec.decode !== BUILT_IN_CODECS.get(type)!.decode)
    throw refusal('its codec has its own decode, which the store cannot run. Loop over scan');
  return { column: part.column, type, ifAbsent: kind === 'required' ? 'refuse' : defaultBytes };
}

/** Returns the part of the key that an item of a list stands for; null if it may be a field. */
function findKeyPart(schema: RecordSchema, list: FoldList, name: unknown): KeyPartInfo | null {
  if (list === 'sum') return null;
  if (list !== 'groupBy' || typeof name !== 'number') return schema.findKeyPart(name);
  const { keyParts, key } = schema;
  if (keyParts[name] !== undefined) return keyParts[name];
  const reason =
    keyParts.length === 0
      ? 'the table has no key of orderedKey'
      : `[${key!.parts.join(', ')}] has the positions 0 to ${keyParts.length - 1}`;
  throw new IllegalArgumentException(`Cannot group by part ${shown(name)} of the key: ${reason}`);
}

/** Returns the input for `{ of, every }`. */
function toIntervals(
  given: Readonly<Record<string, unknown>>,
  inputOf: (name: unknown) => FoldInput,
): FoldInput {
  checkOptionNames(given, INTERVAL_NAMES, 'groupBy');
  const { of, every } = given;
  const refusal = (reason: string): Error =>
    new IllegalArgumentException(`Cannot group by intervals of ${shown(of)}: ${reason}`);
  if (of === undefined) throw refusal("name a date, as in { of: 'at', every: '5m' }");
  const input = inputOf(of);
  if (input.type !== 'date') throw refusal('it is no date. To group by its values, give it alone');
  // A number could be seconds or milliseconds.
  const everyMs = typeof every === 'number' ? NaN : toMs(every as string);
  if (isIntervalMs(everyMs)) return { ...input, everyMs };
  throw refusal(`every must be ${DURATION_FORMS} of at least 1ms, not ${shown(every)}`);
}
