/** The examples of the manual and the docstrings compile against the built types. Needs a build. */
import path from 'node:path';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { programOf, readMethods } from '../support/docstring_examples.ts';
import { PAGES, ROOT, blocksOf, textOf } from '../support/pages.ts';

const OPTIONS: ts.CompilerOptions = {
  strict: true,
  allowJs: true,
  checkJs: true,
  useUnknownInCatchVariables: false,
  target: ts.ScriptTarget.ESNext,
  module: ts.ModuleKind.NodeNext,
  types: ['node'],
  typeRoots: [path.join(ROOT, 'node_modules/@types')],
  skipLibCheck: true,
  noEmit: true,
};

/** What JavaScript cannot write: `!` for a row known to exist, and the type of a parameter. */
const NEEDS_ANNOTATION = new Set([2531, 2532, 2533, 18047, 18048, 18049, 7006]);

/** The end of the names of the programs that get no such allowance. */
const STRICT = '.strict.mts';

const TYPE_PROGRAMS = [
  'generic_records',
  'declared_records',
  'record_mistakes',
  'totals',
  'named_parts',
  'habits',
];

const methods = readMethods();

/** Returns the programs by file name. Inside the checkout, `cellardb` resolves by its `exports`. */
function collectPrograms(): Map<string, string> {
  const programs = new Map<string, string>();
  for (const page of PAGES) {
    const pathOf = (file: string): string => path.join(ROOT, page, file).replaceAll('\\', '/');
    const names = { js: '', ts: '' };
    for (const [index, { language, code, file }] of blocksOf(page).entries()) {
      if (language !== 'js' && language !== 'ts') continue;
      // The page's other modules import the first version of a saved file.
      if (file !== undefined && !programs.has(pathOf(file))) names[language] = pathOf(file);
      else if (names[language] === '' || code.startsWith('import '))
        names[language] = pathOf(index + (language === 'ts' ? STRICT : '.mts'));
      const name = names[language];
      programs.set(name, (programs.get(name) ?? '') + code);
    }
  }
  return programs;
}

test('each method of a table, a transaction and Backups has an example that calls it', () => {
  const without = methods.filter(({ name, example }) => !example.includes(`.${name}(`));
  expect(without.map(({ type, name }) => `${type}.${name}`)).toEqual([]);
});

test(
  'the examples, and programs that depend on the types of records, pass tsc',
  { timeout: 240_000 },
  () => {
    const programs = collectPrograms();
    const pages = new Set([...programs.keys()].map((name) => /[^/]+\.md/.exec(name)![0]));
    const withCode = PAGES.filter((page) => /^```[jt]s$/m.test(textOf(page)));
    expect(withCode).toContain('README.md');
    expect([...pages]).toEqual(withCode.map((page) => path.basename(page)));
    for (const name of TYPE_PROGRAMS)
      programs.set(path.join(ROOT, `${name}.mts`), textOf(`test/release/types/${name}.mts.txt`));
    programs.set(path.join(ROOT, `docstrings${STRICT}`), programOf(methods));
    const host = ts.createCompilerHost(OPTIONS);
    host.readFile = (name) => programs.get(name) ?? ts.sys.readFile(name);
    host.fileExists = (name) => programs.has(name) || ts.sys.fileExists(name);
    // Each page stands for a folder that holds its programs.
    host.directoryExists = (name) => name.endsWith('.md') || ts.sys.directoryExists(name);
    const program = ts.createProgram([...programs.keys()], OPTIONS, host);
    const errors = ts
      .getPreEmitDiagnostics(program)
      .filter(({ code, file }) => !NEEDS_ANNOTATION.has(code) || file!.fileName.endsWith(STRICT));
    const lines = errors.map((error) => {
      const { file, start = 0 } = error;
      const line = file?.text.split('\n')[file.getLineAndCharacterOfPosition(start).line];
      return `${ts.formatDiagnostic(error, host)}${line ?? ''}`;
    });
    expect(lines).toEqual([]);
  },
);
