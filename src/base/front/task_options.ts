/** The rules for the options of backups, restores, exports, imports, forks, pushes and pulls. */
import { isPlainObject } from '../../io/index.ts';
import {
  IllegalArgumentException,
  checkIgnoredOptions,
  describeBadValue,
  findTablesOption,
  isTexts,
  ofType,
  shown,
} from '../model/index.ts';
import type { CheckedCall, OptionRule, OptionRules } from '../model/index.ts';
import type { CallCheck, CallChecks } from './call_checks.ts';
import { checkSelector, isFilledCollection } from './selectors.ts';

type BackupsMethod = 'create' | 'restore' | 'export' | 'import' | 'fork';
type Operation =
  | BackupsMethod
  | 'openReadOnly'
  | 'verify'
  | 'push'
  | 'pull'
  | 'pullStatus'
  | 'unfollow';

const atLeast = (least: number): OptionRule => [
  `a number of at least ${least}`,
  (value) => typeof value === 'number' && value >= least,
];
const isTime = (value: unknown): boolean =>
  typeof value === 'bigint' || Number.isFinite((value as Partial<Date> | null)?.getTime?.());

const [FLAG, TEXT, OBJECT] = [ofType('boolean'), ofType('string'), ofType('object')];
/** The operation checks the value itself, before any change. */
const OWN: OptionRule = ['', () => true];
const TABLES: OptionRule = ['an array of table names', isTexts];
const LOGGER: OptionRule = ['a logger', OBJECT[1]];
const RENAME: OptionRule = [
  'an object of new names by old name',
  (value) => OBJECT[1](value) && isPlainObject(value as object) && isTexts(Object.values(value!)),
];
const INCREMENTAL: OptionRule = [
  "true, false or 'or-full'",
  (one) => FLAG[1](one) || one === 'or-full',
];
const TRANSACTIONS: OptionRule = [
  "'restore' or 'leave'",
  (one) => one === 'restore' || one === 'leave',
];

const WORK: OptionRules = {
  bytesPerSecondMax: atLeast(0),
  onProgress: ofType('function'),
  isStopped: ofType('function'),
};
const CHOICE: OptionRules = {
  ...WORK,
  asOf: ['a TSO (bigint) or a valid Date', isTime],
  id: TEXT,
  store: TEXT,
  logger: LOGGER,
};
const COPYING = {
  tables: TABLES,
  replace: FLAG,
  dryRun: FLAG,
  bytesPerSecondMax: ofType('number'),
  connection: OBJECT,
};
const PEER = { url: TEXT, connection: OBJECT };

/** By operation. A test holds each table to the operation's type of options. */
export const OPTION_RULES: Readonly<Record<Operation, OptionRules>> = {
  create: {
    ...WORK,
    tables: TABLES,
    incremental: INCREMENTAL,
    link: FLAG,
    standalone: FLAG,
    promote: FLAG,
    parallel: atLeast(1),
  },
  restore: {
    ...CHOICE,
    tables: TABLES,
    rename: RENAME,
    parallel: atLeast(1),
    overwrite: FLAG,
    restamp: FLAG,
    transactions: TRANSACTIONS,
    link: FLAG,
    gatherBytes: atLeast(1),
  },
  export: {
    ...WORK,
    asOf: ["a TSO (bigint), a valid Date or 'now'", (one) => one === 'now' || isTime(one)],
    startTime: OWN,
    endTime: OWN,
    since: OWN,
    incremental: OWN,
    skipDamaged: FLAG,
    skipDisabled: FLAG,
    format: OWN,
    versions: OWN,
    raw: FLAG,
    columns: OWN,
    prefix: OWN,
    start: OWN,
    stop: OWN,
    filter: OWN,
    compress: OWN,
    parallel: atLeast(1),
  },
  import: {
    ...WORK,
    tables: TABLES,
    rename: RENAME,
    renameFamilies: RENAME,
    create: FLAG,
    parallel: atLeast(1),
    filter: OWN,
    durability: OWN,
    batch: atLeast(1),
    skipVerify: FLAG,
  },
  fork: { ...WORK, tables: TABLES, logger: LOGGER, transactions: TRANSACTIONS },
  openReadOnly: CHOICE,
  verify: { ...WORK, quick: FLAG },
  push: { ...COPYING, cutover: FLAG, transactionWaitMs: ofType('number') },
  pull: { ...COPYING, range: OBJECT, follow: TEXT },
  pullStatus: PEER,
  unfollow: { ...PEER, force: FLAG },
};

/**
 * Checks the options of an operation that took any in earlier releases. A bad value of `tables` or
 * `asOf` has always failed, so it is refused. Any other is a probable mistake.
 */
