/** A split bundle must compute what the whole one does, and load a part only when it is used. */
import { runInThisContext } from 'node:vm';
import { expect, test } from 'vitest';
import { splitBundle } from '../../../scripts/split_bundle.mjs';

/** Makes a declaration too long to count as trivial. */
const LONG = `/*${' '.repeat(200)}*/`;

function run(code, require?) {
  const exports = {};
  runInThisContext(`(function (exports, require) {'use strict';${code}\n})`)(exports, require);
  return exports;
}

/** Splits these modules. Each whose name is one letter is a part. */
function split(sources) {
  const names = Object.keys(sources);
  const whole = Object.values(sources).join('\n');
  const modules = Object.fromEntries(names.map((name) => [name, { code: sources[name] }]));
  const letters = names.filter((name) => name.length === 1);
  const parts = Object.fromEntries(letters.map((name) => [name, new RegExp(`^${name}$`)]));
  const { main, files } = splitBundle(whole, { name: 'x', modules, parts, outer: [] });
  const loaded = [];
  const require = (file) => {
    loaded.push(file.split('.')[2]);
    return run(files.get(file.slice(2)));
  };
  return { whole, main, files, loaded, start: () => run(main, require) };
}

const entry = (body) => `function go() { ${body} }\nexports.go = go;`;

test.each([
  {
    name: 'calls, shorthands and shadowed names',
    a: `function f() { ${LONG} return typeof this; }`,
    main: entry('return [f(), Object.keys({ f }), ((f) => f)(3), f.name];'),
  },
  {
    name: 'a class and its base',
    base: 'const Base = class {};',
    a: 'const Sub = class extends Base {};',
    main: entry('return new Sub() instanceof Base;'),
  },
  {
    name: 'a variable that changes',
    base: 'let count = 0;\nfunction add() { count++; }',
    a: 'function read() { return count; }\nfunction twice() { add(); return 2 * read(); }',
    main: entry('add(); return [twice(), count];'),
  },
  {
    name: 'a table that is filled at load',
    a: 'const table = [];\ntable.push(7);\nfunction first() { return table[0]; }',
    main: `const copy = [...table];\n${entry('return [copy, first()];')}`,
  },
  {
    name: 'a name that is restored before its module, whose function runs while it loads',
    runtime: `function __name(f, value) { Object.defineProperty(f, 'name', { value }); }
__name(f$1, "f");`,
    a: `const table = [7 ${LONG}];\nfunction f$1() { return table[0]; }\nconst first = [f$1(), f$1.name];`,
    main: entry('return first;'),
  },
])('keeps the results with $name', ({ name, ...sources }) => {
  const { whole, start } = split(sources);
  const [got, want] = [start(), run(whole)];
  expect([got.go(), got.go()], name).toEqual([want.go(), want.go()]);
});

const CHAIN = {
  base: 'function helper() { return 1; }',
  a: 'const A = class { one = helper(); };',
  b: 'const B = class extends A { rare() { return unused(); } };',
  c: `function unused() { ${LONG} }`,
  main: entry('return new B().one;'),
};

test('loads a part once, at its first use, with the parts that it needs to load', () => {
  const { start, loaded, main } = split(CHAIN);
  const { go } = start();
  expect(loaded).toEqual([]);
  expect([go(), go()]).toEqual([1, 1]);
  expect(loaded).toEqual(['b', 'a']);
  expect(main).not.toContain('helper');
});

test('refuses a part of another build', () => {
  const { start, files } = split(CHAIN);
  files.set('x.b.cjs', split({ ...CHAIN, main: entry('return new B();') }).files.get('x.b.cjs'));
  expect(start().go).toThrow('x.b.cjs: cellardb was replaced while this process ran');
});

test('refuses an empty part, and parts that load each other', () => {
  expect(() => split({ a: '', main: entry('') })).toThrow('the part a of x is empty');
  const cycle = { a: 'function f() {}\nconst x = g;', b: 'function g() {}\nconst y = f;' };
  expect(() => split(cycle)).toThrow('parts load each other: a > b > a');
});

test("an unchanged part has another length in another build, for Deno's code cache", () => {
  const builds = [CHAIN, { ...CHAIN, base: 'function helper() { return 2; }' }];
  const [before, after] = builds.map((sources) => split(sources).files.get('x.a.cjs'));
  expect(after.length).not.toBe(before.length);
});
