/** Turns fields that have names, from a header or a JSON object, into puts. */
import { exactText, fromStringBinary } from '../../cell/index.ts';
import { IllegalArgumentException, checkFamilyName, toRow } from '../../model/index.ts';
import { ROW_KEY_NAME, columnName, encodeValue, isNumberType } from '../../model/index.ts';
import type { CellInput, ValueType } from '../../model/index.ts';
import { UnreadableFileException } from '../../text/index.ts';
import { parseTimestamp } from './columns.ts';
import type { FileFlags, LinePut } from './plan.ts';
import type { LoadedTypes } from './types.ts';

/** Row keys that are remembered to find repeats. This bounds the memory of a load. */
const KEYS_MAX = 1_000_000;

/** The names and texts of a line's fields. Null is JSON's. */
export type NamedFields = ReadonlyMap<string, string | null>;

interface NamedColumn {
  readonly family: string;
  readonly qualifier: Uint8Array;
  readonly type: ValueType | undefined;
}

const isSameName = (a: string, b: string): boolean => a.toLowerCase() === b.trim().toLowerCase();

export class NamedRows {
  /** The fields that make the row key. */
  readonly key: readonly string[];
  readonly #tsName: string | undefined;
  readonly #flags: FileFlags;
  readonly #defaultFamily: () => string;
  readonly #columns = new Map<string, NamedColumn>();
  readonly #lineOfKey = new Map<string, number>();

  /**
   * `names` are those of the header or the first object. `defaultFamily` is called when a name has
   * no family. Throws UnreadableFileException if a flag names a field that is not among them.
   */
  constructor(
    names: readonly string[],
    file: string,
    flags: FileFlags,
    defaultFamily: () => string,
  ) {
    const find = (flag: string, wanted: string): string => {
      const found =
        names.find((one) => one === wanted) ?? names.find((one) => isSameName(one, wanted));
      if (found !== undefined) return found;
      throw new UnreadableFileException(
        `${flag} names '${wanted}', but the columns of ${file} are ${names.join(', ')}`,
      );
    };
    const { key, tsColumn } = flags;
    this.key = key?.split(',').map((one) => find('--key', one)) ?? [
      names.includes('HBASE_ROW_KEY') ? 'HBASE_ROW_KEY' : (names[0] ?? ''),
    ];
    this.#tsName =
      tsColumn === undefined
        ? names.find((one) => one === 'HBASE_TS_KEY')
        : find('--ts-column', tsColumn);
    this.#flags = flags;
    this.#defaultFamily = defaultFamily;
  }

  /** The columns that lines have filled so far, as `family:qualifier`. */
  get columns(): string[] {
    return [...this.#columns.values()].map(
      ({ family, qualifier }) => `${family}:${Buffer.from(qualifier).toString()}`,
    );
  }

