/** How errors and warnings show a table's keys: as the program wrote them, such as `[bob, 7]`. */
import { asText, escapeBytes, toStringBinary, toUtf8 } from '../cell/string_binary.ts';
import { readSavedTypes, type TypesHolder } from './saved_types/attribute.ts';
import { partFormOf, type KeyPart } from './saved_types/key_parts.ts';
import { KeyText } from './saved_types/key_text.ts';

/** A table, as far as a message needs it. */
export interface KeyedTable {
  readonly name: string;
  /** Absent or empty for a plain key, and if the key is unknown. */
  readonly keyParts?: readonly KeyPart[] | undefined;
}

/** Returns the name and the saved key of a descriptor. */
export const keyedTableOf = (table: TypesHolder & { readonly name: string }): KeyedTable => ({
  name: table.name,
  keyParts: readSavedTypes(table).key?.parts,
});

/** Returns a row key's parts in brackets, or else its text or escaped bytes in quotes. */
export const shownKey = (table: KeyedTable, row: Uint8Array): string =>
  showParts(table.keyParts ?? [], row) ?? quoted(row);

/** Returns a key with its table: `[bob, 7] of table accounts`. */
export const shownRecord = (table: KeyedTable, row: Uint8Array): string =>
  `${shownKey(table, row)} of table ${table.name}`;

/**
 * As `shownKey`, for a prefix or for the bound of a scan or a region. A bound just before or after
 * the rows of some parts is shown as those parts.
 */
export function shownPrefix({ keyParts = [] }: KeyedTable, bound: Uint8Array): string {
  const last = bound.at(-1);
  if (keyParts.length === 0) return quoted(bound);
  if (last === undefined) return '[]';
  const head = [...bound.subarray(0, -1)];
  // An upper bound omits a final zero. A bound after some rows adds 0 or 0xFF, or counts one up.
  const origins = [[...bound], last === 0 || last === 0xff ? head : [...head, last - 1]];
  origins.push([...bound, 0], [...head, last - 1, 0xff]);
  for (const origin of origins) {
    for (let count = keyParts.length; count > 0; count--) {
      const text = showParts(keyParts.slice(0, count), Uint8Array.from(origin));
      if (text !== null) return text;
    }
  }
  return quoted(bound);
}

/** Returns the rows of a region. Plain keys have HBase's form, `[start, end)`. */
export function shownRange(
  table: KeyedTable,
  { startKey, endKey }: { readonly startKey: Uint8Array; readonly endKey: Uint8Array },
): string {
  if (!table.keyParts?.length) return `[${toStringBinary(startKey)}, ${toStringBinary(endKey)})`;
  const from = startKey.length === 0 ? 'the start' : shownPrefix(table, startKey);
  const to = endKey.length === 0 ? 'the end' : shownPrefix(table, endKey);
  return `(from ${from} up to ${to})`;
}

/** Returns the text with each control character as `\xNN`. */
export const escapeControls = (text: string): string =>
  text.replaceAll(/\p{Cc}/gu, (found) => escapeBytes(toUtf8(found)));

/** A program may pass a key of its own making, whose parts are no types. */
const showParts = (parts: readonly KeyPart[], row: Uint8Array): string | null =>
  parts.length > 0 && parts.every(partFormOf) ? new KeyText(parts).show(row) : null;

function quoted(row: Uint8Array): string {
  const text = asText(row);
  return `'${text === null || /[\p{C}\\]/u.test(text) ? toStringBinary(row) : text}'`;
}
