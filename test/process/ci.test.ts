/** Every suite and test file runs in `.ci/run` or `.ci/full`, which skip only what has passed. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { posix as path } from 'node:path';
import fs from 'fs-extra';
import { describe, expect, test } from 'vitest';
import { scratchFolder } from '../support/processes.ts';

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

const FULL_STEPS = captures(read('.ci/full'), /^\w*STEPS=\(([^)]*)\)/gm).flatMap((list) =>
  list.trim().split(/\s+/),
);

test('every suite is a step of the gate or of the full run, and is documented', () => {
  const suites = captures(read('test/suite'), /^ {2}([a-z-]+)\) /gm);
  const gate = captures(codeOf('.ci/run'), /sh test\/suite ([a-z-]+)/g);
  const page = read('test/README.md');
  expect(suites).toContain('process');
  expect(suites.filter((name) => !gate.includes(name) && !FULL_STEPS.includes(name))).toEqual([]);
  expect([...suites, ...FULL_STEPS].filter((name) => !page.includes(`| \`${name}\` |`))).toEqual(
    [],
  );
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

test('the inputs of a step exist, and hold every script that its suite reaches', () => {
  const named = captures(codeOf('.ci/inputs.txt'), /^(.+):/gm).flatMap((line) => line.split(' '));
  const lints = ['lint-java', 'lint-python', 'lint-flink'];
  expect(named.filter((name) => ![...FULL_STEPS, ...lints, 'full'].includes(name))).toEqual([]);
  const script = '. .ci/steps.sh; for name; do echo $(inputs_of $name full); done';
  const steps = [...FULL_STEPS, ...lints];
  const lines = execFileSync('bash', ['-c', script, 'bash', ...steps], { encoding: 'utf8' });
  const sources = ['src', 'src/cli'].flatMap((dir) =>
    readdirSync(dir).map((one) => `${dir}/${one}`),
  );
  const listed = ['src/cli', ...lines.split(/\s/)];
  expect(sources.filter((source) => !listed.includes(source))).toEqual([]);
  const found = new Map<string, string[]>();
  const missed = steps.flatMap((step, i) => {
    const inputs = lines.split('\n')[i].split(' ');
    expect(inputs.filter((input) => !existsSync(input))).toEqual([]);
    if (inputs.includes('.')) return [];
    const line = new RegExp(`^  ${step}\\) .*`, 'm').exec(read('test/suite'))?.[0].split(' ') ?? [];
    const reached = new Set(SCRIPTS.filter((file) => line.includes(file)));
    for (const file of reached) {
      if (!found.has(file)) found.set(file, findNamed(file));
      for (const next of found.get(file)) reached.add(next);
    }
    const isInput = (file) => inputs.some((input) => `${file}/`.startsWith(`${input}/`));
    return [...reached].filter((file) => !isInput(file)).map((file) => `${step}: ${file}`);
  });
  expect(missed).toEqual([]);
});

/** Returns a repository with the real `.ci`, whose suites and lints run `$DURING` and no more. */
function repository() {
  const cwd = scratchFolder();
  const sh = (line: string, env = {}) =>
    spawnSync('bash', ['-c', line], { cwd, encoding: 'utf8', env: { ...process.env, ...env } });
  const stub = 'echo "ran $1"; eval "${DURING:-}"';
  fs.copySync('.ci', `${cwd}/.ci`);
  fs.copySync('.gitignore', `${cwd}/.gitignore`);
  for (const file of ['test/suite', '.ci/lint-kits']) fs.outputFileSync(`${cwd}/${file}`, stub);
  const files =
    'src/core/a src/cli/shell/a bench/a docs/a kits/python/a node_modules/a scripts/build_if_stale.mjs';
  for (const file of files.split(' ')) fs.outputFileSync(`${cwd}/${file}`, '');
  const commit = 'git add -A && git -c user.name=a -c user.email=a@example.com commit -qm a';
  expect(sh(`git init -q && ${commit}`).status).toBe(0);
  /** Returns the steps that ran. `soak` reads bench, and `txn` does not. */
  const full = (env = {}) => captures(sh('bash .ci/full soak txn', env).stdout, /^ran (.*)/gm);
  return { sh, full, commit };
}

describe('the full run', () => {
  const BOTH = ['soak', 'txn'];

  test('skips the steps whose files are those of their last pass, and prints a table', () => {
    const { sh, full, commit } = repository();
    expect(full()).toEqual(BOTH);
    const head = sh('git rev-parse HEAD').stdout.slice(0, 8);
    sh(`echo >>docs/a; echo >>src/cli/shell/a; ${commit}`);
    const again = sh('bash .ci/full soak txn');
    expect(again.status).toBe(0);
    expect(again.stdout).not.toMatch(/^ran /m);
    expect(again.stdout).toMatch(new RegExp(`^soak +skipped +${head} +\\w{8} +\\d+$`, 'm'));
    sh(`echo >>bench/a; ${commit}`);
    expect(full()).toEqual(['soak']);
    sh(`echo >>src/core/a; ${commit}`);
    expect([full(), full(), full({ CELLAR_YEARS: '1' })]).toEqual([BOTH, [], BOTH]);
  });

  test('keeps its records out of git', () => {
    const { sh, full } = repository();
    full();
    expect(sh('git status --porcelain').stdout).toBe('');
    sh('git clean -qfdx -e node_modules');
    expect(full()).toEqual(BOTH);
  });

  test.each([
    'echo >>src/core/a',
    'touch src/core/new',
    'echo >>src/core/a; git add src',
    'rm src/core/a',
  ])('neither records nor skips after `%s`', (change) => {
    const { sh, full } = repository();
    const undo = 'git reset -q --hard; git clean -qfd';
    for (const line of [change, undo, change]) {
      sh(line);
      expect(full()).toEqual(BOTH);
    }
    sh(undo);
    expect(full()).toEqual([]);
  });

  test('records no step that fails, or whose files change while it runs', () => {
    const { sh, full, commit } = repository();
    const failed = sh('bash .ci/full soak txn', { DURING: 'false' });
    expect(failed.status).toBe(1);
    expect(failed.stdout).toMatch(/^soak +not passed/m);
    expect(full({ DURING: `echo >>src/core/a; ${commit}` })).toEqual(BOTH);
    expect(sh('ls build/passes').stdout).toBe('');
  });
});

test('the gate lints a kit again only after a failure or a change of that kit', () => {
  const { sh, commit } = repository();
  const lintKit = /^lint_kit\(\).*/m.exec(read('.ci/run'))[0];
  const script = `. .ci/steps.sh; ${lintKit}; lint_kit python Python`;
  const runs = (env = {}) => sh(script, env).stdout.includes('ran python');
  expect([runs({ DURING: 'false' }), runs(), runs()]).toEqual([true, true, false]);
  sh(`echo >>src/core/a; ${commit}`);
  expect(runs()).toBe(false);
  sh(`echo >>kits/python/a; ${commit}`);
  expect(runs()).toBe(true);
});
