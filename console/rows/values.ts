/** Shows and enters cell values. The API sends and takes them as text with `\xNN` for other bytes. */
import { asText, toStringBinary, unescapedBytes } from '../../src/base/cell/string_binary.ts';
import {
  DECIMAL,
  VALUE_TYPES,
  decodeValue,
  encodeValue,
  fitsType,
  isJson,
  isNumberType,
  misfitText,
  sizeOfType,
  valueText,
} from '../../src/base/model/saved_types/values.ts';
import type { ValueType } from '../../src/base/model/saved_types/values.ts';
import type { CellJson } from '../../src/server/http/api/shapes.ts';
import { size } from '../common/format.ts';
import { visibleValue } from '../common/keys.ts';

/** How a column is shown: in a type, or with `auto` as each cell's bytes suggest. */
export type Format = ValueType | 'auto';
export const FORMATS: readonly Format[] = ['auto', ...VALUE_TYPES];

export const columnOf = (cell: CellJson): string => `${cell.family}:${cell.qualifier}`;

/** Returns a column as the parameter `column` takes it, in which a plain comma ends a name. */
export const columnParameter = (column: string): string => column.replaceAll(',', '\\x2C');

/** Returns the type that bytes suggest. Only a long of ordinary size is known: no text starts so. */
export function guessType(bytes: Uint8Array): ValueType {
  if (bytes.length === 8 && (bytes[0] === 0 || bytes[0] === 0xff)) return 'long';
  const text = asText(bytes);
  if (text === null || /(?![\t\n\r])\p{Cc}/u.test(text)) return 'binary';
  return /^\s*[[{]/.test(text) && isJson(text) ? 'json' : 'text';
}

/** Returns the type of a whole value: its column's format if it fits, or else a guess. */
export function typeOfValue(value: string, format: Format): ValueType {
  const bytes = unescapedBytes(value);
  return format !== 'auto' && fitsType(bytes, format) ? format : guessType(bytes);
}

/** Returns the number to plot, or null. */
export function numberOf(cell: CellJson, format: Format): number | null {
  const { text, fits } = showValue(cell, format === 'hex' ? 'auto' : format);
  return fits && DECIMAL.test(text) && Number.isFinite(Number(text)) ? Number(text) : null;
}

/** Indents JSON without parsing its numbers, which would round those above 2^53. */
function indentJson(text: string): string {
  let depth = 0;
  const line = (): string => `\n${'  '.repeat(Math.min(depth, 20))}`;
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === '{' || token === '[') return (depth++, token + line());
    if (token === '}' || token === ']') return (depth--, line() + token);
    if (token === ',') return token + line();
    return token === ':' ? ': ' : token.trim();
  });
}

const hexText = (bytes: Uint8Array): string =>
  String(decodeValue(bytes, 'hex')).replace(/..(?!$)/g, '$& ');

const withLines = (value: string): string =>
  value.replaceAll('\\x0A', '\n').replaceAll('\\x09', '\t');

/**
 * Returns a value in a format, or as bytes if it does not fit. With `hasLines`, text keeps its line
 * ends and JSON is indented.
 */
export function showValue(
  cell: CellJson,
  format: Format,
  hasLines: boolean = false,
): { text: string; fits: boolean } {
  const { json, ...stored } = cell;
  if (json !== undefined && format === 'json')
    return showValue({ ...stored, value: encodeJson(json) }, format, hasLines);
  const bytes = unescapedBytes(cell.value);
  const plain = visibleValue(format === 'binary' ? toStringBinary(bytes) : cell.value);
  if (cell.size !== undefined) {
    const text = `${format === 'hex' ? hexText(bytes) : plain}… (${size(cell.size)})`;
    return { text, fits: format === 'auto' || sizeOfType(format) === null };
  }
  const type = format === 'auto' ? guessType(bytes) : format;
  if (!fitsType(bytes, type)) return { text: misfitText(bytes, type, plain), fits: false };
  if (type === 'hex' || sizeOfType(type) !== null) {
    return { text: inputText(cell.value, type), fits: true };
  }
  if (!hasLines || type === 'binary') return { text: plain, fits: true };
  if (type === 'json') return { text: indentJson(asText(bytes)!), fits: true };
  // A line end that nothing follows would not be seen.
  return { text: withLines(plain).replace(/\n$/, '\\x0A'), fits: true };
}

/** Returns the text that an editor offers for a value that fits the type. */
export function inputText(value: string, type: ValueType): string {
  if (type === 'text') return withLines(value);
  const bytes = unescapedBytes(value);
  return type === 'hex' ? hexText(bytes) : valueText(decodeValue(bytes, type));
}

const encodeJson = (json: string): string => json.replaceAll('\\x', '\\x5Cx');

/** Returns typed input as the API takes it. Throws RangeError if it is not of the type. */
export function encodeInput(input: string, type: ValueType): string {
  if (type === 'text' || type === 'binary') return input;
  const bytes = encodeValue(type === 'hex' ? input.replace(/\s/g, '') : input, type);
  return type === 'json' ? encodeJson(input) : toStringBinary(bytes);
}

/** Returns a placeholder for input of a type. */
export function inputHint(type: ValueType): string {
  if (isNumberType(type)) return `a number, stored in ${sizeOfType(type)} bytes`;
  if (type === 'date') return '2024-05-01 or 2024-05-01T12:00:00Z';
  if (type === 'boolean') return 'true or false';
  if (type === 'hex') return 'pairs of hexadecimal digits';
  return type === 'json' ? 'JSON' : 'text, with \\xNN for other bytes';
}
