/**
 * The checks for probable mistakes and unknown options that run before a public method, with one
 * list for each interface. Every kind of connection uses the same lists. A table's are in table.ts.
 */
import { refuseOptions, mistakesOf } from '../model/index.ts';
import type { Admin, CheckedCall, Transactions, XaResource } from '../model/index.ts';
import { CHANGES_OPTIONS } from './changes.ts';
import { checkSelector, checkSelectorsIn } from './selectors.ts';

/** Throws IllegalArgumentException, or reports to the call's `mistakes`. */
export type CallCheck = (call: CheckedCall, args: readonly unknown[]) => void;
/** Null for a method that needs no check here, because it refuses every unknown option itself. */
export type CallChecks<Name extends string = string> = Readonly<Record<Name, CallCheck | null>>;

type Method = (...args: unknown[]) => unknown;

/** Runs the check of the method `operation`. It reports as `owner` does. */
export function checkCall<Name extends string>(
  checks: CallChecks<Name>,
  operation: Name,
  args: readonly unknown[],
  owner: object,
): void {
  checks[operation]?.({ mistakes: mistakesOf(owner), operation }, args);
}

/** Returns an object whose methods run their checks, and then those of `target`. */
export function checkedView<T extends object>(target: T, checks: CallChecks, owner: object): T {
  const methods = target as Record<string, Method>;
  const view = { ...methods };
  for (const name in checks) {
    if (!(name in target)) continue;
    // The key names the function, for stack traces.
    Object.assign(view, {
      async [name](...args: unknown[]) {
        checkCall(checks, name, args, owner);
        return methods[name]!(...args);
      },
    });
  }
  return view as T;
}

/** Returns the check of the options at `index`. */
const optionsAt =
  (index: number, takes: readonly string[] = []): CallCheck =>
  (call, args) =>
    refuseOptions(call.operation, args[index], takes);

export const ADMIN_CHECKS: CallChecks<keyof Admin> = {
  createNamespace: optionsAt(2),
  dropNamespace: optionsAt(1),
  listNamespaces: optionsAt(0),
  describeNamespace: optionsAt(1),
  alterNamespace: optionsAt(2),
  createTable: null,
  alterTable: optionsAt(1),
  addFamily: optionsAt(2),
  modifyFamily: optionsAt(2),
  dropFamily: null,
  enableTable: optionsAt(1),
  disableTable: optionsAt(1),
  isEnabled: optionsAt(1),
  truncateTable: null,
  dropTable: null,
  tableExists: optionsAt(1),
  describeTable: optionsAt(1),
  listTables: null,
  flush: optionsAt(1),
  compact: null,
  maintain: null,
  vacuum: optionsAt(1),
  snapshot: null,
  listSnapshots: optionsAt(0, ['pattern']),
  deleteSnapshot: optionsAt(1),
  cloneSnapshot: optionsAt(2),
  restoreSnapshot: optionsAt(1),
  bulkLoad: null,
  split: optionsAt(2),
  mergeRegions: optionsAt(3),
  isSwitchOn: optionsAt(1),
  setSwitch: optionsAt(2),
  normalize: optionsAt(1),
};

/** Checks the options of `changes`, which returns no promise. */
export const checkChanges = (options: unknown): void =>
  refuseOptions('changes', options, CHANGES_OPTIONS);

/** A handle passes its option `seq` on. */
const checkLoad: CallCheck = (call, [, , operations, options]) => {
  refuseOptions(call.operation, options, ['table', 'abortOnError', 'epoch', 'seq']);
  const table = (options as { table?: string } | null | undefined)?.table;
  checkSelectorsIn({ ...call, table }, operations);
};

export const TRANSACTIONS_CHECKS: CallChecks<Exclude<keyof Transactions, 'serverId'>> = {
  begin: null,
  load: checkLoad,
  prepare: optionsAt(1, ['preparedTimeoutMs', 'expect', 'epoch']),
  commit: optionsAt(1, ['onePhase']),
  rollback: optionsAt(1, ['tombstone']),
  status: optionsAt(1),
  list: optionsAt(0, ['namespace', 'state', 'prefix', 'limit', 'after', 'reversed']),
  fence: optionsAt(1),
};

export const XA_CHECKS: CallChecks<keyof XaResource> = {
  start: null,
  end: optionsAt(1, ['resume']),
  load: checkLoad,
  prepare: optionsAt(1),
  commit: TRANSACTIONS_CHECKS.commit,
  rollback: optionsAt(1),
  forget: optionsAt(1),
  recover: optionsAt(0, ['prefix', 'limit', 'after']),
};

export const SERVER_CHECKS: CallChecks = {
  keepFixture: optionsAt(1),
  reset(call, args) {
    if (args.length === 0) return;
    refuseOptions(call.operation, args[1]);
    checkSelector(call, { fixture: args[0] }, 'fixture', 'delete all tables and fixtures');
  },
};
