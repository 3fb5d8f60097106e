/**
 * Parses the part of Ruby that scripts for HBase's shell use: literals, variables, operators,
 * calls with and without parentheses, `if`, `for`, and blocks of the iterators. Anything else is a
 * syntax error.
 */
import { IncompleteError, ShellSyntaxError } from './errors.ts';
import { tokenize, type Token } from './lexer.ts';
import type { ShellValue } from './values.ts';

export interface Block {
  readonly parameters: readonly string[];
  readonly body: readonly Node[];
}

/** A command, a method or an operator. */
export interface Call {
  readonly kind: 'call';
  readonly receiver: Node | null;
  readonly name: string;
  readonly args: readonly Node[];
  readonly block?: Block;
}

export type Node =
  | Call
  | { readonly kind: 'literal'; readonly value: ShellValue }
  | { readonly kind: 'string' | 'list'; readonly items: readonly Node[] }
  | { readonly kind: 'hash'; readonly entries: readonly (readonly [Node, Node])[] }
  | { readonly kind: 'variable' | 'constant'; readonly name: string }
  | { readonly kind: 'assign'; readonly name: string; readonly value: Node }
  | { readonly kind: 'if'; readonly test: Node; readonly yes: Node[]; readonly no: Node[] };

/** The methods that take a block. After any other, `{` opens a hash. */
const ITERATORS: readonly string[] = ['each', 'each_with_index', 'map', 'times', 'upto'];

/** Binary operators, from the weakest binding to the strongest. */
const LEVELS: readonly (readonly string[])[] = [
  ['..', '...'],
  ['||'],
  ['&&'],
  ['==', '!='],
  ['<', '<=', '>', '>='],
  ['+', '-'],
  ['*', '/', '%'],
];
const KEYWORDS = new Map<string, ShellValue>([
  ['true', true],
  ['false', false],
  ['nil', null],
]);
const CLAUSE_WORDS = ['do', 'end', 'then', 'else', 'elsif', 'if', 'unless', 'and', 'or'];
const UNSUPPORTED_WORDS = ['def', 'while', 'until', 'begin', 'case', 'class', 'module'];
const JAVA_ROOTS = ['org', 'java', 'com'];

/** Returns the statements of the text. `variables` are those set so far. Throws ShellSyntaxError. */
export function parseProgram(text: string, variables: Iterable<string> = []): Node[] {
  return new Parser(tokenize(text), new Set(variables)).program();
}

const literal = (value: ShellValue): Node => ({ kind: 'literal', value });
const call = (receiver: Node | null, name: string, ...args: Node[]): Call => ({
  kind: 'call',
  receiver,
  name,
  args,
});

class Parser {
  readonly #tokens: readonly Token[];
  /** Ruby reads `x -1` and `x [1]` differently when `x` is a variable. */
  readonly #variables: Set<string>;
  #at = 0;

  constructor(tokens: readonly Token[], variables: Set<string>) {
    this.#tokens = tokens;
    this.#variables = variables;
  }

  program(): Node[] {
    return this.#statements(['']);
  }

