/** Each promise in docs/guarantees.md links a test that exists and runs. `…` shortens a title. */
import ts from 'typescript';
import { expect, test } from 'vitest';
import { textOf } from '../../support/pages.ts';

/** Every paragraph and list item below the first section's heading is a promise. */
const PROMISES = textOf('docs/guarantees.md')
  .split(/^## .*$/m)
  .slice(1)
  .flatMap((section) => section.trim().split(/\n\n|\n(?=- )/));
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
  for (const promise of PROMISES) {
    const links = [...promise.matchAll(/\[([^\]]+)\]\(\.\.\/([^)]+(?:\.test\.ts|Test\.java))\)/g)];
    expect(links, promise).not.toEqual([]);
    for (const [link, named, file] of links) {
      const isNamed = (title: string): boolean =>
        named!.endsWith('…') ? title.startsWith(named!.slice(0, -1)) : title === named;
      const running = file!.endsWith('.java') ? runningMethods : runningTitles;
      expect.soft(running(textOf(file!)).filter(isNamed), link).toHaveLength(1);
    }
  }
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
