/** Recognizes the encoding of a text file, and converts it to UTF-8. */
import { isAscii, isUtf8 } from 'node:buffer';
import { UnreadableFileException } from './errors.ts';

/** Leading bytes, as Latin-1. UTF-32LE stands before UTF-16LE, whose mark it begins with. */
const BYTE_ORDER_MARKS = [
  ['\xef\xbb\xbf', 'UTF-8'],
  ['\xff\xfe\0\0', 'UTF-32LE'],
  ['\0\0\xfe\xff', 'UTF-32BE'],
  ['\xff\xfe', 'UTF-16LE'],
  ['\xfe\xff', 'UTF-16BE'],
] as const;

const BINARY_FORMATS = [
  ['PK\x03\x04', 'a ZIP archive or a spreadsheet (.xlsx, .ods): unpack it, or save it as CSV'],
  ['\xd0\xcf\x11\xe0', 'an Excel workbook (.xls): save it as CSV'],
  ['PAR1\x15', 'a Parquet file: convert it to CSV or JSON lines'],
  ['\x28\xb5\x2f\xfd', 'compressed with zstd: unpack it'],
  ['\xfd7zXZ\0', 'compressed with xz: unpack it'],
  ['BZh91AY', 'compressed with bzip2: unpack it'],
] as const;

/**
 * Returns the Unicode encoding that the first bytes of a file show, and the length of its byte
 * order mark; null if they show none. Throws UnreadableFileException for a known binary format.
 */
export function sniffEncoding(
  head: Buffer,
  name: string,
): { encoding: string; markLength: number } | null {
  const start = head.toString('latin1', 0, 64);
  const binary = BINARY_FORMATS.find(([magic]) => start.startsWith(magic));
  if (binary !== undefined) throw new UnreadableFileException(`${name} is ${binary[1]}`);
  const marked = BYTE_ORDER_MARKS.find(([mark]) => start.startsWith(mark));
  if (marked !== undefined) return { encoding: marked[1], markLength: marked[0].length };
  // Without a mark, UTF-16 shows by the zero beside each ASCII character.
  const pairs = start.match(/[^]{2}/g) ?? [];
  const isMostly = (pattern: RegExp): boolean =>
    pairs.length >= 4 && pairs.filter((pair) => pattern.test(pair)).length > pairs.length * 0.7;
  if (isMostly(/[\t\n\r -~]\0/)) return { encoding: 'UTF-16LE', markLength: 0 };
  return isMostly(/\0[\t\n\r -~]/) ? { encoding: 'UTF-16BE', markLength: 0 } : null;
}

/** Converts a stream to UTF-8. Call it with null at the end. Throws UnreadableFileException. */
export type Converter = (chunk: Buffer | null) => Buffer;

const invalid = (name: string, encoding: string, cause?: unknown): Error =>
  new UnreadableFileException(`${name} is cut off, or is not in ${encoding}`, { cause });

/** Returns a converter from UTF-8, UTF-16LE or UTF-16BE; null for any other encoding. */
export function unicodeConverter(encoding: string, name: string): Converter | null {
  if (!/^utf-?(?:8|16[lb]e)$/i.test(encoding)) return null;
  // Unlike iconv-lite, TextDecoder refuses what is malformed.
  const label = encoding.replace(/^utf-?/i, 'utf-');
  const decoder = new TextDecoder(label, { fatal: true, ignoreBOM: true });
  return (chunk) => {
    try {
      return Buffer.from(decoder.decode(chunk ?? undefined, { stream: chunk !== null }));
    } catch (error) {
      throw invalid(name, encoding, error);
    }
  };
}

/** Returns a converter from this encoding. Throws UnreadableFileException if it is unknown. */
export async function openConverter(encoding: string, name: string): Promise<Converter> {
  const unicode = unicodeConverter(encoding, name);
  if (unicode !== null) return unicode;
  const { default: iconv } = await import('iconv-lite');
  const unknown = `encoding '${encoding}' is unknown; use a name such as windows-1251`;
  if (!iconv.encodingExists(encoding)) throw new UnreadableFileException(unknown);
  const decoder = iconv.getDecoder(encoding);
  return (chunk) => {
    const text = chunk === null ? (decoder.end() ?? '') : decoder.write(chunk);
    if (text.includes('\ufffd')) throw invalid(name, encoding);
    return Buffer.from(text);
  };
}

/** Returns whether some line has characters beyond ASCII and is valid UTF-8. */
export function hasUtf8Line(bytes: Buffer): boolean {
  return (bytes.toString('latin1').match(/[^\r\n]+/g) ?? [])
    .map((line) => Buffer.from(line, 'latin1'))
    .some((line) => !isAscii(line) && isUtf8(line));
}

/**
 * Returns whether bytes that are not UTF-8 read like Western European text in Windows-1252. Other
 * scripts have whole words of high bytes. DOS and Mac code pages have letters where Windows-1252
 * has symbols, capitals or nothing.
 */
export function isWindows1252(bytes: Buffer): boolean {
  const text = bytes.toString('latin1');
  if (/[\x81\x8d\x8f\x90\x9d]|[a-z][\x82\x83\x87\x88\x8a\x8c\x8e\x9f]/.test(text)) return false;
  const runs = text.match(/[\x80-\xff]+/g) ?? [];
  const total = (some: string[]): number => some.reduce((sum, run) => sum + run.length, 0);
  return total(runs.filter((run) => run.length >= 3)) * 2 <= total(runs);
}
