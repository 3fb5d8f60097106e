/**
 * Unpacks the tests and the manual of a release around this tree's build. Each source file that a
 * test imports is replaced by the package's entry points, so no code of the release's product runs.
 */
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import fs from 'fs-extra';
import ts from 'typescript';
import { COMMITS, surfaceOf, type Release } from '../../release/fixture.ts';
import { CORRECTIONS, NOT_PROGRAMS, NOT_PROGRAM_TESTS } from './exceptions.ts';

const ROOT = path.resolve(import.meta.dirname, '../../..');
const PUBLIC_API = path.join(import.meta.dirname, 'public_api.ts');
const RUNS_MANUAL = /\/(readme|examples\.slow|docs_examples)\.test\.ts$/;

/** Fills `dir` anew, and returns the paths of the test files that import only the public API. */
export function checkOut(release: Release, dir: string): string[] {
  const commit = COMMITS[release];
  const paths = ['test', 'docs', 'examples', 'data', 'scripts', 'README.md', 'tsconfig.json'];
  const input = execFileSync('git', ['archive', commit, ...paths], { cwd: ROOT, maxBuffer: 1e9 });
  fs.emptyDirSync(dir);
  execFileSync('tar', ['-x', '-C', dir], { input });
  fs.copySync(path.join(ROOT, 'package.json'), path.join(dir, 'package.json'));
  for (const name of ['dist', 'node_modules']) {
    fs.symlinkSync(path.join(ROOT, name), path.join(dir, name));
  }

  const files = fs.readdirSync(path.join(dir, 'test'), { recursive: true, encoding: 'utf8' });
  const pages = fs.readdirSync(path.join(dir, 'docs'));
  const all = [...files.map((file) => `test/${file}`), ...pages.map((page) => `docs/${page}`)];
  const scripts = fs.readdirSync(path.join(dir, 'scripts')).map((name) => `scripts/${name}`);
  correct(release, dir, [...all, ...scripts, 'README.md']);
  const link = linker(dir, publicNames(release));
  const tests = all
    .filter((file) => file.endsWith('.test.ts'))
    .filter((file) => !NOT_PROGRAMS.some((pattern) => pattern.test(file)))
    .map((file) => path.join(dir, file))
    .filter(link);
  if (!tests.some((file) => RUNS_MANUAL.test(file))) {
    throw new Error(`no selected test runs the manual of ${release}`);
  }
  tests.forEach(skipNotPrograms);
  return tests;
}

function skipNotPrograms(file: string): void {
  const skip = (test: string): string =>
    NOT_PROGRAM_TESTS.some((pattern) => pattern.test(test))
      ? test.replace('test', 'test.skip')
      : test;
  fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replaceAll(/^test\b[^]*?^\}?\);$/gm, skip));
}

function publicNames(release: Release): Set<string> {
  const surface = surfaceOf(release).join('\n');
  const exported = surface.match(/(?<=^export (\w+\/)?)\w+$/gm)!;
  return new Set([...exported, 'memoryEnv', 'openEmbedded', 'openEngine']);
}

/** Applies the release's corrections. Throws for one that changes nothing. */
function correct(release: Release, dir: string, files: readonly string[]): void {
  for (const { result, edits } of CORRECTIONS) {
    for (const { file, was, now } of edits.filter(({ releases }) => releases.includes(release))) {
      let isApplied = false;
      for (const name of files.filter((one) => one.endsWith(file))) {
        const text = fs.readFileSync(path.join(dir, name), 'utf8');
        const corrected = text.replace(was, now);
        isApplied ||= corrected !== text;
        fs.writeFileSync(path.join(dir, name), corrected);
      }
      if (!isApplied) throw new Error(`${file} of ${release} lacks ${String(was)} (${result})`);
    }
  }
}

/**
 * Returns a function that returns whether a file and its helpers take only these names from `src`,
 * and writes the replacements of the source files that they import.
 */
function linker(dir: string, allowed: ReadonlySet<string>): (file: string) => boolean {
  const verdicts = new Map<string, boolean>();
  const linkImport = ({ target, names }: Import): boolean => {
    const name = path.relative(dir, target);
    if (!name.startsWith('src/')) return name.startsWith('test/') && link(target);
    fs.outputFileSync(target, `export * from ${JSON.stringify(PUBLIC_API)};\n`);
    return names === null
      ? /^src\/((protocol\/)?client\/)?index/.test(name)
      : names.every((one) => allowed.has(one));
  };
  const link = (file: string): boolean => {
    if (!verdicts.has(file)) {
      // Helpers may import each other.
      verdicts.set(file, true);
      verdicts.set(file, readImports(file).every(linkImport));
    }
    return verdicts.get(file)!;
  };
  return link;
}

interface Import {
  readonly target: string;
  /** Null for the whole module. */
  readonly names: readonly string[] | null;
}

/** Returns a file's imports and re-exports of values from relative paths. */
function readImports(file: string): Import[] {
  const source = ts.createSourceFile(file, fs.readFileSync(file, 'utf8'), ts.ScriptTarget.Latest);
  return source.statements.flatMap((node) => {
    if (!ts.isImportDeclaration(node) && !ts.isExportDeclaration(node)) return [];
    const from = (node.moduleSpecifier as ts.StringLiteral | undefined)?.text;
    const [isType, bindings] = ts.isImportDeclaration(node)
      ? [node.importClause?.isTypeOnly, node.importClause?.namedBindings]
      : [node.isTypeOnly, node.exportClause];
    if (isType || !from?.startsWith('.')) return [];
    const names =
      bindings !== undefined && 'elements' in bindings
        ? bindings.elements.flatMap((one) =>
            one.isTypeOnly ? [] : (one.propertyName ?? one.name).text,
          )
        : null;
    return { target: path.resolve(path.dirname(file), from), names };
  });
}
