/** Converts the values of a typed table to and from the text of the commands and the HTTP API. */
import { fromStringBinary } from '../base/cell/index.ts';
import {
  TypedText,
  codecs,
  encodeShown,
  fieldTypeIn,
  isOnlyEscapes,
  sizedTypeIn,
  type SavedTypes,
} from '../base/model/index.ts';
import { parseExactJson } from '../base/text/index.ts';

/** Returns the JSON that stands for a value of MessagePack, or null if that would lose something. */
export function unpackToJson(bytes: Uint8Array): string | null {
  const packed = codecs.msgpack();
  try {
    const json = JSON.stringify(packed.decode(bytes));
    return Buffer.compare(packed.encode(JSON.parse(json)), bytes) === 0 ? json : null;
  } catch {
    return null;
  }
}

export const typedTextOf = (saved: SavedTypes): TypedText => new TypedText(saved, unpackToJson);

/**
 * Returns the bytes of a value for the column of this canonical name. A number, boolean or date is
 * encoded by the column's type, and with `usesCodec` so is the value of any field, unless it is
 * written as `\xNN`. Throws an Error if the text is not of the type.
 */
export function encodeText(
  saved: SavedTypes,
  name: string,
  text: string,
  usesCodec: boolean,
): Uint8Array {
  const sized = text.includes('\\x') ? undefined : sizedTypeIn(saved, name);
  if (sized !== undefined) return encodeShown(text, sized);
  const type = usesCodec && !isOnlyEscapes(text) ? fieldTypeIn(saved, name) : undefined;
  if (type === 'msgpack') return codecs.msgpack().encode(parseExactJson(text, 'refuse'));
  return type === 'hex' ? encodeShown(text, type) : fromStringBinary(text);
}
