// Adapts TypeDoc to the package: leaves out internal types, links the errors that docstrings name,
// requires docstrings of options, and writes or checks the pages of docs/library.
import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Application, Converter, ParameterType, ReflectionKind } from 'typedoc';
import { Pages, isError, isExported } from './markdown.mjs';
import { Signatures } from './signatures.mjs';
import { sortIntoTopics } from './topics.mjs';

const SRC = path.resolve(import.meta.dirname, '../../src');
/** Runs after comments are inherited, and before TypeDoc groups the exports. */
const PRIORITY = -50;
/** Matches the names of the types whose members are options. */
const OPTIONS_TYPE = /(Options?|Limits|Knobs)$/;

/** @typedef {import('typedoc').DeclarationReflection} Declaration */

/** @type {(app: import('typedoc').Application) => void} */
export function load(app) {
  const { converter, serializer, options, outputs } = app;
  const nodes = new Map();
  let checker;
  converter.on(Converter.EVENT_CREATE_DECLARATION, (context, reflection) => {
    checker ??= context.checker;
    nodes.set(reflection, context.getSymbolFromReflection(reflection)?.declarations?.[0]);
  });
  converter.on(Converter.EVENT_CREATE_SIGNATURE, (_, signature, node) =>
    nodes.set(signature, node),
  );
  const finish = ({ project }) => {
    const exports = project.getChildByName(['cellardb']).children;
    const errors = new Map(exports.filter(isError).map((error) => [error.name, error]));
    for (const one of project.getReflectionsByKind(ReflectionKind.Constructor)) {
      // Programs only catch errors, and an implicit constructor has nothing to describe.
      if (isError(one.parent) || !nodes.get(one.signatures?.[0])) project.removeReflection(one);
    }
    removeUnreachable(project, serializer);
    for (const { comment } of Object.values(project.reflections)) {
      if (comment) comment.summary = comment.summary.flatMap((part) => linkErrors(part, errors));
    }
  };
  converter.on(Converter.EVENT_RESOLVE_END, finish, PRIORITY);
  app.on(Application.EVENT_VALIDATE_PROJECT, (project) => checkOptions(project, app.logger));

  const help = 'Write nothing, and fail if the pages are stale.';
  options.addDeclaration({ name: 'check', help, type: ParameterType.Boolean });
  outputs.addOutput('reference', async (dir, project) => {
    const fileOf = (entry) =>
      path.relative(SRC, nodes.get(entry).getSourceFile().fileName).replaceAll('\\', '/');
    const topics = sortIntoTopics(project, fileOf);
    const exported = topics.flatMap(({ entries }) => entries.filter(isExported));
    const code = new Signatures(checker, new Set(exported.map((entry) => nodes.get(entry))));
    const pages = new Pages(topics, nodes, code).format(project.readme);
    if (options.getValue('check')) checkPages(dir, pages);
    else writePages(dir, pages);
  });
}

/**
 * Logs a warning, which fails the run, for each member of an options type without a docstring.
 *
 * @type {(project: import('typedoc').ProjectReflection, logger: import('typedoc').Logger) => void}
 */
function checkOptions(project, logger) {
  for (const { name, comment, parent } of project.getReflectionsByKind(ReflectionKind.Property)) {
    const owner = parent.kindOf(ReflectionKind.TypeLiteral) ? parent.parent : parent;
    if (comment === undefined && OPTIONS_TYPE.test(owner.name))
      logger.warn(`the option ${owner.name}.${name} has no docstring: give its unit and default`);
  }
}

/** @type {(dir: string, pages: Map<string, string>) => void} */
function writePages(dir, pages) {
  rmSync(dir, { recursive: true, force: true });
  mkdirSync(dir);
  for (const [name, text] of pages) writeFileSync(path.join(dir, name), text);
}

/**
 * Throws if a page in `dir` differs, is missing or is left over.
 *
 * @type {(dir: string, pages: Map<string, string>) => void}
 */
function checkPages(dir, pages) {
  const saved = new Map(
    readdirSync(dir).map((name) => [name, readFileSync(path.join(dir, name), 'utf8')]),
  );
  const names = new Set([...pages.keys(), ...saved.keys()]);
  const stale = [...names].filter((name) => saved.get(name) !== pages.get(name));
  if (stale.length > 0)
    throw new Error(`stale pages: ${stale.join(', ')}. Run "npm run docs", and commit them.`);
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
