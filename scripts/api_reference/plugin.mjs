// Adapts TypeDoc to the package: sorts the exports into topics, leaves out internal types, and
// links the errors that docstrings name.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { CommentTag, Converter, ReflectionKind } from 'typedoc';

/** An export's topic is the first whose pattern matches the path of its file under src. */
const TOPICS = Object.entries({
  'Typed records': /^base\/model\/(records|column_types|indexes)|^base\/records\//,
  Filters: /filter|^base\/cell\/cell_source/,
  Transactions: /transactions|txn|exactly_once/,
  Backups: /backup|^tools\/transfer|^embedded\/served/,
  'Change feed': /^base\/model\/change/,
  'Explaining reads': /^base\/model\/explain/,
  'Opening a store': /^(embedded|core\/engine|shared|io)\/|^protocol\/client\/cellar\/shared/,
  Client: /^protocol\/client\//,
  Server: /^(server|protocol\/gateway)\//,
  'Tables and rows': /./,
});
const SRC = path.resolve(import.meta.dirname, '../../src');
/** Runs after comments are inherited, and before TypeDoc groups the exports. */
const PRIORITY = -50;

/** @typedef {import('typedoc').DeclarationReflection} Declaration */

/** @type {(app: import('typedoc').Application) => void} */
export function load({ converter, serializer }) {
  const files = new Map();
  converter.on(Converter.EVENT_CREATE_DECLARATION, (context, reflection) => {
    const [declaration] = context.getSymbolFromReflection(reflection)?.declarations ?? [];
    if (declaration === undefined) return;
    const file = path.relative(SRC, declaration.getSourceFile().fileName).replaceAll('\\', '/');
    files.set(reflection, file);
  });
  const finish = ({ project }) => {
    removeDeprecated(project);
    removeUnreachable(project, serializer);
    const exports = project.getChildByName(['cellardb']).children;
    const errors = new Map(exports.filter(isError).map((error) => [error.name, error]));
    const unused = new Set(TOPICS.map(([topic]) => topic));
    for (const one of exports.filter((child) => files.has(child))) {
      const [topic] = isError(one)
        ? ['Errors']
        : TOPICS.find(([, pattern]) => pattern.test(files.get(one)));
      unused.delete(topic);
      const comment = one.comment ?? one.signatures?.[0].comment;
      comment?.blockTags.push(new CommentTag('@category', [{ kind: 'text', text: topic }]));
    }
    if (unused.size > 0) throw new Error(`these topics have no export: ${[...unused].join(', ')}`);
    for (const { comment } of Object.values(project.reflections)) {
      if (comment) comment.summary = comment.summary.flatMap((part) => linkErrors(part, errors));
    }
  };
  converter.on(Converter.EVENT_RESOLVE_END, finish, PRIORITY);
}

/**
 * Removes the helpers of src/deprecated.ts. TypeDoc does not read the tags of a re-export.
 *
 * @type {(project: import('typedoc').ProjectReflection) => void}
 */
function removeDeprecated(project) {
  const text = readFileSync(path.join(SRC, 'deprecated.ts'), 'utf8');
  for (const [, name] of text.matchAll(/^ +(\w+),$/gm)) {
    const reflection = project.getChildByName(['cellardb', name]);
    if (reflection !== undefined) project.removeReflection(reflection);
  }
}

/**
 * Removes the supporting types that no visible signature leads to. The plugin that collects them
 * also follows private and internal members, and so finds the whole engine.
 *
 * @type {(project: import('typedoc').ProjectReflection, serializer: import('typedoc').Serializer) => void}
 */
function removeUnreachable(project, serializer) {
  const isModule = ({ kind }) => kind === ReflectionKind.Module;
  const childrenOf = ({ children = [] }) => children;
  const members = serializer.projectToObject(project, SRC).children.flatMap(childrenOf);
  const supporting = members.filter(isModule).flatMap(childrenOf);
  const unreached = new Map(supporting.map((type) => [type.id, type]));
  const visit = (value) => {
    if (typeof value !== 'object' || value === null) return;
    const target = unreached.get(value.target);
    if (unreached.delete(value.target)) visit(target);
    for (const [key, child] of Object.entries(value)) {
      if (key !== 'extendedBy' && key !== 'implementedBy') visit(child);
    }
  };
  visit(members.filter((member) => !isModule(member)));
  for (const id of unreached.keys()) project.removeReflection(project.getReflectionById(id));
  for (const module of project.getReflectionsByKind(ReflectionKind.Module)) {
    if (childrenOf(module).length === 0) project.removeReflection(module);
  }
}

/** @type {(declaration: Declaration) => boolean} */
const isError = ({ extendedTypes = [] }) =>
  extendedTypes.some(({ name }) => /(Error|Exception)$/.test(name));

/** @type {(part: import('typedoc').CommentDisplayPart, errors: Map<string, Declaration>) => object[]} */
function linkErrors(part, errors) {
  if (part.kind !== 'text') return [part];
  return part.text
    .split(/\b([A-Z]\w+)/)
    .map((text) =>
      errors.has(text)
        ? { kind: 'inline-tag', tag: '@link', text, target: errors.get(text) }
        : { kind: 'text', text },
    );
}
