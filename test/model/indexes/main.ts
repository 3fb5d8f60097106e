/**
 * npm run suite -- indexes [OPTIONS]
 *
 *     --seeds N   how many programs on each connection; default 2,000, or 1 with --seed
 *     --seed N    the first seed; default a fresh one
 *     --way NAME  only open, openShared or connect
 *
 * A seed fixes the choices but not the timing, so a race may need several runs.
 */
import { randomInt } from 'node:crypto';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { useClock } from '../programs/clock.ts';
import { holderProcess } from '../programs/holder.ts';
import { WAYS } from '../programs/sites.ts';
import { IndexRunner } from './program.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({ options: { seeds: text, seed: text, way: text } });
const first = Number(values.seed ?? randomInt(2 ** 30));
const count = Number(values.seeds ?? (values.seed ? 1 : 2000));
const ways = WAYS.filter((way) => way === (values.way ?? way));
if (![first, count].every(Number.isSafeInteger) || count < 1 || ways.length === 0)
  throw new Error(`--seed and --seeds take whole numbers, and --way one of ${WAYS.join(', ')}`);

const bundle = pathToFileURL(path.resolve('dist/bundle') + path.sep);
const libraryUrl = new URL('library.js', bundle).href;
const library = {
  ...(await import(libraryUrl)),
  ...(await import(new URL('testing.js', bundle).href)),
};
const holder = holderProcess(libraryUrl);
let failed = 0;
useClock('frozen');
// One connection after another, because a program moves the clock of the whole process.
for (const way of ways) {
  const runner = new IndexRunner(way, library, holder);
  for (let seed = first; seed < first + count; seed++) {
    await runner
      .run(seed)
      .catch(
        (error) =>
          ++failed <= 5 &&
          console.log(error.message, error.stack.match(/^ {4}at .*/gm)?.slice(0, 4)),
      );
  }
  await runner.close();
  console.log(
    `${way}: seeds ${first} to ${first + count - 1}, until ${Math.round(process.uptime())} s`,
  );
}
console.log(`${failed} of ${count * ways.length} runs failed`);
await holder.kill();
process.exit(failed === 0 ? 0 : 1);
