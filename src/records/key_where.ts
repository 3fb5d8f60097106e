/** Plans what a typed read of a range asks of its key's parts: their conditions in `where`, and `firstOf`. */
import { hiddenMembersOf } from '../base/model/argument_copy.ts';
import { IllegalArgumentException, shown } from '../base/model/index.ts';
import type { KeyScanOptions, Result } from '../base/model/index.ts';
import { KeySieve, KeyWalk, type Edges, type KeyConditions } from '../base/model/key_sieve.ts';
import { edgesOf } from './key_edges.ts';
import { setEntry, type ReadPlan } from './record_reads.ts';
import type { RecordSchema } from './record_schema.ts';
import { isPlain } from './value_filters.ts';

type Keeps = (result: Result) => boolean;

/**
 * Returns the conditions on the key's parts, if there are any, and `where` without them. Throws
 * IllegalArgumentException.
 */
export function splitWhere(
  schema: RecordSchema,
  where: unknown,
): [keys: KeyConditions | undefined, ofFields: unknown] {
  if (schema.key?.names === undefined || !isPlain(where)) return [undefined, where];
  const edges: (Edges | null)[] = [];
  let ofFields: Record<string, unknown> | undefined;
  for (const [name, condition] of Object.entries(where)) {
    const part = schema.findKeyPart(name);
    if (part === null) setEntry((ofFields ??= {}), name, condition);
    else {
      while (edges.length < part.position) edges.push(null);
      edges[part.position] = edgesOf(part, condition);
    }
  }
  if (edges.length === 0) return [undefined, where];
  return [{ parts: schema.key.parts, edges, groupParts: 0 }, ofFields];
}

/** Returns the test of a row's key. */
export function keyTestOf(keys: KeyConditions): (row: Uint8Array) => boolean {
  const sieve = new KeySieve(keys);
  return (row) => sieve.passes(row, 0, row.length, false);
}

/**
 * Returns the plan of a range whose `where` may have parts. `plan` gets the options without those.
 * `isCellar` is false if the table beneath may ignore the option `keys`.
 */
export function planParts(
  schema: RecordSchema,
  given: object | undefined,
  isCellar: boolean,
  plan: (given: object | undefined) => ReadPlan,
): ReadPlan {
  const [keys, where] = splitWhere(schema, given && Reflect.get(given, 'where'));
  if (keys === undefined) return plan(given);
  const { where: _, ...range }: { where?: unknown } = { ...hiddenMembersOf(given!), ...given! };
  const rest = where === undefined ? range : { where, ...range };
  // A program's filter may count rows, so it must see the same ones on every connection.
  if (isCellar && !hasFilter(rest)) return withKeys(plan(rest), keys);
  const passes = keyTestOf(keys);
  return withKeeps(plan(rest), ({ row }) => passes(row));
}

/**
 * Returns the plan of a scan that yields only the first record of each group. Throws
 * IllegalArgumentException unless `name` is that of a part.
 */
export function planFirstOf(
  schema: RecordSchema,
  name: unknown,
  given: object,
  planned: ReadPlan,
): ReadPlan {
  const part = schema.findKeyPart(name);
  if (part === null) {
    const names = schema.key?.names?.join(', ');
    const remedy = names ? `one of ${names}` : "name them, as in orderedKey({ device: 'text' })";
    throw new IllegalArgumentException(
      `firstOf takes a part of the key, not ${shown(name)}: ${remedy}`,
    );
  }
  if (planned.options.batch !== undefined)
    throw new IllegalArgumentException('firstOf yields whole records: leave batch out');
  const { parts } = schema.key!;
  const groups = { parts, edges: [], groupParts: part.position + 1 };
  if (groups.groupParts === parts.length) return planned;
  // A store may return more of a group, as it does in each of its regions.
  const walk = new KeyWalk(groups, planned.options.reversed === true);
  const isFirst: Keeps = ({ row }) =>
    walk.skip(row, 0, row.length) === null && (walk.took(row, 0, row.length), true);
  // Only if the store returns nothing but records does it know which one is the first.
  if (planned.decoder.keeps !== null || hasFilter(given)) return withKeeps(planned, isFirst);
  const edges = (planned.options as KeyScanOptions).keys?.edges ?? [];
  return withKeeps(withKeys(planned, { ...groups, edges }), isFirst);
}

const hasFilter = (given: object): boolean => Reflect.get(given, 'filter') !== undefined;

function withKeys({ options, decoder }: ReadPlan, keys: KeyConditions): ReadPlan {
  return { options: Object.assign({ keys }, options, { keys }), decoder };
}

/** `then` sees only the results that the plan keeps. */
function withKeeps({ options, decoder }: ReadPlan, then: Keeps): ReadPlan {
  const first = decoder.keeps;
  const keeps: Keeps = first === null ? then : (result) => first(result) && then(result);
  return { options, decoder: { ...decoder, keeps, keepsByValue: true } };
}
