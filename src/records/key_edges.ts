/** Turns the condition on a part of a key into the edges of `base/model/key_sieve.ts`. */
import { afterPrefix, compareBytes } from '../base/cell/index.ts';
import { codecs, justAfter, type Codec } from '../base/model/index.ts';
import type { Edges } from '../base/model/key_sieve.ts';
import { encodePart } from '../base/model/saved_types/key_parts.ts';
import type { KeyPartInfo } from './record_schema.ts';
import { checkComparison, comparing, defined, operandsOf } from './record_where.ts';

/** The keys from the first edge up to the second. */
type Span = readonly [Uint8Array, Uint8Array];

/**
 * Values compare as those of fields do: 0 equals -0, and NaN equals NaN but is in no order. Throws
 * IllegalArgumentException.
 */
export function edgesOf(part: KeyPartInfo, condition: unknown): Edges {
  const all = comparing(part.name!, condition, (name, operand) => [passing(part, name, operand)]);
  return all.length === 1 ? all[0]! : coveredBy(all.flat(), all.length);
}

/** Returns the spans that pass one comparison. They do not overlap. */
function passing(part: KeyPartInfo, name: string, operand: unknown): Edges {
  checkComparison(name, operand, part.type === 'bytes' ? 'binary' : part.type);
  const header = Uint8Array.of(part.header ^ part.mask);
  const whole: Span = [header, afterPrefix(header)];
  if (name === 'exists') return operand === true ? whole : [];
  if (name === 'prefix') {
    const prefix = bytesOf(part, operand).subarray(0, part.type === 'text' ? -1 : undefined);
    return [prefix, afterPrefix(prefix)];
  }
  const ordered = part.type === 'double' ? spanOf(part, -Infinity, Infinity) : whole;
  const equal = (value: unknown): Edges => {
    if (part.type !== 'double') return spanOf(part, value, value);
    if (Number.isNaN(value)) return [whole[0], ...ordered, whole[1]];
    return value === 0 ? spanOf(part, -0, 0) : spanOf(part, value, value);
  };
  if (name === 'eq' || name === 'in') return coveredBy(operandsOf(name, operand).flatMap(equal), 1);
  const edges = equal(operand);
  if (name === 'ne') return [whole[0], ...edges, whole[1]];
  if (Number.isNaN(operand)) return [];
  const isAfter = name.startsWith('g') !== part.isDescending;
  const edge = edges[Number(isAfter !== name.endsWith('e'))]!;
  return isAfter ? [edge, ordered[1]] : [ordered[0], edge];
}

const bytesOf = (part: KeyPartInfo, value: unknown): Uint8Array =>
  encodePart(part, (codecs[part.type] as Codec<unknown>).encode(defined(value)));

/** Returns the span of the values from `least` to `greatest`. */
function spanOf(part: KeyPartInfo, least: unknown, greatest: unknown): Span {
  const first = bytesOf(part, part.isDescending ? greatest : least);
  const last = Object.is(least, greatest)
    ? first
    : bytesOf(part, part.isDescending ? least : greatest);
  // Bytes have no terminator, so a longer key has another value.
  return [first, part.type === 'bytes' ? justAfter(last) : afterPrefix(last)];
}

/** Returns the edges of the keys that lie in at least `needed` of the spans, which are pairs of edges. */
function coveredBy(spans: Edges, needed: number): Edges {
  const steps = spans.map((edge, i) => ({ edge, step: i % 2 === 0 ? 1 : -1 }));
  const edges: Uint8Array[] = [];
  let depth = 0;
  for (const { edge, step } of steps.sort((a, b) => compareBytes(a.edge, b.edge)))
    if (depth >= needed !== (depth += step) >= needed) edges.push(edge);
  return edges;
}
