/** Collects the warnings of probable mistakes that a quick test emits, in place of printing them. */
import { expect } from 'vitest';
import type { MistakeCode } from '../../src/base/model/index.ts';

const QUICK_TEST = /[\\/]test[\\/](unit|release)[\\/]/;
const emitted = new Map<string, string>();
const expected = new Set<string>();

const emitWarning = process.emitWarning.bind(process);
process.emitWarning = (warning: string | Error, ...rest: unknown[]): void => {
  const code = /CELLAR_[A-Z_]+/.exec(JSON.stringify([warning, rest]))?.[0];
  if (code !== undefined && QUICK_TEST.test(expect.getState().testPath ?? ''))
    emitted.set(code, String(warning));
  else Reflect.apply(emitWarning, process, [warning, ...rest]);
};

/** Makes the running test fail unless it warns of each of these mistakes. */
export function expectMistakes(...codes: MistakeCode[]): void {
  for (const code of codes) expected.add(code);
}

/** Throws unless exactly the expected mistakes were emitted since the last call. */
export function checkMistakes(): void {
  const [found, wanted] = [new Map(emitted), [...expected].sort()];
  emitted.clear();
  expected.clear();
  const texts = [...found.values()].join('\n');
  expect([...found.keys()].sort(), `warnings of mistakes\n${texts}`).toEqual(wanted);
}
