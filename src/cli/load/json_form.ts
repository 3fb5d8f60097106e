/** `cellar load` of JSON lines: an object a row, a member a column. */
import { IllegalArgumentException } from '../../base/model/index.ts';
import { UnreadableFileException, readLines, type TextReader } from '../../base/text/index.ts';
import { parseMembers } from './json_members.ts';
import { NamedRows, type NamedLine } from './named_fields.ts';
import {
  loadLine,
  type FileFlags,
  type LoadContext,
  type LoadLine,
  type LoadPlan,
} from './plan.ts';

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
  let hasCellLines = true;
  async function* lines(): AsyncGenerator<LoadLine[]> {
    for await (const batch of readLines(reader)) {
      yield batch.map(({ line, text }) =>
        loadLine(line, () => {
          const members = parseMembers(text);
          const named = asCell(members) ?? members;
          hasCellLines &&= named !== members;
          rows ??= new NamedRows(
            { name: reader.name, names: named.names, separator: null },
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
    hasCellLines: () => hasCellLines,
    detected: () => ({
      format: 'jsonl',
      encoding: reader.encoding,
      key: rows?.key ?? [],
      columns: rows?.columns ?? [],
    }),
  };
}

/** Returns a line of `scan --json` as a row with one cell; null for any other line. */
function asCell({ names, texts, literals }: NamedLine): (NamedLine & { names: string[] }) | null {
  if (names[0] !== 'row' || names.join() !== 'row,family,qualifier,ts,type,value') return null;
  const [row = null, family, qualifier, , type, value = null] = texts;
  if (type !== 'Put')
    throw new IllegalArgumentException(`a ${type} marker cannot be loaded: scan without --raw`);
  const column = `${family}:${qualifier}`;
  return {
    names: ['row', column],
    texts: [row, value],
    literals: new Set(literals?.has('value') === true ? [column] : []),
    column,
  };
}
