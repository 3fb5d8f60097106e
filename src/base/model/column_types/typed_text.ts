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
import { decodeValue, fitsType, isJson, jsonText, sizeOfType, valueText } from './values.ts';

/** In users' files: these never change. The name of the key, and an empty value in CSV. */
export const TYPED_KEY = '_row';
export const EMPTY_TEXT = '""';
/** The name of a record's deadline. No field or column has it, because a family's name is not empty. */
export const TYPED_DEADLINE = ':expiry';
/** A later deadline is shown as none, because its year would have more than four digits. */
const DEADLINE_MS_MAX = Date.UTC(10_000, 0) - 1;

const PLAIN_NAME = /^(?!HBASE_|_row$)[\p{L}\p{N}_](?:[\p{L}\p{N}_ .-]*[\p{L}\p{N}_])?$/u;

export const isOnlyEscapes = (text: string): boolean => /^(?:\\x[\dA-F]{2})+$/.test(text);

/** One value as JSON, and as the text of a CSV field. */
export interface ShownValue {
  readonly json: string;
  readonly text: string;
}

/** A row's values by name, beginning with its key. */
export type ShownRow = ReadonlyMap<string, ShownValue>;

export class TypedText {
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
    const full = `${familyOfName(column)}:${qualifierOf(column)}`;
    return this.#plainNames.get(column) ?? full.replace(/^\s|\s$/gu, escapeText);
  }

  key(row: Uint8Array): ShownValue {
    const { key, columns } = this.#saved;
    if (key === null) return this.#show(row, columns.get(ROW_KEY_NAME) ?? 'text', false);
    const parts = key.show(row);
    // CSV escapes what begins a formula, so a literal `\x` among the parts needs its escape.
    return asString(parts?.replaceAll('\\x', '\\x5Cx') ?? escapeBytes(row));
  }

  /** Returns the value of a column by its canonical name. */
  value(column: string, bytes: Uint8Array): ShownValue {
    const type = fieldTypeIn(this.#saved, column);
    const hint = typeOfColumn(this.#saved.columns, column) ?? 'text';
    return this.#show(bytes, type ?? hint, type !== undefined);
  }

  /**
   * Returns a row from the newest value of each column. `isWhole`: absent fields get their defaults.
   * `deadlineMs` is that of a record that has no deadline cell.
   */
  row(
    key: Uint8Array,
    cells: ReadonlyMap<string, Uint8Array>,
    isWhole: boolean,
    deadlineMs: number | null = null,
  ): ShownRow {
    const hasField = [...cells.keys()].some((one) => fieldTypeIn(this.#saved, one) !== undefined);
    const defaults = isWhole && hasField ? this.#saved.defaults : [];
    const row = new Map([[TYPED_KEY, this.key(key)]]);
    const maps = new Map<string, string[]>();
    for (const [column, bytes] of new Map([...cells, ...defaults, ...cells])) {
      const family = familyOfName(column);
      if (column === this.#deadlineColumn) {
        deadlineMs = parseDeadline(asText(bytes) ?? '').deadlineMs ?? deadlineMs;
        continue;
      }
      const value = this.value(column, bytes);
      if (!this.#plainNames.has(family)) row.set(this.#nameOf(column), value);
      else {
        if (!maps.has(family)) maps.set(family, []);
        maps.get(family)!.push(`${JSON.stringify(qualifierOf(column))}:${value.json}`);
      }
    }
    for (const [name, entries] of maps) row.set(name, asDocument(`{${entries.join(',')}}`));
    if (deadlineMs === null) return row;
    const deadline = deadlineMs > DEADLINE_MS_MAX ? NEVER : new Date(deadlineMs).toISOString();
    return row.set(TYPED_DEADLINE, asString(deadline));
  }

  /** No write checks a type for display, so unless `isField`, a value must also look like one. */
  #show(bytes: Uint8Array, type: FieldType, isField: boolean): ShownValue {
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
