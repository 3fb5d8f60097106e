/** The state that the parts of the rows page share. */
import { toStringBinary } from '../../src/base/cell/string_binary.ts';
import type { KeyRole, KeyText } from '../../src/base/model/saved_types/key_text.ts';
import type { ColumnTypes, SavedTypes } from '../../src/base/model/saved_types/attribute.ts';
import type { SavedIndex } from '../../src/base/model/saved_types/indexes/definition.ts';
import type { CellJson, RowJson } from '../../src/server/http/api/shapes.ts';
import { call, tablePath } from '../common/api.ts';
import type { Query } from '../common/api.ts';
import type { Parameters } from '../common/route.ts';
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

/** Returns a typed row, prefix or bound as the API takes it. Throws RangeError for a wrong part. */
export function parseRow(text: string, key: KeyText | null, role: KeyRole): string {
  return key?.namesParts(text, role) === true ? toStringBinary(key.parse(text, role)) : text;
}

/** Returns the scan of the page that the URL describes. Throws for a wrong key or filter. */
export function scanOf({ parameters, key }: Pick<View, 'parameters' | 'key'>): Query {
  const { after, filter, as_of, reversed, limit = '50', index } = parameters;
  if (filter?.trim() && !/Filter\s*\(/i.test(filter)) {
    throw new Error(
      "Write a filter in HBase's language, such as ValueFilter(=, 'substring:Alaska'). " +
        'To compare a column with a value, use Build a filter.',
    );
  }
  if (index !== undefined) {
    const { prefix, start, stop } = parameters;
    return { index, prefix, start, stop, after, filter, as_of, reversed, limit };
  }
  // In this route, `start` is the lower bound in both directions.
  const [prefix, start, stop] = (['prefix', 'start', 'stop'] as const).map(
    (role) => parameters[role] && parseRow(parameters[role], key, role),
  );
  const column = (parameters['columns'] ?? '').split(',').map((name) => name.trim());
  return { prefix, start, stop, after, filter, as_of, reversed, column, limit };
}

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
  return (await call<RowJson>(tablePath(view.table, '/row', query), undefined, signal)).cells[0];
}