  /** The types of the row key and of the columns that lines have filled so far. */
  get types(): LoadedTypes {
    const parts = this.key.map((name) => this.#typeOf(name));
    const isText = parts.every((type) => type === undefined || type === 'text');
    const joined = isText ? undefined : 'binary';
    const columns = [...this.#columns.values()].map(
      ({ family, qualifier, type }) => [columnName(family, qualifier), type] as const,
    );
    return new Map([[ROW_KEY_NAME, parts.length === 1 ? parts[0] : joined], ...columns]);
  }

  /** Throws UnreadableFileException if --types names a field that no line had. */
  checkTypes(file: string): void {
    const names = [...this.key, ...this.#columns.keys(), ...this.columns];
    for (const name of this.#columns.size === 0 ? [] : (this.#flags.types?.keys() ?? [])) {
      if (names.some((one) => isSameName(one, name))) continue;
      throw new UnreadableFileException(`--types names '${name}', but ${file} has no such column`);
    }
  }

  /** Returns the put of a line. Throws IllegalArgumentException, saying what is wrong with it. */
  toPut(fields: NamedFields, line: number): LinePut {
    const { skipEmpty, rowSeparator } = this.#flags;
    const parts = this.key.map((name) =>
      this.#encode(name, required(fields, name), this.#typeOf(name)),
    );
    const row = toRow(
      Buffer.concat(parts.flatMap((part) => [fromStringBinary(rowSeparator), part]).slice(1)),
    );
    const ts =
      this.#tsName === undefined
        ? this.#flags.ts
        : parseTime(this.#tsName, required(fields, this.#tsName));
    const names = [...fields.keys()].filter(
      (one) => one !== this.#tsName && !this.key.includes(one),
    );
    // A bad value must not hide the later columns from `checkTypes`.
    for (const name of names) this.#column(name);
    const values: CellInput[] = [];
    for (const name of names) {
      const text = fields.get(name) ?? null;
      const { family, qualifier, type } = this.#column(name);
      const hasType = type !== undefined && type !== 'text';
      if (text === null || (text === '' && (skipEmpty === true || hasType))) continue;
      values.push({ family, qualifier, value: this.#encode(name, text, type) });
    }
    if (values.length === 0) throw new IllegalArgumentException('No value beside the row key');
    if (this.#flags.duplicates !== true) this.#requireNew(row, ts, line);
    return { put: row, values, options: ts === undefined ? {} : { ts } };
  }

  /** A first column that is not unique would silently keep one line of many. */
  #requireNew(row: Uint8Array, ts: bigint | undefined, line: number): void {
    const identity = `${ts} ${Buffer.from(row).toString('latin1')}`;
    const earlier = this.#lineOfKey.get(identity);
    if (earlier !== undefined) {
      throw new IllegalArgumentException(
        `row key '${exactText(row).slice(0, 60)}' repeats line ${earlier}: ` +
          'give another --key, or --duplicates to let the later line win',
      );
    }
    if (this.#lineOfKey.size < KEYS_MAX) this.#lineOfKey.set(identity, line);
  }

  #typeOf(...names: string[]): ValueType | undefined {
    const types = [...(this.#flags.types ?? [])];
    return types.find(([wanted]) => names.some((name) => isSameName(name, wanted)))?.[1];
  }

  #column(name: string): NamedColumn {
    const known = this.#columns.get(name);
    if (known !== undefined) return known;
    const own = this.#flags.family === undefined ? /^([\w-][\w.-]*):(\S.*)$/s.exec(name) : null;
    const family = own?.[1] ?? this.#flags.family ?? this.#defaultFamily();
    const qualifier = own?.[2] ?? name;
    checkFamilyName(family);
    const type = this.#typeOf(name, `${family}:${qualifier}`);
    const column = { family, qualifier: Buffer.from(qualifier), type };
    this.#columns.set(name, column);
    return column;
  }

  #encode(name: string, text: string, type: ValueType = 'text'): Uint8Array {
    // Buffer's pool makes this much faster than the portable encoder, for nearly every field.
    if (type === 'text') return Buffer.from(text);
    const isNumber = isNumberType(type);
    try {
      return encodeValue(isNumber ? this.#plainNumber(text.trim(), type) : text, type);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      const mayBeDecimal = isNumber && this.#flags.decimalComma !== true && /\d,\d+$/.test(text);
      const hint = mayBeDecimal ? '; if its comma is a decimal mark, give --decimal-comma' : '';
      throw new IllegalArgumentException(`column ${name}: ${error.message}${hint}`);
    }
  }

  #plainNumber(text: string, type: ValueType): string {
    let plain = text;
    if (this.#flags.decimalComma === true) {
      if (!/^[+-]?(?:\d*|\d{1,3}(?:[.\s]\d{3})+)(?:,\d+)?(?:e[+-]?\d+)?$/i.test(text)) {
        throw new RangeError(`'${text.slice(0, 40)}' is not a number such as 1.234,5`);
      }
      plain = text.replaceAll(/[.\s]/g, '').replace(',', '.');
    }
    // Data frames write whole numbers as 12.0 once a column has a gap.
    return type === 'float' || type === 'double' ? plain : plain.replace(/\.0{1,2}$/, '');
  }
}

function required(fields: NamedFields, name: string): string {
  const text = fields.get(name) ?? '';
  if (text === '')
    throw new IllegalArgumentException(`column ${name} is empty, but every row needs it`);
  return text;
}

/** As `parseTimestamp`, but refuses the numbers that are usually days or seconds. */
function parseTime(name: string, text: string): bigint {
  const isDays = /^[2-6]\d{4}$/.test(text);
  if (name === 'HBASE_TS_KEY' || !(isDays || /^\d{9,10}$/.test(text))) return parseTimestamp(text);
  throw new IllegalArgumentException(
    `column ${name}: ${text} looks like ${isDays ? "a spreadsheet's day number" : 'seconds'}; ` +
      'write ISO 8601, or name the column HBASE_TS_KEY if it is milliseconds',
  );
}
