/**
 * Rows as people read them, by a table's saved types: `--typed` and the console's download. The web
 * console bundles this file, so it uses no Node API.
 *
 *     _row,at,metrics,owner                {"_row":"[acme, 7]","metrics":{"cpu":0.5},"owner":"ada"}
 *
 * A field has its plain name, a map is one JSON object, and any other column is `family:qualifier`.
 * Text has `\xNN` for what is not text. A value that does not fit its type is written wholly as
 * `\xNN`, so `cellar load --typed` reads every value back without a guess.
 */
import { asText, escapeBytes, reversibleText, unescapedBytes } from '../../cell/string_binary.ts';
import {
  EXPIRY_QUALIFIER,
  ROW_KEY_NAME,
  familyOfName,
  fieldTypeIn,
  typeOfColumn,
} from './attribute.ts';
import type { FieldType, SavedTypes } from './attribute.ts';
import { NEVER, parseDeadline } from './deadline_cell.ts';
import {
  decodeValue,
  fitsType,
  isJson,
  isoText,
  jsonText,
  sizeOfType,
  valueText,
} from './values.ts';

/** In users' files: these never change. The name of the key, and an empty value in CSV. */
export const TYPED_KEY = '_row';
export const EMPTY_TEXT = '""';
/** The name of a record's deadline. No field or column has it, because a family's name is not empty. */
export const TYPED_DEADLINE = ':expiry';
/** A later deadline is shown as none, because its year would have more than four digits. */
const DEADLINE_MS_MAX = Date.UTC(10_000, 0) - 1;

export const shownDeadline = (ms: number): string => (ms > DEADLINE_MS_MAX ? NEVER : isoText(ms)!);

const PLAIN_NAME = /^(?!HBASE_|_row$)[\p{L}\p{N}_](?:[\p{L}\p{N}_ .-]*[\p{L}\p{N}_])?$/u;

export const isOnlyEscapes = (text: string): boolean => /^(?:\\x[\dA-F]{2})+$/.test(text);

/** One value as JSON, and as the text of a CSV field. */
export interface ShownValue {
  readonly json: string;
  readonly text: string;
}

/** A row's values by name, beginning with its key. */
export type ShownRow = ReadonlyMap<string, ShownValue>;

/** How a column is shown. A reader of many rows looks it up once. */
export interface ShownColumn {
  /** Its canonical name. */
  readonly column: string;
  /** Its name in a file, or that of its map. */
  readonly name: string;
  /** Only a `value` stands by itself. `TypedText#rest` shows the others. */
  readonly kind: 'value' | 'entry' | 'deadline';
  /** What precedes an entry's value in its map, such as `"cpu":`. */
  readonly entryLabel: string;
  readonly type: FieldType;
  /** False if the type is only for display. */
  readonly isField: boolean;
}

/** The newest cell of each column of a row. */
interface ShownCells {
  readonly columns: readonly ShownColumn[];
  value(index: number): Uint8Array;
}

export class TypedText {
  /** False if `rest` is empty for every row. */
  readonly hasRest: boolean;
  /** True if `key` shows a row key as it would show a value of type text. */
  readonly hasTextKey: boolean;
  readonly #defaults: readonly (readonly [ShownColumn, ShownValue])[];
  readonly #saved: SavedTypes;
  readonly #unpack: (bytes: Uint8Array) => string | null;
  /** By the canonical name of a field, or the family of a map. */
  readonly #plainNames = new Map<string, string>();
  readonly #deadlineColumn: string | null;

