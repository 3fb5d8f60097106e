/** Lets users call a function without its first argument, the `Env`. */
import { realEnv } from '../io/index.ts';
import type { Env } from '../io/index.ts';
import {
  IllegalArgumentException,
  Mistakes,
  checkIgnoredOptions,
  checkOptions,
  shown,
} from '../base/model/index.ts';
import type { CheckedCall, OptionRules } from '../base/model/index.ts';

/** Checks one argument of `operation` and returns it, or its default. */
interface Parameter<T> {
  (given: unknown, operation: string): T;
  /** Reports probable mistakes, and refuses only what would lose data. It may return a correction. */
  readonly checkLeniently?: (call: CheckedCall, given: unknown, next: unknown) => unknown;
}

/**
 * Calls `run` and returns its result. Arguments that begin with an `Env` are checked leniently,
 * because programs written for that form may pass options that the checks would refuse. Otherwise
 * they are checked in full, and `run` gets a real `Env` whose workers end with the call. Throws
 * IllegalArgumentException for a bad argument.
 */
export async function callWithEnv<A extends unknown[], R>(
  operation: string,
  run: (env: Env, ...rest: A) => Promise<R>,
  given: readonly unknown[],
  parameters: NoInfer<{ [I in keyof A]-?: Parameter<A[I]> }>,
): Promise<R> {
  const [first, ...rest] = given;
  const call = { mistakes: Mistakes.OF_PROCESS, operation };
  const checkLeniently = (args: readonly unknown[]): A =>
    args.map((one, i) => parameters[i]?.checkLeniently?.(call, one, args[i + 1]) ?? one) as A;
  if (isEnv(first)) return run(first, ...checkLeniently(rest));
  const checked = parameters.map((check, i) => check(given[i], operation));
  const extra = given.slice(parameters.length).find((value) => value !== undefined);
  if (extra !== undefined) {
    throw new IllegalArgumentException(`${operation} got an extra argument: ${shown(extra)}`);
  }
  checkLeniently(checked);
  const env = realEnv();
  try {
    return await run(env, ...(checked as A));
  } finally {
    await env.executor.close();
  }
}

function isEnv(value: unknown): value is Env {
  return typeof value === 'object' && value !== null && 'fs' in value;
}

/** Returns the check of a path. `what` names the folder in the error. */
export function folderParameter(what: string): Parameter<string> {
  return (given, operation) => {
    if (typeof given === 'string' && given !== '' && !given.includes('\0')) return given;
    throw new IllegalArgumentException(
      `${operation} needs the path of ${what}, not ${shown(given)}`,
    );
  };
}

/** Returns the check of an optional object. After an `Env`, only `checkLeniently` runs. */
export function optionsParameter<T>(
  rules: OptionRules,
  checkLeniently: NonNullable<Parameter<T>['checkLeniently']> = (call, given) =>
    checkIgnoredOptions(call, given, Object.keys(rules)),
): Parameter<T> {
  const check: Parameter<T> = (given = {}, operation) => {
    checkOptions(given as object, rules, operation);
    return given as T;
  };
  return Object.assign(check, { checkLeniently });
}
