/** The scripts of `.ci` skip only what has passed, and record only what has. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'fs-extra';
import { describe, expect, test, vi } from 'vitest';
import { scratchFolder } from '../../support/processes.ts';

const COMMIT = 'git add -A && git -c user.name=a -c user.email=a@example.com commit -qm a';
const ranIn = ({ stdout }) => [...stdout.matchAll(/^ran (.*)/gm)].map(([, name]) => name);

/** Returns a repository with the real `.ci`, whose steps run `$DURING` with their name as `$1`. */
function repository() {
  const cwd = scratchFolder();
  const env = { ...process.env, PATH: `${cwd}/bin:${process.env['PATH']}` };
  const sh = (line: string, more = {}) =>
    spawnSync('bash', ['-c', line], { cwd, encoding: 'utf8', env: { ...env, ...more } });
  const stub = '#!/bin/sh\necho "ran $1"; eval "${DURING:-}"';
  fs.copySync('.ci', `${cwd}/.ci`, { filter: (file) => !file.endsWith('passes.txt') });
  const commands = fs.readFileSync('.ci/commands.txt', 'utf8');
  const files = {
    '.gitignore': fs.readFileSync('.gitignore'),
    '.ci/commands.txt': commands.replaceAll(/^([a-z0-9-]+):.*/gm, '$1: step 60 sh test/suite $1'),
    '.ci/tools.sh': 'has_tools() { missing=tool; [ "$1" != "${LACKING:-}" ]; }',
    'test/suite': stub,
    'bin/npm': stub,
    // Node would start twice for each step, to build nothing and to print its version.
    'bin/node': '#!/bin/sh\n[ "$1" != --version ] || echo "${RELEASE:-v26.1.0}"',
  };
  for (const [file, text] of Object.entries(files))
    fs.outputFileSync(`${cwd}/${file}`, text, { mode: 0o755 });
  const folders = 'src/core src/cli/load examples docs kits/python node_modules';
  for (const folder of folders.split(' ')) fs.outputFileSync(`${cwd}/${folder}/a`, '');
  expect(sh(`git init -q && ${COMMIT}`).status).toBe(0);
  /** Returns the steps that ran. `programs` reads examples, and `txn` does not. */
  const full = (more = {}) => ranIn(sh('bash .ci/full programs txn', more));
  const recorded = () => sh('cut -d" " -f1 .ci/passes.txt').stdout.split('\n').filter(Boolean);
  return { cwd, env, sh, full, recorded };
}

