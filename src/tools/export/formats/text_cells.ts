/**
 * Cells as lines of text, for people and pipelines. Bytes are written as HBase's `toStringBinary` (printable ASCII as it is,
 * everything else and the backslash as `\xNN`), so nothing is lost.
 *
 *     jsonl   {"row":"…","family":"…","qualifier":"…","ts":123,"type":"Put","value":"…","tags":"…"}
 *             `ts` is a number with all its digits; `value` only of puts, `tags` only if there are any
 *     csv     row,family,qualifier,ts,type,value,tags     a header line; RFC 4180 quotes where a field needs them
 *             a character that would begin a spreadsheet formula is `\xNN` too, also in `family`
 */
import { fromStringBinary, highOf, lowOf } from '../../../base/cell/index.ts';
import { closest, type CellType } from '../../../base/model/index.ts';
import { parseExactJson } from '../../../base/text/index.ts';
import { keyValueOf, MessageFault } from './result_message.ts';

export const CSV_HEADER = 'row,family,qualifier,ts,type,value,tags';

const TYPE_CODES: ReadonlyMap<string, number> = new Map<CellType, number>([
  ['Put', 4],
  ['Delete', 8],
  ['DeleteFamilyVersion', 10],
  ['DeleteColumn', 12],
  ['DeleteFamily', 14],
]);

const NAMES = ['row', 'family', 'qualifier', 'ts', 'type', 'value', 'tags'] as const;
type Name = (typeof NAMES)[number];
const DEFAULTS: Partial<Record<Name, string>> = { qualifier: '', type: 'Put', value: '', tags: '' };

/** Returns the KeyValue of a line of JSON. Throws MessageFault, which says what is wrong. */
export function parseJsonLine(line: string): Uint8Array {
  let parsed: unknown;
  try {
    parsed = parseExactJson(line, 'as text');
  } catch (cause) {
    throw new MessageFault('this is not a JSON object', { cause });
  }
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) {
    throw new MessageFault('this is not a JSON object');
  }
  const members = parsed as Record<string, unknown>;
  for (const name of Object.keys(members)) {
    if (NAMES.includes(name as Name)) continue;
    // Further members are ignored, unless they may be meant for one that is absent.
    const absent = NAMES.filter((one) => !(one in members));
    const isPut = (members['type'] ?? 'Put') === 'Put';
    const meant =
      absent.find((one) => one === 'qualifier' || (one === 'value' && isPut)) ??
      closest(
        name,
        absent.filter((one) => one !== 'tags' || name.length > 3),
      );
    if (meant !== null)
      throw new MessageFault(`member ${name} is unknown, and ${meant} is missing`);
  }
  return buildCell((name) => {
    const member = members[name] ?? DEFAULTS[name];
    if (typeof member === 'number' && name === 'ts' && Number.isSafeInteger(member))
      return String(member);
    if (typeof member !== 'string') throw new MessageFault(`member ${name} is missing or not text`);
    return member;
  });
}

/** The order of the fields in a CSV file without a header. */
export const CSV_COLUMNS: readonly string[] = NAMES;

/**
 * Returns the columns that a record of CSV names, in its order; null if it is not a header of
 * these names. Throws MessageFault for a header with a repeated or missing column.
 */
export function parseCsvHeader(fields: readonly string[]): string[] | null {
  const names = fields
    .map((one) => one.trim().toLowerCase())
    .map((one) => (one === 'timestamp' ? 'ts' : one));
  const isInOrder = names.every((name, i) => !CSV_COLUMNS.includes(name) || name === NAMES[i]);
  // A header in other words is accepted if it has the shape of ours and contradicts it nowhere.
  const hasShape = [6, 7].includes(names.length) && names.every((name) => /^[^\d\\]+$/.test(name));
  if (hasShape && isInOrder) return [...NAMES];
  if (names.filter((name) => CSV_COLUMNS.includes(name)).length < 3) return null;
  const twice = names.find((name, i) => CSV_COLUMNS.includes(name) && names.indexOf(name) < i);
  if (twice !== undefined) throw new MessageFault(`the header has column ${twice} twice`);
  // A further column is ignored, unless it may be meant for one that is absent.
  const unknown = names.find((name) => name !== '' && !CSV_COLUMNS.includes(name));
  const absent = NAMES.find((name) => !names.includes(name));
  if (unknown !== undefined && absent !== undefined) {
    throw new MessageFault(`column ${unknown} of the header is unknown, and ${absent} is missing`);
  }
  const missing = ['row', 'family', 'qualifier', 'ts', 'value'].find(
    (name) => !names.includes(name),
  );
  if (missing !== undefined) throw new MessageFault(`the header has no column ${missing}`);
  return names;
}

/** Returns the KeyValue of a record of CSV with these columns. Throws MessageFault. */
export function parseCsvFields(fields: readonly string[], columns: readonly string[]): Uint8Array {
  const isShort = columns.some((name, i) => i >= fields.length && name !== 'tags' && name !== '');
  if (isShort || fields.some((text, i) => text !== '' && (columns[i] ?? '') === '')) {
    throw new MessageFault(`${fields.length} fields, not ${columns.length}: ${columns.join(',')}`);
  }
  return buildCell((name) => fields[columns.indexOf(name)] ?? DEFAULTS[name] ?? '');
}

function buildCell(textOfField: (name: Name) => string): Uint8Array {
  const type = TYPE_CODES.get(textOfField('type').trim());
  if (type === undefined) throw new MessageFault(`type '${textOfField('type')}' is unknown`);
  const ts = textOfField('ts').trim().replace(/\.0$/, '');
  if (!/^\d{1,19}$/.test(ts))
    throw new MessageFault(`timestamp '${ts}' is not a whole number with all its digits`);
  return keyValueOf({
    row: fromStringBinary(textOfField('row')),
    // A family's name is ASCII without backslashes, so no literal name reads as an escape.
    family: fromStringBinary(textOfField('family')),
    qualifier: fromStringBinary(textOfField('qualifier')),
    timestampHigh: highOf(BigInt(ts)),
    timestampLow: lowOf(BigInt(ts)),
    type,
    value: fromStringBinary(textOfField('value')),
    tags: fromStringBinary(textOfField('tags')),
  });
}
