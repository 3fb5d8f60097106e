// Breaks each promise of docs/guarantees.md in a copy of the tree, and runs the tests that the promise
// names. Fails unless an assertion of one of them fails. `--only PATTERN` selects mutants by name.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { mutated } from '../../support/mutate.mjs';
import { MUTANTS } from './mutants.mjs';
import { promisesWith } from './promises.mjs';

const ROOT = path.resolve(import.meta.dirname, '../../..');
/** A mutant that only crashes or hangs the program shows nothing about the test. */
const NO_CHECK =
  /^(?:(?:Type|Reference|Syntax|Invariant)Error|Error: STACK_TRACE_ERROR)|timed out in/;

const copy = mkdtempSync(path.join(tmpdir(), 'cellar-guarantees-'));
const run = (command, ...words) =>
  spawnSync(command, words, { cwd: copy, env: { ...process.env, CELLAR_ROUNDS: '10' } });

function copyTree() {
  const listed = spawnSync('git', ['ls-files', '-zco', '--exclude-standard'], { cwd: ROOT });
  for (const file of listed.stdout.toString().split('\0').filter(Boolean))
    cpSync(path.join(ROOT, file), path.join(copy, file));
  symlinkSync(path.join(ROOT, 'node_modules'), path.join(copy, 'node_modules'));
}

/** Returns the pattern of a title, in which `…` is any end, and `%s` or `$name` any case. */
const patternOf = (title) =>
  title
    .split(/…|%\w|\$\w+/)
    .map((part) => part.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&'))
    .join('.*');

/** Returns the first line of the first failure; null if the test passes. Throws if it did not run. */
function failureOf({ title, file }) {
  const report = path.join(copy, 'report.json');
  rmSync(report, { force: true });
  const flags = ['--bail=1', '--reporter=json', `--outputFile=${report}`];
  run('node_modules/.bin/vitest', 'run', file, '-t', patternOf(title), ...flags);
  const { testResults, numPassedTests } = JSON.parse(readFileSync(report, 'utf8'));
  const [failure] = testResults.flatMap(({ assertionResults }) =>
    assertionResults.flatMap(({ failureMessages }) => failureMessages ?? []),
  );
  if (failure !== undefined) return failure.split('\n')[0].slice(0, 150);
  if (numPassedTests === 0) throw new Error(`"${title}" of ${file} did not run`);
  return null;
}

/** Returns how the promise's tests fail with the mutant; null if all pass. */
function tryMutant(mutant, text) {
  const file = path.join(copy, mutant.file);
  const original = readFileSync(file);
  writeFileSync(file, text);
  try {
    if (mutant.needsBuild && run(process.execPath, 'scripts/build_if_stale.mjs').status !== 0)
      throw new Error(`mutant '${mutant.name}' cannot be built`);
    for (const test of promisesWith(mutant.promise)[0].tests) {
      const failure = failureOf(test);
      if (failure !== null) return failure;
    }
    return null;
  } finally {
    writeFileSync(file, original);
  }
}

const only = process.argv.includes('--only')
  ? process.argv[process.argv.indexOf('--only') + 1]
  : '';
const chosen = MUTANTS.filter(({ name }) => new RegExp(only).test(name));
// A stale mutant fails at once.
const texts = chosen.map(mutated);
let missed = 0;
try {
  copyTree();
  for (const [at, mutant] of chosen.entries()) {
    const startMs = performance.now();
    const failure = tryMutant(mutant, texts[at]);
    const isCaught = failure !== null && !NO_CHECK.test(failure);
    if (!isCaught) missed++;
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
    console.log(
      `${mutant.name} (${seconds} s): ${isCaught ? 'caught' : 'MISSED'}, ${failure ?? 'all pass'}`,
    );
  }
} finally {
  rmSync(copy, { recursive: true, force: true });
}
console.log(`${chosen.length - missed} of ${chosen.length} broken promises caught`);
process.exitCode = missed === 0 ? 0 : 1;
