/** Splits the shell's Ruby into tokens, and reads its string and number literals. */
import { IncompleteError, ShellSyntaxError } from './errors.ts';
import { Float, narrow, type ShellValue } from './values.ts';

/** A piece of a string literal: text, bytes from an escape, or the tokens of a `#{…}`. */
type StringPart = string | Uint8Array | Token[];

export interface Token {
  /** `mark` is an operator or punctuation, `end` a line end or `;`, `label` is `name:`. */
  readonly kind: 'string' | 'literal' | 'word' | 'label' | 'mark' | 'end' | 'eof';
  readonly text: string;
  readonly at: number;
  readonly isAfterSpace: boolean;
  readonly value?: ShellValue;
  readonly parts?: readonly StringPart[];
}

const BLANK = /(?:[^\S\n]|\\\r?\n|#.*)+/y;
const WORD = /[A-Za-z_][\w$]*(?:[?!](?!=))?/y;
const SYMBOL = /:[A-Za-z_]\w*/y;
const INTEGER_IN_BASE = /0(?:[xX][\da-fA-F]|[bB][01]|[oO][0-7])(?:_?[\da-fA-F])*/y;
const DECIMAL = /\d(?:_?\d)*(?:\.\d(?:_?\d)*)?(?:[eE][+-]?\d+)?/y;
const MARK = /=>|\.\.\.?|::|\*\*|[=!<>+*-]=|&&|\|\||[[\]{}(),.=+*/%<>|!-]/y;
const PERCENT_LITERAL = /%[qQw][[({<|!/]/y;
const CLOSERS: Readonly<Record<string, string>> = { '[': ']', '(': ')', '{': '}', '<': '>' };
const ESCAPES: Readonly<Record<string, string>> = {
  n: '\n',
  t: '\t',
  r: '\r',
  e: '\x1b',
  a: '\x07',
  b: '\b',
  f: '\f',
  v: '\v',
  s: ' ',
  '\n': '',
};

/** Returns the tokens of the text, the last of kind `eof`. Throws ShellSyntaxError. */
export function tokenize(text: string): Token[] {
  return new Lexer(text).tokens(false);
}

type Found = Pick<Token, 'kind' | 'value' | 'parts'>;

class Lexer {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /** Reads to the end of the text, or of the `#{…}` whose opening was just read. */
  tokens(isInterpolation: boolean): Token[] {
    const tokens: Token[] = [];
    for (let depth = 0; ;) {
      const isAfterSpace = this.#take(BLANK) !== null;
      const at = this.#at;
      const character = this.#text[at];
      if (character === undefined && isInterpolation) {
        throw new IncompleteError('string is not closed', at);
      }
      if (character === undefined || (isInterpolation && depth === 0 && character === '}')) {
        this.#at += 1;
        return [...tokens, { kind: 'eof', text: '', at, isAfterSpace }];
      }
      if (character === '{') depth += 1;
      if (character === '}') depth -= 1;
      const found = this.#token(character);
      tokens.push({ ...found, text: this.#text.slice(at, this.#at), at, isAfterSpace });
    }
  }

  #take(pattern: RegExp): string | null {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0] ?? null;
    this.#at += found?.length ?? 0;
    return found;
  }

  #token(character: string): Found {
    const at = this.#at;
    if (this.#take(/[\n;]/y) !== null) return { kind: 'end' };
    if (this.#take(/['"]/y) !== null) {
      const parts = this.#string(at, character, character === '"');
      return { kind: this.#take(/:(?!:)/y) === null ? 'string' : 'label', parts };
    }
    const percent = this.#take(PERCENT_LITERAL);
    if (percent !== null) {
      const parts = this.#string(at, percent.slice(2), percent[1] === 'Q');
      if (percent[1] !== 'w') return { kind: 'string', parts };
      return { kind: 'literal', value: (parts as string[]).join('').match(/\S+/g) ?? [] };
    }
    const digits = this.#take(INTEGER_IN_BASE) ?? this.#take(DECIMAL);
    if (digits !== null) return { kind: 'literal', value: parseNumber(digits, at) };
    const word = this.#take(WORD);
    if (word !== null) {
      return this.#take(/:(?!:)/y) === null ? { kind: 'word' } : { kind: 'label', parts: [word] };
    }
    if (this.#take(MARK) !== null) return { kind: 'mark' };
    const symbol = this.#take(SYMBOL);
    if (symbol !== null) return { kind: 'literal', value: symbol.slice(1) };
    throw new ShellSyntaxError(`'${character}' is not understood`, at);
  }

  /** Reads a string after its opening delimiter. Brackets as delimiters nest. */
  #string(start: number, opener: string, hasEscapes: boolean): StringPart[] {
    const closer = CLOSERS[opener] ?? opener;
    const parts: StringPart[] = [];
    for (let depth = 0; ;) {
      if (hasEscapes && this.#take(/#\{/y) !== null) {
        parts.push(this.tokens(true));
        continue;
      }
      const character = this.#take(/[^]/uy);
      if (character === null) throw new IncompleteError('string is not closed', start);
      if (character === closer && depth === 0) return parts;
      if (character === closer) depth -= 1;
      else if (character === opener) depth += 1;
      if (character !== '\\') parts.push(character);
      else if (hasEscapes) parts.push(this.#escape());
      else if (![opener, closer, '\\'].includes(this.#text[this.#at] ?? '')) parts.push('\\');
      else parts.push(this.#text[this.#at++]!);
    }
  }

  /** Reads an escape after its backslash. */
  #escape(): string | Uint8Array {
    const at = this.#at - 1;
    const octal = this.#take(/[0-7]{1,3}/y);
    if (octal !== null) return Buffer.of(Number.parseInt(octal, 8) & 0xff);
    const hex = this.#take(/x[\da-fA-F]{1,2}/y);
    if (hex !== null) return Buffer.of(Number.parseInt(hex.slice(1), 16));
    const unicode = this.#take(/u(?:[\da-fA-F]{4}|\{[\da-fA-F ]+\})/y);
    if (unicode !== null) {
      const points = (unicode.match(/[\da-fA-F]+/g) ?? []).map((one) => Number.parseInt(one, 16));
      if (points.some((point) => point > 0x10ffff || (point >= 0xd800 && point <= 0xdfff))) {
        throw new ShellSyntaxError(`\\${unicode} is not a character`, at);
      }
      return String.fromCodePoint(...points);
    }
    const modified = this.#take(/(?:c|C-|M-)[ -[\]-~]/y);
    if (modified !== null) {
      const code = modified.charCodeAt(modified.length - 1);
      if (modified.startsWith('M')) return Buffer.of(code | 0x80);
      return Buffer.of(modified.endsWith('?') ? 0x7f : code & 0x1f);
    }
    const next = this.#take(/[^]/uy);
    if (next === null) throw new IncompleteError('string is not closed', at);
    if ('xucCM'.includes(next)) throw new ShellSyntaxError(`invalid escape \\${next}`, at);
    return ESCAPES[next] ?? next;
  }
}

function parseNumber(text: string, at: number): ShellValue {
  const digits = text.replaceAll('_', '');
  if (/^\d+[.eE]/.test(digits)) return new Float(Number(digits));
  try {
    return narrow(BigInt(digits.replace(/^0(?=\d)/, '0o')));
  } catch {
    throw new ShellSyntaxError(`${text} has a digit that its base does not allow`, at);
  }
}
