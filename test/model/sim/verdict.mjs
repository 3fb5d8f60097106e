/** A check may wrap the error of a call. These errors show a broken mutant, not a fault that was found. */
const CRASH =
  /\b(?:Reference|Syntax|Type)Error\b|is not defined|is not a function|Cannot read properties/;
const FAILED_CHECK = /^FAILED seed (\d+) step \d+ \(of (\d+) .*\n((?:Sim|Operator)Failure: .*)\n/gm;

/** Returns a line about the first check that failed in the simulator's output, or null if none did. */
export function failedCheck(output) {
  for (const [, seed, steps, message] of output.matchAll(FAILED_CHECK)) {
    if (!CRASH.test(message))
      return `seed ${seed} after ${steps} operations: ${message.slice(0, 150)}`;
  }
  return null;
}
