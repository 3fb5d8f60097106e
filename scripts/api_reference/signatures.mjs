// Quotes declarations from the source, without the helper types that a program cannot import.
// TypeDoc's themes expand the generic types of records into lines of several hundred characters.
import ts from 'typescript';

const WIDTH = 100;
/** A method has this parameter only to refuse options that it does not take. */
const SURPLUS = '...rest: []';

/**
 * The text that stands for a helper type, given its type arguments, even if the package exports it.
 * Other aliases that it does not export are replaced by their definitions, so a conditional or mapped
 * type must be listed.
 *
 * @type {Readonly<Record<string, (...args: string[]) => string>>}
 */
const SHOWN_AS = {
  AmountsOf: (_, names) => `Record<${names}, bigint | number>`,
  Bare: (value) => value,
  Committed: () => 'Promise<bigint>',
  FirstOfOption: () => '{ firstOf?: string }',
  Grouping: (fields) => `(FieldName<${fields}> | number | { of; every })[]`,
  GroupOf: () => 'unknown[]',
  IndexableName: (fields) => `keyof ${fields}`,
  IndexKey: () => '[...values: unknown[]]',
  InParts: () => '{ batch?: number }',
  InputOfField: (field) => `ValueInput<${field}>`,
  Inputs: (parts) => `ValueInput<${parts}[keyof ${parts}]>[]`,
  NameOfType: (fields) => `FieldName<${fields}>`,
  NamedValue: (fields, name) => `RecordOf<${fields}>[${name}]`,
  NamesOf: (fields) => `keyof ${fields}`,
  OnlyCodecs: () => '{ fields: Record<string, Codec<unknown>> }',
  PartList: (parts) => `${parts}[keyof ${parts}][]`,
  PartOfType: () => 'string',
  Projected: (options) => `${options} & { select?: FieldName<C>[] }`,
  PutValues: (fields) => `Partial<RecordOf<${fields}>>`,
  Range: (value) => `{ gt?: ${value}; gte?: ${value}; lt?: ${value}; lte?: ${value} }`,
  RangeWhereOption: (fields) => `{ where?: Where<${fields}> }`,
  RawTransaction: () => 'GroupTransaction',
  Read: (fields) => `RecordOf<${fields}>`,
  RemovableName: (fields) => `FieldName<${fields}>`,
  RowName: (key) => key,
  SelectOption: () => '{ select?: FieldName<C>[] }',
  SumsOf: (_, names) => `Record<${names}, bigint>`,
  TableOf: (connection) => `ReturnType<${connection}['table']>`,
  TotalsRange: (options) => `Pick<${options}, 'prefix' | 'gte' | 'lt' | 'where' | …>`,
  TransactionManager: () => 'Transactions',
  TypedSource: () => 'Table | GroupTransaction | SnapshotTable',
  TypedView: (fields, key) =>
    ['TypedTransaction', 'TypedReader', 'TypedTable']
      .map((view) => `${view}<${fields}, ${key}>`)
      .join(' | '),
  ValueName: (fields) => `FieldName<${fields}>`,
  ValueOf: () => 'string | number | bigint | Date | Uint8Array',
  ValueOr: (fields, name) => `RecordOf<${fields}>[${name}] | null`,
  ValuesOf: (fields) => `Partial<RecordOf<${fields}>>`,
  WhereOption: (fields) => `{ where?: Where<${fields}> }`,
  WithKeyBounds: (options, key) =>
    `${options} & { prefix?: KeyPrefix<${key}>; start?: KeyPrefix<${key}>; stop?: KeyPrefix<${key}> }`,
};

/**
 * Returns whether a type that is not exported is replaced where it is named. The others, which are
 * interfaces with documented members, get an entry.
 *
 * @type {(name: string, isAlias: boolean) => boolean}
 */
export const isHelper = (name, isAlias) => isAlias || Object.hasOwn(SHOWN_AS, name);

/** Prints the code of the reference. */
export class Signatures {
  #checker;
  #exported;

