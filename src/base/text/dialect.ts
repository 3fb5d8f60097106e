/** Finds the separator and the quoting of a delimited file from its first lines. */
import { UnreadableFileException } from './errors.ts';
import { countLineEnds, mayBeCut } from './reader.ts';
import {
  NOT_CLOSED,
  TEXT_AFTER_QUOTE,
  isBlank,
  parseRecords,
  type Dialect,
  type TextRecord,
} from './records.ts';

const SEPARATORS: readonly string[] = [',', '\t', ';', '|'];
const QUOTE = 0x22;

/** Returns a separator as messages name it. */
export const separatorName = (separator: string): string =>
  separator === '\t' ? 'tab' : `'${separator}'`;

/** Returns the separator that Excel's first line `sep=;` announces; null without that line. */
export const announcedSeparator = (sample: Buffer): string | null =>
  /^"?sep=([^\r\n"])"?[,;\t]*[\r\n]/i.exec(sample.toString('latin1', 0, 200))?.[1] ?? null;

export interface Sampled {
  readonly dialect: Dialect;
  /** The sample's records, without Excel's `sep=` line. */
  readonly records: readonly TextRecord[];
  /** The most common number of fields above 1; 1 if no record has more. */
  readonly width: number;
  /** Records with that many fields. */
  readonly count: number;
  /** Lines that continue a quoted cell. A wrong separator takes each of them for a record. */
  readonly innerLines: number;
  /** The lines from a quote that is open at the sample's end. They are probably one cell. */
  readonly unfinished: readonly TextRecord[];
}

/** Parses a sample in one dialect. */
export function sampleAs(sample: Buffer, dialect: Dialect): Sampled {
  const all = parseRecords(sample, dialect);
  const records = announcedSeparator(sample) === null ? all : all.slice(1);
  const openAt = records.findIndex(({ fault }) => fault === NOT_CLOSED);
  const isCut = openAt > 0 && records.slice(0, openAt).some(isSplit) && endsInQuotes(sample);
  const unfinished = isCut ? records.splice(openAt) : [];
  let innerLines = unfinished.length;
  const counts = new Map<number, number>();
  for (const record of records.filter(isSplit)) {
    const { length } = record.fields;
    innerLines += countLineEnds(record.fields.join(), dialect.crEndsLine);
    counts.set(length, (counts.get(length) ?? 0) + 1);
  }
  const [width = 1, count = 0] = [...counts].sort((a, b) => b[1] - a[1])[0] ?? [];
  return { dialect, records, width, count, innerLines, unfinished };
}

/** A wrong separator can take a closing quote for an opening one, but all quotes then have a partner. */
const endsInQuotes = (sample: Buffer): boolean =>
  mayBeCut(sample) && sample.filter((byte) => byte === QUOTE).length % 2 === 1;

const isSplit = (record: TextRecord): boolean => record.fields.length > 1 && !isBlank(record);

/** Orders dialects by the lines that they explain, the best first. */
export const compareFits = (a: Sampled, b: Sampled): number =>
  b.count + b.innerLines - (a.count + a.innerLines) ||
  b.innerLines - a.innerLines ||
  b.width - a.width;

/** Returns the sample in each dialect that `given` allows, the best first. */
export function rankDialects(sample: Buffer, given: Partial<Dialect>): Sampled[] {
  const known = given.separator ?? announcedSeparator(sample);
  const candidates: Sampled[] = [];
  for (const separator of known === null ? SEPARATORS : [known]) {
    const base = {
      separator,
      quotes: true,
      trim: true,
      crEndsLine: true,
      charset: 'utf8',
    } as const;
    let sampled = sampleAs(sample, { ...base, ...given });
    // Many programs write TSV without quoting, so that a quote at the start of a field is text.
    const hasStrayQuote = sampled.records.some(({ fault }) => fault === TEXT_AFTER_QUOTE);
    if (separator === '\t' && hasStrayQuote && given.quotes === undefined) {
      sampled = sampleAs(sample, { ...sampled.dialect, quotes: false });
    }
    candidates.push(sampled);
  }
  return candidates.sort(compareFits);
}

/**
 * Returns the dialect in which most lines have the same number of fields. `given` settles parts of
 * it. Throws UnreadableFileException if two separators fit equally well.
 */
export function detectDialect(sample: Buffer, name: string, given: Partial<Dialect> = {}): Sampled {
  const [best, second] = rankDialects(sample, given);
  if (second === undefined || second.width === 1 || compareFits(best!, second) < 0) return best!;
  const [one, other] = [best!, second].map(({ dialect }) => separatorName(dialect.separator));
  throw new UnreadableFileException(
    `the separator of ${name} may be ${one} or ${other}: give --separator`,
  );
}
