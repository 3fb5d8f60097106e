/** Runs the random conditions, and reports as the simulator does for its mutants. */
import { runConditions } from './program.ts';

export async function main(args: string[], print: (line: string) => void): Promise<number> {
  const seeds = Number(args[args.indexOf('--seeds') + 1]);
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      await runConditions(seed);
    } catch (error) {
      if (!['AssertionError', 'InvariantError'].includes(error.name)) throw error;
      print(`FAILED seed ${seed} step 1 (of 1 program)\nSimFailure: ${error.message}`);
      return 1;
    }
  }
  return 0;
}
