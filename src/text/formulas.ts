/** Keeps a spreadsheet from running the fields of a CSV file as formulas. */
import { toStringBinary } from '../cell/index.ts';

/**
 * A formula's first character, also in its full-width form, wherever a cell may begin. A spreadsheet
 * that expects another separator ignores our quotes, and begins cells after `;`, tabs and line ends.
 */
const FORMULA_START = /((?:^|[;\t\r\n])[ "]*)([=+\-@＝＋－＠])/g;
/** With either decimal mark, and with groups of digits. Such a field can call no function. */
const NUMBER = /^[+-]?[.,]?\d[\d., ]*(?:[eE][+-]?\d+|%)?$/;

/**
 * Returns the field with each character that would begin a formula as `\xNN`, which
 * `fromStringBinary` reverses. A plain number is returned as it is.
 */
export function escapeFormulas(field: string): string {
  if (field.search(FORMULA_START) < 0 || NUMBER.test(field)) return field;
  return field.replace(FORMULA_START, (_, before: string, start: string) => {
    const isAscii = start < '\x80';
    const hex = start.charCodeAt(0).toString(16).toUpperCase();
    return before + (isAscii ? `\\x${hex}` : toStringBinary(Buffer.from(start)));
  });
}
