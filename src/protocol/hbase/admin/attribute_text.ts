/**
 * Converts the attributes of descriptors without loss between HBase's bytes and the store's
 * strings. An attribute such as ENCRYPTION_KEY, or one of an application, may hold any bytes.
 *
 * Valid UTF-8 is decoded as usual. Any other value is converted byte by byte: ASCII stays as it is,
 * and 0x80 … 0xff become U+10FF80 … U+10FFFF. So is valid UTF-8 that contains one of these code
 * points.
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
