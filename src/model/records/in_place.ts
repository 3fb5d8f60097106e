/**
 * The usual values of the simple built-in codecs, converted without a buffer or a native call for
 * each. Whatever is not usual gives undefined and is left to the codec, which has the rules and the errors.
 */
import { codecs } from './codecs.ts';
import type { Codec } from './codecs.ts';

const FORMS = ['text', 'int', 'long', 'double', 'boolean'] as const;
export type Form = (typeof FORMS)[number] | 'other';

/** A substring keeps its whole string alive, so that string is no longer than this. */
const SHARED_TEXT_MAX = 1024;

/** Returns which of the simple built-in codecs this is. */
export const formOf = (codec: Codec<unknown>): Form =>
  FORMS.find((form) => codecs[form] === codec) ?? 'other';

/** Reads the values of one result, whose cells are `buf[from, to)`. */
export class InPlaceReader {
  readonly #buf: Uint8Array;
  readonly #words: DataView;
  readonly #from: number;
  readonly #to: number;
  /** The cells with one character for each byte. One native call then serves all ASCII values. */
  #text: string | null = null;

  constructor(buf: Uint8Array, words: DataView, from: number, to: number) {
    this.#words = words;
    this.#buf = buf;
    this.#from = from;
    this.#to = to;
  }

  /** Returns what the codec would decode from the `length` bytes at `at`. */
  read(form: Form, at: number, length: number): unknown {
    const words = this.#words;
    if (form === 'text') return this.#readText(at, at + length);
    if (form === 'int') return length === 4 ? words.getInt32(at) : undefined;
    if (form === 'boolean') return length === 1 ? words.getUint8(at) !== 0 : undefined;
    if (form === 'other' || length !== 8) return undefined;
    return form === 'long' ? words.getBigInt64(at) : words.getFloat64(at);
  }

  #readText(at: number, end: number): string | undefined {
    const buf = this.#buf;
    const from = this.#from;
    if (!(buf instanceof Buffer)) return undefined;
    if (this.#to - from <= SHARED_TEXT_MAX && isAscii(this.#words, at, end)) {
      return (this.#text ??= buf.toString('latin1', from, this.#to)).slice(at - from, end - from);
    }
    const text = buf.toString('utf8', at, end);
    // Bytes that are not UTF-8 become this character.
    return text.includes('\ufffd') ? undefined : text;
  }
}

function isAscii(words: DataView, from: number, end: number): boolean {
  let bits = 0;
  let at = from;
  for (; at + 4 <= end; at += 4) bits |= words.getInt32(at, true);
  for (; at < end; at++) bits |= words.getUint8(at);
  return (bits & 0x80808080) === 0;
}
