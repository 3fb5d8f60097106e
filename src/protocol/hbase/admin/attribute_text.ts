/**
 * Attributes of descriptors are bytes to HBase (ENCRYPTION_KEY, what applications keep there) and text to the store. Bytes that are no
 * UTF-8 become text one by one: ASCII as itself, 0x80 … 0xff as U+10FF80 … U+10FFFF. So does UTF-8 that has one of these.
 */
import { isUtf8 } from 'node:buffer';

const STAND_IN_BASE = 0x10ff00;
const STAND_IN = /[\u{10ff80}-\u{10ffff}]/u;

/** Text of which `attributeBytes` makes these bytes again. */
export function attributeText(bytes: Uint8Array): string {
  const buf = Buffer.from(bytes);
  const text = buf.toString('utf8');
  if (isUtf8(buf) && !STAND_IN.test(text)) return text;
  return buf
    .toString('latin1')
    .replace(/[\x80-\xff]/g, (byte) => String.fromCodePoint(STAND_IN_BASE + byte.charCodeAt(0)));
}

/** The bytes that clients get for the text. */
export function attributeBytes(text: string): Uint8Array {
  if (!STAND_IN.test(text)) return Buffer.from(text, 'utf8');
  return Buffer.concat(
    Array.from(text, (char) =>
      STAND_IN.test(char)
        ? Buffer.of(char.codePointAt(0)! - STAND_IN_BASE)
        : Buffer.from(char, 'utf8'),
    ),
  );
}
