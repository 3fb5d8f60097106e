/** Checks histories on the sources beside this file, and reports as the simulator does for its mutants. */
import { checkHistory } from './history.ts';

const OPERATIONS = 300;

export async function main(args: string[], print: (line: string) => void): Promise<number> {
  const seeds = Number(args[args.indexOf('--seeds') + 1]);
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      await checkHistory({ seed, operations: OPERATIONS, spillBytes: 262_144 });
    } catch (error) {
      if (!/the model has/.test(error.message)) throw error;
      print(`FAILED seed ${seed} step ${OPERATIONS} (of ${OPERATIONS} steps)`);
      print(`SimFailure: ${error.message}`);
      return 1;
    }
  }
  return 0;
}
