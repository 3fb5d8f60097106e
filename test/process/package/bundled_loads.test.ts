/** Applications' bundlers follow each `require`, and fail if the package is absent. Needs a build. */
import { readFileSync, readdirSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { Visitor, parseSync } from 'rolldown/utils';
import { expect, test } from 'vitest';
import { ROOT } from '../../support/pages.ts';

const BUNDLE = `${ROOT}/dist/bundle`;

/** Returns the argument of each `require`: its value if it is a literal, or else its source text. */
function requiredBy(file) {
  const code = readFileSync(`${BUNDLE}/${file}`, 'utf8');
  const names = [];
  new Visitor({
    CallExpression({ callee, arguments: [name] }) {
      if (callee.name === 'require') names.push(name.value ?? code.slice(name.start, name.end));
    },
  }).visit(parseSync(file, code).program);
  return names;
}

test('the library requires only packages that are always installed', () => {
  const { dependencies } = JSON.parse(readFileSync(`${ROOT}/package.json`, 'utf8'));
  const packages = readdirSync(BUNDLE)
    .filter((file) => /^core\..*cjs$/.test(file))
    .flatMap(requiredBy)
    .filter((name) => !name.startsWith('./') && !isBuiltin(name))
    .map((name) => /^(@[^/]+\/)?[^/]+/.exec(name)[0]);
  expect(packages).toContain('fastify');
  expect(packages.filter((name) => !(name in dependencies))).toEqual([]);
});

test("the bundles have no `using`, which Next's webpack and an older Node cannot parse", () => {
  const hasUsing = (file) =>
    /^\s*(await )?using \w+ =/m.test(readFileSync(`${BUNDLE}/${file}`, 'utf8'));
  expect(readdirSync(BUNDLE).filter((file) => file.endsWith('.cjs') && hasUsing(file))).toEqual([]);
});
