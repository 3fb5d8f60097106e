/** Checks the options of `aggregate`, and turns them into a fold and the read that feeds it. */
import type { OwnTable } from '../base/calls/index.ts';
import { hiddenMembersOf } from '../base/model/argument_copy.ts';
import { BUILT_IN_CODECS, IllegalArgumentException, builtInTypeOf } from '../base/model/index.ts';
import { checkOptionNames, shown } from '../base/model/index.ts';
import { FOLD_TYPES, foldListOf } from '../base/model/fold_spec.ts';
import type { FoldInput, FoldList, FoldSpec } from '../base/model/fold_spec.ts';
import type { GroupLists } from '../base/model/fold_spec.ts';
import { isOrderedKey } from './types/ordered_key.ts';
import { VALUE_BOUNDS } from './key_range.ts';
import { isWholeMap, type RecordSchema } from './record_schema.ts';
import { TotalsDecoder } from './totals_decoder.ts';

const NAMES: ReadonlySet<string> = new Set([
  ...['prefix', 'start', 'startInclusive', 'stop', 'stopInclusive', 'where', 'asOf', 'signal'],
  ...VALUE_BOUNDS,
  ...Object.keys(FOLD_TYPES),
]);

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
  const keyParts = isOrderedKey(schema.key) ? schema.key.parts : [];
  const spec: FoldSpec = {
    required: schema.presence.required,
    keyParts,
    groupBy: names.groupBy.map((one) =>
      typeof one === 'number' ? checkPart(keyParts, one) : inputOf(schema, 'groupBy', one),
    ),
    sum: names.sum.map((one) => inputOf(schema, 'sum', one)),
    min: names.min.map((one) => inputOf(schema, 'min', one)),
    max: names.max.map((one) => inputOf(schema, 'max', one)),
  };
  const fields = [...names.groupBy, ...names.sum, ...names.min, ...names.max];
  return {
    spec,
    read: { select: fields.filter((one) => typeof one === 'string'), ...range },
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

function inputOf(schema: RecordSchema, list: FoldList, name: unknown): FoldInput {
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

function checkPart(parts: readonly string[], position: number): number {
  if (parts[position] !== undefined) return position;
  const reason =
    parts.length === 0
      ? 'the table has no key of orderedKey'
      : `[${parts.join(', ')}] has the positions 0 to ${parts.length - 1}`;
  throw new IllegalArgumentException(
    `Cannot group by part ${shown(position)} of the key: ${reason}`,
  );
}
