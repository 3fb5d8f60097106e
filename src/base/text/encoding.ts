/**
 * Turns a user's bytes into lines of UTF-8. Text is UTF-8, unless a byte order mark or the user
 * names another encoding. Anything else is refused, because no test of bytes tells code pages apart.
 */
import { isUtf8 } from 'node:buffer';
import { UnreadableFileException } from './errors.ts';

export interface TextOptions {
  /** Names the input in errors. */
  readonly name: string;
  /**
   * The encoding of a text without a byte order mark. `auto` (the default) is UTF-8 without zero
   * bytes. `bytes` leaves the input as it is.
   */
  readonly encoding?: string;
  /** Ends a refusal. Default: "save it as UTF-8". */
  readonly remedy?: string;
  /** The flag by which the user can name the encoding, if there is one. */
  readonly flag?: string;
}

const LF = 0x0a;
const CR = 0x0d;
const EMPTY: Buffer = Buffer.alloc(0);
/** No UTF-8 has this byte. A converter puts it where its input is malformed. */
const MALFORMED: Buffer = Buffer.of(0xff);
const HEAD_LENGTH = 8;
/** Below the longest string of V8. */
const LINE_LENGTH_MAX = 256 * 1024 * 1024;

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
  ['\x1f\x8b\x08', 'compressed with gzip: unpack it, or send it with Content-Encoding: gzip'],
  ['\x28\xb5\x2f\xfd', 'compressed with zstd: unpack it'],
  ['\xfd7zXZ\0', 'compressed with xz: unpack it'],
  ['BZh91AY', 'compressed with bzip2: unpack it'],
] as const;

const UTF8 = /^utf-?8$/i;

/** Raw bytes may be zeros, but do not begin with three characters that each have one. */
const UNMARKED_UTF16 = /^(?:[\t-~]\0){3}|^(?:\0[\t-~]){3}/;

/** The cause of a refusal, and the encodings that may mend it. */
type Fault = readonly [cause: string, encodings?: string];
const NOT_UTF8: Fault = ['is not UTF-8', 'with its code page, such as windows-1252'];
/** A mark overrides the named encoding, so naming one is no remedy. */
const NOT_AS_MARKED: Fault = ['is not UTF-8, although its byte order mark says so'];
const HAS_ZEROS: Fault = [
  'has zero bytes, like UTF-16 without a byte order mark',
  'utf-16le (or utf-8, to store the zeros)',
];

/** Converts the chunks of a stream to UTF-8. */
type Converter = (chunk: Buffer, isLast: boolean) => Buffer;

/** Decodes one stream, whose chunks may end anywhere. */
export class LineDecoder {
  /** Known after the first line. */
  encoding = 'UTF-8';
  /** False while the bytes are left as they are, so that none can be refused. */
  isChecked = false;
  /** After a refusal: the good lines of that chunk before the bad one. */
  linesBeforeFault: Buffer = EMPTY;
  readonly #options: TextOptions;
  #malformed = NOT_UTF8;
  #convert: Converter | null = null;
  #head = EMPTY;
  #pending: Buffer[] = [];
  #pendingLength = 0;
  #lineCount = 0;

  constructor(options: TextOptions) {
    this.#options = options;
  }

