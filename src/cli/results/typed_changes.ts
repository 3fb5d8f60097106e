/**
 * `cellar changes --typed`: rewrites the keys and values in lines of the feed by the saved types.
 * It works on lines in base64, which every target can send.
 */
import { reversibleText, toUtf8 } from '../../base/cell/index.ts';
import { columnName, familyOfName } from '../../base/model/index.ts';
import type { TypedText } from '../../base/model/index.ts';

type Columns = Readonly<Record<string, string | null>>;

/** The members of a line in the formats `cell` and `debezium` that hold bytes or name the table. */
interface Event extends Partial<
  Record<'table' | 'row' | 'family' | 'qualifier' | 'type' | 'value', string>
> {
  readonly before?: Columns | null;
  readonly after?: Columns | null;
  readonly source?: { readonly namespace: string; readonly table: string };
}

const bytesOf = (base64: string): Buffer => Buffer.from(base64, 'base64');

/** Returns the line with typed values. The rest keeps its text, because parsing rounds a large `ts`. */
export async function typedChange(
  line: string,
  typesOf: (table: string) => Promise<TypedText>,
): Promise<string> {
  const parsed = JSON.parse(line) as Event & { readonly data?: Event };
  const { table, row, family, qualifier, type, value, before, after, source } =
    parsed.data ?? parsed;
  if (table !== undefined) {
    const text = await typesOf(table);
    const column = columnName(family!, bytesOf(qualifier!));
    const shown = type === 'Put' ? text.value(column, bytesOf(value!)).json : 'null';
    return line
      .replace(`"row":"${row}"`, () => `"row":${text.key(bytesOf(row!)).json}`)
      .replace(
        `"qualifier":"${qualifier}"`,
        () => `"qualifier":${JSON.stringify(reversibleText(bytesOf(qualifier!)))}`,
      )
      .replace(`"value":"${value}"`, () => `"value":${shown}`);
  }
  if (source === undefined) return line;
  const text = await typesOf(`${source.namespace}:${source.table}`);
  const rows = `{"before":${typedColumns(before, text)},"after":${typedColumns(after, text)}`;
  return (
    line.slice(0, line.indexOf('{"before":')) + rows + line.slice(line.lastIndexOf(',"source":{'))
  );
}

function typedColumns(columns: Columns | null | undefined, text: TypedText): string {
  if (columns === null || columns === undefined) return 'null';
  const members = Object.entries(columns).map(([name, value]) => {
    const family = familyOfName(name);
    const column = columnName(family, toUtf8(name.slice(family.length + 1)));
    const bytes = value === null ? null : bytesOf(value);
    const shown = bytes && (name === 'row' ? text.key(bytes) : text.value(column, bytes));
    return `${JSON.stringify(name)}:${shown?.json ?? 'null'}`;
  });
  return `{${members.join(',')}}`;
}
