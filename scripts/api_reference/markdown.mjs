// Formats TypeDoc's model as one Markdown page for each topic.
import { ReflectionKind } from 'typedoc';
import ts from 'typescript';
import { isComputedType, oneLine, withoutComments } from './signatures.mjs';

/** @typedef {import('typedoc').DeclarationReflection} Declaration */
/** @typedef {import('typedoc').Reflection} Reflection */
/** @typedef {{ file: string, title: string, intro: string, entries: Declaration[] }} Topic */

const NOTICE = '<!-- Generated from the docstrings in src by `npm run docs`. Do not edit. -->';

/** The type that most programs use. It describes the members that it inherits, and its bases link there. */
const MAIN_TYPE = 'DeclaredTable';

/** The pages of the reference. */
export class Pages {
  #topics;
  #nodes;
  #code;
  /** @type {Declaration} */
  #mainType;
  /** @type {Map<Reflection, Topic>} */
  #topicOf;
  /** @type {Topic | undefined} The topic that is being formatted. */
  #current;
  /** @type {Set<Reflection>} The entries that a link leads to. */
  #linked = new Set();
  /** @type {Set<string>} The types that a signature names and no page has. */
  #missing = new Set();

  /**
   * @param {Topic[]} topics
   * @param {Map<Reflection, ts.Node>} nodes the source of each declaration and signature
   * @param {import('./signatures.mjs').Signatures} code
   */
  constructor(topics, nodes, code) {
    this.#code = code;
    this.#topics = topics;
    this.#nodes = nodes;
    this.#topicOf = new Map(topics.flatMap((topic) => topic.entries.map((one) => [one, topic])));
    this.#mainType = [...this.#topicOf.keys()].find(({ name }) => name === MAIN_TYPE);
  }

