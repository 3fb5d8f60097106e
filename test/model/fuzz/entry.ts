/** The module that Jazzer.js loads. FUZZ_TARGET names the target, FUZZ_DIR its work folder. */
import { createHash } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { TARGETS } from './targets.ts';

export { TARGETS };

/** Saves the first input that fails at each place in the code, and lets the run go on. */
export async function fuzz(input: Buffer): Promise<void> {
  const kept = Buffer.from(input);
  // Jazzer's source maps of the bundle take many seconds for the first stack trace.
  Reflect.set(Error, 'prepareStackTrace', undefined);
  try {
    await TARGETS[process.env['FUZZ_TARGET']!]!.run(input);
  } catch (error) {
    const stack = error instanceof Error ? error.stack! : String(error);
    const place = stack.match(/^ +at .*/gm)?.slice(0, 2) ?? [stack];
    const id = createHash('sha1').update(place.join()).digest('hex').slice(0, 8);
    const file = `${process.env['FUZZ_DIR']}/finding-${id}`;
    if (existsSync(file)) return;
    writeFileSync(file, kept);
    writeFileSync(`${file}.txt`, stack);
  }
}
