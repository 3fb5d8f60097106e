// npm run suite -- sim-mutants: makes one-line faults in the sources as they are loaded, one at a time, and lets the simulator
// look for each. Prints caught or missed; fails if one is missed, or if a text to replace is not there exactly once.
//   --seeds N: seeds tried a mutant (default 80);  --steps K: operations a seed (default 500);  --only WORD: by name
//   --from WORD: the first of this name and those behind it;  --quick: the sources as they are need not pass first
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { mutated } from '../../support/mutate.mjs';
import { MUTANTS } from './all_mutants.mjs';
import { failedCheck } from './verdict.mjs';

const MAINS = {
  transactions: 'test/model/two_phase/mutant_main.ts',
  indexes: 'test/model/indexes/mutant_main.ts',
  prepares: 'test/model/indexes/mutant_main.ts',
  batches: 'test/model/indexes/mutant_main.ts',
  builds: 'test/model/indexes/mutant_main.ts',
  conditions: 'test/model/region/conditions/mutant_main.ts',
};

const TIMEOUT_MS = 600_000;
const RUNNER = fileURLToPath(new URL('./sim_mutant_run.mjs', import.meta.url));

function option(name, otherwise) {
  const at = process.argv.indexOf(name);
  return at < 0 ? otherwise : process.argv[at + 1];
}

/** The result of one run: null if the simulator found nothing. */
function run(mutant, seeds, steps, theme) {
  return new Promise((resolve) => {
    const main = MAINS[theme] ?? 'test/model/sim/main.ts';
    const what = theme === undefined ? ['--steps', steps] : ['--operator', '--theme', theme];
    const child = spawn(process.execPath, [
      RUNNER,
      main,
      JSON.stringify(mutant),
      '--keep-going',
      '--seeds',
      seeds,
      ...what,
    ]);
    let output = '';
    child.stdout.on('data', (data) => {
      output += data;
      if (failedCheck(output) !== null) child.kill('SIGKILL');
    });
    let errors = '';
    child.stderr.on('data', (data) => (errors += data));
    const timer = setTimeout(() => {
      output += '\nhangs';
      child.kill('SIGKILL');
    }, TIMEOUT_MS);
    child.on('close', (status) => {
      clearTimeout(timer);
      resolve(status === 0 ? null : output + errors);
    });
  });
}

/** The lines that say how it was found. */
function summary(output) {
  const failed = /FAILED seed (\d+) step \d+ \(of (\d+)/.exec(output);
  const message =
    /^(?:\w*(?:Failure|Error|Exception)): .*$/m.exec(output)?.[0] ?? 'the process ended';
  const where = failed === null ? '' : `seed ${failed[1]} after ${failed[2]} operations: `;
  return where + message.slice(0, 150);
}

const only = option('--only', '');
const from = option('--from', '');
const first = MUTANTS.findIndex(({ name }) => name.includes(from));
const chosen = MUTANTS.slice(first).filter(({ name }) => name.includes(only));
// All texts are looked up first: a stale one fails at once.
chosen.forEach(mutated);
const waiting = [...chosen];
let missed = 0;

const inWorkers = (job) =>
  Promise.all(Array.from({ length: Math.min(2, availableParallelism()) }, job));

async function work() {
  for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
    const startMs = performance.now();
    const output = await run(
      mutant,
      option('--seeds', '80'),
      option('--steps', '500'),
      mutant.theme,
    );
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
    const check = failedCheck(output ?? '');
    if (check === null) missed++;
    const miss = output === null ? 'MISSED' : `MISSED, it only crashed: ${summary(output)}`;
    const verdict = check === null ? miss : `caught, ${check}`;
    console.log(`${mutant.name} (${seconds} s): ${verdict}`);
  }
}

/** The sources as they are must pass, else "caught" would mean nothing. */
async function checkUnchanged() {
  const themes = [...new Set(chosen.map((mutant) => mutant.theme))];
  let output = null;
  await inWorkers(async () => {
    while (output === null && themes.length > 0) {
      const theme = themes.shift();
      const found = await run(null, option('--seeds', '80'), option('--steps', '500'), theme);
      output ??= found;
    }
  });
  if (output === null) return true;
  console.log(`the sources as they are fail: ${summary(output)}\n${output.slice(-2000)}`);
  return false;
}

if (!process.argv.includes('--quick') && !(await checkUnchanged())) process.exit(1);
await inWorkers(work);
console.log(`${chosen.length - missed} of ${chosen.length} mutants caught`);
process.exitCode = missed === 0 ? 0 : 1;