  /** `unpack` returns the JSON that stands for a value of MessagePack, or null if there is none. */
  constructor(saved: SavedTypes, unpack: (bytes: Uint8Array) => string | null = () => null) {
    this.#saved = saved;
    this.#unpack = unpack;
    const { fields, maps, columns, expiry } = saved;
    this.#deadlineColumn = expiry && `${expiry.family}:${EXPIRY_QUALIFIER}`;
    if (this.#deadlineColumn !== null) this.#plainNames.set(this.#deadlineColumn, TYPED_DEADLINE);
    const plainOf = (name: string): string => (name.includes(':') ? qualifierOf(name) : name);
    const others = [...columns.keys()].filter((name) => name.includes(':'));
    const plain = [...new Set([...fields.keys(), ...maps.keys(), ...others])].map(plainOf);
    for (const name of [...fields.keys(), ...maps.keys()]) {
      const own = plainOf(name);
      if (PLAIN_NAME.test(own) && plain.indexOf(own) === plain.lastIndexOf(own))
        this.#plainNames.set(name, own);
    }
    this.#defaults = Array.from(saved.defaults, ([name, bytes]) => [
      this.column(name),
      this.value(name, bytes),
    ]);
    this.hasRest = saved.defaults.size > 0 || maps.size > 0 || expiry !== null;
    this.hasTextKey = saved.key === null && (columns.get(ROW_KEY_NAME) ?? 'text') === 'text';
  }

  /** Returns the names that a read of these columns and families may have; without any, of all. */
  namesOf(selected: readonly string[]): string[] {
    const { fields, maps } = this.#saved;
    const deadline = this.#deadlineColumn === null ? [] : [this.#deadlineColumn];
    const saved = [...fields.keys(), ...maps.keys(), ...deadline].filter(
      (name) => selected.length === 0 || selected.includes(familyOfName(name)),
    );
    return [...selected, ...saved].flatMap(
      (name) =>
        this.#plainNames.get(familyOfName(name)) ?? (name.includes(':') ? this.#nameOf(name) : []),
    );
  }

  /** Returns the name of a column in a file. A header is trimmed, so a last space is escaped. */
  #nameOf(column: string): string {
    return (
      this.#plainNames.get(column) ??
      `${familyOfName(column)}:${qualifierOf(column)}`.replace(/^\s|\s$/gu, escapeText)
    );
  }

  key(row: Uint8Array): ShownValue {
    const { key, columns } = this.#saved;
    if (key === null)
      return this.show({ type: columns.get(ROW_KEY_NAME) ?? 'text', isField: false }, row);
    const parts = key.show(row);
    // CSV escapes what begins a formula, so a literal `\x` among the parts needs its escape.
    return asString(parts?.replaceAll('\\x', '\\x5Cx') ?? escapeBytes(row));
  }

  /** Returns how the column of this canonical name is shown. */
  column(column: string): ShownColumn {
    const map = this.#plainNames.get(familyOfName(column));
    const kind =
      column === this.#deadlineColumn ? 'deadline' : map === undefined ? 'value' : 'entry';
    const entryLabel = kind === 'entry' ? `${JSON.stringify(qualifierOf(column))}:` : '';
    return { column, name: map ?? this.#nameOf(column), kind, entryLabel, ...this.#typeOf(column) };
  }

  #typeOf(column: string): Pick<ShownColumn, 'type' | 'isField'> {
    const type = fieldTypeIn(this.#saved, column);
    if (type !== undefined) return { type, isField: true };
    return { type: typeOfColumn(this.#saved.columns, column) ?? 'text', isField: false };
  }

  /** Returns the value of a column by its canonical name. */
  value(column: string, bytes: Uint8Array): ShownValue {
    return this.show(this.#typeOf(column), bytes);
  }

  /** Returns a row from the newest value of each column. `isWhole`: absent fields get their defaults. */
  row(key: Uint8Array, cells: ReadonlyMap<string, Uint8Array>, isWhole: boolean): ShownRow {
    const columns = Array.from(cells.keys(), (name) => this.column(name));
    const values = [...cells.values()];
    const own = columns.flatMap((one, i) =>
      one.kind === 'value' ? [[one.name, this.show(one, values[i]!)] as const] : [],
    );
    const rest = this.rest({ columns, value: (i) => values[i]! }, isWhole);
    return new Map([[TYPED_KEY, this.key(key)], ...own, ...rest]);
  }

  /**
   * Returns what follows a row's own values, by name: the defaults of absent fields if `isWhole`,
   * the maps, and the deadline. `impliedDeadlineMs` is asked for a row without a deadline cell.
   */
  rest(
    cells: ShownCells,
    isWhole: boolean,
    impliedDeadlineMs?: () => number | null,
  ): [string, ShownValue][] {
    const { columns } = cells;
    const rest: [string, ShownValue][] = [];
    const maps = new Map<string, string>();
    const addEntry = ({ name, entryLabel }: ShownColumn, { json }: ShownValue): void => {
      const before = maps.get(name);
      maps.set(name, (before === undefined ? '' : `${before},`) + entryLabel + json);
    };
    let deadlineMs: number | null = null;
    for (let i = 0; i < columns.length; i++) {
      const one = columns[i]!;
      if (one.kind === 'entry') addEntry(one, this.show(one, cells.value(i)));
      else if (one.kind === 'deadline')
        ({ deadlineMs } = parseDeadline(asText(cells.value(i)) ?? ''));
    }
    const isRecord = isWhole && columns.some(({ isField }) => isField);
    for (const [one, value] of this.#defaults) {
      if (!isRecord || columns.some(({ column }) => column === one.column)) continue;
      if (one.kind === 'entry') addEntry(one, value);
      else rest.push([one.name, value]);
    }
    for (const [name, entries] of maps) rest.push([name, asDocument(`{${entries}}`)]);
    deadlineMs ??= impliedDeadlineMs?.() ?? null;
    if (deadlineMs === null) return rest;
    rest.push([TYPED_DEADLINE, asString(shownDeadline(deadlineMs))]);
    return rest;
  }

  /**
   * Returns a value of a column. No write checks a type for display, so unless the column is a
   * field, the value must also look like one of that type.
   */
  show({ type, isField }: Pick<ShownColumn, 'type' | 'isField'>, bytes: Uint8Array): ShownValue {
    if (type === 'json' || type === 'msgpack') {
      const json = type === 'json' ? asText(bytes) : this.#unpack(bytes);
      const isDocument = json !== null && isJson(json) && !isOnlyEscapes(String(JSON.parse(json)));
      return isDocument ? asDocument(json.replace(/[\r\n]/g, ' ')) : asString(escapeBytes(bytes));
    }
    if (type === 'custom' || (type !== 'hex' && sizeOfType(type) === null))
      return asString(reversibleText(bytes));
    const hasSize = isField && type !== 'date' && bytes.length === sizeOfType(type);
    if (!hasSize && !fitsType(bytes, type)) return asString(escapeBytes(bytes));
    const value = decodeValue(bytes, type);
    return value === '' ? asString('') : { json: jsonText(value), text: valueText(value) };
  }
}

const escapeText = (text: string): string => escapeBytes(new TextEncoder().encode(text));

const qualifierOf = (column: string): string =>
  reversibleText(unescapedBytes(column.slice(column.indexOf(':') + 1)));

/** An empty CSV field stands for an absent value. */
const asString = (text: string): ShownValue => ({
  json: JSON.stringify(text),
  text: text === '' ? EMPTY_TEXT : text === EMPTY_TEXT ? escapeText(text) : text,
});

const asDocument = (json: string): ShownValue => ({
  json,
  text: json === EMPTY_TEXT ? '\\x22"' : json.replaceAll('\\x', '\\x5Cx'),
});

/** Returns a row as a line of JSON, without its end. */
export const typedJsonLine = (row: ShownRow): string =>
  `{${Array.from(row, ([name, { json }]) => `${JSON.stringify(name)}:${json}`).join(',')}}`;
