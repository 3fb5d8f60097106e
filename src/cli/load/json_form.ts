/** `cellar load` of JSON lines: an object a row, a member a column. */
import { IllegalArgumentException } from '../../model/index.ts';
import { UnreadableFileException, readLines, type TextReader } from '../../text/index.ts';
import { NamedRows, type NamedLine } from './named_fields.ts';
import {
  loadLine,
  type FileFlags,
  type LoadContext,
  type LoadLine,
  type LoadPlan,
} from './plan.ts';

/** A string, or a character that structures JSON. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{},:]/g;

/** Returns whether a file holds JSON lines. Throws UnreadableFileException for a JSON array. */
export function isJsonLines(sample: Buffer, name: string): boolean {
  const start = sample.toString('utf8', 0, 1000).trimStart();
  if (/^\[\s*\{/.test(start)) {
    throw new UnreadableFileException(
      `${name} is one JSON array, not an object a line: convert it with jq -c '.[]'`,
    );
  }
  return /^\{\s*"/.test(start) || /\.(?:jsonl?|ndjson)(?:\.gz)?$/i.test(name);
}

/** Returns a pass over the file. The first member of the first object is the default row key. */
export function planJson(reader: TextReader, flags: FileFlags, context: LoadContext): LoadPlan {
  let rows: NamedRows | null = null;
  async function* lines(): AsyncGenerator<LoadLine[]> {
    for await (const batch of readLines(reader)) {
      yield batch.map(({ line, text }) =>
        loadLine(line, () => {
          const members = parseMembers(text);
          const named = flags.typed === true ? (asCell(members) ?? members) : members;
          rows ??= new NamedRows(
            { name: reader.name, names: [...named.fields.keys()], separator: null },
            flags,
            context,
          );
          return rows.toPut(named, line);
        }),
      );
    }
    rows?.checkTypes(reader.name);
  }
  return {
    lines: lines(),
    types: () => rows?.types ?? new Map(),
    detected: () => ({
      format: 'jsonl',
      encoding: reader.encoding,
      key: rows?.key ?? [],
      columns: rows?.columns ?? [],
    }),
  };
}

/** Returns a line of `scan --json` as a row with one cell; null for any other line. */
function asCell({ fields, literals }: NamedLine): NamedLine | null {
  if ([...fields.keys()].join() !== 'row,family,qualifier,ts,type,value') return null;
  const [row = null, family, qualifier, , type, value = null] = fields.values();
  if (type !== 'Put')
    throw new IllegalArgumentException(`a ${type} marker cannot be loaded: scan without --raw`);
  const column = `${family}:${qualifier}`;
  return {
    fields: new Map([
      ['row', row],
      [column, value],
    ]),
    literals: new Set(literals?.has('value') === true ? [column] : []),
    column,
  };
}

/**
 * Returns the members of an object in the order written. Numbers and nested values keep their
 * source text, because JSON.parse would round an id above 2^53.
 */
function parseMembers(text: string): NamedLine {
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
