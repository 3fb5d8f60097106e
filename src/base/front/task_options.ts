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
import type { CallChecks } from './call_checks.ts';
import { checkSelector } from './selectors.ts';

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
 * Returns the options with a near miss of `tables`, such as `table`, in its place, and reports that.
 * A refusal would break the programs whose source has only these tables.
 */
function withMeantTables(call: CheckedCall, given: unknown): unknown {
  const found = findTablesOption(given);
  if (found === null) return given;
  const { option } = found;
  const { [option]: _, ...options } = given as Readonly<Record<string, unknown>>;
  if (((given as { tables?: unknown }).tables ?? null) !== null) return given;
  const text = `${call.operation} takes the unknown option '${option}' as the option tables`;
  call.mistakes.report('CELLAR_BAD_OPTION', text, { option });
  // The option may name the target of a `rename`. Its key '' stands for the source's only table.
  const renamed = Object.entries((options['rename'] ?? {}) as object);
  const tables = found.tables.map(
    (name) =>
      (renamed.find(([from]) => from === name) ?? renamed.find(([, to]) => to === name))?.[0] ??
      name,
  );
  return tables.includes('') ? options : { ...options, tables };
}

/** Checks the options of `backups.restore` or of `restoreBackup`, and returns those to use. */
export function checkRestoreOptions(call: CheckedCall, given: unknown): unknown {
  // A time in place of the options would restore the newest state.
  if (isTime(given)) throw notOptions(call, given);
  const overwrites = (given as { overwrite?: unknown } | null | undefined)?.overwrite === true;
  const options = overwrites ? withMeantTables(call, given) : given;
  const guards = ['dryRun', 'asOf', ...(overwrites ? ['tables', 'rename'] : [])];
  checkTaskOptions(call, options, OPTION_RULES.restore, guards);
  if (overwrites) checkTables(call, options, 'all tables are overwritten');
  return options;
}

const IMPORT_GUARDS = ['dryRun', 'asOf', 'tables', 'rename', 'renameFamilies', 'filter'];

/** The checks of `db.backups`. */
export const BACKUPS_CHECKS: CallChecks<BackupsMethod> = {
  create: (call, [, options]) => checkTaskOptions(call, options, OPTION_RULES.create),
  fork: (call, [, options]) => checkTaskOptions(call, options, OPTION_RULES.fork),
  restore: (call, args) => void (args[1] = checkRestoreOptions(call, args[1])),
  export(call, [tables, , options]) {
    if (!isTexts(tables ?? [])) {
      throw new IllegalArgumentException(
        `export takes an array of table names, or null for all, not ${shown(tables)}`,
      );
    }
    checkTaskOptions(call, options, OPTION_RULES.export);
  },
  import(call, args) {
    const options = (args[1] = withMeantTables(call, args[1]));
    checkTaskOptions(call, options, OPTION_RULES.import, IMPORT_GUARDS);
    checkTables(call, options, 'all tables are imported');
    checkSelector(call, options, 'filter', 'all cells are imported');
  },
};
