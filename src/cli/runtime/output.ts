/**
 * Output of commands. A pipe gets bytes as HBase's `toStringBinary` and timestamps as numbers; a
 * terminal gets text and times. With --json each line is an object, in which 64-bit numbers are
 * strings because common readers round them. Only `ts` of a cell is a number.
 */
import { isUtf8 } from 'node:buffer';
import { toStringBinary } from '../../base/cell/index.ts';
import { StoreException } from '../../io/index.ts';
import type { Cell } from '../../base/model/index.ts';

/** Where text goes. */
export interface Output {
  /** Settles when the text was taken; false when nobody reads any more (a closed pipe). */
  write(text: string): Promise<boolean>;
  /** True if a person reads the text on a terminal. */
  readonly isTerminal?: boolean;
}

/** Characters gathered before a write. */
const FLUSH_LENGTH = 1 << 16;

/** Timestamps from 1973 to the year 9999 are shown as times. Others are version numbers. */
const TIME_MIN = 100_000_000_000n;
const TIME_END = 253_402_300_800_000n;

/** Characters that move the cursor, start an escape sequence or reorder text. */
const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/** Returns the text with each control character as `\xNN`. */
export const escapeControls = (text: string): string =>
  text.replaceAll(CONTROLS, (character) => toStringBinary(Buffer.from(character)));

/** As `escapeControls`, for text of several lines: line ends and tabs pass. */
export const escapeLines = (text: string): string => text.replaceAll(/[^\n\t]+/g, escapeControls);

/** Returns JSON with the same value, whose strings have every control character as `\uNNNN`. */
export const escapeJsonControls = (json: string): string =>
  json.search(CONTROLS) < 0
    ? json
    : json.replaceAll(CONTROLS, (character) =>
        character < ' ' ? character : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
      );

/**
 * Returns the output, with control characters escaped if it is a terminal. Line ends and tabs pass.
 * This covers stored text wherever a command prints it: in attributes, labels and error messages.
 */
export function guardTerminal(output: Output): Output {
  if (output.isTerminal !== true) return output;
  return { isTerminal: true, write: (text) => output.write(escapeLines(text)) };
}

/** Gathers lines and writes them in large pieces. Call `flush` (or `flushIfFull` in loops) to let them out. */
export class Printer {
  readonly json: boolean;
  readonly #output: Output;
  #text = '';
  #isOpen = true;

  constructor(output: Output, json: boolean) {
    this.#output = output;
    this.json = json;
  }

  /** True if a person reads the output: it is a terminal, and not JSON. */
  get isForPerson(): boolean {
    return this.#output.isTerminal === true && !this.json;
  }

  line(text: string): void {
    this.#text += `${text}\n`;
  }

  /** Returns bytes as text if they are UTF-8, in a form that can be typed back as an argument. */
  readable(bytes: Uint8Array): string {
    if (!isUtf8(bytes)) return toStringBinary(bytes);
    return escapeControls(Buffer.from(bytes).toString('utf8').replaceAll('\\x', '\\x5Cx'));
  }

  /** Returns bytes as `readable` on a terminal, else as `toStringBinary`. */
  bytes(bytes: Uint8Array): string {
    return this.#output.isTerminal === true ? this.readable(bytes) : toStringBinary(bytes);
  }

  /** Returns stored text unchanged, but with its control characters escaped on a terminal. */
  text(text: string): string {
    return this.#output.isTerminal === true ? escapeControls(text) : text;
  }

  /** Returns a cell timestamp in ISO 8601 on a terminal, else in milliseconds. */
  time(ts: bigint): string {
    const isTime = this.#output.isTerminal === true && ts >= TIME_MIN && ts < TIME_END;
    return isTime ? new Date(Number(ts)).toISOString() : String(ts);
  }

  /**
   * Prints the object with --json, else the text. That may quote stored names and attributes, so its
   * control characters are escaped in a pipe too: a pager or a log viewer passes them on.
   */
  either(object: Readonly<Record<string, unknown>>, text: string | readonly string[]): void {
    if (this.json) this.line(toJson(object));
    else if (typeof text === 'string') this.line(escapeLines(text));
    else for (const line of text) this.line(escapeControls(line));
  }

  /** False when nobody reads any more: stop quietly. */
  async flush(): Promise<boolean> {
    const text = this.#text;
    this.#text = '';
    if (text !== '' && this.#isOpen) this.#isOpen = await this.#output.write(text);
    return this.#isOpen;
  }

  /** True if enough text has gathered for a write. */
  get isFull(): boolean {
    return this.#text.length >= FLUSH_LENGTH;
  }

  async flushIfFull(): Promise<boolean> {
    return this.isFull ? this.flush() : this.#isOpen;
  }
}

/** A number that JSON shows with all its digits, whatever its size. */
export class JsonInteger {
  readonly value: bigint;

  constructor(value: bigint) {
    this.value = value;
  }
}

/** JSON with bigints as strings of digits and bytes as `toStringBinary`. */
export function toJson(value: unknown): string {
  if (typeof value === 'bigint') return `"${value}"`;
  if (value instanceof JsonInteger) return value.value.toString();
  if (value instanceof Uint8Array) return JSON.stringify(toStringBinary(value));
  if (Array.isArray(value)) return `[${value.map((item) => toJson(item)).join(',')}]`;
  if (typeof value === 'object' && value !== null) {
    const members = Object.entries(value)
      .filter(([, member]) => member !== undefined)
      .map(([name, member]) => `${toJson(name)}:${toJson(member)}`);
    return `{${members.join(',')}}`;
  }
  if (typeof value === 'string') return escapeJsonControls(JSON.stringify(value));
  return JSON.stringify(value) ?? 'null';
}

/**
 * A cell as `get` and `scan` print it with --json. `ts` is a number with all its digits: milliseconds as a rule, but a
 * caller's own timestamp may be above 2^53, which only exact readers keep.
 */
export function cellJson(cell: Cell, typedValue: unknown = null): string {
  return toJson({
    row: cell.row,
    family: cell.family,
    qualifier: cell.qualifier,
    ts: new JsonInteger(cell.ts),
    type: cell.type,
    value: typedValue ?? cell.value,
  });
}

/** Width of the first column of `scan` and `get`. */
const FIRST_COLUMN = 22;

export const twoColumns = (first: string, second: string): string =>
  `${first.padEnd(FIRST_COLUMN - 1)} ${second}`;

/** `Class: message`, or one JSON object. */
export function errorText(error: unknown, json: boolean): string {
  const name = error instanceof Error ? error.name : 'Error';
  const message = error instanceof Error ? error.message : String(error);
  if (!json) return escapeLines(`${name}: ${message}`);
  const retryable = error instanceof StoreException ? error.retryable : false;
  return toJson({ error: name, message, retryable });
}
