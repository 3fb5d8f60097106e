/**
 * The checks for probable mistakes and ignored options that run before a public method, with one
 * table for each interface. Every kind of connection uses the same tables; table_methods.ts has that
 * of tables.
 *
 * These checks serve released methods, which have ignored unknown options. A new method refuses every
 * unknown option itself, with `checkOptionNames`, and its entry has no check.
 */
import { toError } from '../../io/index.ts';
import {
  IllegalArgumentException,
  canonicalTableName,
  checkIgnoredOptions,
  findTablesOption,
  mistakesOf,
} from '../model/index.ts';
import type {
  Admin,
  CheckedCall,
  Connection,
  Mistakes,
  Transactions,
  XaResource,
} from '../model/index.ts';
import { CHANGES_OPTIONS } from './changes.ts';
import { checkSelector, checkSelectorsIn } from './selectors.ts';
import { wrapMethods } from './wrap_methods.ts';
import type { Around } from './wrap_methods.ts';

/**
 * Throws IllegalArgumentException, or reports to the call's `mistakes`. It may correct `args`. If it
 * returns a promise, the method waits for that.
 */
export type CallCheck = (call: CheckedCall, args: unknown[], receiver?: object) => unknown;
/** Null for a method that needs no check here, because it refuses every unknown option itself. */
export type CallChecks<Name extends string = string> = Readonly<Record<Name, CallCheck | null>>;

/**
 * Makes the methods of `target`, an object or a prototype, run their checks first, and returns it.
 * A call reports as `owner` does, by default as its receiver does.
 */
export const withChecks = <T extends object>(target: T, checks: CallChecks, owner?: object): T =>
  wrapMethods(target, checks, (check, name) => check && checking(check, name, target, owner));

/** Returns the step that runs `check` before a method of `target`, and rejects if that throws. */
export const checking =
  (check: CallCheck, operation: string, target: object, owner?: object): Around =>
  (method, given, args) => {
    const self: { name?: string } = given ?? target;
    let pending: unknown;
    try {
      const call = { mistakes: mistakesOf(owner ?? self), operation, table: self.name };
      pending = check(call, args, self);
    } catch (error) {
      return Promise.reject(toError(error));
    }
    if (pending instanceof Promise) return pending.then(() => method.apply(given, args));
    return method.apply(given, args);
  };

export const DRY_RUN: readonly string[] = ['dryRun'];
export const WRITE_GUARDS: readonly string[] = [...DRY_RUN, 'conditions'];

/** Returns the check of the argument at `index`. See `checkIgnoredOptions` for the names. */
const optionsAt =
  (index: number, takes: readonly string[] = [], guards: readonly string[] = []): CallCheck =>
  (call, args) =>
    checkIgnoredOptions(call, args[index], takes, guards);

/** As `optionsAt`, for a method that takes no options, and whose first argument names a table. */
const onTable =
  (index: number, guards: readonly string[] = []): CallCheck =>
  (call, args) => {
    const table = typeof args[0] === 'string' ? args[0] : undefined;
    checkIgnoredOptions({ ...call, table }, args[index], [], guards);
  };

/**
 * Checks the options of a call that takes none. One that names tables is refused only if the call
 * changes others too. `changed` returns all that it changes.
 */
function checkWholeChange(
  call: CheckedCall,
  options: unknown,
  guards: readonly string[],
  changed: () => Promise<readonly string[]>,
): Promise<void> | undefined {
  const found = findTablesOption(options);
  checkIgnoredOptions(call, options, [], found === null ? [...guards, 'table', 'tables'] : guards);
  if (found === null) return undefined;
  const named = found.tables.map(canonicalTableName);
  return changed().then((all) => {
    const others = all.filter((name) => !named.includes(name));
    if (others.length === 0) return;
    throw new IllegalArgumentException(
      `Unknown option '${found.option}' of ${call.operation}. The call would also change ${others.join(', ')}, so nothing was changed`,
    );
  });
}

