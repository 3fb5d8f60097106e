/** Every suite and every test file runs in `.ci/run` or `.ci/full`. */
import { readFileSync, readdirSync } from 'node:fs';
import { posix as path } from 'node:path';
import { expect, test } from 'vitest';

/** These scripts record fixtures. They are run by hand and check nothing. */
const RECORDERS = [
  'test/interop/clients/shell/record_answers.sh',
  'test/release/write_data.mjs',
  'test/release/write_migrations.mjs',
];
/** Helpers that `findNamed` misses: a Python import, and scripts or callers without an extension. */
const HELPERS = [
  'test/interop/clients/thrift-random/calls.py',
  '.ci/lint-kits',
  'test/interop/hbase-suite/common.sh',
];
/** The files that Vitest, Jest, pytest and Maven find without being given their names. */
const DISCOVERED = [
  /^test\/(unit|slow|model|release|process)\/.*\.test\.ts$/,
  /^test\/process\/package\/app\/((jest|vitest)\w*\.case|vitest\.config)\./,
  /^kits\/python\/tests\/(test_\w+|conftest)\.py$/,
  /^(kits\/java\/tests|connectors\/flink)\/src\/test\/(java|flink-1\.20)\/.*Test\.java$/,
];
const NO_TESTS = /^(\..*|node_modules|dist|target|build|main|testdata|findings|cases)$/;

const read = (file) => readFileSync(file, 'utf8');
const codeOf = (file) => read(file).replaceAll(/^ *(#|\/\/|\/\*\*|\* ).*/gm, '');
const captures = (text, pattern) => [...text.matchAll(pattern)].map((match) => match[1]);

function walk(dir) {
  return readdirSync(dir, { withFileTypes: true }).flatMap((entry) => {
    if (!entry.isDirectory()) return `${dir}/${entry.name}`;
    return NO_TESTS.test(entry.name) ? [] : walk(`${dir}/${entry.name}`);
  });
}

const FILES = ['test', 'kits', 'connectors', 'examples']
  .flatMap(walk)
  .filter((file) => !file.startsWith('kits/python/src/'));
const JAVA = FILES.filter((file) => /\/src\/test\/.*\.java$/.test(file));
const SCRIPTS = FILES.filter((file) => /(?<!\.d)\.(ts|[cm]js|sh|py)$|_test\.go$/.test(file));
const isDiscovered = (file) => DISCOVERED.some((pattern) => pattern.test(file));

/** Returns the scripts that a file's code names: by a path, a glob, or the end of one path. */
function findNamed(file) {
  const names = captures(codeOf(file), /(?<=['"`\s$=])([\w./*{},-]+\.(?:ts|[cm]?js|sh|py|go))\b/g);
  return names.flatMap((written) => {
    const name = written.replace(/\.js$/, '.ts');
    const relative = path.join(path.dirname(file), name);
    if (relative.startsWith('src/')) return [];
    if (SCRIPTS.includes(relative)) return relative;
    // The first part of a path is often a variable.
    const tail = name.replace(/^(\.\.\/)+|^[^/]*\/(?=.*\/)|^\{\w+\}\//, '');
    const glob = tail
      .replaceAll('*', '[^/]*')
      .replaceAll(/\{(.*?)\}/g, (_, list) => `(${list.replaceAll(',', '|')})`);
    const pattern = new RegExp(`(^|/)${glob}$`);
    const found = SCRIPTS.filter((script) => pattern.test(script));
    if (found.length > 0) return found.length === 1 || glob !== tail ? found : [];
    return SCRIPTS.filter((script) => script === `${path.dirname(file)}/${path.basename(name)}`);
  });
}

test('every suite is a step of the gate or of the full run, and is documented', () => {
  const suites = captures(read('test/suite'), /^ {2}([a-z-]+)\) /gm);
  const gate = captures(codeOf('.ci/run'), /sh test\/suite ([a-z-]+)/g);
  const full = /^STEPS=\(([^)]*)\)/m.exec(read('.ci/full'))[1].trim().split(/\s+/);
  const page = read('test/README.md');
  expect(suites).toContain('process');
  expect(suites.filter((name) => !gate.includes(name) && !full.includes(name))).toEqual([]);
  expect([...suites, ...full].filter((name) => !page.includes(`| \`${name}\` |`))).toEqual([]);
});

test('every script is found by a test runner, or named by something that runs', () => {
  const roots = ['.ci/run', '.ci/full', 'test/suite', 'package.json', 'vitest.config.ts'];
  const reached = new Set([
    ...roots,
    ...RECORDERS,
    ...HELPERS,
    ...JAVA,
    ...SCRIPTS.filter(isDiscovered),
  ]);
  for (const file of reached) for (const named of findNamed(file)) reached.add(named);
  expect(SCRIPTS.filter((script) => !reached.has(script))).toEqual([]);
});

test('Maven finds every Java test', () => {
  const tests = JAVA.filter((file) => /@\w*Test\b/.test(read(file)));
  expect(tests).not.toEqual([]);
  expect(tests.filter((file) => !isDiscovered(file))).toEqual([]);
});

test('every test that needs Apache HBase is in the suite `cluster`', () => {
  const included = findNamed('test/interop/hbase-cluster/vitest.config.ts');
  const tests = SCRIPTS.filter((file) =>
    /runIf\(HBASE_URL !==|skipIf\(HBASE_URL ===/.test(read(file)),
  );
  expect(tests).not.toEqual([]);
  expect(tests.filter((file) => !included.includes(file))).toEqual([]);
});
