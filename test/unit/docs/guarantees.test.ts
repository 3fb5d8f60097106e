/** Each promise in docs/guarantees.md names a test that exists and runs, and has a mutant. */
import ts from 'typescript';
import { expect, test } from 'vitest';
import { MUTANTS } from '../../model/guarantees/mutants.mjs';
import { PROMISES, promisesWith } from '../../model/guarantees/promises.mjs';
import { mutated } from '../../support/mutate.mjs';
import { textOf } from '../../support/pages.ts';

const MAY_NOT_RUN = /^(skip|skipIf|runIf|todo|fails)$/;

/** Returns the names in a callee, such as `test` and `each` for `test.each(cases)`. */
function namesIn(node: ts.Node): string[] {
  if (ts.isCallExpression(node)) return namesIn(node.expression);
  if (ts.isPropertyAccessExpression(node)) return [...namesIn(node.expression), node.name.text];
  return ts.isIdentifier(node) ? [node.text] : [];
}

function skips(node: ts.Node): boolean {
  if (!ts.isCallExpression(node)) return false;
  const options = node.arguments
    .filter(ts.isObjectLiteralExpression)
    .flatMap(({ properties }) => properties.flatMap(({ name }) => (name ? namesIn(name) : [])));
  return [...namesIn(node), ...options].some((name) => MAY_NOT_RUN.test(name));
}

const containsSkip = (node: ts.Node): boolean => skips(node) || !!node.forEachChild(containsSkip);

/** Returns the titles of the tests and groups of which no part is skipped. */
function runningTitles(source: string): string[] {
  const titles: string[] = [];
  const visit = (node: ts.Node): void => {
    if (skips(node)) return;
    if (ts.isCallExpression(node) && ['test', 'describe'].includes(namesIn(node)[0]!)) {
      const [title, body] = node.arguments;
      if (body && ts.isStringLiteral(title!) && !containsSkip(node)) titles.push(title.text);
    }
    node.forEachChild(visit);
  };
  visit(ts.createSourceFile('test.ts', source, ts.ScriptTarget.Latest));
  return titles;
}

/** Returns the JUnit test methods of a class, or none if any part of it may be skipped. */
function runningMethods(source: string): string[] {
  const code = source.replaceAll(/\/\*[^]*?\*\/|^\s*\/\/.*/gm, '');
  if (/@(Disabled|Enabled)|\bassum(e|ing)[A-Z]/.test(code)) return [];
  return [...code.matchAll(/@(?:Parameterized)?Test\b[^]*?\bvoid (\w+)/g)].map(([, name]) => name!);
}

test('each promise names tests that exist and are not skipped', () => {
  expect(PROMISES.length).toBeGreaterThan(0);
  for (const { text, tests } of PROMISES) {
    expect(tests, text).not.toEqual([]);
    for (const { title: named, file } of tests) {
      const isNamed = (title: string): boolean =>
        named.endsWith('…') ? title.startsWith(named.slice(0, -1)) : title === named;
      const running = file.endsWith('.java') ? runningMethods : runningTitles;
      expect.soft(running(textOf(file)).filter(isNamed), named).toHaveLength(1);
    }
  }
});

test('each promise with tests in TypeScript has a mutant that applies', () => {
  const broken = MUTANTS.flatMap((mutant) => {
    expect(promisesWith(mutant.promise), mutant.name).toHaveLength(1);
    expect(mutated(mutant) === textOf(mutant.file), mutant.name).toBe(false);
    return promisesWith(mutant.promise);
  });
  const ofStore = PROMISES.filter(({ tests }) => tests.some(({ file }) => file.endsWith('.ts')));
  expect(ofStore.filter((promise) => !broken.includes(promise))).toEqual([]);
});

test.each([
  'void a() {}',
  '// @Test void a() {}',
  '/* @Test */ void a() {}',
  '@Disabled class A { @Test void a() {} }',
  '@Test void a() { assumeTrue(false); }',
])('%s does not count in Java', (source) => {
  expect(runningMethods(source)).toEqual([]);
});

test.each([
  "// test('a', run)",
  "test('a')",
  "test.skip.each([1])('a', run)",
  "test.skipIf(isSlow)('a', run)",
  "test('a', { skip: true }, run)",
  "test('a', (context) => context.skip())",
  "describe.skip('a', () => test('b', run))",
  "describe('a', () => test.todo('b'))",
])('%s does not count', (source) => {
  expect(runningTitles(`${source}\ntest('runs', run)`)).toEqual(['runs']);
});