  /**
   * Returns each page's text by its file name. `home` is the introduction of the index. Throws if a
   * signature names a type that no page has.
   *
   * @type {(home: import('typedoc').CommentDisplayPart[]) => Map<string, string>}
   */
  format(home) {
    this.#current = undefined;
    const index = this.#topics.map(({ file, title }) => `- [${title}](${file})`).join('\n');
    const pages = new Map([
      ['README.md', page('Reference of the library', this.#text(home), index)],
    ]);
    for (const topic of this.#topics) {
      this.#current = topic;
      const intro = `${topic.intro} [The index](README.md) lists the other pages.`;
      const entries = topic.entries.toSorted((a, b) => rankOf(a) - rankOf(b));
      const contents = this.#links(entries.filter(isCallable).filter(isExported));
      pages.set(
        topic.file,
        page(
          topic.title,
          intro,
          contents && `On this page: ${contents}.`,
          ...entries.flatMap((one) => this.#entry(one)),
        ),
      );
    }
    if (this.#missing.size > 0)
      throw new Error(`the reference lacks these types: ${[...this.#missing].join(', ')}`);
    // A helper type that no listed signature names is of no use to a reader.
    const isNeeded = (entry) => isExported(entry) || this.#linked.has(entry);
    if ([...this.#topicOf.keys()].every(isNeeded)) return pages;
    const needed = this.#topics.map((one) => ({ ...one, entries: one.entries.filter(isNeeded) }));
    return new Pages(needed, this.#nodes, this.#code).format(home);
  }

  /** @type {(entry: Declaration) => string[]} */
  #entry(entry) {
    const heading = `## ${this.#title(entry)}`;
    if (entry.signatures) return [heading, ...this.#signatures(entry)];
    const about = [this.#comment(entry), isExported(entry) ? '' : 'This type is not exported.'];
    const parameters = entry.typeParameters?.map(({ name }) => name).join(', ');
    const generic = parameters && fence(`${entry.name}<${parameters}>`);
    if (entry.kindOf(ReflectionKind.ClassOrInterface))
      return [heading, generic, ...about, ...this.#members(entry)];
    const node = this.#nodes.get(entry);
    if (generic && isComputedType(node)) return [heading, generic, ...about];
    const code = this.#code.quote(node);
    return [heading, fence(code), ...about, this.#types(code, node, entry)];
  }

  /** @type {(entry: Declaration) => string[]} */
  #members(entry) {
    const members = entry.children ?? [];
    const own = members.filter((member) => this.#ownerOf(member) === entry);
    const bases = new Set(members.map((member) => this.#ownerOf(member)));
    bases.delete(entry);
    const inherited = [...bases].map((base) => {
      const names = members
        .filter((member) => this.#ownerOf(member) === base)
        .map((member) => (member.signatures ? this.#link(member) : `\`${member.name}\``));
      return `As in ${this.#link(base)}: ${names.join(', ')}.`;
    });
    const fields = [...own.filter((one) => !one.signatures), ...(entry.indexSignatures ?? [])];
    const methods = own.filter((one) => one.signatures);
    return [
      ...(isError(entry) ? [`Extends ${this.#base(entry)}.`] : inherited),
      fields.map((field) => this.#field(field)).join('\n'),
      methods.length > 3 ? `Methods: ${this.#links(methods)}.` : '',
      ...methods.flatMap((method) => [`### ${this.#title(method)}`, ...this.#signatures(method)]),
    ];
  }

  /** @type {(entry: Declaration) => string} */
  #base({ extendedTypes: [base] }) {
    return this.#link(base.reflection, base.name);
  }

  /** @type {(field: Declaration) => string} */
  #field(field) {
    const node = this.#nodes.get(field);
    const { type, initializer } = node ?? {};
    // An error's `code` and `retryable` are constants of its class.
    if (initializer && isError(field.parent))
      return `- \`${field.name}: ${initializer.getText()}\``;
    const text = type ? oneLine(this.#code.quote(type)) : String(field.type);
    const name = field.isSignature() ? '[name: string]' : field.name;
    const code = field.flags.isOptional
      ? `${name}?: ${text.replace(/ \| undefined$/, '')}`
      : `${name}: ${text}`;
    const about = [
      this.#comment(field.getSignature ?? field),
      this.#types(text, node, field.parent),
    ];
    const span = code.includes('`') ? `\`\` ${code} \`\`` : `\`${code}\``;
    const description = about
      .join(' ')
      .trim()
      .replaceAll(/\n(?=.)/g, '\n  ');
    return description === '' ? `- ${span}` : `- ${span} – ${description}`;
  }

  /** @type {(declaration: Declaration) => string[]} */
  #signatures(declaration) {
    return declaration.signatures.flatMap((signature) => {
      const node = this.#nodes.get(signature) ?? this.#nodes.get(declaration);
      const code = this.#code.quote(node);
      const comment = this.#comment(signature) || this.#comment(declaration);
      return [fence(code), comment, this.#types(code, node, declaration.parent)];
    });
  }

  /**
   * Returns the entry under which a member is described: `MAIN_TYPE` if that has the member, or else
   * the entry that has its docstring, if that is exported.
   *
   * @type {(member: Reflection) => Reflection}
   */
  #ownerOf(member) {
    const node = this.#nodes.get(member);
    if (this.#mainType.children.some((one) => this.#nodes.get(one) === node)) return this.#mainType;
    const implemented = member.implementationOf?.reflection;
    const hasDocstring = ts.getJSDocCommentsAndTags(node ?? {}).length > 0;
    if (implemented?.name === member.name && !hasDocstring) return this.#ownerOf(implemented);
    const inherited = member.inheritedFrom?.reflection;
    if (
      inherited?.name === member.name &&
      this.#topicOf.has(inherited.parent) &&
      isExported(inherited.parent)
    )
      return this.#ownerOf(inherited);
    const declaring = [...this.#topicOf.keys()].find(
      (one) => this.#nodes.get(one) === node?.parent,
    );
    return declaring !== undefined && isExported(declaring) ? declaring : member.parent;
  }

  /**
   * Returns links to the types that `code` names, since Markdown has no links inside code. Adds those
   * that the reference lacks to `#missing`.
   *
   * @type {(code: string, node: ts.Node, entry: Reflection) => string}
   */
  #types(code, node, entry) {
    const parameters = [
      ...(entry.typeParameters ?? []).map(({ name }) => name),
      ...parametersIn(node),
    ];
    const names = withoutComments(code)
      .replaceAll(/'[^']*'/g, '')
      .match(/(?<![\w.])[A-Z]\w*\b(?!\??:)/g);
    // Of several types with one name, prefer the one on this page, and then the exported one.
    const all = [...this.#topicOf.keys()];
    const entries = [...this.#current.entries, ...all.filter(isExported), ...all];
    const types = [...new Set(names)]
      .filter((name) => !parameters.includes(name))
      .flatMap((name) => {
        const type = entries.find((one) => one.name === name);
        if (type === undefined && !this.#code.isForeign(name, node))
          this.#missing.add(`${name} in ${entry.name}`);
        return type === undefined || type === entry ? [] : [type];
      });
    return types.length === 0 ? '' : `See ${this.#links(types)}.`;
  }

  /** @type {(reflection: Reflection) => string} */
  #comment({ comment }) {
    if (comment === undefined) return '';
    const sections = [comment.summary, ...comment.blockTags.map((tag) => tag.content)];
    return sections.map((parts) => this.#text(parts)).join('\n\n');
  }

  /** @type {(parts: import('typedoc').CommentDisplayPart[]) => string} */
  #text(parts) {
    const format = ({ kind, text, target }) => {
      if (kind === 'inline-tag') return this.#link(target, text);
      return kind === 'text' ? text.replaceAll('<', '\\<') : text;
    };
    return parts.map(format).join('').trim();
  }

  /** @type {(targets: Reflection[]) => string} */
  #links(targets) {
    return targets.map((target) => this.#link(target)).join(', ');
  }

  /**
   * Returns a link to the nearest heading above `target`, or plain code if it is not listed.
   *
   * @type {(target: Reflection | undefined, text?: string) => string}
   */
  #link(target, text = target.name) {
    if (target?.parent === undefined) return `\`${text}\``;
    const entry = this.#topicOf.has(target) ? target : this.#ownerOf(target);
    const topic = this.#topicOf.get(entry);
    if (topic === undefined) return this.#link(target.parent, text);
    this.#linked.add(entry);
    const title = this.#title(target.signatures ? target : entry);
    const anchor = title
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-');
    return `[${text}](${topic === this.#current ? '' : topic.file}#${anchor})`;
  }

  /**
   * Returns a heading. Anchors ignore case, so the type `Codecs` must differ from the value `codecs`.
   *
   * @type {(target: Reflection) => string}
   */
  #title(target) {
    const { name } = target;
    const topic = this.#topicOf.get(target);
    if (topic === undefined) return `${this.#ownerOf(target).name}: ${name}`;
    const twin = topic.entries.some(
      (one) => one !== target && one.name.toLowerCase() === name.toLowerCase(),
    );
    return twin && /^[A-Z]/.test(name) ? `${name} (type)` : name;
  }
}

/** @type {(declaration: Declaration) => boolean} */
export const isError = ({ extendedTypes = [] }) =>
  extendedTypes.some(({ name }) => /(Error|Exception)$/.test(name));

/** @type {(entry: Declaration) => boolean} */
export const isExported = (entry) => entry.parent.parent.isProject();

/** @type {(entry: Declaration) => boolean} */
const isCallable = (entry) =>
  !isError(entry) && [entry, ...(entry.children ?? [])].some((one) => one.signatures);

/**
 * Returns an entry's rank on its page: functions, `MAIN_TYPE`, the other types with methods, the
 * other exports, and the rest.
 *
 * @type {(entry: Declaration) => number}
 */
function rankOf(entry) {
  if (entry.signatures) return 0;
  if (entry.name === MAIN_TYPE) return 1;
  if (!isExported(entry)) return 4;
  return isCallable(entry) ? 2 : 3;
}

/**
 * Returns the names of the type parameters that are declared within `node`.
 *
 * @type {(node: ts.Node) => string[]}
 */
const parametersIn = (node) =>
  ts.isTypeParameterDeclaration(node) ? [node.name.text] : node.getChildren().flatMap(parametersIn);

/** @type {(code: string) => string} */
const fence = (code) => `\`\`\`ts\n${code}\n\`\`\``;

/** @type {(title: string, ...blocks: string[]) => string} */
const page = (title, ...blocks) =>
  `${[NOTICE, `# ${title}`, ...blocks].filter(Boolean).join('\n\n')}\n`;
