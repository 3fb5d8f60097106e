/** Converts keys, qualifiers and values to and from JSON strings. Both forms are lossless. */
import { isUtf8 } from 'node:buffer';
import { NO_BYTES, fromStringBinary, toStringBinary } from '../../../base/cell/index.ts';
import { asKeyBytes, type KeyRole, type KeyText } from '../../../base/model/index.ts';
import { TEXT_STEP_BYTES, lazyString } from './lazy_json.ts';
import type { LazyJson } from './lazy_json.ts';
import { badRequest, parseParameter, textOf } from './request.ts';
import type { Parameters } from './request.ts';

export interface ByteText {
  write(bytes: Uint8Array): string;
  /** As `write`, but a long value is converted only while it is sent. */
  writeLazily(bytes: Uint8Array): string | LazyJson;
  /** Throws BAD_REQUEST, naming the parameter. */
  read(text: string, parameter: string): Uint8Array;
}

/** Controls, characters that reorder the text around them, and a backslash that reads as an escape. */
const ESCAPED = /[\p{Cc}\p{Bidi_Control}\ufeff]+|\\(?=x)/gu;

const escapeAll = (characters: string): string => toStringBinary(Buffer.from(characters));
const writeUtf8 = (bytes: Uint8Array): string =>
  Buffer.from(bytes).toString().replace(ESCAPED, escapeAll);

/** Returns `write(bytes)`, lazily if they are long. With `isText`, they must be UTF-8. */
export function writeInSteps(
  bytes: Uint8Array,
  write: (part: Uint8Array) => string,
  isText: boolean,
): string | LazyJson {
  return bytes.length <= TEXT_STEP_BYTES ? write(bytes) : lazyString(stepsOf(bytes, write, isText));
}

function* stepsOf(
  bytes: Uint8Array,
  write: (part: Uint8Array) => string,
  isText: boolean,
): Generator<string> {
  for (let from = 0, to: number; from < bytes.length; from = to) {
    to = Math.min(from + TEXT_STEP_BYTES, bytes.length);
    if (isText) while (to < bytes.length && !mayCutText(bytes, to)) to++;
    yield write(bytes.subarray(from, to));
  }
}

/** Returns false within a character, and between a backslash and the `x` for which it is escaped. */
const mayCutText = (bytes: Uint8Array, at: number): boolean =>
  (bytes[at]! & 0xc0) !== 0x80 && !(bytes[at - 1] === 0x5c && bytes[at] === 0x78);

/** UTF-8 stays text; anything else is in HBase's `\xNN` form. `Bytes.toBytesBinary` reads both. */
const TEXT: ByteText = {
  write: (bytes) => (isUtf8(bytes) ? writeUtf8(bytes) : toStringBinary(bytes)),
  writeLazily: (bytes) =>
    isUtf8(bytes)
      ? writeInSteps(bytes, writeUtf8, true)
      : writeInSteps(bytes, toStringBinary, false),
  read: (text, parameter) => {
    if (text.isWellFormed()) return fromStringBinary(text);
    throw badRequest(`${parameter} has a lone surrogate: write binary bytes as \\xNN`);
  },
};

const writeBase64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

const BASE64: ByteText = {
  write: writeBase64,
  writeLazily: (bytes) => writeInSteps(bytes, writeBase64, false),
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

/** As `byteTextOf`, for a table's rows and bounds: as text, they follow its key of parts. */
export function keyTextOf(parameters: Parameters, key: KeyText | null): ByteText {
  const text = byteTextOf(parameters);
  if (key === null || text !== TEXT) return text;
  const read = (given: string, role: string): Uint8Array =>
    text.read(given, role).length === 0
      ? NO_BYTES
      : parseParameter(() => key.parse(given, role as KeyRole));
  return { ...text, read, write: (row) => asKeyBytes(text.write(row)) };
}

/** Returns the bytes of a parameter, none if it is absent. Throws BAD_REQUEST. */
export const bytesOf = (parameters: Parameters, name: string, key: KeyText | null): Uint8Array =>
  keyTextOf(parameters, key).read(textOf(parameters, name) ?? '', name);

/** Returns the parameter `row`. Throws BAD_REQUEST if it is missing or empty. */
export function rowOf(parameters: Parameters, key: KeyText | null): Uint8Array {
  const row = bytesOf(parameters, 'row', key);
  if (row.length === 0) throw badRequest('row is missing');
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
