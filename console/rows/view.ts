/** The state that the parts of the rows page share. */
import { toStringBinary } from '../../src/base/cell/string_binary.ts';
import { asKeyBytes, type KeyText } from '../../src/base/model/saved_types/key_text.ts';
import { columnOfWord } from '../../src/base/model/saved_types/attribute.ts';
import type { ColumnTypes, SavedTypes } from '../../src/base/model/saved_types/attribute.ts';
import type { SavedIndex } from '../../src/base/model/saved_types/indexes/definition.ts';
import type { CellJson, RowJson, TableJson } from '../../src/server/http/api/shapes.ts';
import { call, tablePath } from '../common/api.ts';
import type { Query } from '../common/api.ts';
import type { Parameters } from '../common/route.ts';
import { splitWhere } from './conditions.ts';
import { columnParameter } from './values.ts';
import type { Format } from './values.ts';

export type Edit =
  | {
      readonly kind: 'put';
      readonly row?: string;
      readonly column?: string;
      /** The cell that is edited. */
      readonly cell?: CellJson | undefined;
    }
  | { readonly kind: 'delete'; readonly row: string; readonly column?: string };

export interface View {
  readonly table: string;
  /** Of the URL. */
  readonly parameters: Parameters;
  readonly schema: TableJson | null;
  /** The types that the table records. */
  readonly types: ColumnTypes;
  readonly saved: SavedTypes;
  /** Those that can be read. */
  readonly indexes: readonly SavedIndex[];
  /** Null unless the table has saved a key of parts. */
  readonly key: KeyText | null;
  /** Returns the format that the URL chooses for a column, or else the table's type for it. */
  readonly formatOf: (column: string) => Format;
  /** Grows when the rows must be read again. */
  readonly version: number;
  /** Changes parameters of the URL; an empty value removes one. */
  readonly change: (parameters: Parameters, replace?: boolean) => void;
  /** Opens a dialog. Null if the user may not write, or looks at an earlier time. */
  readonly edit: ((edit: Edit) => void) | null;
}

/** Returns a typed row key as the API sends it. Throws RangeError as `KeyText#parse` does. */
export const parseRow = (text: string, key: KeyText | null): string =>
  key === null ? text : asKeyBytes(toStringBinary(key.parse(text, 'row')));

/** Returns the scan of the page that the URL describes. Throws for a wrong column or filter. */
export function scanOf(view: View): Query {
  const { prefix, start, stop, after, as_of, reversed, limit = '50' } = view.parameters;
  const { filter = '', index } = view.parameters;
  const where = splitWhere(filter);
  if (where?.length && view.types.size === 0) {
    throw new Error(
      "Write a filter in HBase's language, such as ValueFilter(=, 'substring:Alaska'). " +
        'To compare a column with a value, use Build a filter.',
    );
  }
  // In this route, `start` is the lower bound in both directions.
  const range = { prefix, start, stop, after, reversed, limit };
  const source = index === undefined ? { column: selectedOf(view) } : { index };
  return { ...range, ...source, as_of, ...(where ? { where } : { filter }) };
}

/** Returns the families and columns that the scan names. Throws RangeError for an ambiguous field. */
export const selectedOf = ({ parameters: { columns = '' }, schema }: View): string[] =>
  columns.split(',').flatMap((word) => columnOfWord(schema, word.trim()) || []);

/** Returns the newest cell of a column, or undefined. Throws ApiError. */
export async function readCell(
  view: View,
  row: string,
  column: string,
  valueBytesMax?: number,
  signal?: AbortSignal,
): Promise<CellJson | undefined> {
  const { as_of } = view.parameters;
  const query = { row, column: columnParameter(column), as_of, max_value_bytes: valueBytesMax };
  const path = tablePath(view.table, '/row', { ...query, typed: 'true' });
  return (await call<RowJson>(path, undefined, signal)).cells[0];
}
