/** Brings the store's results into the model's form, and compares them. */
import { isDeepStrictEqual } from 'node:util';
import type { Result } from '../../../src/index.ts';
import type { Outcome } from './model.ts';

/** The store did not do what the model allows. `topic` stays the same when the program shrinks. */
export class Mismatch extends Error {
  readonly topic: string;

  constructor(topic: string, detail: string) {
    super(`${topic}: ${detail}`);
    this.topic = topic;
  }
}

export const latin1 = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');

export const showResult = (result: Result | null) =>
  (result?.cells ?? [])
    .map(({ family, qualifier, value }) => `${family}:${latin1(qualifier)}=${latin1(value)}`)
    .join(' ');

export const showRow = (result: Result) => `${result.rowText} ${showResult(result)}`;

/** The message is for the report, and takes no part in comparisons. */
export const failure = (error): Outcome =>
  Object.defineProperty({ error: error.code ?? String(error) }, 'message', {
    value: error.message,
  });

export const outcomeOf = <T>(call: Promise<T>, convert: (result: T) => unknown): Promise<Outcome> =>
  call.then((result) => ({ value: convert(result) }), failure);

const brief = (value: unknown) =>
  String(JSON.stringify(value))
    .replace(/\.{9,}/g, (padding) => `<${padding.length} dots>`)
    .slice(0, 300);

/** Throws Mismatch unless `found` is one of `allowed`. */
export function expectOneOf(topic: string, found, allowed: readonly unknown[]) {
  if (allowed.some((one) => isDeepStrictEqual(one, found))) return;
  const detail = `found ${brief(found)}, expected ${allowed.slice(0, 4).map(brief).join(' or ')}`;
  if (found?.error === undefined) throw new Mismatch(topic, detail);
  throw new Mismatch(`${topic} (${found.error})`, `${detail}; ${brief(found.message)}`);
}

/** Throws Mismatch at the first difference. */
export function expectList(topic: string, found: readonly unknown[], expected: readonly unknown[]) {
  for (let i = 0; i < Math.max(found.length, expected.length); i++) {
    if (found[i] !== expected[i]) expectOneOf(topic, found[i], [expected[i]]);
  }
}
