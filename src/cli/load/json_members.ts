/** Splits a JSON object into its members, for a line of a file and for a map in it. */
import { IllegalArgumentException } from '../../base/model/index.ts';

/** A string, or a character that structures JSON. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{},:]/g;

export interface Members {
  /** Their texts by name. Null is JSON's. */
  readonly fields: ReadonlyMap<string, string | null>;
  /** The names of those that are JSON other than a string. */
  readonly literals: ReadonlySet<string>;
}

/**
 * Returns the members of an object in the order written. Numbers and nested values keep their
 * source text, because JSON.parse would round an id above 2^53.
 */
export function parseMembers(text: string): Members {
  try {
    JSON.parse(text);
  } catch (error) {
    throw new IllegalArgumentException(`the line is not JSON: ${(error as Error).message}`);
  }
  if (!text.startsWith('{')) throw new IllegalArgumentException('the line is not a JSON object');
  const members = new Map<string, string | null>();
  const literals = new Set<string>();
  let depth = 0;
  let from = 1;
  let name: string | null = null;
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    if (depth === 1 && [':', ',', '}'].includes(token)) {
      const source = text.slice(from, index).trim();
      if (token === ':') name = parseString(source);
      else if (name !== null && members.has(name)) {
        throw new IllegalArgumentException(`member ${name} appears twice`);
      } else if (name !== null) {
        if (!source.startsWith('"')) literals.add(name);
        members.set(
          name,
          source === 'null' ? null : source.startsWith('"') ? parseString(source) : source,
        );
      }
      from = index + 1;
    }
    if (token === '{' || token === '[') depth += 1;
    if (token === '}' || token === ']') depth -= 1;
  }
  return { fields: members, literals };
}

function parseString(source: string): string {
  const text = JSON.parse(source) as string;
  if (text.isWellFormed()) return text;
  throw new IllegalArgumentException(`${source.slice(0, 40)} has half a surrogate pair`);
}
