/** Converts the fields of a dump, or of any file with `--typed`, by the table's saved types. */
import { fromStringBinary } from '../../base/cell/index.ts';
import {
  EMPTY_TEXT,
  IllegalArgumentException,
  ROW_KEY_NAME,
  TYPED_DEADLINE,
  TYPED_KEY,
  booleanBytes,
  canonicalName,
  codecs,
  encodeShown,
  encodeValue,
  familyOfName,
  fieldTypeIn,
  fitsType,
  isFloatType,
  isNumberType,
  isOnlyEscapes,
  shownTypeOf,
  sizeOfType,
  typeOfColumn,
} from '../../base/model/index.ts';
import type { FieldType, NumberType, SavedTypes, ValueType } from '../../base/model/index.ts';
import { UnreadableFileException, parseExactJson } from '../../base/text/index.ts';
import { escapeJsonControls } from '../runtime/output.ts';
import { parseMembers } from './json_members.ts';
import { formOf, type LineCell, type LineValue } from './line_put.ts';
import { readDate, readNumber, type Conventions } from './spellings.ts';

/** The file that is read. */
export interface TypedSource {
  readonly name: string;
  /** The names in its header, or of its first object. */
  readonly names: readonly string[];
  /** Null for JSON lines. */
  readonly separator: string | null;
}

/** Returns the value of a field. `isLiteral`: it is JSON other than a string. Throws RangeError. */
export type Encoder = (text: string, isLiteral: boolean) => LineValue;

const isQualified = (name: string): boolean => /^[^\s:;|]+:(?!\s)/.test(name);

/** Returns whether these are the names that `scan` and the console write without `--typed`. */
const isScanHeader = (names: readonly string[]): boolean =>
  names.includes('row') && names.every((name) => name === 'row' || isQualified(name));

/** Returns the first name that keeps these from being those of a dump, if it looks like an added one. */
export const findAddedName = (names: readonly string[]): string | undefined =>
  names[0] === 'row' && names.some(isQualified)
    ? names.slice(1).find((name) => !isQualified(name))
    : undefined;

const isTypedKey = (name: string = ''): boolean => name.toLowerCase() === TYPED_KEY;

/**
 * Returns whether a file with these names is a dump of `scan` or the console, and so has `\xNN`.
 * A spreadsheet or `jq -S` may have moved its key.
 */
export function isDump(names: readonly string[], saved: SavedTypes): boolean {
  const [first = ''] = names;
  const isColumn = (name: string): boolean => name === first || name.endsWith(`:${first}`);
  const mayBeMoved =
    isQualified(first) || [...saved.fields.keys(), ...saved.maps.keys()].some(isColumn);
  return isScanHeader(names) || isTypedKey(first) || (mayBeMoved && names.some(isTypedKey));
}

const looseName = (name: string): string => name.toLowerCase().replaceAll(/[\s_-]/g, '');

/** Values of these forms are in their type's range, so they need no check and no bytes of their own. */
const SHORT_INT = /^-?\d{1,9}$/;
const SHORT_LONG = /^-?\d{1,18}$/;
const SHORT_DECIMAL = /^-?\d{1,20}(?:\.\d+)?$/;
/** A day that every year has, alone or with a time in UTC. */
const VALID_TIME =
  /^[12]\d{3}-(?!02-29|02-3|(?:0[469]|11)-31)(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])(?:T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.\d{3})?Z)?$/;
const TRUE = booleanBytes(true);
const FALSE = booleanBytes(false);

/** Returns the number of one to nine digits, or -1 for other text. `Number` calls into V8's runtime. */
function parseDigits(text: string): number {
  if (text.length === 0 || text.length > 9) return -1;
  let number = 0;
  for (let at = 0; at < text.length; at++) {
    const digit = text.charCodeAt(at) - 0x30;
    if (digit < 0 || digit > 9) return -1;
    number = 10 * number + digit;
  }
  return number;
}

