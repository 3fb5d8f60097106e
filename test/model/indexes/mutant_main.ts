/** Runs programs on the sources beside this file, and reports as the simulator does for its mutants. */
import { parseArgs } from 'node:util';
import { useClock } from '../programs/clock.ts';
import { runBuild } from './builds.ts';
import * as library from './library.ts';
import { IndexRunner } from './runner.ts';

/** Random programs have too few two-phase transactions, and seldom let their values expire. */
const PREPARES = 'batch batch twoPhase twoPhase twoPhase expire expire expire'.split(' ');

export async function main(args: string[], print: (line: string) => void): Promise<number> {
  const { values } = parseArgs({
    args,
    options: { seeds: { type: 'string' }, theme: { type: 'string' } },
    strict: false,
  });
  const only = values.theme === 'prepares' ? ['value', PREPARES] : [];
  const runner = new IndexRunner('open', library, null, ...only);
  useClock('frozen');
  for (let seed = 1; seed <= Number(values.seeds); seed++) {
    try {
      await (values.theme === 'builds' ? runBuild(seed) : runner.run(seed));
    } catch (error) {
      if (error.code !== 'ERR_ASSERTION') throw error;
      const steps = error.message.split('after: ').at(-1).split(', ');
      print(`FAILED seed ${seed} step ${steps.length} (of ${steps.length} steps)`);
      print(`SimFailure: the model differs after ${steps.at(-1)}`);
      return 1;
    }
  }
  await runner.close();
  return 0;
}
