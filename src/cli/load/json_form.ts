/** `cellar load` of JSON lines: an object a row, a member a column. */
import { IllegalArgumentException } from '../../base/model/index.ts';
import { UnreadableFileException, readLines, type TextReader } from '../../base/text/index.ts';
import { parseMembers } from './json_members.ts';
import { NamedRows, type NamedLine } from './named_fields.ts';
import { loadLine } from './plan.ts';
import type { FileFlags, LoadContext, LoadLine, LoadPlan } from './plan.ts';

/** Returns whether a file holds JSON lines. Throws UnreadableFileException for other JSON. */
export function isJsonLines(sample: Buffer, name: string): boolean {
  const start = sample.toString('utf8', 0, 1000).trimStart();
  if (/^\[\s*\{|^\{ *[\r\n]/.test(start)) {
    const [form, filter] = start[0] === '[' ? ['one JSON array', "'.[]'"] : ['indented JSON', '.'];
    throw new UnreadableFileException(
      `${name} is ${form}, not an object a line: convert it with jq -c ${filter}`,
    );
  }
  // The dump of an empty table is empty, unless it is CSV.
  if (sample.length < 3 && start === '' && !/\.[ct]sv(?:\.gz)?$/i.test(name)) return true;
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
