/** Runs programs on the sources beside this file, and reports as the simulator does for its mutants. */
import { parseArgs } from 'node:util';
import { useClock } from '../programs/clock.ts';
import { runBuild } from './builds.ts';
import * as library from './library.ts';
import { IndexRunner } from './runner.ts';

/** The kind of expiry and the steps of the programs for what random ones do too seldom. */
const PLANS = {
  prepares: ['value', 'batch batch twoPhase twoPhase twoPhase expire expire expire'.split(' ')],
  // The order of two rows shows only if they want one unique value, and the first waits for the disk.
  batches: [undefined, Array(4).fill(['batch', 'flush', 'batch']).flat()],
};

export async function main(args: string[], print: (line: string) => void): Promise<number> {
  const { values } = parseArgs({
    args,
    options: { seeds: { type: 'string' }, theme: { type: 'string' } },
    strict: false,
  });
  const runner = new IndexRunner('open', library, null, ...(PLANS[values.theme] ?? []));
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
