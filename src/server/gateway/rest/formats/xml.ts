/**
 * REST messages as XML. The parser knows only XML's five entities and character references: it
 * neither loads a DTD nor expands what one declares.
 */
import type { XmlElement } from '@rgrove/parse-xml';
import { toError } from '../../../../io/index.ts';
import { IllegalArgumentException } from '../../../../base/model/index.ts';
import type { Field, Members, Message, Scalar, Texts } from './messages.ts';
import { checkMarks, formatScalar, mustBe } from './scalars.ts';

export const XML_DECLARATION = '<?xml version="1.0" encoding="UTF-8" standalone="yes"?>';

/** Returns the document in the shape of its JSON form. Throws IllegalArgumentException. */
export async function parseXml(
  message: Message,
  text: string,
  seen: { count: number },
): Promise<Members> {
  checkMarks(text, /<|=\s*["']/g, seen);
  const library = await import('@rgrove/parse-xml');
  let root: XmlElement;
  try {
    root = library.parseXml(text).root!;
  } catch (error) {
    const [reason] = toError(error).message.split('\n', 1);
    throw new IllegalArgumentException(`the body is not well-formed XML: ${reason}`);
  }
  if (root.name !== message.name) throw mustBe('the root element', message.name, root.name);
  return readElement(message, root);
}

const isElement = ({ kind, isList, xml }: Field): boolean =>
  xml === 'element' || isList === true || typeof kind === 'object';

const childrenOf = (parent: XmlElement | undefined, name: string): XmlElement[] =>
  (parent?.children ?? []).filter(
    (node): node is XmlElement => node.type === 'element' && (node as XmlElement).name === name,
  );

/** Unknown attributes and elements are ignored, as in HBase. */
function readElement({ fields }: Message, element: XmlElement): Members {
  const members: Record<string, unknown> = {};
  for (const [key, field] of fields) {
    const { kind } = field;
    if (field.protobuf === 'only') continue;
    if (kind === 'attributes') {
      for (const [name, text] of Object.entries(element.attributes)) {
        if (!/^xmlns(?::|$)/.test(name)) members[name] = text;
      }
    } else if (kind === 'properties') {
      members[key] = Object.fromEntries(
        childrenOf(childrenOf(element, key)[0], 'entry').map((entry) =>
          ['key', 'value'].map((part) => childrenOf(entry, part)[0]?.text ?? ''),
        ),
      );
    } else if (isElement(field)) {
      const values = childrenOf(element, key).map((child) =>
        typeof kind === 'object' ? readElement(kind, child) : child.text,
      );
      members[key] = field.isList ? values : values.at(-1);
    } else members[key] = field.xml === 'content' ? element.text : element.attributes[key];
  }
  return members;
}

/** Stored names become attribute names only if they cannot end the tag or declare a namespace. */
const ATTRIBUTE_NAME = /^(?!xml)[a-z_][\w.-]*$/i;
/** XML 1.0 cannot carry these, not even as references. */
const ILLEGAL = /[^\t\n\r\x20-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu;

function format(kind: Scalar, value: unknown): string {
  const text = formatScalar(kind, value);
  if (kind !== 'text') return text;
  return text.replace(ILLEGAL, '\ufffd').replace(/[&<>"\t\n\r]/g, (c) => `&#${c.charCodeAt(0)};`);
}

const tag = (name: string, attributes: string, content: string): string =>
  content === '' ? `<${name}${attributes}/>` : `<${name}${attributes}>${content}</${name}>`;

/** Returns the message as an element. Its fields are in alphabetical order, as in HBase. */
export function writeXml({ name, fields }: Message, members: Members): string {
  let attributes = '';
  let stored = '';
  let content = '';
  for (const key of Object.keys(members).sort()) {
    const [field, value] = [fields.get(key)!, members[key]];
    const { kind } = field;
    if (value === undefined || field.protobuf === 'only') continue;
    if (kind === 'attributes') stored = writeAttributes(value as Texts);
    else if (kind === 'properties') content += writeProperties(key, value as Texts);
    else if (typeof kind === 'object' || isElement(field)) {
      const isWrapped = field.xml === 'wrapped';
      const elements = (field.isList ? (value as unknown[]) : [value]).map((one) =>
        typeof kind === 'object'
          ? writeXml(kind, one as Members)
          : tag(isWrapped ? 'Node' : key, '', format(kind, one)),
      );
      content += isWrapped ? tag(key, '', elements.join('')) : elements.join('');
    } else if (field.xml === 'content') content += format(kind, value);
    else attributes += ` ${key}="${format(kind, value)}"`;
  }
  return tag(name, attributes + stored, content);
}

function writeAttributes(texts: Texts): string {
  return Object.entries(texts)
    .filter(([name]) => name !== 'name' && ATTRIBUTE_NAME.test(name))
    .map(([name, text]) => ` ${name}="${format('text', text)}"`)
    .join('');
}

function writeProperties(name: string, texts: Texts): string {
  const entries = Object.entries(texts).map(([key, text]) =>
    tag('entry', '', tag('key', '', format('text', key)) + tag('value', '', format('text', text))),
  );
  return entries.length === 0 ? '' : tag(name, '', entries.join(''));
}