export const ADMIN_CHECKS: CallChecks<keyof Admin> = {
  createNamespace: optionsAt(2),
  dropNamespace: optionsAt(1, [], DRY_RUN),
  listNamespaces: null,
  describeNamespace: optionsAt(1),
  alterNamespace: optionsAt(2, [], DRY_RUN),
  createTable: null,
  alterTable: optionsAt(1, [], DRY_RUN),
  addFamily: onTable(2),
  modifyFamily: onTable(2, DRY_RUN),
  dropFamily: null,
  enableTable: onTable(1),
  disableTable: onTable(1),
  isEnabled: onTable(1),
  truncateTable: null,
  dropTable: null,
  tableExists: onTable(1),
  describeTable: onTable(1),
  listTables: null,
  flush: onTable(1),
  compact: null,
  maintain: null,
  vacuum: onTable(1, [...DRY_RUN, 'asOf']),
  snapshot: null,
  listSnapshots: optionsAt(0, ['pattern']),
  deleteSnapshot: optionsAt(1, [], DRY_RUN),
  cloneSnapshot: optionsAt(2),
  restoreSnapshot: (call, [name, options], admin) =>
    checkWholeChange(call, options, [...DRY_RUN, 'asOf'], async () => {
      const snapshots = await (admin as Admin).listSnapshots();
      return snapshots.find((one) => one.name === name)?.tables ?? [];
    }),
  bulkLoad: null,
  split: onTable(2),
  mergeRegions: onTable(3),
  isSwitchOn: optionsAt(1),
  setSwitch: optionsAt(2),
  normalize: onTable(1),
};

/** Checks the options of `changes`, which returns no promise. */
export const checkChanges = (mistakes: Mistakes, options: unknown): void =>
  checkIgnoredOptions(
    { mistakes, operation: 'changes', isReleased: true },
    options,
    CHANGES_OPTIONS,
  );

export const CONNECTION_CHECKS: CallChecks = {
  files: onTable(1),
  regions: onTable(1),
  openSnapshot: optionsAt(1),
  releasePin: optionsAt(1, [], DRY_RUN),
  setKnob: optionsAt(2, ['keep']),
};

/** A handle passes its option `seq` on. */
const checkLoad: CallCheck = (call, [, , operations, options]) => {
  checkIgnoredOptions(call, options, ['table', 'abortOnError', 'epoch', 'seq'], WRITE_GUARDS);
  const table = (options as { table?: string } | null | undefined)?.table;
  checkSelectorsIn({ ...call, table }, operations);
};

export const TRANSACTIONS_CHECKS: CallChecks<Exclude<keyof Transactions, 'serverId'>> = {
  begin: null,
  load: checkLoad,
  prepare: optionsAt(1, ['preparedTimeoutMs', 'expect', 'epoch']),
  commit: optionsAt(1, ['onePhase'], WRITE_GUARDS),
  rollback: optionsAt(1, ['tombstone'], DRY_RUN),
  status: optionsAt(1),
  list: optionsAt(0, ['namespace', 'state', 'prefix', 'limit', 'after']),
  fence: optionsAt(1, [], DRY_RUN),
};

export const XA_CHECKS: CallChecks<keyof XaResource> = {
  start: null,
  end: optionsAt(1, ['resume']),
  load: checkLoad,
  prepare: optionsAt(1),
  commit: TRANSACTIONS_CHECKS.commit,
  rollback: optionsAt(1, [], DRY_RUN),
  forget: optionsAt(1, [], DRY_RUN),
  recover: optionsAt(0, ['prefix', 'limit', 'after']),
};

export const SERVER_CHECKS: CallChecks = {
  keepFixture: optionsAt(1, [], DRY_RUN),
  reset(call, args, server) {
    if (args.length === 0) return undefined;
    const { admin } = (server as { connection: Connection }).connection;
    const pending = checkWholeChange(call, args[1], DRY_RUN, () => admin.listTables());
    const checkFixture = (): void =>
      checkSelector(call, { fixture: args[0] }, 'fixture', 'all tables and fixtures are deleted');
    return pending === undefined ? checkFixture() : pending.then(checkFixture);
  },
};
