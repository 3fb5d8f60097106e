/**
 * Numbers and dates as spreadsheets write them. A value may have two readings, as 1.234 and
 * 01/02/2024 do. The file's other values then decide, and if they do not, the value is refused.
 */

/** The conventions, each beside the one that it can be confused with. */
const RIVALS = {
  point: 'comma',
  comma: 'point',
  dayFirst: 'monthFirst',
  monthFirst: 'dayFirst',
  bytes: 'words',
  words: 'bytes',
} as const;

type Convention = keyof typeof RIVALS;

/** The conventions that a file is seen to use. A first pass over the file collects them. */
export class Conventions {
  #isSurveying = true;
  /** Tests of whether the file bears out the survey's guesses, by their column and convention. */
  readonly #guesses = new Map<string, () => boolean>();
  readonly #ofFile = new Set<Convention>();
  readonly #ofColumns = new Map<string, Set<Convention>>();

  /** The survey has guessed a reading that the file so far does not bear out, so its lines do not count. */
  get hasMisread(): boolean {
    return [...this.#guesses.values()].some((holds) => !holds());
  }

  endSurvey(): void {
    this.#isSurveying = false;
    this.#guesses.clear();
  }

  /** Returns whether it is too early to settle an ambiguous value, and if so notes a misreading. */
  mustGuess(): boolean {
    if (this.#isSurveying) this.#guesses.set('', () => false);
    return this.#isSurveying;
  }

  /** Notes a value that has a reading only under this convention. */
  note(column: string, convention: Convention): void {
    if (!this.#isSurveying || this.#ofColumns.get(column)?.has(convention) === true) return;
    this.#ofFile.add(convention);
    this.#ofColumns.getOrInsert(column, new Set()).add(convention);
  }

  /** Returns those of a convention and its rival that the column uses, or else the file. */
  usedIn(column: string, convention: Convention): Convention[] {
    const pair = [convention, RIVALS[convention]];
    const own = pair.filter((one) => this.#ofColumns.get(column)?.has(one));
    return own.length > 0 ? own : pair.filter((one) => this.#ofFile.has(one));
  }

  /**
   * Returns the reading that holds in a column; undefined if there is none. `usual` holds where the
   * file shows neither convention. Throws RangeError, ending in `remedy`, if that leaves two.
   */
  choose(
    column: string,
    text: string,
    readings: Readings,
    remedy: string,
    usual?: Convention,
  ): string | undefined {
    const [first, second] = readings;
    if (first === undefined) return undefined;
    if (second === undefined) this.note(column, first[0]);
    if (second === undefined || first[1] === second[1]) return first[1];
    const settle = (): Convention | undefined => {
      const [used = usual, other] = this.usedIn(column, first[0]);
      return other === undefined ? used : undefined;
    };
    if (this.#isSurveying) {
      this.#guesses.set(`${first[0]} ${usual} ${column}`, () => settle() === first[0]);
      return first[1];
    }
    const used = settle();
    if (used !== undefined) return readings.get(used);
    throw new RangeError(
      `'${text}' is ambiguous: it may be ${first[1]} or ${second[1]}; ${remedy}`,
    );
  }
}

/** A value's plain text under each convention that allows it. */
type Readings = ReadonlyMap<Convention, string>;

/** Digits are grouped by threes, or as in India. */
const numberPattern = (decimal: string, group: string): RegExp =>
  new RegExp(
    String.raw`^([+-]?)(\d*|[1-9]\d{0,2}([${group}'’\s])(?:\d\d\3)*\d{3}(?:\3\d{3})*)(?:[${decimal}](\d*))?(e[+-]?\d+)?$`,
    'i',
  );
const NUMBERS = [
  ['point', numberPattern('.', ',')],
  ['comma', numberPattern(',', '.')],
] as const;

/** Returns the readings of a number, without groups, a currency sign or trailing zeros. */
export function readNumber(given: string): Readings {
  const text = given
    .replace('−', '-')
    .replace(/^\((.*)\)$/, '-$1')
    .replace(/(?<=^[+-]?)\p{Sc}\s?|\s?\p{Sc}$/u, '')
    .replace(/^(\d.*)-$/, '-$1');
  const readings = new Map<Convention, string>();
  for (const [convention, pattern] of NUMBERS) {
    const [, sign, whole = '', , fraction = '', exponent = ''] = pattern.exec(text) ?? [];
    if (whole + fraction === '') continue;
    const rest = /[1-9]/.test(fraction) ? `.${fraction}` : '';
    readings.set(convention, `${sign}${whole.replaceAll(/\D/g, '') || '0'}${rest}${exponent}`);
  }
  return readings;
}

const MONTHS =
  'january february march april may june july august september october november december'.split(
    ' ',
  );
const TIME =
  /(?:,?\s|T)(\d\d?)(:\d\d(?::\d\d(?:[.,]\d+)?)?)\s?(?:([ap])\.?m\.?)?\s?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?$/i;
const WEEKDAY = /^(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,?\s/i;

/** Returns the readings of a date in ISO 8601. Throws RangeError if it lacks its century. */
export function readDate(text: string): Readings {
  const [found = '', hours = '', rest = '', half, zone = ''] = TIME.exec(text) ?? [];
  if (half !== undefined && Number(hours) > 12) return new Map();
  const hour =
    half === undefined ? Number(hours) : (Number(hours) % 12) + (/p/i.test(half) ? 12 : 0);
  const time = found === '' ? '' : `T${twoDigits(hour)}${rest.replace(',', '.')}${zone}`;
  const day = text.slice(0, text.length - found.length).replace(WEEKDAY, '');
  const words =
    /^((?:19|20)\d\d)(\d\d)(\d\d)$/.exec(day)?.slice(1) ??
    day.replace(/(?<=\d)(?:st|nd|rd|th)\b|\.$/, '').split(/[\s,./-]+/);
  if (words.length !== 3) return new Map();
  const [a, b, c] = words as [string, string, string];
  if (!/\d{4}/.test(a) && /^\d\d$/.test(c)) {
    throw new RangeError(`'${text}' is ambiguous: write the year with four digits`);
  }
  const iso = (year: string, month: string, date: string): string | null => {
    const number = /^\d\d?$/.test(month)
      ? Number(month)
      : 1 + MONTHS.findIndex((name) => month.length >= 3 && name.startsWith(month.toLowerCase()));
    const isDate = /^\d{4}$/.test(year) && /^\d\d?$/.test(date) && number >= 1 && number <= 12;
    return isDate ? `${year}-${twoDigits(number)}-${twoDigits(Number(date))}${time}` : null;
  };
  const [dayFirst, monthFirst] = [iso(c, b, a), iso(c, a, b)];
  // A leading year or a month's name says nothing about the order in the file's other dates.
  const certain = iso(a, b, c) ?? (/[a-z]/i.test(a + b) ? (dayFirst ?? monthFirst) : null);
  const readings = new Map<Convention, string>();
  if ((certain ?? dayFirst) !== null) readings.set('dayFirst', certain ?? dayFirst!);
  if ((certain ?? monthFirst) !== null) readings.set('monthFirst', certain ?? monthFirst!);
  return readings;
}

const twoDigits = (number: number): string => String(number).padStart(2, '0');