  /** Parses statements up to, but not including, one of `closers`. '' is the end of the text. */
  #statements(closers: readonly string[]): Node[] {
    const statements: Node[] = [];
    for (;;) {
      while (this.#peek().kind === 'end') this.#at += 1;
      if (closers.includes(this.#peek().text)) return statements;
      statements.push(this.#statement());
      const next = this.#peek();
      if (next.kind !== 'end' && !closers.includes(next.text)) {
        throw this.#unexpected("',' or the end");
      }
    }
  }

  #statement(): Node {
    const node = this.#expression();
    if (this.#skip('if')) return { kind: 'if', test: this.#expression(), yes: [node], no: [] };
    if (this.#skip('unless')) return { kind: 'if', test: this.#expression(), yes: [], no: [node] };
    return node;
  }

  #expression(): Node {
    const { kind, text: name } = this.#peek();
    const operator = this.#peek(1).text;
    if (kind !== 'word' || !['=', '+=', '-=', '*='].includes(operator)) return this.#binary(0);
    this.#at += 2;
    this.#skipLineEnds();
    const right = this.#expression();
    this.#variables.add(name);
    const value = operator === '=' ? right : call({ kind: 'variable', name }, operator[0]!, right);
    return { kind: 'assign', name, value };
  }

  #binary(level: number): Node {
    const operators = LEVELS[level];
    if (operators === undefined) return this.#unary();
    let left = this.#binary(level + 1);
    while (operators.includes(this.#peek().text)) {
      const { text } = this.#next();
      this.#skipLineEnds();
      left = call(left, text, this.#binary(level + 1));
    }
    return left;
  }

  #unary(): Node {
    if (this.#skip('!')) return call(this.#unary(), '!');
    if (this.#skip('+')) return this.#unary();
    const isNegative = this.#skip('-');
    // The sign belongs to a number before a method applies, but not before `**` does.
    const isSigned = isNegative && this.#peek().kind === 'literal' && this.#peek(1).text !== '**';
    let node = this.#postfix(isSigned ? call(this.#primary(), '-@') : this.#primary());
    if (this.#skip('**')) node = call(node, '**', this.#unary());
    return isNegative && !isSigned ? call(node, '-@') : node;
  }

  #postfix(start: Node): Node {
    for (let node = start; ;) {
      if (this.#skip('.') || this.#skip('::')) {
        node = this.#call(node, this.#word('a method'));
      } else if (!this.#peek().isAfterSpace && this.#skip('[')) {
        node = call(node, '[]', ...this.#enclosed(']'));
      } else {
        return node;
      }
    }
  }

  #primary(): Node {
    const token = this.#peek();
    if (token.kind === 'literal') return literal(this.#next().value ?? null);
    if (token.kind === 'string') {
      const items: Node[] = [];
      while (this.#peek().kind === 'string') items.push(this.#string(this.#next()));
      return { kind: 'string', items };
    }
    if (token.kind === 'word') return this.#named();
    if (this.#skip('[')) return { kind: 'list', items: this.#enclosed(']') };
    if (this.#skip('{')) {
      const first = this.#peek();
      const [hash = { kind: 'hash', entries: [] }, ...more] = this.#enclosed('}');
      if (hash.kind === 'hash' && more.length === 0) return hash;
      throw this.#unexpected('KEY => value', first);
    }
    if (!this.#skip('(')) throw this.#unexpected('a value');
    this.#skipLineEnds();
    const node = this.#statement();
    this.#skipLineEnds();
    this.#expect(')');
    return node;
  }

  #string({ parts = [] }: Token): Node {
    const items = parts.map((part) =>
      Array.isArray(part)
        ? (new Parser(part, this.#variables).program().at(-1) ?? literal(''))
        : literal(part),
    );
    return { kind: 'string', items };
  }

  #named(): Node {
    const { text: name, at } = this.#peek();
    if (UNSUPPORTED_WORDS.includes(name)) {
      throw new ShellSyntaxError(`Ruby's '${name}' is not supported`, at);
    }
    if (this.#skip('for')) return this.#for();
    if (this.#skip('if')) return this.#if(false);
    if (this.#skip('unless')) return this.#if(true);
    if (CLAUSE_WORDS.includes(name)) throw this.#unexpected('a value');
    this.#at += 1;
    if (KEYWORDS.has(name)) return literal(KEYWORDS.get(name) ?? null);
    if (this.#variables.has(name)) return { kind: 'variable', name };
    if (/^[A-Z]/.test(name) || JAVA_ROOTS.includes(name)) return this.#constant(name);
    return this.#call(null, name);
  }

  /** Parses `org.apache.Class::NAME`. A lower-case name after a class is a method, and is left. */
  #constant(root: string): Node {
    let name = root;
    while (['.', '::'].includes(this.#peek().text) && this.#peek(1).kind === 'word') {
      if (/[A-Z]/.test(name) && !/^[A-Z]/.test(this.#peek(1).text)) break;
      name += this.#next().text + this.#next().text;
    }
    return { kind: 'constant', name };
  }

  #for(): Node {
    const parameter = this.#word('a variable');
    this.#expect('in');
    const items = this.#expression();
    this.#skip('do');
    return { ...call(items, 'each'), block: this.#body([parameter], 'end') };
  }

  #if(isNegated: boolean): Node {
    const condition = this.#expression();
    const test = isNegated ? call(condition, '!') : condition;
    this.#skip('then');
    const yes = this.#statements(['elsif', 'else', 'end']);
    if (this.#skip('elsif')) return { kind: 'if', test, yes, no: [this.#if(false)] };
    const no = this.#skip('else') ? this.#statements(['end']) : [];
    this.#expect('end');
    return { kind: 'if', test, yes, no };
  }

  #call(receiver: Node | null, name: string): Node {
    const takesBlock = receiver !== null && ITERATORS.includes(name);
    let args: Node[] = [];
    if (this.#isArgumentList()) {
      this.#at += 1;
      args = this.#enclosed(')');
    } else if (!takesBlock && this.#isArgumentNext()) {
      args = this.#arguments(null);
    }
    const node = call(receiver, name, ...args);
    if (!takesBlock) return node;
    const closer = this.#skip('{') ? '}' : this.#skip('do') ? 'end' : null;
    if (closer === null) throw this.#unexpected('a block');
    const parameters: string[] = [];
    if (this.#skip('|')) {
      do parameters.push(this.#word('a variable'));
      while (this.#skip(','));
      this.#expect('|');
    }
    return { ...node, block: this.#body(parameters, closer) };
  }

  #body(parameters: readonly string[], closer: string): Block {
    const added = parameters.filter((name) => !this.#variables.has(name));
    for (const name of added) this.#variables.add(name);
    const body = this.#statements([closer]);
    this.#at += 1;
    for (const name of added) this.#variables.delete(name);
    return { parameters, body };
  }

  /** Tells `f(a, b)` and `f (a, b)` from `f (a + b) * c`. */
  #isArgumentList(): boolean {
    if (this.#peek().text !== '(') return false;
    if (!this.#peek().isAfterSpace) return true;
    let ahead = 1;
    for (let depth = 1; depth > 0 && this.#peek(ahead).kind !== 'eof'; ahead++) {
      depth += { '(': 1, ')': -1 }[this.#peek(ahead).text] ?? 0;
    }
    return ['end', 'eof'].includes(this.#peek(ahead).kind);
  }

  #isArgumentNext(): boolean {
    const { kind, text, isAfterSpace } = this.#peek();
    if (kind === 'word') return !CLAUSE_WORDS.includes(text);
    if (kind !== 'mark') return kind !== 'end' && kind !== 'eof';
    if (['-', '+', '!'].includes(text)) return isAfterSpace && !this.#peek(1).isAfterSpace;
    return isAfterSpace && ['[', '{', '('].includes(text);
  }

  #enclosed(closer: string): Node[] {
    this.#skipLineEnds();
    const items = this.#peek().text === closer ? [] : this.#arguments(closer);
    this.#expect(closer);
    return items;
  }

  /** Parses values separated by commas. Entries without braces become a last hash. */
  #arguments(closer: string | null): Node[] {
    const items: Node[] = [];
    const entries: [Node, Node][] = [];
    do {
      this.#skipLineEnds();
      if (this.#peek().text === closer) break;
      const isLabel = this.#peek().kind === 'label';
      const first = isLabel ? this.#string(this.#next()) : this.#expression();
      if (isLabel || this.#skip('=>')) {
        this.#skipLineEnds();
        entries.push([first, this.#expression()]);
      } else {
        items.push(first);
      }
      if (closer !== null) this.#skipLineEnds();
    } while (this.#skip(','));
    return entries.length === 0 ? items : [...items, { kind: 'hash', entries }];
  }

  #peek(ahead = 0): Token {
    return this.#tokens[Math.min(this.#at + ahead, this.#tokens.length - 1)]!;
  }

  #next(): Token {
    this.#at += 1;
    return this.#peek(-1);
  }

  #skip(text: string): boolean {
    if (this.#peek().text !== text) return false;
    this.#at += 1;
    return true;
  }

  #expect(text: string): void {
    if (!this.#skip(text)) throw this.#unexpected(`'${text}'`);
  }

  #word(wanted: string): string {
    if (this.#peek().kind !== 'word') throw this.#unexpected(wanted);
    return this.#next().text;
  }

  #skipLineEnds(): void {
    while (this.#skip('\n'));
  }

  #unexpected(wanted: string, { kind, text, at }: Token = this.#peek()): ShellSyntaxError {
    if (kind === 'eof') return new IncompleteError(`text ends where ${wanted} is expected`, at);
    const found = kind === 'end' ? 'the end of the line' : kind === 'string' ? text : `'${text}'`;
    return new ShellSyntaxError(`${found} where ${wanted} is expected`, at);
  }
}
