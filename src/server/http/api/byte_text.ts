/** Converts keys, qualifiers and values to and from JSON strings. Both forms are lossless. */
import { isUtf8 } from 'node:buffer';
import { fromStringBinary, toStringBinary } from '../../../base/cell/index.ts';
import { badRequest, textOf } from './request.ts';
import type { Parameters } from './request.ts';

export interface ByteText {
  write(bytes: Uint8Array): string;
  /** Throws BAD_REQUEST, naming the parameter. */
  read(text: string, parameter: string): Uint8Array;
}

/** Controls, characters that reorder the text around them, and a backslash that reads as an escape. */
const ESCAPED = /[\p{Cc}\p{Bidi_Control}\ufeff]|\\(?=x)/gu;

const escapeAll = (character: string): string => toStringBinary(Buffer.from(character));

/** UTF-8 stays text; anything else is in HBase's `\xNN` form. `Bytes.toBytesBinary` reads both. */
const TEXT: ByteText = {
  write: (bytes) =>
    isUtf8(bytes)
      ? Buffer.from(bytes).toString().replace(ESCAPED, escapeAll)
      : toStringBinary(bytes),
  read: (text, parameter) => {
    if (text.isWellFormed()) return fromStringBinary(text);
    throw badRequest(`${parameter} has a lone surrogate: write binary bytes as \\xNN`);
  },
};

const BASE64: ByteText = {
  write: (bytes) => Buffer.from(bytes).toString('base64'),
  read: (text, parameter) => {
    const bytes = Buffer.from(text, 'base64');
    if (bytes.toString('base64') === text) return bytes;
    throw badRequest(`${parameter} is not padded base64 (in a URL, write + as %2B)`);
  },
};

/** Returns the form that the parameter `encoding` selects. Throws BAD_REQUEST. */
export function byteTextOf(parameters: Parameters): ByteText {
  const encoding = textOf(parameters, 'encoding') ?? 'text';
  if (encoding === 'text') return TEXT;
  if (encoding === 'base64') return BASE64;
  throw badRequest('encoding is text or base64');
}

/** Returns the bytes of a parameter, or undefined if it is absent. Throws BAD_REQUEST. */
export function bytesOf(parameters: Parameters, name: string): Uint8Array | undefined {
  const text = textOf(parameters, name);
  return text === undefined ? undefined : byteTextOf(parameters).read(text, name);
}

/** Returns the parameter `row`. Throws BAD_REQUEST if it is missing or empty. */
export function rowOf(parameters: Parameters): Uint8Array {
  const row = bytesOf(parameters, 'row');
  if (row === undefined || row.length === 0) throw badRequest('row is missing');
  return row;
}

export interface Selection {
  readonly families: string[];
  readonly columns: [family: string, qualifier: Uint8Array][];
}

/** Sorts `family` and `family:qualifier` names into families and columns. Throws BAD_REQUEST. */
export function selectionOf(names: readonly unknown[], text: ByteText): Selection {
  const selection: Selection = { families: [], columns: [] };
  for (const name of names) {
    if (typeof name !== 'string') throw badRequest('a column is "family" or "family:qualifier"');
    const colon = name.indexOf(':');
    // No family has a backslash in its name.
    const family = (colon < 0 ? name : name.slice(0, colon)).replace(/\\x2C/gi, ',');
    if (colon < 0) selection.families.push(family);
    else selection.columns.push([family, text.read(name.slice(colon + 1), name)]);
  }
  return selection;
}