/** Undoes the escapes that `scan` has added to a stored document. `JSON.stringify` writes none of them. */
const unescapeControls = (json: string): string =>
  json.replaceAll(/\\(?:\\|u(?!00[01])([\da-f]{4}))/g, (escape, code?: string) => {
    const character = code === undefined ? '' : String.fromCharCode(parseInt(code, 16));
    return escapeJsonControls(character) === escape ? character : escape;
  });

export class TypedFields {
  /** `scan` wrote the file, so it has `\xNN`, and its numbers may be stored bytes. */
  readonly #isScanned: boolean;
  /** `scan --typed` wrote the file, so it has `\xNN`, and its numbers are words. */
  #isTyped: boolean;
  readonly #saved: SavedTypes;
  readonly #conventions: Conventions;
  readonly #source: TypedSource;
  readonly #hasDecimalComma: boolean;
  readonly #nameOfColumn = new Map<string, string>();
  #ofMaps: TypedFields | null = null;

  constructor(
    saved: SavedTypes,
    conventions: Conventions,
    source: TypedSource,
    hasDecimalComma: boolean,
  ) {
    this.#isScanned = isScanHeader(source.names);
    this.#isTyped = isTypedKey(source.names[0]);
    this.#saved = saved;
    this.#conventions = conventions;
    this.#source = source;
    this.#hasDecimalComma = hasDecimalComma;
  }

  /** Whether the values have `\xNN`. Known after `findKey`. */
  get hasEscapes(): boolean {
    return this.#isScanned || this.#isTyped;
  }

  /**
   * Returns the names of the key's fields: those given, or else `row` or the first. Throws
   * UnreadableFileException unless they are the whole key or all its parts.
   */
  findKey(given: readonly string[] | undefined): readonly string[] {
    const { name, names } = this.#source;
    const { key } = this.#saved;
    const isValue = (one: string): boolean =>
      this.isField(one) || this.findMap(one) !== undefined || one.toLowerCase() === TYPED_DEADLINE;
    // A spreadsheet may have moved the key. Beside another key, `_row` is an ordinary column.
    if (names.some(isTypedKey) && !this.isField(TYPED_KEY))
      this.#isTyped ||=
        given === undefined
          ? isValue(names[0]!) || isQualified(names[0]!)
          : isTypedKey(given.join());
    const whole = names.find((one) => this.#isWholeKey([one]));
    const found = given ?? [whole ?? names[0] ?? ''];
    if (given === undefined && isValue(found[0]!)) {
      throw new UnreadableFileException(
        `column ${found[0]} of ${name} is a field: name the key's columns with --key`,
      );
    }
    if (key === null || this.#isWholeKey(found) || found.length === key.parts.length) return found;
    throw new UnreadableFileException(
      `the table's key is ${key.name}: name a column for each part with --key; ${name} has ${names.join(', ')}`,
    );
  }

  #isWholeKey(names: readonly string[]): boolean {
    if (names.length !== 1) return false;
    return this.#isTyped ? isTypedKey(names[0]) : ['row', ROW_KEY_NAME].includes(names[0]!);
  }

  /** Returns the type of each of the key's fields; `key` for a whole key of parts. */
  keyTypes(names: readonly string[]): readonly (ValueType | 'key')[] {
    const { key, columns } = this.#saved;
    if (key !== null) return this.#isWholeKey(names) ? ['key'] : key.types;
    if (names.length > 1) return names.map(() => 'text');
    return [this.#isScanned ? 'binary' : (columns.get(ROW_KEY_NAME) ?? 'text')];
  }

  /** Returns the saved columns that a name may stand for. Case and spaces count only if they must. */
  #matches(name: string): string[] {
    const { fields, columns } = this.#saved;
    const all = [...new Set([...fields.keys(), ...columns.keys()])].filter((one) =>
      one.includes(':'),
    );
    const namesOf = (column: string): string[] => {
      const text = Buffer.from(fromStringBinary(column)).toString();
      return [text, text.slice(familyOfName(text).length + 1)];
    };
    const exact = all.filter((column) => namesOf(column).includes(name));
    return exact.length > 0
      ? exact
      : all.filter((column) => namesOf(column).map(looseName).includes(looseName(name)));
  }

  /** Returns whether a name stands for a field of the typed table. */
  isField(name: string): boolean {
    if (this.#isTyped && isTypedKey(name)) return false;
    return !this.#isScanned && this.#matches(name).some((column) => this.#saved.fields.has(column));
  }

  /**
   * Returns the canonical name of a field's column; null if the table has no type for it. Throws
   * UnreadableFileException if the name fits several, or may be a misnamed field.
   */
  findColumn(name: string, family: string | undefined): string | null {
    if (this.hasEscapes && name.includes(':')) {
      const own = familyOfName(name);
      return canonicalName(Buffer.from(fromStringBinary(own)).toString() + name.slice(own.length));
    }
    const found = this.#matches(name).filter(
      (one) => family === undefined || familyOfName(one) === family,
    );
    if (found.length === 1) return this.#claim(found[0]!, name);
    const { fields, maps } = this.#saved;
    const named = this.#source.names.flatMap((one) => this.findMap(one) ?? this.#matches(one));
    const missing = [...fields.keys(), ...maps.keys()].filter((one) => !named.includes(one));
    if (found.length === 0 && (missing.length === 0 || name.includes(':'))) return null;
    const cause =
      found.length > 1
        ? `may be ${found.join(' or ')}`
        : `is not a field, and the file lacks ${missing.join(', ')}`;
    throw new UnreadableFileException(
      `column '${name}' of ${this.#source.name} ${cause}: rename it, remove it, or name it as family:qualifier`,
    );
  }

  /** Two spellings of one field would overwrite each other. */
  #claim(column: string, name: string): string {
    const other = this.#nameOfColumn.getOrInsert(column, name);
    if (other === name) return column;
    throw new UnreadableFileException(
      `'${other}' and '${name}' of ${this.#source.name} are both ${column}: rename one`,
    );
  }

