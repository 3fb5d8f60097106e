/** State that the shell's commands share, and checks of their arguments. */
import { IllegalArgumentException, closest } from '../../base/model/index.ts';
import type { CliIo, TargetConnection } from '../runtime/context.ts';
import type { Printer } from '../runtime/output.ts';
import { isHash, isInteger, isList, rubyString, textOf } from './ruby/index.ts';
import type { ShellHash, ShellValue } from './ruby/index.ts';

export interface ShellSession {
  readonly io: CliIo;
  readonly store: TargetConnection;
  readonly printer: Printer;
  /** Set by Ctrl-C: a running command stops at its next chance. */
  isStopped: boolean;
  /** Set by `exit`. */
  isDone: boolean;
  /** Set by `exit STATUS`. */
  exitStatus?: number;
}

export type ShellArguments = readonly ShellValue[];

export interface ShellCommand {
  readonly name: string;
  /** Heading in `help`. */
  readonly group: string;
  /** Examples, one a line. */
  readonly usage: string;
  /** Prints the command's output. May return the value that a script can assign. */
  run(session: ShellSession, args: ShellArguments): Promise<ShellValue> | Promise<void>;
}

/** Returns a required argument as text. Throws IllegalArgumentException naming the argument. */
export function textArgument(args: ShellArguments, index: number, what: string): string {
  return textOf(bytesArgument(args, index, what));
}

/** Returns a required argument as Ruby's `to_s` gives it. Throws IllegalArgumentException. */
export function bytesArgument(
  args: ShellArguments,
  index: number,
  what: string,
): Uint8Array | string {
  const value = args[index];
  if (value === undefined || value === null || isHash(value) || isList(value)) {
    throw new IllegalArgumentException(`argument ${index + 1} must be the ${what}`);
  }
  return rubyString(value);
}

/** Returns a hash argument; an absent one is empty. Throws IllegalArgumentException. */
export function hashArgument(args: ShellArguments, index: number): ShellHash {
  const value = args[index];
  if (value === undefined) return new Map();
  if (!isHash(value)) throw new IllegalArgumentException(`argument ${index + 1} must be a hash`);
  return value;
}

/** Returns a 64-bit number; undefined for nil or no value. Throws IllegalArgumentException. */
export function integerArgument(value: ShellValue | undefined, what: string): bigint | undefined {
  if (value === undefined || value === null) return undefined;
  if (isInteger(value) || (typeof value === 'string' && /^-?\d+$/.test(value)))
    return BigInt(value);
  throw new IllegalArgumentException(`${what} must be an integer`);
}

/** Refuses arguments that a command does not read. */
export function requireArgumentCount(args: ShellArguments, min: number, max: number): void {
  if (args.length >= min && args.length <= max) return;
  const wanted = min === max ? `${min}` : `${min} to ${max}`;
  throw new IllegalArgumentException(
    `wrong number of arguments: ${args.length} instead of ${wanted}`,
  );
}

/** Refuses options that a command does not read. HBase's shell ignores them. */
export function requireOptionNames(
  hash: ShellHash,
  known: readonly string[],
  command: string,
): void {
  const name = [...hash.keys()].map(textOf).find((one) => !known.includes(one));
  if (name === undefined) return;
  const hint = closest(name, known);
  throw new IllegalArgumentException(
    `Unknown option ${name} of ${command}${hint === null ? '' : ` (did you mean ${hint}?)`}`,
  );
}
