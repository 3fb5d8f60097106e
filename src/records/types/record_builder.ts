/**
 * Builds a record from the places of its values. A declaration that is read often gets a generated
 * function, because V8 makes an object literal much faster than a loop sets its properties. Where
 * the runtime forbids generated code, the loop stays.
 */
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
  // In a literal, that name would set the prototype.
  if (fields.length > GENERATED_FIELDS_MAX || fields.some(({ name }) => name === '__proto__'))
    return null;
  // Names are the user's text. They enter the source only as JSON strings, which are string literals.
  const parts = fields.map(({ name, form }, i) => {
    const place = `p[${2 * i}], p[${2 * i + 1}]`;
    const byCodec = `decode(${i}, r, ${place})`;
    const value = form === 'other' ? byCodec : `r.${form}(${place}) ?? ${byCodec}`;
    return { key: JSON.stringify(name), at: `p[${2 * i}]`, value };
  });
  const source = `'use strict';
    const sparse = (r, p) => {
      const o = {};
      ${parts.map(({ key, at, value }) => `if (${at} >= 0) o[${key}] = ${value};`).join('\n')}
      return o;
    };
    return (r, p) => (${['0', ...parts.map(({ at }) => at)].join(' | ')}) < 0 ? sparse(r, p) : {
      ${parts.map(({ key, value }) => `${key}: ${value}`).join(',\n')}
    };`;
  try {
    // eslint-disable-next-line typescript/no-implied-eval
    return (new Function('decode', source) as (decode: DecodeField) => BuildRecord)(decode);
  } catch {
    return null;
  }
}
