/** The rules for the options of backups, restores, exports, imports, forks, pushes and pulls. */
import { isPlainObject } from '../../io/index.ts';
import {
  IllegalArgumentException,
  refuseOptions,
  checkOptions,
  isTexts,
  ofType,
  shown,
  fromInstant,
} from '../model/index.ts';
import type { CheckedCall, OptionRule, OptionRules } from '../model/index.ts';
import type { CallCheck, CallChecks } from './call_checks.ts';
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
  typeof value === 'bigint' ||
  Number.isFinite((fromInstant(value) as Partial<Date> | null)?.getTime?.());

const [FLAG, TEXT, OBJECT] = [ofType('boolean'), ofType('string'), ofType('object')];
/** The operation checks the value itself, before any change. */
const OWN: OptionRule = ['', () => true];
const TABLES: OptionRule = ['an array of table names', isTexts];
const LOGGER: OptionRule = ['a logger', OBJECT[1]];
const RENAME: OptionRule = [
  'a plain object of new names by old name',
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
    replace: FLAG,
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

/** As `checkOptions`, but an option that is undefined or null counts as absent. */
function checkTaskOptions({ operation }: CheckedCall, given: unknown, rules: OptionRules): void {
  if (given === undefined) return;
  if (typeof given !== 'object' || given === null)
    return checkOptions(given as object, rules, operation);
  refuseOptions(operation, given, Object.keys(rules));
  const options = given as Readonly<Record<string, unknown>>;
  const values = Object.keys(rules).map((name) => [name, options[name] ?? undefined] as const);
  checkOptions(Object.fromEntries(values), rules, operation);
}

/** An empty list of tables selects none, but a missing one selects all. */
function checkTables(call: CheckedCall, options: unknown, effect: string): void {
  if (!Array.isArray((options as { tables?: unknown } | undefined)?.tables))
    checkSelector(call, options, 'tables', effect);
}

/** Checks the options of `backups.restore` or of `restoreBackup`. */
export function checkRestoreOptions(call: CheckedCall, given: unknown, surplus?: unknown): void {
  checkTaskOptions(call, given, OPTION_RULES.restore);
  refuseOptions(call.operation, surplus);
  if ((given as { overwrite?: unknown } | undefined)?.overwrite !== true) return;
  checkTables(call, given, 'overwrite all tables');
  checkSelector(call, given, 'rename', 'overwrite the tables of the same names');
}

/** Returns the check of a method that only copies, and has its options at `index`. */
const copyOptionsAt =
  (index: number, rules: OptionRules): CallCheck =>
  (call, args) => {
    checkTaskOptions(call, args[index], rules);
    refuseOptions(call.operation, args[index + 1]);
  };

/** The checks of `db.backups`. */
export const BACKUPS_CHECKS: CallChecks<BackupsMethod | 'sync'> = {
  sync: (call, [surplus]) => refuseOptions(call.operation, surplus),
  create: copyOptionsAt(1, OPTION_RULES.create),
  fork: copyOptionsAt(1, OPTION_RULES.fork),
  restore: (call, args) => checkRestoreOptions(call, args[1], args[2]),
  export(call, args) {
    if (!isTexts(args[0] ?? [])) {
      throw new IllegalArgumentException(
        `export takes an array of table names, or null for all, not ${shown(args[0])}`,
      );
    }
    copyOptionsAt(2, OPTION_RULES.export)(call, args);
    checkSelector(call, args[2], 'prefix', 'export all rows');
    if (Array.isArray((args[2] as { columns?: unknown } | undefined)?.columns))
      checkSelector(call, args[2], 'columns', 'export all columns');
  },
  import(call, args) {
    const options = args[1];
    copyOptionsAt(1, OPTION_RULES.import)(call, args);
    checkTables(call, options, 'import all tables');
    checkSelector(call, options, 'filter', 'import all cells');
  },
};