  /**
   * Returns the lines that this chunk completes, without a byte order mark; they may share its
   * memory. Throws UnreadableFileException. Await each call before the next.
   */
  async push(chunk: Uint8Array, isLast: boolean): Promise<Buffer> {
    let bytes: Buffer = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    if (this.#convert === null) {
      if (this.#head.length > 0) bytes = Buffer.concat([this.#head, bytes]);
      // The writer of a pipe may wait for the response to a short line.
      const isShort = bytes.length < HEAD_LENGTH && !isLast && bytes.at(-1) !== LF;
      this.#head = isShort ? bytes : EMPTY;
      if (isShort) return EMPTY;
      bytes = bytes.subarray(this.#readHead(bytes.toString('latin1', 0, HEAD_LENGTH)));
      this.#convert = await openConverter(this.encoding);
    }
    const lines = this.#cut(this.#convert(bytes, isLast), isLast);
    if (this.isChecked) this.#check(lines);
    if (!isLast && this.isChecked) this.#lineCount += countLines(lines);
    return lines;
  }

  /** Settles the encoding, and returns the length of the byte order mark. */
  #readHead(head: string): number {
    const { name, encoding = 'auto' } = this.#options;
    const binary = BINARY_FORMATS.find(([magic]) => head.startsWith(magic));
    if (binary !== undefined) throw new UnreadableFileException(`${name} is ${binary[1]}`);
    if (encoding === 'bytes' && UNMARKED_UTF16.test(head)) this.#refuse(1, HAS_ZEROS);
    const [mark = '', marked] = BYTE_ORDER_MARKS.find(([one]) => head.startsWith(one)) ?? [];
    this.encoding = marked ?? (encoding === 'auto' || encoding === 'bytes' ? 'UTF-8' : encoding);
    this.isChecked = encoding !== 'bytes' || this.encoding !== 'UTF-8';
    if (!UTF8.test(this.encoding)) this.#malformed = [`is cut off, or is not in ${this.encoding}`];
    else if (marked !== undefined) this.#malformed = NOT_AS_MARKED;
    return mark.length;
  }

  /** Cuts after the last line end, never between CR and LF. */
  #cut(text: Buffer, isLast: boolean): Buffer {
    const lineEnd = text.lastIndexOf(LF) + 1 || text.subarray(0, -1).lastIndexOf(CR) + 1;
    const end = isLast ? text.length : lineEnd;
    let lines = text.subarray(0, end);
    if (this.#pendingLength > 0 && (end > 0 || isLast)) {
      lines = Buffer.concat([...this.#pending.splice(0), lines]);
      this.#pendingLength = 0;
    }
    if (end < text.length) this.#pending.push(text.subarray(end));
    this.#pendingLength += text.length - end;
    if (this.#pendingLength <= LINE_LENGTH_MAX) return lines;
    const { name } = this.#options;
    throw new UnreadableFileException(`${name} has a line of over ${LINE_LENGTH_MAX} bytes`);
  }

  #check(lines: Buffer): void {
    const isNamed = (this.#options.encoding ?? 'auto') !== 'auto';
    const hasZeros = (bytes: Buffer): boolean => !isNamed && bytes.includes(0);
    if (isUtf8(lines) && !hasZeros(lines)) return;
    const end = lineEndOf(lines);
    for (let at = 0, line = this.#lineCount + 1; ; line++) {
      this.linesBeforeFault = lines.subarray(0, at);
      const one = lines.subarray(at, (at = lines.indexOf(end, at) + 1 || lines.length));
      if (hasZeros(one)) this.#refuse(line, HAS_ZEROS);
      if (!isUtf8(one)) this.#refuse(line, this.#malformed);
    }
  }

  #refuse(line: number, [cause, encodings]: Fault): never {
    const { name, remedy = 'save it as UTF-8', flag } = this.#options;
    const other =
      flag === undefined || encodings === undefined ? '' : `, or give ${flag} ${encodings}`;
    const message = `line ${line} of ${name} ${cause}: ${remedy}${other}`;
    throw Object.assign(new UnreadableFileException(message), { line });
  }
}

const lineEndOf = (lines: Buffer): number => (lines.includes(LF) ? LF : CR);

function countLines(lines: Buffer): number {
  const end = lineEndOf(lines);
  let count = 0;
  for (let at = lines.indexOf(end); at >= 0; at = lines.indexOf(end, at + 1)) count++;
  return count;
}

/** Returns a converter from this encoding. Throws UnreadableFileException if it is unknown. */
async function openConverter(encoding: string): Promise<Converter> {
  if (UTF8.test(encoding)) return (chunk) => chunk;
  if (/^utf-?16[lb]e$/i.test(encoding)) {
    // Unlike iconv-lite, TextDecoder refuses what is malformed.
    const label = encoding.replace(/^utf-?/i, 'utf-');
    const strict = new TextDecoder(label, { fatal: true, ignoreBOM: true });
    const lenient = new TextDecoder(label, { ignoreBOM: true });
    return (chunk, isLast) => {
      const text = lenient.decode(chunk, { stream: !isLast });
      try {
        return Buffer.from(strict.decode(chunk, { stream: !isLast }));
      } catch {
        return cutAtFault(text);
      }
    };
  }
  const { default: iconv } = await import('iconv-lite');
  const unknown = `encoding '${encoding}' is unknown; use a name such as windows-1251`;
  if (!iconv.encodingExists(encoding)) throw new UnreadableFileException(unknown);
  const decoder = iconv.getDecoder(encoding);
  return (chunk, isLast) => {
    const text = decoder.write(chunk) + (isLast ? (decoder.end() ?? '') : '');
    return text.includes('\ufffd') ? cutAtFault(text) : Buffer.from(text);
  };
}

/** Ends a text at its first replacement character, with a line that the check refuses. */
const cutAtFault = (text: string): Buffer =>
  Buffer.concat([Buffer.from(text.slice(0, text.indexOf('\ufffd'))), MALFORMED, Buffer.of(LF)]);

/** Returns a whole input as UTF-8, without a byte order mark. Throws UnreadableFileException. */
export const decodeWhole = (bytes: Uint8Array, options: TextOptions): Promise<Buffer> =>
  new LineDecoder(options).push(bytes, true);

/** Returns a whole file as text. Throws UnreadableFileException. */
export const decodeText = async (bytes: Uint8Array, options: TextOptions): Promise<string> =>
  // Joined files have a mark where each of them began.
  (await decodeWhole(bytes, options)).toString().replaceAll(/(?<=[\r\n])\ufeff/g, '');