describe('the release check', () => {
  const BOTH = ['programs', 'txn'];

  test('skips the steps whose inputs are those of their last pass, and prints a table', () => {
    const { sh, full } = repository();
    expect(full()).toEqual(BOTH);
    sh(`echo >>docs/a; echo >>src/cli/load/a; ${COMMIT}`);
    const again = sh('bash .ci/full programs txn');
    expect([again.status, ranIn(again)]).toEqual([0, []]);
    expect(again.stdout).toMatch(/^programs +skipped +\w{8} +\d+$/m);
    sh(`echo >>examples/a; ${COMMIT}`);
    expect(full()).toEqual(['programs']);
    sh(`sed -i '/^txn:/s/60/61/' .ci/commands.txt; ${COMMIT}`);
    expect(full()).toEqual(['txn']);
    sh(`echo >>src/core/a; ${COMMIT}`);
    expect([full(), full({ RELEASE: 'v26.2.0' }), full({ RELEASE: 'v27.0.0' })]).toEqual([
      BOTH,
      [],
      BOTH,
    ]);
    expect([full(), full({ CELLAR_YEARS: '1' })]).toEqual([BOTH, BOTH]);
  });

  test('keeps its passes in a file of git, which is in no hash', () => {
    const { sh, full } = repository();
    // The inputs of `figures` are the whole repository.
    expect(ranIn(sh('bash .ci/full figures'))).toEqual(['figures']);
    full();
    expect(sh('git status --porcelain').stdout).toBe('?? .ci/passes.txt\n');
    expect(sh('cat .ci/passes.txt').stdout).toMatch(/^([a-z]+ \w{40} \d+\n){3}$/);
    const clone = `${COMMIT}; git clone -q . build; mkdir build/node_modules`;
    expect(sh(`${clone}; bash build/.ci/full figures txn`).stdout).toMatch(
      /^figures +skipped.*\ntxn +skipped/m,
    );
  });

  test.each([
    'echo >>src/core/a',
    'touch src/core/new',
    'echo >>src/core/a; git add src',
    'rm src/core/a',
  ])('neither records nor skips after `%s`', (change) => {
    const { sh, full } = repository();
    const undo = 'git reset -q --hard; git clean -qfd src';
    for (const line of [change, undo, change]) {
      sh(line);
      expect(full()).toEqual(BOTH);
    }
    sh(undo);
    expect(full()).toEqual([]);
  });

  test('records no step that fails, lacks a tool, or whose files change while it runs', () => {
    const { sh, full, recorded } = repository();
    const failed = sh('bash .ci/full programs txn', { DURING: 'false', LACKING: 'txn' });
    expect(failed.status).toBe(1);
    expect(failed.stdout).toMatch(/^programs +not passed/m);
    expect(failed.stdout).toContain('txn: not run, because it needs tool\n0 passed, 2 failed');
    expect(full({ DURING: `echo >>src/core/a; ${COMMIT}` })).toEqual(BOTH);
    expect([sh('bash .ci/full t.n').status, recorded()]).toEqual([2, []]);
  });

  test.each(['SIGTERM', 'SIGKILL'])('loses only the step that a %s cuts off', async (signal) => {
    const { cwd, env, sh, full } = repository();
    const DURING = '[ $1 = programs ] || { touch build; while [ -f build ]; do sleep 0.1; done; }';
    const args = ['.ci/full', ...BOTH];
    const child = spawn('bash', args, { cwd, env: { ...env, DURING, TMPDIR: scratchFolder() } });
    await vi.waitFor(() => expect(fs.existsSync(`${cwd}/build`)).toBe(true), 30_000);
    child.kill(signal);
    await once(child, 'exit');
    sh('rm build');
    expect(full()).toEqual(['txn']);
  });
});

describe('the gate', () => {
  const ALWAYS = ['ci', 'check', 'test'];

  test("always checks and tests, and runs a lint or HBase's tests only for their own folders", () => {
    const { sh } = repository();
    const gate = (more = {}) => ranIn(sh('bash .ci/run', more));
    const rare = (ran) => ran.filter((step) => /^(lint|hbase)-/.test(step));
    const first = sh('bash .ci/run', { DURING: '[ $1 != lint-python ]' });
    expect([first.status, rare(ranIn(first)).length]).toEqual([1, 4]);
    expect(first.stdout).toMatch(/^failed: lint-python\n\d+ passed, 1 failed\n$/m);
    expect([gate(), gate()]).toEqual([[...ALWAYS, 'lint-python'], ALWAYS]);
    sh(`echo >>src/core/a; echo >>kits/python/a; ${COMMIT}`);
    const ran = gate();
    expect([ran.includes('process'), rare(ran)]).toEqual([true, ['lint-python']]);
  });

  test('stops at a failure of the check', () => {
    const ended = repository().sh('bash .ci/run', { DURING: '[ $1 != check ]' });
    expect([ended.status, ranIn(ended)]).toEqual([1, ['ci', 'check']]);
  });
});

test('a search shares its time, reports a finding and records nothing', () => {
  const { sh, recorded } = repository();
  const DURING = 'echo "for $CELLAR_BUDGET_SECONDS s"; [ $1 != fuzz ]';
  const ended = sh('bash .ci/search 3 year fuzz', { DURING });
  expect([ended.status, ranIn(ended), recorded()]).toEqual([1, ['year', 'fuzz'], []]);
  expect(ended.stdout).toMatch(/for 90 s[^]*for 90 s[^]*failed: fuzz\n1 passed, 1 failed/);
  for (const words of ['', '0', 'year', '3 txn'])
    expect(sh(`bash .ci/search ${words}`).status).toBe(2);
});
