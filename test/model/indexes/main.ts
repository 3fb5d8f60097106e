/**
 * npm run suite -- indexes [OPTIONS]
 *
 *     --seeds N   how many programs on each connection; default 2,000, or 1 with --seed
 *     --seed N    the first seed; default a fresh one
 *     --way NAME  only open, openShared, localReads or connect
 *     --expiry KIND  only tables that expire by value or by record
 *
 * A seed fixes the choices but not the timing, so a race may need several runs.
 */
import { fork } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { useClock } from '../programs/clock.ts';
import { holderProcess } from '../programs/holder.ts';
import { WAYS, checkLocalReads, isShared, type Way } from '../programs/sites.ts';
import { IndexRunner } from './runner.ts';
import { hasSeedLeft } from '../programs/seed_budget.ts';

/** The programs on a shared folder take five times as long, because they start holders. */
const SHARED_PROCESSES = 3;
/**
 * A holder is killed after about seven programs, before V8's optimizing compiler has paid for itself.
 * The other connections run the engine optimized.
 */
const HOLDER_FLAGS = ['--no-opt'];

const text = { type: 'string' } as const;
const { values } = parseArgs({ options: { seeds: text, seed: text, way: text, expiry: text } });
const first = Number(values.seed ?? randomInt(2 ** 30));
const count = Number(values.seeds ?? (values.seed ? 1 : 2000));
const ways = WAYS.filter((way) => way === (values.way ?? way));
if (![first, count].every(Number.isSafeInteger) || count < 1 || ways.length === 0)
  throw new Error(`--seed and --seeds take whole numbers, and --way one of ${WAYS.join(', ')}`);

/** Returns whether all programs passed. */
async function runSeeds(way: Way): Promise<boolean> {
  const urlOf = (file: string) => pathToFileURL(path.resolve('dist', file)).href;
  // As library.ts. The bundle does not export the functions of the commands.
  const library = {};
  for (const folder of [
    'records',
    'records/types',
    'tools/migration',
    'base/calls',
    'base/model',
    'testing',
    '.',
  ])
    Object.assign(library, await import(urlOf(`${folder}/index.js`)));
  const holder = holderProcess(urlOf('bundle/library.js'), HOLDER_FLAGS);
  const runner = new IndexRunner(way, library, holder, values.expiry);
  let failed = 0;
  useClock('frozen');
  let ran = 0;
  while (hasSeedLeft(ran, count)) {
    const seed = first + ran++;
    await runner.run(seed).catch((error) => {
      if (++failed <= 5) console.log(error.message, error.stack.match(/^ {4}at .*/gm)?.slice(0, 4));
      else console.log(`seed ${seed}: ${error.message.split('\n')[0]}`);
    });
  }
  await runner.close();
  await holder.kill();
  const seconds = Math.round(process.uptime());
  console.log(`${way}: ${failed} of ${ran} seeds from ${first} failed, in ${seconds} s`);
  checkLocalReads(runner, 5);
  return failed === 0;
}

/** As `runSeeds`. A program moves the clock of its whole process, so connections cannot share one. */
async function runApart(way: Way): Promise<boolean> {
  const size = Math.ceil(count / (isShared(way) ? SHARED_PROCESSES : 1));
  const runs = [];
  for (let at = 0; at < count; at += size)
    runs.push(forkSeeds(way, first + at, Math.min(size, count - at)));
  return (await Promise.all(runs)).every(Boolean);
}

async function forkSeeds(way: Way, seed: number, seeds: number): Promise<boolean> {
  const args = [`--way=${way}`, `--seed=${seed}`, `--seeds=${seeds}`];
  if (values.expiry !== undefined) args.push(`--expiry=${values.expiry}`);
  const [code, signal] = await once(fork(new URL(import.meta.url), args), 'exit');
  if (signal !== null) console.log(`${way}: ended by ${signal}`);
  return code === 0;
}

process.on('disconnect', () => process.exit(1));
const passed = await Promise.all(ways.map(ways.length === 1 ? runSeeds : runApart));
process.exit(passed.every(Boolean) ? 0 : 1);
