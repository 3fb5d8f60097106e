/**
 * Shows row keys and column names so that different ones look different. The API sends them as text
 * with `\xNN`; every form that is returned here can be typed back and means the same bytes.
 */
import {
  escapeBytes,
  toStringBinary,
  toUtf8,
  unescapedBytes,
} from '../../src/base/cell/string_binary.ts';
import type { KeyText } from '../../src/base/model/saved_types/key_text.ts';

/** Spaces that are not alone between other characters, and characters without a glyph of their own. */
const UNSEEN = /^ | $| {2,}|(?! )[\p{Z}\p{C}\p{Default_Ignorable_Code_Point}\u2800]/gu;
/** Within a value, joiners and spaces are ordinary. At its ends they are not seen. */
const UNSEEN_ENDS =
  /^[\p{Z}\p{Cf}\u115f\u1160\u2800\u3164\uffa0]+|(?<![\p{Z}\p{Cf}])[\p{Z}\p{Cf}]+$/gu;

/** Cyrillic and Greek letters and dashes, and below them the ASCII that they look like. */
const LOOKALIKES = 'асеһіјорѕхуАВСЕНІЈКМОРЅТХΑΒΕΗΙΚΜΝΟΡΤΧΥΖον‐‒–−';
const LOOKED_LIKE = 'acehijopsxyABCEHIJKMOPSTXABEHIKMNOPTXYZov----';

const escapeAll = (text: string): string => escapeBytes(toUtf8(text));
const asBytes = (text: string): string => toStringBinary(unescapedBytes(text));

/** Returns a key with what cannot be seen as `\xNN`, such as a space at its end. */
export function visibleKey(key: string): string {
  // An é of two code points looks like the é of one.
  return (key.normalize() === key ? key : asBytes(key)).replace(UNSEEN, escapeAll);
}

/** Returns a row key by its parts if the table has such a key, and otherwise as `visibleKey`. */
export const visibleRow = (row: string, key: KeyText | null): string =>
  key?.show(unescapedBytes(row)) ?? visibleKey(row);

/** Returns a value with what cannot be seen at its ends as `\xNN`. */
export const visibleValue = (text: string): string => text.replace(UNSEEN_ENDS, escapeAll);

/** Returns an attribute's name or value with its control characters as `\xNN`. */
export const visibleAttribute = (text: string): string => text.replace(/\p{Cc}/gu, escapeAll);

/** Returns how each of these keys is shown: as `visibleRow`, but as bytes where two look alike. */
export function distinctKeys(
  keys: readonly string[],
  parts: KeyText | null = null,
): Map<string, string> {
  const looks = keys.map((key) =>
    visibleRow(key, parts)
      .normalize('NFKC')
      .replace(/\P{ASCII}/gu, (one) => LOOKED_LIKE[LOOKALIKES.indexOf(one)] ?? one),
  );
  const counts = new Map<string, number>();
  for (const look of looks) counts.set(look, (counts.get(look) ?? 0) + 1);
  return new Map(
    keys.map((key, i) => [
      key,
      counts.get(looks[i]!) === 1 ? visibleRow(key, parts) : visibleKey(asBytes(key)),
    ]),
  );
}
