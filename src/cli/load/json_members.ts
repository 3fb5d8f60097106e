/** Splits a JSON object into its members, for a line of a file and for a map in it. */
import { IllegalArgumentException } from '../../base/model/index.ts';

export interface Members {
  readonly names: readonly string[];
  /** By the position in `names`. Null is JSON's. */
  readonly texts: readonly (string | null)[];
  /** The names of those that are JSON other than a string. */
  readonly literals: ReadonlySet<string>;
}

/**
 * Returns the members of an object in the order written. Numbers and nested values keep their
 * source text, because JSON.parse would round an id above 2^53.
 */
export function parseMembers(text: string, subject: 'the line' | 'a map' = 'the line'): Members {
  try {
    JSON.parse(text);
  } catch (error) {
    throw new IllegalArgumentException(`${subject} is not JSON: ${(error as Error).message}`);
  }
  if (!text.startsWith('{')) throw new IllegalArgumentException(`${subject} is not a JSON object`);
  const names = new Set<string>();
  const texts: (string | null)[] = [];
  const literals = new Set<string>();
  for (let at = text.indexOf('"'); at >= 0;) {
    const nameEnd = closingQuoteAt(text, at) + 1;
    const name = parseString(text.slice(at, nameEnd));
    if (names.has(name)) throw new IllegalArgumentException(`member ${name} appears twice`);
    names.add(name);
    const from = text.indexOf(':', nameEnd) + 1;
    const end = valueEnd(text, from);
    const source = text.slice(from, end).trim();
    const isString = source[0] === '"';
    if (!isString) literals.add(name);
    texts.push(isString ? parseString(source) : source === 'null' ? null : source);
    at = text.indexOf('"', end);
  }
  return { names: [...names], texts, literals };
}

/** Returns the offset of the comma or brace after a member's value, in valid JSON. */
function valueEnd(text: string, from: number): number {
  for (let at = from, depth = 0; ; at++) {
    const character = text[at];
    if (character === '"') at = closingQuoteAt(text, at);
    else if (depth === 0 && (character === ',' || character === '}')) return at;
    else if (character === '{' || character === '[') depth++;
    else if (character === '}' || character === ']') depth--;
  }
}

function closingQuoteAt(text: string, openAt: number): number {
  for (let at = openAt; ;) {
    at = text.indexOf('"', at + 1);
    let backslashes = 0;
    while (text[at - 1 - backslashes] === '\\') backslashes++;
    if (backslashes % 2 === 0) return at;
  }
}

function parseString(source: string): string {
  const text = source.includes('\\') ? (JSON.parse(source) as string) : source.slice(1, -1);
  if (text.isWellFormed()) return text;
  throw new IllegalArgumentException(`${source.slice(0, 40)} has half a surrogate pair`);
}
