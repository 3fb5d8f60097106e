/** REST messages as JSON. */
import { IllegalArgumentException, shown } from '../../../../base/model/index.ts';
import { parseExactJson } from '../../../../base/text/index.ts';
import type { Field, Kind, Members, Message, Texts } from './messages.ts';
import { PARSERS, checkMarks, formatScalar, mustBe, parseText } from './scalars.ts';

/**
 * Parses JSON, and returns large integers as strings. `seen` counts the values of a request.
 * Throws SyntaxError, IllegalArgumentException.
 */
export function parseJson(text: string, seen = { count: 0 }): unknown {
  checkMarks(text, /[,{[]/g, seen);
  return parseExactJson(text, 'as text');
}

/** Returns the value as an object. Throws IllegalArgumentException. */
export function parseObject(value: unknown, what: string): Members {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Members;
  throw mustBe(what, 'an object', value);
}

const isMember = (field: Field | undefined): boolean =>
  field !== undefined && field.kind !== 'attributes' && field.protobuf !== 'only';

/**
 * Converts parsed JSON to a message. Throws IllegalArgumentException, also for an unknown member:
 * a misspelt `startRow` would otherwise scan the whole table.
 */
export function readJson({ name, fields }: Message, json: unknown): Members {
  const given = parseObject(json, name);
  const members: Record<string, unknown> = {};
  for (const [key, field] of fields) {
    if (!isMember(field)) continue;
    const value = given[key] ?? undefined;
    const read = (one: unknown): unknown => readValue(field.kind, one, `${key} of ${name}`);
    if (field.isList) members[key] = [value ?? []].flat().map(read);
    else if (field.kind === 'properties') members[key] = read(value ?? {});
    else if (value !== undefined) members[key] = read(value);
  }
  const others = Object.keys(given).filter((key) => !isMember(fields.get(key)));
  if (fields.has('attributes'))
    members['attributes'] = readTexts(others.map((key) => [key, given[key]]));
  else if (others.length > 0) {
    throw new IllegalArgumentException(
      `${name} has no member ${shown(others[0])}; it has ${[...fields.keys()].join(', ')}`,
    );
  }
  return members;
}

function readValue(kind: Kind, value: unknown, what: string): unknown {
  if (typeof kind === 'object') return readJson(kind, value);
  if (kind !== 'attributes' && kind !== 'properties') return PARSERS[kind](value, what);
  return readTexts(Object.entries(parseObject(value, what)));
}

const readTexts = (entries: readonly [string, unknown][]): Texts =>
  Object.fromEntries(entries.map(([key, value]) => [key, parseText(value, key)]));

/** Returns the message as JSON text. An attribute with the name of a member is left out. */
export function writeJson({ fields }: Message, members: Members): string {
  const parts: string[] = [];
  for (const [key, { kind, isList, protobuf }] of fields) {
    const value = members[key];
    if (value === undefined || protobuf === 'only') continue;
    if (kind === 'attributes') {
      for (const [name, text] of Object.entries(value as Texts)) {
        if (!isMember(fields.get(name))) parts.push(`${quote(name)}:${quote(text)}`);
      }
    } else if (isList) {
      parts.push(`"${key}":[${(value as unknown[]).map((one) => writeValue(kind, one)).join()}]`);
    } else parts.push(`"${key}":${writeValue(kind, value)}`);
  }
  return `{${parts.join()}}`;
}

const quote = (value: unknown): string => JSON.stringify(value);

function writeValue(kind: Exclude<Kind, 'attributes'>, value: unknown): string {
  if (typeof kind === 'object') return writeJson(kind, value as Members);
  if (kind === 'properties') return Object.keys(value as Texts).length > 0 ? quote(value) : 'null';
  if (kind === 'text') return quote(value);
  return kind === 'bytes' ? `"${formatScalar(kind, value)}"` : formatScalar(kind, value);
}
