/** A dependent can name the types that it infers from the package, and needs no Temporal. Needs a build. */
import path from 'node:path';
import fs from 'fs-extra';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { ROOT, textOf } from '../../support/pages.ts';
import { scratchFolder } from '../../support/processes.ts';

/** Returns the folder of a project that has the package installed. */
function dependentProject(): string {
  // Only under node_modules do the package's `exports` hide its other files.
  const project = scratchFolder();
  const installed = path.join(project, 'node_modules/cellardb');
  fs.copySync(path.join(ROOT, 'package.json'), path.join(installed, 'package.json'));
  fs.symlinkSync(path.join(ROOT, 'dist'), path.join(installed, 'dist'));
  return project;
}

test('a library with inferred exports compiles with `declaration`', { timeout: 120_000 }, () => {
  const project = dependentProject();
  const files = ['inferred_exports.mts', 'named_parts.mts'].map((name) => {
    const file = path.join(project, name);
    fs.writeFileSync(file, textOf(`test/release/types/${name}.txt`));
    return file;
  });
  const program = ts.createProgram(files, {
    strict: true,
    declaration: true,
    preserveSymlinks: true,
    target: ts.ScriptTarget.ESNext,
    module: ts.ModuleKind.NodeNext,
    types: ['node'],
    typeRoots: [path.join(ROOT, 'node_modules/@types')],
    skipLibCheck: true,
  });
  const errors = ts.getPreEmitDiagnostics(program);
  expect(
    errors.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, ' ')),
  ).toEqual([]);
});

test("the types compile for a program without Temporal's", { timeout: 120_000 }, () => {
  const project = dependentProject();
  const file = path.join(project, 'main.mts');
  fs.outputFileSync(
    file,
    `import { codecs, declareTable, open, orderedKey } from 'cellardb';
import { TestClock } from 'cellardb/testing';
// @ts-expect-error: this program has no Temporal
Temporal.Now;
const fields = { seen: codecs.date };
const table = await declareTable(await open(), { name: 't', key: orderedKey('date'), fields });
await table.put([new Date()], { seen: new Date() }, { ttl: '1h' });
// @ts-expect-error: the type of an instant has not become any
await table.put([new Date()], { seen: 5 });
// @ts-expect-error: nor has that of a duration
new TestClock().advance({});
`,
  );
  const program = ts.createProgram([file], {
    strict: true,
    target: ts.ScriptTarget.ES2024,
    module: ts.ModuleKind.NodeNext,
    types: ['node'],
    typeRoots: [path.join(ROOT, 'node_modules/@types')],
  });
  const errors = program
    .getSourceFiles()
    .filter(({ fileName }) => !/\/(@types|@?typescript|undici-types)\//.test(fileName))
    .flatMap((source) => program.getSemanticDiagnostics(source));
  expect(
    errors.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, ' ')),
  ).toEqual([]);
});
