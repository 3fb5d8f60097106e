/** The rules of a call's options: which it takes, and what happens to the others. */
import { isDate, isPlainObject } from '../../io/index.ts';
import { IllegalArgumentException } from './errors.ts';
import type { MistakeSubject, Mistakes } from './mistakes.ts';
import { checkOptionNames, closest, editDistance, shown } from './values.ts';

/** The values that an option accepts, and their description for an error. */
export type OptionRule = readonly [expected: string, accepts: (value: unknown) => boolean];
export type OptionRules = Readonly<Record<string, OptionRule>>;

export const isTexts = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every((item) => typeof item === 'string');

/** Returns the rule of an option with this `typeof`. Null is no object here. */
export const ofType = (type: string): OptionRule => [
  `${type === 'object' ? 'an' : 'a'} ${type}`,
  (value) => typeof value === type && value !== null,
];

/** Returns what is wrong with the value of an option, in words; null if it fits or is undefined. */
export function describeBadValue(
  operation: string,
  name: string,
  [expected, accepts]: OptionRule,
  value: unknown,
): string | null {
  if (value === undefined || accepts(value)) return null;
  return `Option '${name}' of ${operation} must be ${expected}, not ${shown(value)}`;
}

/** Throws IllegalArgumentException for an unknown option, or a value that breaks its rule. */
export function checkOptions(options: object, rules: OptionRules, operation: string): void {
  // A Date has no keys, so a restore would take it for no options and ignore the time.
  if (isDate(options)) {
    throw new IllegalArgumentException(`Options of ${operation} must be an object, not a Date`);
  }
  checkOptionNames(options, new Set(Object.keys(rules)), operation);
  for (const [name, rule] of Object.entries(rules)) {
    const problem = describeBadValue(operation, name, rule, Reflect.get(options, name));
    if (problem !== null) throw new IllegalArgumentException(problem);
  }
}

/** One call of a public method. */
export interface CheckedCall extends Omit<MistakeSubject, 'option'> {
  readonly mistakes: Mistakes;
  readonly operation: string;
}

/**
 * Checks the names of options for a call that has ignored unknown ones in earlier releases. They are
 * probable mistakes. `guards` would narrow or prevent the call, so it throws
 * IllegalArgumentException for one that the call does not take, and for a near miss of one.
 */
export function checkIgnoredOptions(
  { mistakes, operation, table, isReleased }: CheckedCall,
  given: unknown,
  takes: readonly string[],
  guards: readonly string[] = [],
): void {
  // As the callback of `map` or `forEach`, a method gets an index and a collection here.
  if (typeof given !== 'object' || given === null || Symbol.iterator in given) return;
  const options = given as Readonly<Record<string, unknown>>;
  const unknown = Object.keys(options).filter(
    (name) => !takes.includes(name) && options[name] !== undefined,
  );
  const hintFor = (name: string): string => {
    const meant = closest(name, takes);
    return meant === null ? '' : ` (did you mean '${meant}'?)`;
  };
  const isMissing = (guard: string): boolean =>
    !takes.includes(guard) || options[guard] === undefined;
  for (const name of unknown) {
    const isMeant = (guard: string): boolean =>
      isMissing(guard) && isNearMiss(name, guard) && !isIdle(guard, options[name]);
    if (!guards.some(isMeant)) continue;
    throw new IllegalArgumentException(
      `Unknown option '${name}' of ${operation}${hintFor(name)}. The call would ignore it, so nothing was changed`,
    );
  }
  // An instance of a class, such as an event, has members that nobody meant as options.
  if (!isPlainObject(given)) return;
  for (const option of unknown) {
    const text = `${operation} ignores the unknown option '${option}'${hintFor(option)}`;
    mistakes.report('CELLAR_BAD_OPTION', text, { table, option, isReleased });
  }
}

/** Whether a guard with this value asks for what the call does without it. */
const isIdle = (guard: string, value: unknown): boolean =>
  !value || (Array.isArray(value) && value.length === 0 && guard !== 'tables');

/**
 * Returns the first option that is `tables` or a near miss of it, such as `table`, with the names in
 * it. Returns null if no such option has names.
 */
export function findTablesOption(given: unknown): { option: string; tables: string[] } | null {
  if (typeof given !== 'object' || given === null || Symbol.iterator in given) return null;
  for (const [option, value] of Object.entries(given) as [string, unknown][]) {
    const tables = typeof value === 'string' ? [value] : value;
    if (isTexts(tables) && isNearMiss(option, 'tables')) return { option, tables };
  }
  return null;
}

const lettersOf = (name: string): string => name.toLowerCase().replaceAll(/[_-]/g, '');
const sorted = (letters: string): string => letters.split('').sort().join('');

function isNearMiss(name: string, guard: string): boolean {
  const [given, meant] = [lettersOf(name), lettersOf(guard)];
  // Two edits turn a short name into another word: `title` into `table`, `ttl` into `ts`.
  const editsMax = meant.length >= 8 ? 2 : meant.length >= 4 ? 1 : 0;
  const edits = editDistance(given, meant);
  return edits <= editsMax || (edits === 2 && sorted(given) === sorted(meant));
}
