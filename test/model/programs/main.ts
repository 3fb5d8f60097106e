/**
 * npm run suite -- programs [OPTIONS]
 *
 *     --seeds N       how many programs for each model; default 2,000, or 1 with --seed
 *     --seed N        the first seed; default a fresh one
 *     --way NAME      only open, openShared, localReads or connect
 *     --model NAME    only calls (model.ts) or map (map/sorted_map.ts)
 *     --clock NAME    only the programs with a running or a frozen clock
 *     --build DIR     a built checkout to test in place of this one
 *     --shrink N      how many failures of each topic are reduced and printed; default 1
 *     --without A,B   leaves features of the generators out, to look past a known fault
 *     --program JSON  runs a program that a failure has printed
 *
 * A seed fixes the program but not the timing, so a race may need several runs.
 */
import { randomInt } from 'node:crypto';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { CLOCKS, useClock } from './clock.ts';
import { generate } from './generate.ts';
import { holderProcess } from './holder.ts';
import { generateForMap } from './map/generate.ts';
import type { MapProgram } from './map/program.ts';
import { Mismatch } from './outcomes.ts';
import type { Program } from './program.ts';
import { Runner } from './run.ts';
import { shrink } from './shrink.ts';
import { WAYS, checkLocalReads } from './sites.ts';
import { hasSeedLeft } from './seed_budget.ts';

interface Case {
  seed: number;
  program: Program | MapProgram;
}

interface FailedRun extends Case {
  runner: Runner;
  failure: Mismatch;
}

const ROUND_SEEDS = 100;
const SLOW_MS = 5000;
const HANG_MS = 60_000;

const text = { type: 'string' } as const;
const { values } = parseArgs({
  options: {
    seeds: text,
    seed: text,
    way: text,
    clock: text,
    model: text,
    build: text,
    shrink: text,
    program: text,
    without: text,
  },
});
const first = Number(values.seed ?? randomInt(2 ** 30));
const count = Number(values.seeds ?? ((values.seed ?? values.program) ? 1 : 2000));
const shrinksMax = Number(values.shrink ?? 1);
const ways = WAYS.filter((way) => way === (values.way ?? way));
if (![first, count, shrinksMax].every(Number.isSafeInteger) || count < 1 || ways.length === 0) {
  throw new Error(
    `--seed, --seeds and --shrink take whole numbers, and --way one of ${WAYS.join(', ')}`,
  );
}
const models = Object.entries({ calls: generate, map: generateForMap }).filter(
  ([name]) => name === (values.model ?? name),
);
if (models.length === 0) throw new Error('--model takes calls or map');

const bundle = pathToFileURL(path.join(values.build ?? '.', 'dist/bundle/'));
const libraryUrl = new URL('library.js', bundle).href;
const library = {
  ...(await import(libraryUrl)),
  ...(await import(new URL('testing.js', bundle).href)),
};
const generators = values.program
  ? [() => JSON.parse(values.program!)]
  : models.map(([, one]) => one);
const generated = generators.flatMap((make) =>
  Array.from({ length: count }, (_, i): Case => ({
    seed: first + i,
    program: make(first + i, values.without?.split(',')),
  })),
);
const clockOf = (program: Case['program']) => ('clock' in program ? program.clock : 'running');
const cases = generated.filter(({ program }) => !values.clock || clockOf(program) === values.clock);
if (cases.length === 0) throw new Error(`no program has the clock ${values.clock}`);
const failures = new Map<string, FailedRun[]>();
/** Each counts against all programs that are running. */
const unhandled: Mismatch[] = [];
process.on('unhandledRejection', (error) => {
  unhandled.push(new Mismatch('unhandled rejection', String(error)));
});

/** Returns null if the program passes. A program that hangs ends the suite. */
async function findFailure(program: Case['program'], runner: Runner): Promise<Mismatch | null> {
  const watchdog = setTimeout(() => {
    console.log(`a program hangs on ${runner.way}: ${JSON.stringify(program)}`);
    process.exit(1);
  }, HANG_MS);
  const { length } = unhandled;
  try {
    await runner.run(program);
    return unhandled[length] ?? null;
  } catch (error) {
    if (error instanceof Mismatch) return error;
    const { name, message } = error as Error;
    return new Mismatch(`unexpected ${name}`, message);
  } finally {
    clearTimeout(watchdog);
  }
}

async function report({ seed, program, runner, failure }: FailedRun) {
  useClock(clockOf(program));
  let { message } = failure;
  const small = await shrink(program, async (candidate) => {
    const again = await findFailure(candidate, runner);
    if (again?.topic !== failure.topic) return false;
    ({ message } = again);
    return true;
  });
  await runner.close();
  console.log(
    `seed ${seed}: ${message}\n  --way ${runner.way} --program '${JSON.stringify(small)}'`,
  );
}

async function runSeeds(runner: Runner, chosen: Case[]) {
  for (const { seed, program } of chosen) {
    const begunMs = performance.now();
    const failure = await findFailure(program, runner);
    const tookMs = Math.round(performance.now() - begunMs);
    if (tookMs > SLOW_MS) console.log(`seed ${seed} took ${tookMs} ms on ${runner.way}`);
    if (failure === null) continue;
    failures.set(failure.topic, [
      ...(failures.get(failure.topic) ?? []),
      { seed, program, runner, failure },
    ]);
  }
  await runner.close();
}

console.log(`up to ${count} seeds from ${first} on ${ways.join(', ')}`);
const holders = ways.map(() => holderProcess(libraryUrl));
const runners = ways.map((way, i) => new Runner(way, library, holders[i]!));
let ran = 0;
// In rounds, so that each model and each clock has its share when the time is up.
while (hasSeedLeft(ran, count)) {
  const round = cases.filter(({ seed }) => seed >= first + ran && seed < first + ran + ROUND_SEEDS);
  for (const clock of CLOCKS) {
    useClock(clock);
    const chosen = round.filter(({ program }) => clockOf(program) === clock);
    await Promise.all(runners.map((runner) => runSeeds(runner, chosen)));
  }
  ran = Math.min(count, ran + ROUND_SEEDS);
}
const runCount = cases.filter(({ seed }) => seed < first + ran).length * ways.length;
for (const [topic, runs] of failures) {
  const examples = runs.slice(0, 6).map(({ seed, runner }) => `${seed} on ${runner.way}`);
  console.log(`${runs.length} × ${topic}: ${examples.join(', ')}`);
}
const failed = [...failures.values()].flat().length;
console.log(
  `${failed} of ${runCount} runs of ${ran} seeds failed, in ${Math.round(process.uptime())} s`,
);
for (const runs of failures.values())
  for (const run of runs.slice(0, shrinksMax)) await report(run);
for (const holder of holders) await holder.kill();
for (const runner of runners) {
  if (runner.way === 'localReads')
    console.log(
      `${runner.localReadCount} reads and ${runner.localTransactionCount} transactions were local`,
    );
  checkLocalReads(runner, 1);
}
process.exit(failed === 0 ? 0 : 1);
