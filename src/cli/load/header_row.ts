/** Tells a table's header and rows from the titles above them and the totals below them. */
import {
  UnreadableFileException,
  isBlank,
  readRecords,
  separatorName,
} from '../../base/text/index.ts';
import type { Dialect, Sampled, TextReader, TextRecord } from '../../base/text/index.ts';
import type { FileFlags, LoadLine } from './plan.ts';

/** Records among which the header is looked for. */
const PREAMBLE_MAX = 30;

/** The label of the row of totals that may stand below a table. */
const TOTAL = /^(?:(?:grand |sub)?totals?|sum|summe|gesamt|totale|totaal):?$/i;

/** The mark that begins a comment. Some programs put one before their header, too: `#id,name`. */
const COMMENT_MARK = /^(?:#+|\/\/|--(?=\s))/;
/** With more words after the mark, a field is a sentence rather than a column's name. */
const NAME_WORDS_MAX = 2;
const NUMBER_OR_DATE = /^[+-]?\d[\d.,:/TZ +-]*$/;
const NO_VALUE = /^\W*(?:n|n\/?a|nan|null|none|nil|unknown)?\W*$/i;
const YEAR = /^(?:19|20)\d\d$/;

export const filledCount = ({ fields }: TextRecord): number =>
  fields.filter((field) => field.trim() !== '').length;

const isMarkedAsComment = ({ fields }: TextRecord): boolean =>
  COMMENT_MARK.test(fields[0]?.trim() ?? '');

/** Returns the header. Throws UnreadableFileException where choosing one would be a guess. */
export function findHeaderRow(sampled: Sampled, name: string, flags: FileFlags): TextRecord {
  const { records, width } = sampled;
  const refuse = (cause: string, remedy = 'give --header-line, or --columns'): never => {
    throw new UnreadableFileException(`${name}: ${cause}; ${remedy}`);
  };
  if (flags.headerLine !== undefined) {
    const given = [...records, ...sampled.unfinished].find(
      ({ line, fault }) => line === flags.headerLine && fault === null,
    );
    return given ?? refuse(`no header begins in line ${flags.headerLine}`, 'check --header-line');
  }
  if (records.every(isBlank)) refuse('the file is empty', 'it needs a header at least');
  if (width === 1) {
    const separator =
      flags.separator === undefined
        ? 'comma, tab, semicolon or bar'
        : separatorName(sampled.dialect.separator);
    const cause = `no line has two fields separated by ${separator}, so it has keys but no values`;
    refuse(cause, 'give --separator, or add a column');
  }
  const top = records.slice(0, PREAMBLE_MAX);
  const byKey = findByKey(top, flags);
  if (byKey !== undefined) return requireNoneAbove(sampled, byKey, refuse);
  const header =
    skipComments(findByShape(sampled, top), refuse) ?? refuse('no line names every column');
  const above = top[top.indexOf(header) - 1];
  if (above?.line === header.line - 1 && !isLabel(above)) {
    refuse(`the header may be line ${above.line} or line ${header.line}`);
  }
  // A remark beside a row makes that row the first with text in every column.
  const below = records.filter((one) => one.line > header.line && !isBlank(one));
  const rows = linesAbove(sampled, header).filter((one) => isLikeRows(one, below));
  if (rows.length > 1 && !namesNumbers(header, below))
    refuse(`the header may be line ${rows[0]!.line} or line ${header.line}`);
  // The years of a table such as `country,2023,2024` are names.
  const hasYears = header.fields.filter((field) => YEAR.test(field)).length > 1;
  const data = header.fields.find(
    (one) => NUMBER_OR_DATE.test(one) && !(hasYears && YEAR.test(one)),
  );
  if (data !== undefined)
    refuse(`line ${header.line} has '${data}', so it looks like data, not a header`);
  return requireNoneAbove(sampled, header, refuse);
}

/** Returns the header. Calls `refuse` if lines with values above it would be left out. */
function requireNoneAbove(
  sampled: Sampled,
  header: TextRecord,
  refuse: (cause: string, remedy: string) => never,
): TextRecord {
  const [above] = linesAbove(sampled, header);
  if (above === undefined) return header;
  return refuse(
    `line ${above.line} has values, but the header seems to be line ${header.line}`,
    `if it is, give --header-line ${header.line} to leave out the lines above it`,
  );
}

/**
 * Returns whether a record repeats the header, as in files that were joined. Throws
 * UnreadableFileException if it has the header's names in another order.
 */
export function repeatsHeader(header: TextRecord, record: TextRecord, file: string): boolean {
  const [names, { fields }] = [header.fields, record];
  if (!fields.every((field) => field === '' || names.includes(field))) return false;
  if (fields.slice(names.length).some((field) => field !== '')) return false;
  if (names.every((name, at) => name === fields[at])) return true;
  if (!names.every((name) => fields.includes(name))) return false;
  throw new UnreadableFileException(
    `${file}:${record.line}: the header of line ${header.line} comes again in another order; load the lines from here on by themselves`,
  );
}

/** Yields the lines of a table's rows. Throws UnreadableFileException at stray quotes. */
export async function* readRows(
  reader: TextReader,
  { dialect, width, flags }: { dialect: Dialect; width: number; flags: FileFlags },
  isData: (record: TextRecord) => boolean,
  convert: (record: TextRecord) => LoadLine,
): AsyncGenerator<LoadLine[]> {
  // Many programs write tabs and bars without quoting.
  const mayStray = flags.quotes === undefined && '\t|'.includes(dialect.separator);
  const toLine = (record: TextRecord, isLast: boolean): LoadLine => {
    if (mayStray && record.quotedEmpty && hidesRows(record, dialect.separator, width)) {
      throw new UnreadableFileException(
        `${reader.name}:${record.line}: a quote may be text, or begin a cell of several lines; give --no-quotes or --quotes`,
      );
    }
    if (!isTotals(record, isLast, flags)) return convert(record);
    return { line: record.line, fault: 'this looks like a row of totals; --keep-totals loads it' };
  };
  let held: TextRecord[] = [];
  for await (const batch of readRecords(reader.blocks(), dialect)) {
    const records = [...held, ...batch.filter(isData)];
    held = records.slice(-1).some((last) => isTotals(last, true, flags)) ? records.splice(-1) : [];
    yield records.map((record) => toLine(record, false));
  }
  yield held.map((record) => toLine(record, true));
}

/** Returns whether a record has several lines, each of which would be a whole row without quotes. */
function hidesRows({ fields }: TextRecord, separator: string, width: number): boolean {
  const lines = fields.join(separator).split(/[\r\n]+/);
  return lines.length > 1 && lines.every((line) => line.split(separator).length === width);
}

function isTotals({ fields }: TextRecord, isLast: boolean, flags: FileFlags): boolean {
  if (flags.columns === undefined && (!isLast || flags.headerLine !== undefined)) return false;
  const label = fields.find((field) => field !== '') ?? '';
  if (flags.keepTotals === true || !TOTAL.test(label)) return false;
  // The keys of a file for ImportTsv may be words, as in a count of words, so it takes two signs.
  const signs = [isLast, fields.includes(''), /^[A-Z]/.test(label)];
  return flags.columns === undefined || signs.filter(Boolean).length > 1;
}

const linesAbove = ({ records }: Sampled, header: TextRecord): TextRecord[] =>
  records.filter((record) => record.line < header.line && !isLabel(record));

/** Returns whether a record fills the same fields as most of those below the header, at least three. */
function isLikeRows(record: TextRecord, below: readonly TextRecord[]): boolean {
  const shapeOf = ({ fields }: TextRecord): string =>
    fields.flatMap((field, at) => (field.trim() === '' ? [] : at)).join();
  const alike = below.filter((one) => shapeOf(one) === shapeOf(record));
  return filledCount(record) > 2 && alike.length > below.length / 2;
}

/** Returns whether a field without a digit stands above a column with one in every row, as a name does. */
const namesNumbers = ({ fields }: TextRecord, below: readonly TextRecord[]): boolean =>
  fields.some(
    (name, at) => !/\d/.test(name) && below.every((one) => /\d/.test(one.fields[at] ?? '')),
  );

/** Returns whether a line without digits has a word above a column of numbers or dates. */
export const headsNumbers = ({ fields }: TextRecord, below: readonly TextRecord[]): boolean =>
  below.length > 1 &&
  !/\d/.test(fields.join()) &&
  fields.some(
    (name, at) =>
      !NO_VALUE.test(name) && below.every((one) => NUMBER_OR_DATE.test(one.fields[at] ?? '')),
  );

/** A title, a comment or a line such as `Exported by:,Ann` cannot be the header. */
export const isLabel = (record: TextRecord): boolean =>
  record.fault === null &&
  (filledCount(record) < 2 || isMarkedAsComment(record) || record.fields[0]!.endsWith(':'));

function findByKey(top: readonly TextRecord[], { key }: FileFlags): TextRecord | undefined {
  const keys = key?.split(',').map((one) => one.trim().toLowerCase()) ?? [];
  if (keys.length === 0) return undefined;
  const found = top.filter((record) => {
    const names = record.fields.map((field) => field.trim().toLowerCase());
    return filledCount(record) > 1 && keys.every((one) => names.includes(one));
  });
  return found.find((record) => !isMarkedAsComment(record)) ?? found[0];
}

/** Returns the records that have text in every column with data. The first column may lack a name. */
function findByShape({ records, width }: Sampled, top: readonly TextRecord[]): TextRecord[] {
  const rows = records.filter(({ fields }) => fields.length === width);
  const used = Array.from({ length: width }, (_, i) => i).filter(
    (i) => i > 0 && rows.some(({ fields }) => fields[i]!.trim() !== ''),
  );
  return top.filter(
    ({ fields }) =>
      used.length > 0 &&
      !fields[0]?.trim().endsWith(':') &&
      used.every((i) => (fields[i] ?? '').trim() !== ''),
  );
}

/**
 * Returns the first candidate that is no comment. A line with a comment's mark is the header if the
 * mark is attached to a name, or if data follows. Calls `refuse` where the file does not tell.
 */
function skipComments(
  candidates: readonly TextRecord[],
  refuse: (cause: string) => never,
): TextRecord | undefined {
  return candidates.find((record, at) => {
    const [next, third] = candidates.slice(at + 1);
    if (!isMarkedAsComment(record) || next === undefined) return true;
    const text = record.fields[0]!.trim().replace(COMMENT_MARK, '');
    // A number, or a code such as `u1` above `u2`. Years may be names.
    const isNextData = next.fields.some(
      (field, i) =>
        !YEAR.test(field) &&
        (NUMBER_OR_DATE.test(field) || isNumberedAlike(field, third?.fields[i] ?? '')),
    );
    if (text.trim().split(/\s+/).length > NAME_WORDS_MAX) {
      if (!isNextData || isMarkedAsComment(next)) return false;
    } else if (isNextData || !/\s/.test(text)) return true;
    return refuse(`line ${record.line} may be a comment or the header`);
  });
}

const isNumberedAlike = (one: string, other: string): boolean =>
  /\d/.test(one) && one.replaceAll(/\d+/g, '0') === other.replaceAll(/\d+/g, '0');
