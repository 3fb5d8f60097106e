/**
 * The checks for probable mistakes and unknown options that run before a public method, with one
 * table for each interface. Every kind of connection uses the same tables; table_methods.ts has that
 * of tables.
 */
import { toError } from '../../io/index.ts';
import { refuseOptions, mistakesOf } from '../model/index.ts';
import type { Admin, CheckedCall, Transactions, XaResource } from '../model/index.ts';
import { CHANGES_OPTIONS } from './changes.ts';
import { checkSelector, checkSelectorsIn } from './selectors.ts';
import { wrapMethods } from './wrap_methods.ts';
import type { Around } from './wrap_methods.ts';

/** Throws IllegalArgumentException, or reports to the call's `mistakes`. */
export type CallCheck = (call: CheckedCall, args: readonly unknown[]) => void;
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
    try {
      check({ mistakes: mistakesOf(owner ?? self), operation, table: self.name }, args);
    } catch (error) {
      return Promise.reject(toError(error));
    }
    return method.apply(given, args);
  };

/**
 * Makes methods that return no promise throw IllegalArgumentException for options, which they do not
 * take. `counts` has the number of each one's arguments.
 */
export const withoutOptions = (target: object, counts: Readonly<Record<string, number>>): void =>
  void wrapMethods(target, counts, (count, name) => (method, self, args) => {
    refuseOptions(name, args[count]);
    return method.apply(self, args);
  });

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

/** `close` has none, because hooks and events call it with objects of their own. */
export const CONNECTION_CHECKS: CallChecks = {
  tso: optionsAt(0),
  sync: optionsAt(0),
  listPins: optionsAt(0),
  setAddress: optionsAt(1),
  files: optionsAt(1),
  regions: optionsAt(1),
  openSnapshot: optionsAt(1),
  releasePin: optionsAt(1),
  setKnob: optionsAt(2, ['keep']),
};

/** For a connection whose `status` and `knobs` return promises. */
export const REMOTE_CHECKS: CallChecks = {
  ...CONNECTION_CHECKS,
  status: optionsAt(0),
  knobs: optionsAt(0),
};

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
  list: optionsAt(0, ['namespace', 'state', 'prefix', 'limit', 'after']),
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