  /**
   * @param {ts.TypeChecker} checker
   * @param {Set<ts.Node>} exported the declarations that the package exports
   */
  constructor(checker, exported) {
    this.#checker = checker;
    this.#exported = exported;
  }

  /**
   * Returns a declaration without its body and the modifiers that callers can ignore. Throws if it
   * names a computed helper type that `SHOWN_AS` lacks.
   *
   * @type {(node: ts.Node) => string}
   */
  quote(node) {
    const end =
      (node.body || node.initializer ? node.type?.end : undefined) ?? node.body?.pos ?? node.end;
    const name = ts.isArrowFunction(node) ? `function ${node.parent.name.getText()}` : '';
    const isMember = ts.isClassElement(node) || ts.isTypeElement(node);
    const source = node.getSourceFile().text.slice(node.getStart(), end);
    const expanded = this.#text(node, new Map(), end);
    const code = withoutModifiers(name + expanded)
      .replaceAll(isMember ? /\r?\n {2}/g : /\r?\n/g, '\n')
      .replace(/;$/, '');
    const isAsWritten = expanded === source && !source.includes(SURPLUS);
    if (isAsWritten || ts.isTypeNode(node)) return code;
    return wrap(
      simplify(ts.isFunctionLike(node) ? this.#call(node, /^[^<(]*/.exec(code)[0]) : code),
    );
  }

  /**
   * Returns whether `name`, as `node` sees it, is a type of the language, of Node or of a dependency.
   *
   * @type {(name: string, node: ts.Node) => boolean}
   */
  isForeign(name, node) {
    const symbol = this.#checker.resolveName(name, node, ts.SymbolFlags.All, false);
    const declaration = this.#declarationOf(symbol);
    return declaration !== undefined && !isOurs(declaration);
  }

  /**
   * Returns a function's signature, without the type parameters that only helper types used.
   *
   * @type {(node: ts.SignatureDeclaration, name: string) => string}
   */
  #call(node, name) {
    const flat = (part) => simplify(oneLine(withoutModifiers(this.#text(part, new Map()))));
    const parameters = node.parameters.map(flat).filter((one) => one !== SURPLUS);
    const result = flat(node.type);
    const used = [...parameters, result].join(' ').split(/\W+/);
    const types = (node.typeParameters ?? [])
      .filter((one) => used.includes(one.name.text))
      .map(flat);
    const list = (items, room) =>
      items.join(', ').length <= room
        ? items.join(', ')
        : `\n  ${items.join(',\n  ')}${items.at(-1).startsWith('...') ? '' : ','}\n`;
    const head = types.length === 0 ? name : `${name}<${list(types, WIDTH - name.length - 3)}>`;
    return `${head}(${list(parameters, WIDTH - `${head}(): ${result}`.length)}): ${result}`;
  }

  /**
   * Returns the source of `node` up to `end`, with its helper types replaced. `args` has the type
   * arguments of the alias that `node` belongs to.
   *
   * @type {(node: ts.Node, args: Map<string, string>, end?: number) => string}
   */
  #text(node, args, end = node.end) {
    const replaced = ts.isTypeReferenceNode(node) ? this.#replacement(node, args) : undefined;
    if (replaced !== undefined)
      return needsParentheses(replaced, node) ? `(${replaced})` : replaced;
    const { text: source } = node.getSourceFile();
    let text = '';
    let at = node.getStart();
    ts.forEachChild(node, (child) => {
      if (child.end > end) return;
      text += source.slice(at, child.getStart()) + this.#text(child, args);
      at = child.end;
    });
    return text + source.slice(at, end);
  }

  /**
   * Returns the text that replaces a reference, or undefined if the reference stays.
   *
   * @type {(node: ts.TypeReferenceNode, args: Map<string, string>) => string | undefined}
   */
  #replacement(node, args) {
    const name = node.typeName.getText();
    if (args.has(name)) return args.get(name);
    const helper = this.#declarationOf(this.#checker.getSymbolAtLocation(node.typeName));
    if (helper === undefined || !isOurs(helper)) return undefined;
    if (this.#exported.has(helper) && !Object.hasOwn(SHOWN_AS, name)) return undefined;
    if (!isHelper(name, ts.isTypeAliasDeclaration(helper))) return undefined;
    const given = (node.typeArguments ?? []).map((type) => oneLine(this.#text(type, args)));
    if (Object.hasOwn(SHOWN_AS, name)) return SHOWN_AS[name](...given);
    if (isComputedType(helper))
      throw new Error(`the type ${name} is not exported: export it, or add it to SHOWN_AS`);
    const inner = (helper.typeParameters ?? []).map((one, i) => [
      one.name.text,
      given[i] ?? one.default.getText(),
    ]);
    return oneLine(withoutComments(this.#text(helper.type, new Map(inner))));
  }

  /** @type {(symbol: ts.Symbol | undefined) => ts.Node | undefined} */
  #declarationOf(symbol) {
    const isImport = symbol !== undefined && (symbol.flags & ts.SymbolFlags.Alias) !== 0;
    return (isImport ? this.#checker.getAliasedSymbol(symbol) : symbol)?.declarations?.[0];
  }
}

/**
 * Returns whether a type is computed from others, so that its docstring says more than its code.
 *
 * @type {(node: ts.Node) => boolean}
 */
export const isComputedType = (node) =>
  ts.isTypeAliasDeclaration(node) && (ts.isConditionalTypeNode(node.type) || hasMappedType(node));

/** @type {(node: ts.Node) => boolean} */
const hasMappedType = (node) =>
  ts.isMappedTypeNode(node) || ts.forEachChild(node, hasMappedType) === true;

/** @type {(node: ts.Node) => boolean} */
const isOurs = (node) => !node.getSourceFile().fileName.includes('/node_modules/');

/**
 * Returns whether `text` would bind differently from the reference `node` that it replaces.
 *
 * @type {(text: string, node: ts.Node) => boolean}
 */
function needsParentheses(text, { parent }) {
  let top = text;
  const brackets = /[<({[][^<>(){}[\]]*[>)}\]]/;
  while (brackets.test(top)) top = top.replace(brackets, '');
  if (ts.isIntersectionTypeNode(parent)) return top.includes('|');
  return ts.isArrayTypeNode(parent) && /[|&]|^keyof /.test(top);
}

/**
 * Joins the object types that replaced helpers have left side by side, and resolves `Awaited`.
 *
 * @type {(code: string) => string}
 */
const simplify = (code) =>
  code.replaceAll(/ \} &\s+\{ (?=\w)/g, '; ').replaceAll(/Awaited<Promise<(\w+)>>/g, '$1');

/** @type {(code: string) => string} */
const wrap = (code) =>
  code.replaceAll(/^( *).*$/gm, (line, indent) => breakLine(line, `${indent}  `));

/**
 * Breaks a long line after operators, preferring those within the fewest brackets.
 *
 * @type {(line: string, indent: string) => string}
 */
function breakLine(line, indent) {
  if (line.length <= WIDTH) return line;
  const depthAt = (end) =>
    line
      .slice(0, end)
      .match(/[<({[]|(?<!=)[>)}\]]/g)
      ?.reduce((depth, one) => depth + ('<({['.includes(one) ? 1 : -1), 0) ?? 0;
  const [end] = [...line.slice(0, WIDTH).matchAll(/ [&|=](?= )/g)]
    .map(({ index }) => index + 2)
    .sort((a, b) => depthAt(a) - depthAt(b) || b - a);
  if (end === undefined) return line;
  return `${line.slice(0, end)}\n${breakLine(indent + line.slice(end + 1), indent)}`;
}

/** @type {(code: string) => string} */
const withoutModifiers = (code) =>
  code.replaceAll(
    /\b(?:export|async|override|readonly) (?=\w+\??[:(<]|function |type |async )/g,
    '',
  );

/** @type {(code: string) => string} */
export const withoutComments = (code) => code.replaceAll(/\/\*[^]*?\*\//g, '');

/** @type {(code: string) => string} */
export const oneLine = (code) =>
  code.replaceAll(/\s+/g, ' ').replaceAll(/^\| |(?<=<) | (?=>)|;(?= \})/g, '');