  /** Returns the type of a column by its canonical name. */
  typeOf(column: string): FieldType {
    return fieldTypeIn(this.#saved, column) ?? typeOfColumn(this.#saved.columns, column) ?? 'text';
  }

  /** Returns the family of the map that a name stands for. */
  findMap(name: string): string | undefined {
    const { maps } = this.#saved;
    if (maps.size === 0 || maps.has(name)) return maps.has(name) ? name : undefined;
    const found = [...maps.keys()].find((one) => looseName(one) === looseName(name));
    return found !== undefined && this.#matches(name).length === 0 ? found : undefined;
  }

  /** Returns the cells of a map, which is a JSON object. Throws IllegalArgumentException. */
  mapCells(name: string, family: string, text: string, isLiteral: boolean = false): LineCell[] {
    if (text === '') return [];
    const type = this.#saved.maps.get(family)!;
    const unescaped = (one: string): Uint8Array =>
      this.#isTyped ? fromStringBinary(one) : Buffer.from(one);
    // Its members are JSON, whatever the file is.
    const source = { ...this.#source, names: [this.#isTyped ? TYPED_KEY : ''], separator: null };
    const members = (this.#ofMaps ??= new TypedFields(
      this.#saved,
      this.#conventions,
      source,
      false,
    ));
    const encode = members.encoderOf(name, type);
    try {
      const { names, texts, literals } = parseMembers(
        isLiteral ? text : Buffer.from(unescaped(text)).toString(),
        'a map',
      );
      return names.flatMap((key, at) => {
        const word = texts[at] ?? this.nullText(type);
        if (word === null) return [];
        const value = encode(word, literals.has(key));
        return [{ family, qualifier: unescaped(key), form: formOf(type), value }];
      });
    } catch (cause) {
      const reason = (cause as Error).message;
      throw new IllegalArgumentException(`column ${name}: ${reason}`, { cause });
    }
  }

  /** Returns the text for JSON's null, which writes no cell unless `scan --typed` wrote a document. */
  nullText(type: FieldType): string | null {
    return this.#isTyped && (type === 'json' || type === 'msgpack') ? 'null' : null;
  }

  /** Returns whether a column's empty field is a value. CSV has no other way to leave a cell out. */
  keepsEmpty(column: string): boolean {
    if (this.#source.separator !== null) return false;
    if (this.hasEscapes && fieldTypeIn(this.#saved, column) === undefined) return true;
    return sizeOfType(shownTypeOf(this.typeOf(column))) === null;
  }

  /** Returns the encoder of all fields of this name. */
  encoderOf(name: string, type: FieldType | 'key'): Encoder {
    const encode = this.#unescapedEncoder(name, type);
    if (!this.#isTyped) return encode;
    const isCsv = this.#source.separator !== null;
    const isDocument = type === 'json' || type === 'msgpack';
    const isBytes = ['text', 'binary', 'custom'].includes(type);
    return (text, isLiteral) => {
      if (isLiteral) return encode(type === 'json' ? unescapeControls(text) : text, true);
      if (text === (isCsv ? EMPTY_TEXT : '') && (isCsv || !isDocument)) return new Uint8Array(0);
      if (!text.includes('\\x')) return isBytes ? text : encode(text, false);
      const bytes = fromStringBinary(text);
      if (isBytes || isOnlyEscapes(text)) return bytes;
      return encode(isDocument && !isCsv ? text : Buffer.from(bytes).toString(), false);
    };
  }

  /** Returns the encoder of fields without the escapes of `scan --typed`. */
  #unescapedEncoder(name: string, type: FieldType | 'key'): Encoder {
    if (type === 'key')
      return (row) => (row[0] === '[' ? this.#saved.key!.parse(row, 'row') : fromStringBinary(row));
    const encode = this.#wordsEncoder(name, type);
    if (!this.#isScanned) return encode;
    const shown = shownTypeOf(type);
    const mayBeWords = type === 'hex' || sizeOfType(shown) !== null;
    return (text, isLiteral) => {
      if (isLiteral) return encode(text, true);
      if (!mayBeWords || text === '') return text.includes('\\x') ? fromStringBinary(text) : text;
      return this.#fromScan(name, text, shown, encode);
    };
  }

  /** Returns the encoder of values as people and other programs write them. */
  #wordsEncoder(name: string, type: FieldType): Encoder {
    if (isNumberType(type)) return this.#numberEncoder(name, type);
    if (type === 'boolean')
      return (text) =>
        text === 'true' ? TRUE : text === 'false' ? FALSE : encodeValue(text, type);
    if (type === 'text') return (text) => text;
    if (type === 'date') return (text) => this.#encodeDate(name, text.trim());
    if (type === 'custom') {
      return () => {
        throw new RangeError(`only its program knows its codec; say how it is stored with --types`);
      };
    }
    if (type !== 'json' && type !== 'msgpack') return (text) => encodeValue(text, type);
    return (text, isLiteral) => {
      const source = this.#source.separator === null && !isLiteral ? JSON.stringify(text) : text;
      const json = encodeValue(source, 'json');
      return type === 'json' ? json : codecs.msgpack().encode(parseExactJson(source, 'refuse'));
    };
  }

  #numberEncoder(name: string, type: NumberType): Encoder {
    const fits = type === 'double' ? SHORT_DECIMAL : type === 'long' ? SHORT_LONG : SHORT_INT;
    const parse = type === 'long' ? BigInt : type === 'int' || type === 'double' ? Number : null;
    return (text, isLiteral) => {
      const small = parse === null ? -1 : parseDigits(text);
      if (small >= 0) return type === 'long' ? BigInt(small) : small;
      const plain = isLiteral
        ? text.replace(/\.0+$/, '')
        : this.#plainNumber(name, text.trim(), type);
      return parse !== null && fits.test(plain) ? parse(plain) : encodeShown(plain, type);
    };
  }

  /** `scan` writes the stored bytes, but `--as`, the console and a person's edit write words. */
  #fromScan(name: string, text: string, type: ValueType, fromWords: Encoder): LineValue {
    const bytes = fromStringBinary(text);
    if (isOnlyEscapes(text)) {
      this.#conventions.note(name, 'bytes');
      return bytes;
    }
    // Undoes the escape of a sign that would begin a formula.
    const word = text
      .replace(/^\\x2[BD]/, (sign) => Buffer.from(fromStringBinary(sign)).toString())
      .trim();
    const mayBeBytes = isNumberType(type)
      ? bytes.length === sizeOfType(type)
      : fitsType(bytes, type);
    if (!mayBeBytes) {
      this.#conventions.note(name, 'words');
      return fromWords(word, false);
    }
    const mayBeWords =
      type === 'hex'
        ? /^(?:[\da-f]{2})+$/i.test(word)
        : isNumberType(type) && (word === 'Infinity' || readNumber(word).size > 0);
    if (!mayBeWords) {
      this.#conventions.note(name, 'bytes');
      return bytes;
    }
    // Other values that are bytes settle nothing, because this one may have been edited.
    if (this.#conventions.mustGuess()) return bytes;
    if (this.#conventions.usedIn(name, 'words').join() === 'words') return fromWords(word, false);
    throw new RangeError(
      `'${text}' is ambiguous: it may be a value or its stored bytes; give --types ${name}=${type} or --types ${name}=binary` +
        (isNumberType(type) ? ', or write the number with a leading zero' : ''),
    );
  }

  #encodeDate(name: string, text: string): LineValue {
    if (VALID_TIME.test(text)) return BigInt(Date.parse(text));
    // Shorter numbers may be seconds, or the days of a spreadsheet.
    if (/^\d{13}$/.test(text)) return encodeValue(text, 'long');
    const usual = /^\d+\.\s?\d+\./.test(text) ? 'dayFirst' : undefined;
    const iso = this.#conventions.choose(name, text, readDate(text), 'write the year first', usual);
    if (iso !== undefined && VALID_TIME.test(iso)) return BigInt(Date.parse(iso));
    return encodeValue(iso ?? text, 'date');
  }

  #plainNumber(name: string, text: string, type: NumberType): string {
    // Most numbers have one of these forms, which have one reading.
    if (/^-?\d+$/.test(text)) return text;
    if (!this.#hasDecimalComma && isFloatType(type) && /^-?\d+\.(?:\d\d?|\d{4,})$/.test(text)) {
      this.#conventions.note(name, 'point');
      return text;
    }
    const readings = readNumber(text);
    if (this.#hasDecimalComma && readings.size > 0) {
      const plain = readings.get('comma');
      if (plain !== undefined) return plain;
      throw new RangeError(`'${text.slice(0, 40)}' is not a number such as 1.234,5`);
    }
    // A comma-separated file usually has a decimal point. That does not settle a float's 1,234, or
    // an integer's 1.000, which is at least as likely to be a thousand.
    const hasPoint =
      [',', null].includes(this.#source.separator) && !text.includes(isFloatType(type) ? ',' : '.');
    const forPoint = isFloatType(type)
      ? `--types ${name}=${type} for a decimal point`
      : 'remove the decimals';
    const other = text.includes(',') ? 'remove the comma' : forPoint;
    const remedy = `give --decimal-comma, or ${other}`;
    return (
      this.#conventions.choose(name, text, readings, remedy, hasPoint ? 'point' : undefined) ?? text
    );
  }
}