function checkTaskOptions(
  call: CheckedCall,
  given: unknown,
  rules: OptionRules,
  guards: readonly string[] = [],
): void {
  if (given === null) throw notOptions(call, given);
  checkIgnoredOptions(call, given, Object.keys(rules), guards);
  if (typeof given !== 'object') return;
  for (const [option, rule] of Object.entries(rules)) {
    const value = (Reflect.get(given, option) as unknown) ?? undefined;
    const problem = describeBadValue(call.operation, option, rule, value);
    if (problem === null) continue;
    if (option === 'tables' || option === 'asOf') throw new IllegalArgumentException(problem);
    // The operation would see no entries, and write to the old names.
    if (rule === RENAME && isFilledCollection(value))
      throw new IllegalArgumentException(problem.replace(/an object$/, 'a Map'));
    call.mistakes.report('CELLAR_BAD_OPTION', problem, { option });
  }
}

const notOptions = ({ operation }: CheckedCall, given: unknown): Error =>
  new IllegalArgumentException(`Options of ${operation} must be an object, not ${shown(given)}`);

/** An empty list of tables selects none, but a missing one selects all. */
function checkTables(call: CheckedCall, options: unknown, effect: string): void {
  if (!Array.isArray((options as { tables?: unknown } | undefined)?.tables))
    checkSelector(call, options, 'tables', effect);
}

/**
 * Returns the options of a call that overwrites, with `tables` from a near miss such as `table`, or
 * from a further argument, and reports that. A refusal would break the programs whose source has only
 * these tables. Throws IllegalArgumentException for the other `guards` in a further argument. Only
 * released methods guess like this: a new one refuses every unknown option.
 */
function withMeantTables(
  call: CheckedCall,
  given: unknown,
  surplus: unknown,
  guards: readonly string[],
): unknown {
  const all = (given ?? {}) as Readonly<Record<string, unknown>>;
  const isUnset = typeof all === 'object' && (all['tables'] ?? null) === null;
  const misnamed = isUnset ? findTablesOption(all) : null;
  const misplaced = isUnset && misnamed === null ? findTablesOption(surplus) : null;
  checkIgnoredOptions(call, surplus, misplaced === null ? [] : [misplaced.option], guards);
  const found = misnamed ?? misplaced;
  if (found === null) return given;
  const { option } = found;
  const text = `${call.operation} takes the ${misnamed === null ? 'misplaced' : 'unknown'} option '${option}' as the option tables`;
  call.mistakes.report('CELLAR_BAD_OPTION', text, { option });
  const { [option]: _, ...options } = all;
  // The option may name the target of a `rename`. Its key '' stands for the source's only table.
  const renamed = Object.entries(options['rename'] ?? {});
  const sourceOf = (name: string): string =>
    (renamed.find(([from]) => from === name) ?? renamed.find(([, to]) => to === name))?.[0] ?? name;
  const tables = found.tables.map(sourceOf);
  return tables.includes('') ? options : { ...options, tables };
}

const RESTORE_GUARDS = ['dryRun', 'asOf'];
const OVERWRITE_GUARDS = [...RESTORE_GUARDS, 'tables', 'rename'];
const IMPORT_GUARDS = [...OVERWRITE_GUARDS, 'renameFamilies', 'filter'];

/** Checks the options of `backups.restore` or of `restoreBackup`, and returns those to use. */
export function checkRestoreOptions(call: CheckedCall, given: unknown, surplus?: unknown): unknown {
  // A time in place of the options would restore the newest state.
  if (isTime(given)) throw notOptions(call, given);
  if ((given as { overwrite?: unknown } | null | undefined)?.overwrite !== true) {
    checkIgnoredOptions(call, surplus, [], RESTORE_GUARDS);
    checkTaskOptions(call, given, OPTION_RULES.restore, RESTORE_GUARDS);
    return given;
  }
  const options = withMeantTables(call, given, surplus, OVERWRITE_GUARDS);
  checkTaskOptions(call, options, OPTION_RULES.restore, OVERWRITE_GUARDS);
  checkTables(call, options, 'all tables are overwritten');
  checkSelector(call, options, 'rename', 'the tables of the same names are overwritten');
  return options;
}

/** Returns the check of a method that only copies, and has its options at `index`. */
const copyOptionsAt =
  (index: number, rules: OptionRules): CallCheck =>
  (call, args) => {
    checkTaskOptions(call, args[index], rules);
    checkIgnoredOptions(call, args[index + 1], []);
  };

/** The checks of `db.backups`. */
export const BACKUPS_CHECKS: CallChecks<BackupsMethod> = {
  create: copyOptionsAt(1, OPTION_RULES.create),
  fork: copyOptionsAt(1, OPTION_RULES.fork),
  restore: (call, args) => void (args[1] = checkRestoreOptions(call, args[1], args[2])),
  export(call, args) {
    if (!isTexts(args[0] ?? [])) {
      throw new IllegalArgumentException(
        `export takes an array of table names, or null for all, not ${shown(args[0])}`,
      );
    }
    copyOptionsAt(2, OPTION_RULES.export)(call, args);
  },
  import(call, args) {
    const options = (args[1] = withMeantTables(call, args[1], args[2], IMPORT_GUARDS));
    checkTaskOptions(call, options, OPTION_RULES.import, IMPORT_GUARDS);
    checkTables(call, options, 'all tables are imported');
    checkSelector(call, options, 'filter', 'all cells are imported');
  },
};
