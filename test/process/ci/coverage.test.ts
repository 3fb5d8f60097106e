/** Every suite and test file runs in a step of `.ci`, on the inputs that the step lists. */
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, readdirSync } from 'node:fs';
import { posix as path } from 'node:path';
import { expect, test } from 'vitest';
import { LONG as LONG_FILES } from '../../long.ts';

/** These scripts record fixtures. They are run by hand and check nothing. */
const RECORDERS = [
  'test/interop/clients/shell/record_answers.sh',
  'test/release/write_data.mjs',
  'test/release/write_indexes.mjs',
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
    if (name.startsWith('*/')) return globSync(relative);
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

const SUITES = new Map(
  [...read('test/suite').matchAll(/^ {2}([a-z-]+)\)([^]*?);;/gm)].map(([, name, code]) => [
    name,
    code.replaceAll(/\s*\\\n\s*/g, ' '),
  ]),
);
const LONG = LONG_FILES.map((file) => path.relative('.', file));
const STEPS = [...new Set(captures(read('.ci/commands.txt'), /^([a-z0-9-]+):/gm))];

const listIn = (name) =>
  captures(read('.ci/full'), new RegExp(`^${name}=\\(([^)]*)\\)`, 'gm')).flatMap((list) =>
    list.trim().split(/\s+/),
  );

/** Returns a step's commands, with each call of a suite replaced by that suite's code. */
const commandsOf = (step) =>
  captures(read('.ci/commands.txt'), new RegExp(`^${step}:(.*)`, 'gm'))
    .join('\n')
    .replaceAll(/sh test\/suite ([a-z-]+)(.*)/g, (_, name, rest) =>
      SUITES.get(name).replaceAll('"$@"', () => rest),
    );

/** Returns the patterns in the `include` of a configuration of Vitest and of its projects. */
async function patternsOf(config) {
  const { test: options } = (await import(path.resolve(config))).default;
  return [options, ...(options.projects ?? []).map((one) => one.test)].flatMap(
    ({ include }) => include ?? [],
  );
}

/** Returns each filter of the code's calls of Vitest, with the files that it selects. */
async function findSelections(code) {
  const selections = [];
  for (const call of captures(code, /vitest run([^&;\n]*)/g)) {
    const config = /--config (\S+)/.exec(call)?.[1];
    const dir = config ? '.' : (/--dir (\S+)/.exec(call)?.[1] ?? 'test');
    const patterns = config ? await patternsOf(config) : [`${dir}/**/*.test.ts`];
    const included = patterns.map((filter) => ({ filter, files: globSync(filter) }));
    const files = included.flatMap((one) => one.files);
    const filters = call.replaceAll(/--(config|dir) \S+|--\S+|"\$@"/g, '').match(/\S+/g) ?? [];
    const selects = (filter, file) =>
      file.startsWith(filter) || path.relative(dir, file).includes(filter);
    selections.push(
      ...(filters.length === 0 ? included : []),
      ...filters.map((filter) => ({ filter, files: files.filter((one) => selects(filter, one)) })),
    );
  }
  return selections;
}

test('every step is in the gate or the release check, every suite in a step, and all documented', () => {
  const gate = captures(codeOf('.ci/run'), /^(?:try_step|run_steps|beside) ([a-z -]+)/gm);
  const placed = [...gate.flatMap((list) => list.trim().split(' ')), ...listIn('\\w+_STEPS')];
  expect(placed.toSorted()).toEqual(STEPS.toSorted());
  const callers = codeOf('.ci/commands.txt') + codeOf('.ci/search');
  expect(new Set(captures(callers, /sh test\/suite ([a-z-]+)/g))).toEqual(new Set(SUITES.keys()));
  const rows = captures(read('test/README.md'), /^\| (`[^|]*`) \|/gm).join();
  expect([...SUITES.keys(), ...STEPS].filter((name) => !rows.includes(`\`${name}\``))).toEqual([]);
});

test('every filter selects a test file, because Vitest ignores one that does not', async () => {
  const callers = [...STEPS.map(commandsOf), ...SUITES.values(), read('.github/workflows/ci.yml')];
  const selections = await findSelections(callers.join('\n'));
  expect(selections.map(({ filter }) => filter)).toContain('/two_phase/');
  expect(selections.filter(({ files }) => files.length === 0)).toEqual([]);
  expect(LONG.filter((file) => !FILES.includes(file))).toEqual([]);
});

test('the steps run every file of the long suites', async () => {
  const selections = await findSelections(STEPS.map(commandsOf).join('\n'));
  const selected = selections.flatMap(({ files }) => files);
  const all = SCRIPTS.filter((file) => /\.(suite|cluster|flink|hbase)\.ts$/.test(file));
  expect(all).not.toEqual([]);
  expect(all.filter((file) => !selected.includes(file))).toEqual([]);
});

test('every script is found by a test runner, or named by something that runs', () => {
  const roots = ['.ci/commands.txt', 'test/suite', 'package.json', 'vitest.config.ts'];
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

test('the inputs of a step exist, and hold every script that its suite reaches', async () => {
  const lines = codeOf('.ci/inputs.txt');
  const named = captures(lines, /^(.+):/gm).flatMap((line) => line.split(' '));
  const paths = captures(lines, /^.+: (.+)/gm).flatMap((line) => line.split(' '));
  expect(named.filter((name) => !STEPS.includes(name) && !paths.includes(name))).toEqual([]);
  expect(paths.filter((one) => !named.includes(one) && globSync(one).length === 0)).toEqual([]);
  const sources = globSync(['src/*', 'src/cli/*']);
  expect(sources.filter((source) => !['src/cli', ...paths].includes(source))).toEqual([]);
  const script = '. .ci/passes.sh; set -f; for name; do echo $(inputs_of $name); done';
  const listed = execFileSync('bash', ['-c', script, 'bash', ...STEPS], { encoding: 'utf8' });
  const found = new Map<string, string[]>();
  const missed = [];
  for (const [i, step] of STEPS.entries()) {
    const inputs = listed.split('\n')[i].split(' ');
    const isRare = listIn('RARE_STEPS').includes(step);
    if (isRare) expect(['.', 'src/core'].filter((one) => inputs.includes(one))).toEqual([]);
    if (inputs.includes('.')) continue;
    const code = commandsOf(step);
    const reached = new Set([
      ...code.split(/\s/).filter((word) => SCRIPTS.includes(word)),
      ...(await findSelections(code))
        .flatMap(({ files }) => files)
        .filter((file) => !code.includes('CELLAR_LONG=only') || LONG.includes(file)),
    ]);
    for (const file of reached) {
      for (const next of found.getOrInsertComputed(file, findNamed)) reached.add(next);
      if (!inputs.some((input) => `${file}/`.startsWith(`${input}/`))) missed.push([step, file]);
    }
  }
  expect(missed.map((one) => one.join(': '))).toEqual([]);
});
