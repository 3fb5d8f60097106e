/**
 * The lines of a load: one JSON object each,
 *     {"row":"cjE=","put":{"d:name":"YQ=="},"ts":1786851294000}
 *     {"row":"cjM=","delete":true}   {"row":"cjM=","delete":["d:name","e:"]}
 * or in the long form, which can name any column:
 *     {"row":"cjE=","put":[{"family":"d","qualifier":"/w==","value":"YQ==","ts":5,"ttl":1000}]}
 *     {"row":"cjM=","delete":[{"family":"d","qualifier":""},{"family":"e","version":true}],"ts":5}
 * Rows, values and the qualifiers of the long form are base64, or text where asked for. A line may
 * also have `table`, and `ttl` in milliseconds or with a unit.
 */
import { TransactionException, DURATION_FORMS, parseDuration } from '../../../base/model/index.ts';
import type { CellInput, Column, DeleteSpec, LoadOperation } from '../../../base/model/index.ts';
import { findJsonError } from '../../../base/text/index.ts';

export type LineEncoding = 'base64' | 'utf8';

/** It has no repeated group, which would overflow the stack on a value of megabytes. */
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;
const MEMBERS: ReadonlySet<string> = new Set(['row', 'table', 'put', 'delete', 'ts', 'ttl']);
const CELL_MEMBERS: readonly string[] = ['family', 'qualifier', 'value', 'ts', 'ttl'];
const MARKER_MEMBERS: readonly string[] = ['family', 'qualifier', 'version'];

type Members = Readonly<Record<string, unknown>>;
/** Throws BAD_LINE for the current line. */
type Refuse = (message: string) => never;
/** Decodes a member of the current line, which `what` names in an error. */
type Decode = (what: string, given: unknown) => Uint8Array;

/** Operations that read before they write, which a load cannot have. */
const READING: ReadonlySet<string> = new Set(['increment', 'append', 'check']);

/**
 * Parses whole lines of UTF-8, which follow `linesBefore` others in their body. Throws BAD_LINE
 * and UNSUPPORTED_IN_TRANSACTION with line and column, both from 1.
 */
export function parseLines(
  body: Uint8Array,
  encoding: LineEncoding,
  linesBefore: number = 0,
): LoadOperation[] {
  const text = Buffer.from(body.buffer, body.byteOffset, body.length).toString('utf8');
  const operations: LoadOperation[] = [];
  let line = linesBefore;
  for (let at = 0; at < text.length;) {
    const end = text.indexOf('\n', at);
    const stop = end < 0 ? text.length : end;
    const whole = text.slice(at, stop);
    // A CR between two objects ends a line. Anywhere else it is JSON's white space.
    for (const one of whole.includes('\r') ? whole.split(/(?<=\})\r+(?=\{)/) : [whole]) {
      line++;
      if (one.trim() === '') continue;
      operations.push(parseLine(one.startsWith('\ufeff') ? one.slice(1) : one, line, encoding));
    }
    at = stop + 1;
  }
  return operations;
}

function parseLine(text: string, line: number, encoding: LineEncoding): LoadOperation {
  const bad = (message: string, column: number = 1): never => {
    throw new TransactionException('BAD_LINE', `line ${line}: ${message}`, { line, column });
  };
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    return bad(message, findJsonError(text) + 1);
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    return bad('a line is a JSON object');
  }
  const members = value as Members;
  for (const name of Object.keys(members)) {
    if (READING.has(name)) {
      throw new TransactionException(
        'UNSUPPORTED_IN_TRANSACTION',
        `line ${line}: ${name} reads before it writes; a transaction loads puts and deletes`,
        { line },
      );
    }
    if (!MEMBERS.has(name))
      return bad(
        `member "${name}" is unknown; a line has ${[...MEMBERS].join(', ')}`,
        text.indexOf(`"${name}"`) + 1,
      );
  }
  const bytes = (what: string, given: unknown): Uint8Array => {
    if (typeof given !== 'string') return bad(`${what} must be text`, placeOf(text, given));
    if (!given.isWellFormed())
      return bad(`${what} has half a surrogate pair`, placeOf(text, given));
    if (encoding === 'utf8') return Buffer.from(given, 'utf8');
    if (given.length % 4 !== 0 || !BASE64.test(given))
      return bad(
        `${what} is not base64; for text, add encoding=utf8 to the query`,
        placeOf(text, given),
      );
    return Buffer.from(given, 'base64');
  };
  const row = bytes('row', members['row']);
  const table = members['table'];
  if (table !== undefined && typeof table !== 'string') return bad('table must be text');
  const of = table === undefined ? {} : { table };
  if (members['put'] !== undefined && members['delete'] !== undefined) {
    return bad('a line is a put or a delete, not both');
  }
  const put = members['put'];
  if (put === undefined) return { ...of, delete: row, spec: parseDelete(members, bytes, bad) };
  if (typeof put !== 'object' || put === null || (Array.isArray(put) && put.length === 0)) {
    return bad('put is an object of columns, or a list of cells', text.indexOf('"put"') + 1);
  }
  const values = Array.isArray(put)
    ? put.map((cell) => parseCell(cell, bytes, bad))
    : Object.fromEntries(
        Object.entries(put).map(([column, one]) => [column, bytes(`the value of ${column}`, one)]),
      );
  return { ...of, put: row, values, options: parseTimes(members, bad) };
}

