/**
 * Loads the expiry times of records from a file that `scan` has written. Each becomes the cell by
 * which a put sets its record's deadline.
 */
import { equalBytes, toUtf8 } from '../../base/cell/index.ts';
import {
  EXPIRY_QUALIFIER,
  IllegalArgumentException,
  NEVER,
  TYPED_DEADLINE,
  deadlineText,
  parseDeadline,
} from '../../base/model/index.ts';
import { UnreadableFileException } from '../../base/text/index.ts';
import {
  findValue,
  toStoredBytes,
  type LineCell,
  type LinePut,
  type LineValue,
} from './line_put.ts';

const QUALIFIER = toUtf8(EXPIRY_QUALIFIER);

export class Deadlines {
  readonly #family: string | undefined;
  readonly #encodeDate: (text: string) => LineValue;
  #last: { readonly row: Uint8Array; readonly cell: LineCell } | null = null;

  /** `family` is that of the table's option `expiry: 'record'`, if it has that. */
  constructor(family: string | undefined, encodeDate: (text: string) => LineValue) {
    this.#family = family;
    this.#encodeDate = encodeDate;
  }

  /**
   * Returns the cell, if any, for a deadline of `scan --typed`. Throws IllegalArgumentException for
   * text that is no time, and UnreadableFileException if the table cannot keep the deadline.
   */
  cellsOf(text: string): LineCell[] {
    const family = this.#family;
    const isNever = text.trim().toLowerCase() === NEVER;
    if (text === '' || (isNever && family === undefined)) return [];
    if (family === undefined) {
      throw new UnreadableFileException(
        `the records have deadlines, which the table would lose: declare it with expiry: 'record', or remove ${TYPED_DEADLINE} from the file`,
      );
    }
    const date = isNever ? null : Buffer.from(toStoredBytes(this.#encodeDate(text), 'double'));
    if (date !== null && date.length !== 8)
      throw new IllegalArgumentException(`column ${TYPED_DEADLINE}: '${text}' is not a time`);
    const deadlineMs = date === null ? Infinity : Math.max(0, Number(date.readBigInt64BE()));
    return [{ family, qualifier: QUALIFIER, form: 'double', value: deadlineText(deadlineMs) }];
  }

  /** Returns the deadline that an earlier line gave the row, in a file that has a cell a line. */
  carriedTo(row: Uint8Array, cell: LineCell): LineCell[] {
    if (cell.family !== this.#family || !equalBytes(cell.qualifier, QUALIFIER))
      return this.#last !== null && equalBytes(this.#last.row, row) ? [this.#last.cell] : [];
    this.#last = { row, cell };
    return [];
  }
}

/** Returns the deadline that a put gives the record of this family, or null if it gives none. */
export function findDeadlineMs(put: LinePut, family: string): number | null {
  const bytes = findValue(put, { family, qualifier: QUALIFIER });
  return bytes && parseDeadline(Buffer.from(bytes).toString()).deadlineMs;
}
