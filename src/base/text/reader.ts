/** Reads a stream of text as blocks of whole lines in UTF-8. */
import { LineDecoder, type TextOptions } from './encoding.ts';

const LF = 0x0a;
const SAMPLE_LINES = 200;
const SAMPLE_LENGTH = 64 * 1024;
/** The objects that a reader makes of so much text die young, which halves the collector's work. */
const BLOCK_LENGTH = 32 * 1024;

export class TextReader {
  readonly name: string;
  readonly #decoder: LineDecoder;
  readonly #blocks: AsyncGenerator<Buffer>;
  readonly #sampled: Buffer[] = [];

  /** The chunks may end anywhere, and must not be changed after they were yielded. */
  constructor(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>, options: TextOptions) {
    this.name = options.name;
    this.#decoder = new LineDecoder(options);
    this.#blocks = this.#read(chunks);
  }

  /** Known once a block was read. */
  get encoding(): string {
    return this.#decoder.encoding;
  }

  /** Returns the first `lines` lines or more, up to about 64 KB, without consuming them. */
  async sample(lines: number = SAMPLE_LINES): Promise<Buffer> {
    for (let count = 0, length = 0; count < lines && length < SAMPLE_LENGTH;) {
      const next = await this.#blocks.next();
      if (next.done === true) break;
      this.#sampled.push(next.value);
      length += next.value.length;
      count += countLineEnds(next.value.toString('latin1', 0, SAMPLE_LENGTH), true);
    }
    const all = Buffer.concat(this.#sampled);
    const end = all.indexOf(LF, SAMPLE_LENGTH);
    return end < 0 ? all : all.subarray(0, end + 1);
  }

  /** Yields the text without a byte order mark. Throws UnreadableFileException after the good lines. */
  async *blocks(): AsyncGenerator<Buffer> {
    try {
      for (const block of this.#sampled.splice(0)) yield* smallBlocks(block);
      for await (const block of this.#blocks) yield* smallBlocks(block);
    } finally {
      await this.close();
    }
  }

  /** Reads as far as a byte could be refused, and closes. Throws UnreadableFileException. */
  async check(): Promise<void> {
    while ((await this.#blocks.next()).done !== true && this.#decoder.isChecked);
    await this.close();
  }

  /** Ends the stream of chunks. Needed only if `blocks` is not called. */
  async close(): Promise<void> {
    await this.#blocks.return(undefined);
  }

  async *#read(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): AsyncGenerator<Buffer> {
    try {
      for await (const chunk of chunks) {
        const block = await this.#decoder.push(chunk, false);
        if (block.length > 0) yield block;
      }
      const rest = await this.#decoder.push(new Uint8Array(0), true);
      if (rest.length > 0) yield rest;
    } catch (error) {
      if (this.#decoder.linesBeforeFault.length > 0) yield this.#decoder.linesBeforeFault;
      throw error;
    }
  }
}

function* smallBlocks(lines: Buffer): Generator<Buffer> {
  for (let at = 0; at < lines.length;) {
    const end = lines.indexOf(LF, at + BLOCK_LENGTH) + 1 || lines.length;
    yield lines.subarray(at, end);
    at = end;
  }
}

/** Returns the pattern of a line end. `crEndsLine` says whether a CR without LF is one. */
export const lineEnd = (crEndsLine: boolean): RegExp => (crEndsLine ? /\r\n?|\n/g : /\r?\n/g);

export const countLineEnds = (text: string, crEndsLine: boolean): number =>
  text.match(lineEnd(crEndsLine))?.length ?? 0;

/** Returns whether a sample is long enough to be only the start of its file. */
export const mayBeCut = (sample: Buffer): boolean =>
  sample.length >= SAMPLE_LENGTH || countLineEnds(sample.toString('latin1'), true) >= SAMPLE_LINES;

export interface TextLine {
  /** Counts from 1. */
  readonly line: number;
  readonly text: string;
}

/** Yields the lines that are not blank, trimmed, a block at a time. */
export async function* readLines(reader: TextReader): AsyncGenerator<TextLine[]> {
  let first = 1;
  for await (const block of reader.blocks()) {
    const texts = block.toString().split(lineEnd(true));
    const lines = texts.map((text, i) => ({ line: first + i, text: text.trim() }));
    first += texts.length - 1;
    yield lines.filter(({ text }) => text !== '');
  }
}