function parseCell(given: unknown, bytes: Decode, bad: Refuse): CellInput {
  const cell = checkLongForm(given, CELL_MEMBERS, bad);
  const qualifier = bytes('qualifier', cell['qualifier']);
  const value = bytes('value', cell['value']);
  return { family: cell.family, qualifier, value, ...parseTimes(cell, bad) };
}

function checkLongForm(
  given: unknown,
  names: readonly string[],
  bad: Refuse,
): Members & { readonly family: string } {
  const members = Object(given) as Members & { readonly family: string };
  const hasOthers = Object.keys(members).some((name) => !names.includes(name));
  if (typeof members.family === 'string' && !hasOthers) return members;
  return bad(`an element of the list needs a family, and has no members but ${names.join(', ')}`);
}

function parseTimes(members: Members, bad: Refuse): { ts?: bigint; ttl?: number } {
  const ts = timestampOf(members['ts'], bad);
  const given = members['ttl'];
  const ttl = typeof given === 'string' ? parseDuration(given) : given;
  if (ttl !== undefined && typeof ttl !== 'number')
    return bad(`ttl is a number of milliseconds or ${DURATION_FORMS}`);
  return { ...(ts === null ? {} : { ts }), ...(ttl === undefined ? {} : { ttl }) };
}

function timestampOf(given: unknown, bad: Refuse): bigint | null {
  if (given === undefined) return null;
  if (typeof given === 'number' && Number.isSafeInteger(given) && given >= 0) return BigInt(given);
  if (typeof given === 'string' && /^\d{1,19}$/.test(given)) return BigInt(given);
  return bad('ts is a number of milliseconds, as text above 2^53');
}

/**
 * Parses the member `delete`: true for the whole row, or a list in which `f:` is a family and `f:q`
 * a column.
 */
function parseDelete(members: Members, bytes: Decode, bad: Refuse): DeleteSpec {
  const given = members['delete'];
  const ts = timestampOf(members['ts'], bad);
  const at = ts === null ? {} : { ts };
  if (given === true) return at;
  if (!Array.isArray(given) || given.length === 0) {
    return bad('a line has a put, or a delete that is true or a list of columns');
  }
  const families: string[] = [];
  const columns: Column[] = [];
  const ofVersions: { versions?: Column[]; familyVersions?: string[] } = {};
  for (const one of given as unknown[]) {
    if (typeof one === 'object') {
      const { family, qualifier, version = false } = checkLongForm(one, MARKER_MEMBERS, bad);
      if (typeof version !== 'boolean') return bad('version is true or false');
      if (qualifier === undefined)
        (version ? (ofVersions.familyVersions ??= []) : families).push(family);
      else
        (version ? (ofVersions.versions ??= []) : columns).push([
          family,
          bytes('qualifier', qualifier),
        ]);
      continue;
    }
    if (typeof one !== 'string' || !one.includes(':')) {
      return bad('delete names columns as "family:qualifier", families as "family:"');
    }
    if (one.endsWith(':') && one.indexOf(':') === one.length - 1) families.push(one.slice(0, -1));
    else columns.push(one);
  }
  return { ...at, families, columns, ...ofVersions };
}

function placeOf(text: string, given: unknown): number {
  const found = text.indexOf(JSON.stringify(given) ?? '');
  return found < 0 ? 1 : found + 1;
}
