/** Writes the `CREATE TABLE` with which Cellar's Flink connector reads and writes a table. */
import { asText, unescapedBytes } from '../../src/base/cell/string_binary.ts';
import {
  ROW_KEY_NAME,
  canonicalName,
  familyOfName,
  readColumnTypes,
  typeOfColumn,
} from '../../src/base/model/saved_types/attribute.ts';
import { fitsType } from '../../src/base/model/saved_types/values.ts';
import type { ValueType } from '../../src/base/model/saved_types/values.ts';
import type { RowJson, TableJson } from '../../src/server/http/api/shapes.ts';

/** The SQL types that the connector's FieldDecoder reads from the bytes of each type. */
const SQL_TYPES: Readonly<Record<ValueType, string>> = {
  text: 'STRING',
  json: 'STRING',
  short: 'SMALLINT',
  int: 'INT',
  long: 'BIGINT',
  float: 'FLOAT',
  double: 'DOUBLE',
  boolean: 'BOOLEAN',
  date: 'BIGINT',
  hex: 'BYTES',
  binary: 'BYTES',
};
/** Flink's parser refuses longer identifiers. */
const NAME_LENGTH_MAX = 256;

export interface FlinkTable {
  /** Null if no column is known: Flink needs at least one. */
  readonly sql: string | null;
  readonly notes: readonly string[];
}

const identifier = (name: string): string => `\`${name.replaceAll('`', '``')}\``;
const literal = (text: string): string => `'${text.replaceAll("'", "''")}'`;

/** Returns the statement for the columns that have a type or occur in `sample`, on this server. */
export function flinkTable(table: TableJson, sample: readonly RowJson[], server: URL): FlinkTable {
  const types = readColumnTypes(table);
  const notes: string[] = [];
  const sqlType = (name: string, values: readonly Uint8Array[]): string => {
    const type = typeOfColumn(types, name);
    const wanted = type === undefined || type === 'json' ? 'text' : type;
    // The connector reads an empty value as NULL.
    if (values.every((one) => one.length === 0 || fitsType(one, wanted))) return SQL_TYPES[wanted];
    const cause = type === undefined ? 'has no type and is not text' : `is not always ${type}`;
    notes.push(`${name} ${cause}, so it is declared as BYTES.`);
    return 'BYTES';
  };
  const fields = new Map(table.families.map(({ name }) => [name, [] as string[]]));
  for (const [name, values] of sampledColumns([...types.keys()], sample)) {
    const family = familyOfName(name);
    const qualifier = asText(unescapedBytes(name.slice(family.length + 1))) ?? '';
    if (qualifier === '' || qualifier.length > NAME_LENGTH_MAX || /\p{Cc}/u.test(qualifier)) {
      notes.push(`${name} is left out, because SQL cannot name it.`);
    } else fields.get(family)?.push(`    ${identifier(qualifier)} ${sqlType(name, values)}`);
  }
  const families = [...fields].filter(([, columns]) => columns.length > 0);
  if (families.length === 0) return { sql: null, notes };
  let key = 'rowkey';
  while (fields.has(key)) key += '_';
  const keys = sample.map(({ row }) => unescapedBytes(row));
  const isSecure = server.protocol === 'https:';
  const port = server.port || (isSecure ? '443' : '80');
  const sql = [
    `CREATE TABLE ${identifier(table.name.replace(':', '_'))} (`,
    `  ${key} ${sqlType(ROW_KEY_NAME, keys)},`,
    ...families.map(
      ([name, columns]) => `  ${identifier(name)} ROW<\n${columns.join(',\n')}\n  >,`,
    ),
    `  PRIMARY KEY (${key}) NOT ENFORCED`,
    ') WITH (',
    "  'connector' = 'cellar',",
    `  'url' = ${literal(`cellar://${server.hostname}:${port}${isSecure ? '?ssl=true' : ''}`)},`,
    `  'table-name' = ${literal(table.name)},`,
    // By default the connector would read the stored text "null" as NULL.
    "  'null-string-literal' = '\\N'",
    ');',
  ].join('\n');
  return { sql, notes };
}

/** Returns the values of each column in the sample, and none for the other named columns. */
function sampledColumns(
  named: readonly string[],
  sample: readonly RowJson[],
): [name: string, values: Uint8Array[]][] {
  const columns = new Map(
    named.filter((name) => name.includes(':')).map((name) => [name, [] as Uint8Array[]]),
  );
  for (const { family, qualifier, value } of sample.flatMap(({ cells }) => cells)) {
    const name = canonicalName(`${family}:${qualifier}`);
    if (!columns.has(name)) columns.set(name, []);
    columns.get(name)!.push(unescapedBytes(value));
  }
  return [...columns].sort(([a], [b]) => (a < b ? -1 : 1));
}
