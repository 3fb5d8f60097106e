/**
 * Keys of several parts as people read and type them: `[acme, 2024-05-01T00:00:00.000Z, 7]`. A part
 * may be a JSON string. No such key begins with the byte `[`, so the notation `\xNN` keeps its
 * meaning beside this one. The web console bundles this file, so it uses no Node API.
 */
import { asText, escapeBytes, toUtf8, unescapedBytes } from '../../cell/string_binary.ts';
import { boundOfParts, encodePart, partFormOf, splitKeyInPlace } from './key_parts.ts';
import type { BoundSides, KeyPart, PartForm } from './key_parts.ts';
import { decodeValue, encodeShown, valueText, type ValueType } from './values.ts';

/** What a text stands for. All but a row may have only the first parts. */
export type KeyRole = 'row' | 'prefix' | 'start' | 'stop';

const PART = /\s*("(?:[^"\\]|\\.)*"\s*|[^\s",][^",]*),/gy;
const NEEDS_QUOTES = /^$|^ | $|[",[\]]/;
/** Characters that cannot be seen or counted, or that a terminal would obey. */
const UNSEEN = / (?= )|(?! )[\p{Z}\p{C}\p{Default_Ignorable_Code_Point}\u2800]/gu;

/** Returns a text with `\xNN` in a form that `KeyText#parse` reads as bytes, and never as parts. */
export const asKeyBytes = (text: string): string =>
  isKeyBytes(text) ? text : text.replace(/^./su, (first) => escapeBytes(toUtf8(first)));

const isKeyBytes = (text: string): boolean => !text.startsWith('[') && text.includes('\\x');

export class KeyText {
  readonly parts: readonly KeyPart[];
  /** The saved name of each part; empty if they have none. */
  readonly partNames: readonly string[];
  /** The type of each part's value. */
  readonly types: readonly ValueType[];
  /** The key's types for messages, such as `[text, int]`. */
  readonly name: string;
  readonly #forms: readonly PartForm[];
  /** Reused for each key, because the first view of a new array is slow. */
  #copy = new Uint8Array(0);

  constructor(parts: readonly KeyPart[], partNames: readonly string[] = []) {
    this.parts = parts;
    this.partNames = partNames;
    this.name = `[${parts.join(', ')}]`;
    this.#forms = parts.map((part) => partFormOf(part)!);
    this.types = this.#forms.map(({ type }) => (type === 'bytes' ? 'binary' : type));
  }

  /** Returns the parts in a form that `parse` reads; null if the row is not such a key. */
  show(row: Uint8Array): string | null {
    try {
      if (this.#copy.length < row.length) this.#copy = new Uint8Array(2 * row.length);
      this.#copy.set(row);
      const values = splitKeyInPlace(this.#forms, this.#copy.subarray(0, row.length));
      let list = '';
      for (let i = 0; i < values.length; i++) {
        const type = this.types[i]!;
        const text =
          type === 'text' ? asText(values[i]!) : valueText(decodeValue(values[i]!, type));
        if (text === null) return null;
        list += i === 0 ? quote(text) : `, ${quote(text)}`;
      }
      return `[${list}]`;
    } catch (error) {
      if (error instanceof RangeError) return null;
      throw error;
    }
  }

  /**
   * Returns the bytes of parts in brackets, of a text with `\xNN`, or of a prefix that is the first
   * part alone. Throws RangeError for a wrong part, and for any other text: a key begins with its
   * type's byte, so as bytes `44135` would select the text `4135`.
   */
  parse(text: string, role: KeyRole, sides: BoundSides = {}): Uint8Array {
    if (isKeyBytes(text)) return unescapedBytes(text);
    if (!text.startsWith('[') && (role !== 'prefix' || NEEDS_QUOTES.test(text))) {
      throw new RangeError(
        `'${text}' is not a key of this table: give its parts in brackets, ${this.name}. If you mean these bytes, write '${asKeyBytes(text)}'`,
      );
    }
    try {
      const words = splitParts(text);
      const isWhole = words.length === this.parts.length;
      if (role === 'row' ? !isWhole : words.length > this.parts.length) {
        throw new RangeError(`it has ${words.length} part(s)`);
      }
      const bytes = this.join(words.map((word, i) => encodeShown(word, this.types[i]!)));
      return isWhole || role === 'row' || role === 'prefix'
        ? bytes
        : boundOfParts(bytes, role, sides);
    } catch (cause) {
      throw new RangeError(
        `${text} does not fit the key ${this.name}: ${(cause as Error).message}`,
        { cause },
      );
    }
  }

  /** Returns the key or prefix of values that are encoded as in cells. Throws RangeError. */
  join(values: readonly Uint8Array[]): Uint8Array {
    const parts = values.map((value, i) => encodePart(this.#forms[i]!, value));
    const key = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
    let at = 0;
    for (const part of parts) {
      key.set(part, at);
      at += part.length;
    }
    return key;
  }
}

function quote(text: string): string {
  if (/^[\w.:-]+$/.test(text)) return text;
  // An é of two code points looks like the é of one.
  const unseen = text.normalize() === text ? UNSEEN : /[^!-~]/gu;
  if (!NEEDS_QUOTES.test(text) && text.search(unseen) < 0) return text;
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(text).replace(unseen, (found) => found.split('').map(escape).join(''));
}

/** Returns the words of a list such as `[a, "b c"]`. Throws RangeError. */
export function splitParts(text: string): string[] {
  const list = text.startsWith('[') ? /^\[(.*)\]$/s.exec(text.trimEnd())?.[1] : text;
  if (list === undefined) throw new RangeError('the closing ] is missing');
  if (list.trim() === '') return [];
  const found = [...`${list},`.matchAll(PART)];
  if (found.map(([whole]) => whole).join('') !== `${list},`) {
    throw new RangeError('write a part that is empty or has a quote as a JSON string');
  }
  const words = found.map(([, word]) =>
    word!.startsWith('"') ? (JSON.parse(word!) as string) : word!.trim(),
  );
  if (words.every((word) => word.isWellFormed())) return words;
  throw new RangeError('a part has half a surrogate pair');
}
