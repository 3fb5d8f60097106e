/** A dependent's declarations can name the types that it infers from the package. Needs a build. */
import path from 'node:path';
import fs from 'fs-extra';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { ROOT, textOf } from '../../support/pages.ts';
import { scratchFolder } from '../../support/processes.ts';

test('a library with inferred exports compiles with `declaration`', { timeout: 120_000 }, () => {
  // Only under node_modules do the package's `exports` hide its other files.
  const project = scratchFolder();
  const installed = path.join(project, 'node_modules/cellardb');
  fs.copySync(path.join(ROOT, 'package.json'), path.join(installed, 'package.json'));
  fs.symlinkSync(path.join(ROOT, 'dist'), path.join(installed, 'dist'));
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
