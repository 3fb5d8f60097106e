/**
 * Builds a record from the places of its values. A declaration that is read often gets a generated
 * function, because V8 makes an object literal much faster than a loop sets its properties. Where
 * the runtime forbids generated code, the loop stays.
 */
import { ABSENT, END_MASK, NOT_ASCII, type PageRow } from '../../base/model/page_row.ts';
import {
  SHARED_TEXT_MAX,
  asciiText,
  dateAt,
  latin1Slice,
  utf8Text,
} from '../../base/model/saved_types/in_place.ts';
import type { Form, InPlaceReader } from '../../base/model/saved_types/in_place.ts';

export interface Field {
  /** The record's property. */
  readonly name: string;
  readonly form: Form;
}

/** Returns a field's value by its codec. */
export type DecodeField = (
  index: number,
  reader: InPlaceReader,
  at: number,
  length: number,
) => unknown;

/** `places` has the offset and the length of each field's value; the offset is -1 if it is absent. */
export type BuildRecord = (reader: InPlaceReader, places: Int32Array) => Record<string, unknown>;

/** Larger functions take long to optimize, or are not optimized at all. */
const GENERATED_FIELDS_MAX = 64;

/** Returns the builder that needs no generated code. */
export function loopBuilder(fields: readonly Field[], decode: DecodeField): BuildRecord {
  return (reader, places) => {
    const record: Record<string, unknown> = {};
    for (let i = 0; i < fields.length; i++) {
      const { name, form } = fields[i]!;
      const at = places[2 * i]!;
      const length = places[2 * i + 1]!;
      if (at >= 0) record[name] = reader.read(form, at, length) ?? decode(i, reader, at, length);
    }
    return record;
  };
}

/** Returns a generated builder; null if there are too many fields, or the runtime forbids it. */
export function generateBuilder(fields: readonly Field[], decode: DecodeField): BuildRecord | null {
  return generate(fields, { decode }, '(r, p)', '', ({ form }, i) => {
    const place = `p[${2 * i}], p[${2 * i + 1}]`;
    const byCodec = `decode(${i}, r, ${place})`;
    return [`p[${2 * i}] >= 0`, form === 'other' ? byCodec : `r.${form}(${place}) ?? ${byCodec}`];
  });
}

/** With `sharesText`, as `InPlaceReader` has it, it sets the row's `sharedText`. */
export type BuildFromPage = (row: PageRow, sharesText: boolean) => Record<string, unknown>;

/** As `generateBuilder`, for the rows of pages in which the fields are these columns. */
export function generatePageBuilder(
  fields: readonly Field[],
  columns: Int32Array,
  decode: (index: number, row: PageRow, from: number, to: number) => unknown,
): BuildFromPage | null {
  const wordAt = (column: number): string => `w.getUint16(at - ${4 + 2 * column})`;
  const ends = new Set([...columns].flatMap((column) => (column < 0 ? [] : [column - 1, column])));
  const texts = [...columns].filter((column, i) => column >= 0 && fields[i]!.form === 'text');
  const last = `e${Math.max(...texts) + 1}`;
  const head = `const { bytes: b, words: w } = r.page, at = r.valuesFrom;
    ${[...ends].map((c) => `const f${c + 1} = ${wordAt(c)}, e${c + 1} = f${c + 1} & ${END_MASK};`).join('\n')}
    const t = ${texts.length < 2 ? 'null' : `s && ${last} <= ${SHARED_TEXT_MAX} ? (r.sharedText = latin1Slice.call(b, at, at + ${last})) : null`};`;
  const scope = { decode, latin1Slice, asciiText, utf8Text, dateAt };
  return generate(fields, scope, '(r, s)', head, ({ form }, i) => {
    if (columns[i]! < 0) return ['false', 'undefined'];
    const [from, to, flags] = [`e${columns[i]}`, `e${columns[i]! + 1}`, `f${columns[i]! + 1}`];
    const range = `at + ${from}, at + ${to}`;
    const other = `decode(${i}, r, ${range})`;
    const sized = (size: number, value: string): string =>
      `${to} - ${from} === ${size} ? ${value} : ${other}`;
    const values: Record<Form, string> = {
      text: `${flags} >= ${NOT_ASCII} ? utf8Text(b, ${range}) ?? ${other} : t === null ? asciiText(b, ${range}) : t.substring(${from}, ${to})`,
      int: sized(4, `w.getInt32(at + ${from})`),
      long: sized(8, `w.getBigInt64(at + ${from})`),
      double: sized(8, `w.getFloat64(at + ${from})`),
      boolean: sized(1, `w.getUint8(at + ${from}) !== 0`),
      date: sized(8, `dateAt(w, at + ${from}) ?? ${other}`),
      other,
    };
    return [`${flags} < ${ABSENT}`, values[form]];
  });
}

/** `sourceOf` returns two expressions: whether a field is present, and its value. */
function generate<T>(
  fields: readonly Field[],
  scope: Readonly<Record<string, unknown>>,
  parameters: string,
  head: string,
  sourceOf: (field: Field, index: number) => readonly [string, string],
): T | null {
  // In a literal, that name would set the prototype.
  if (fields.length > GENERATED_FIELDS_MAX || fields.some(({ name }) => name === '__proto__'))
    return null;
  // Names are the user's text. They enter the source only as JSON strings, which are string literals.
  const parts = fields.map((field, i) => [JSON.stringify(field.name), ...sourceOf(field, i)]);
  const source = `'use strict';
    return ${parameters} => {
      ${head}
      if (${['true', ...parts.map(([, has]) => has)].join(' && ')})
        return { ${parts.map(([key, , value]) => `${key}: ${value}`).join(',\n')} };
      const o = {};
      ${parts.map(([key, has, value]) => `if (${has}) o[${key}] = ${value};`).join('\n')}
      return o;
    };`;
  try {
    // eslint-disable-next-line typescript/no-implied-eval
    const make = new Function(...Object.keys(scope), source);
    return Reflect.apply(make, null, Object.values(scope)) as T;
  } catch {
    return null;
  }
}
