/**
 * npm run suite -- programs [OPTIONS]
 *
 *     --seeds N       how many programs; default 2,000, or 1 with --seed
 *     --seed N        the first seed; default a fresh one
 *     --way NAME      only open, openShared or connect
 *     --build DIR     a built checkout to test in place of this one
 *     --shrink N      how many failures of each topic are reduced and printed; default 1
 *     --without A,B   leaves features of generate.ts out, to look past a known fault
 *     --program JSON  runs a program that a failure has printed
 *
 * A seed fixes the program but not the timing, so a race may need several runs.
 */
import { randomInt } from 'node:crypto';
import { cpSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { generate } from './generate.ts';
import { holderProcess } from './holder.ts';
import { Mismatch } from './outcomes.ts';
import type { Program } from './program.ts';
import { Runner } from './run.ts';
import { shrink } from './shrink.ts';
import { WAYS } from './sites.ts';

interface FailedRun {
  seed: number;
  runner: Runner;
  failure: Mismatch;
}

const SLOW_MS = 5000;
const HANG_MS = 60_000;

const text = { type: 'string' } as const;
const { values } = parseArgs({
  options: {
    seeds: text,
    seed: text,
    way: text,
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

// A bundle without the rest of its package starts no worker threads, which would take most of the time.
const bundle = new URL('../../../dist/bundle/', import.meta.url);
cpSync(path.resolve(values.build ?? '.', 'dist/bundle'), bundle, { recursive: true });
const libraryUrl = new URL('library.js', bundle).href;
const library = await import(libraryUrl);
const holder = holderProcess(libraryUrl);
const programOf = (seed: number): Program =>
  values.program ? JSON.parse(values.program) : generate(seed, values.without?.split(','));
const failures = new Map<string, FailedRun[]>();
/** Each counts against all programs that are running. */
const unhandled: Mismatch[] = [];
process.on('unhandledRejection', (error) => {
  unhandled.push(new Mismatch('unhandled rejection', String(error)));
});

/** Returns null if the program passes. A program that hangs ends the suite. */
async function findFailure(program: Program, runner: Runner): Promise<Mismatch | null> {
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

async function report({ seed, runner, failure }: FailedRun) {
  let { message } = failure;
  const small = await shrink(programOf(seed), async (candidate) => {
    const again = await findFailure(candidate, runner);
    if (again?.topic !== failure.topic) return false;
    ({ message } = again);
    return true;
  });
  console.log(
    `seed ${seed}: ${message}\n  --way ${runner.way} --program '${JSON.stringify(small)}'`,
  );
}

async function runSeeds(runner: Runner) {
  for (let seed = first; seed < first + count; seed++) {
    const begunMs = Date.now();
    const failure = await findFailure(programOf(seed), runner);
    const tookMs = Date.now() - begunMs;
    if (tookMs > SLOW_MS) console.log(`seed ${seed} took ${tookMs} ms on ${runner.way}`);
    if (failure === null) continue;
    failures.set(failure.topic, [
      ...(failures.get(failure.topic) ?? []),
      { seed, runner, failure },
    ]);
  }
}

console.log(`seeds ${first} to ${first + count - 1} on ${ways.join(', ')}`);
const runners = ways.map((way) => new Runner(way, library, holder));
await Promise.all(runners.map(runSeeds));
for (const [topic, runs] of failures) {
  const examples = runs.slice(0, 6).map(({ seed, runner }) => `${seed} on ${runner.way}`);
  console.log(`${runs.length} × ${topic}: ${examples.join(', ')}`);
}
const failed = [...failures.values()].flat().length;
console.log(
  `${failed} of ${count * ways.length} runs failed, in ${Math.round(process.uptime())} s`,
);
for (const runs of failures.values())
  for (const run of runs.slice(0, shrinksMax)) await report(run);
for (const runner of runners) await runner.close();
await holder.kill();
process.exit(failed === 0 ? 0 : 1);
