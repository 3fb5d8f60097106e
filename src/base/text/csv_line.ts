/**
 * Writes lines of CSV whose fields a spreadsheet does not run as formulas. The web console bundles
 * this file, so it uses no Node API.
 */
import { escapeBytes, toUtf8 } from '../cell/string_binary.ts';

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
  return field.replace(
    FORMULA_START,
    (_, before: string, start: string) => before + escapeBytes(toUtf8(start)),
  );
}

/** Returns the fields as a line without its end, with formulas escaped and RFC 4180 quotes. */
export function csvLine(fields: readonly string[]): string {
  return fields
    .map(escapeFormulas)
    .map((field) => (/[",\r\n]|^\s|\s$/.test(field) ? `"${field.replaceAll('"', '""')}"` : field))
    .join(',');
}
