/**
 * The methods of every kind of table: untyped, typed, and in a transaction. The checks of arguments,
 * the slow log, the check of calls beside `tx` and a server's list of methods all derive from here.
 */
import { refuseOptions } from '../model/index.ts';
import type { GroupTransaction, Table } from '../model/index.ts';
import type { CallCheck } from './call_checks.ts';
import { checkCondition, checkDeleteSpec, checkSelector, checkSelectorsIn } from './selectors.ts';
import { refuseMisplacedConditions } from './writes.ts';

/** How a method's first argument names rows. Operations may include gets. */
export type RowArgument = 'row' | 'rows' | 'range' | 'operations' | 'cells';

export interface TableMethod {
  readonly reads?: 'row' | 'rows' | 'range';
  readonly writes?: Exclude<RowArgument, 'rows'>;
  /** Runs before the method of a connection's untyped table. */
  readonly check?: CallCheck;
  /** A client sends the call to a Cellar server under this name. */
  readonly isSent?: true;
}

type TypedMethodName =
  | 'deadline'
  | 'history'
  | 'page'
  | 'aggregate'
  | 'update'
  | 'within'
  | 'index'
  | 'watch'
  | 'saveTypes'
  | 'dropIndex';
type Members = keyof Table | keyof GroupTransaction | TypedMethodName;
/** Only the table of an HBase client has `writeCells`. */
type TableMethodName = Exclude<Members, 'name'> | 'writeCells';

/** Checks a delete of a table or of a transaction's table. */
export const checkDelete: CallCheck = (call, args) => {
  refuseOptions(call.operation, args[2]);
  checkDeleteSpec(call, args[1]);
};

/** A method that is missing here does not compile. */
export const TABLE_METHODS: Readonly<Record<TableMethodName, TableMethod>> = {
  get: { reads: 'row', isSent: true },
  getSync: { reads: 'row' },
  getMany: { reads: 'rows', isSent: true },
  exists: { reads: 'row', isSent: true },
  check: { reads: 'row' },
  deadline: { reads: 'row' },
  history: { reads: 'row' },
  scan: { reads: 'range' },
  page: { reads: 'range' },
  count: { reads: 'range', isSent: true },
  aggregate: { reads: 'range' },
  explain: { isSent: true, check: (call, [, surplus]) => refuseOptions(call.operation, surplus) },
  put: { writes: 'row', isSent: true },
  update: { writes: 'row' },
  replace: { writes: 'row', isSent: true },
  increment: { writes: 'row', isSent: true },
  append: { writes: 'row', isSent: true },
  delete: { writes: 'row', isSent: true, check: checkDelete },
  deleteRange: {
    writes: 'range',
    check(call, [range]) {
      checkSelector(call, range, 'limit', 'delete the whole range');
      checkSelector(call, range, 'asOf', 'delete the rows of today');
    },
  },
  batch: {
    writes: 'operations',
    isSent: true,
    check: (call, [operations]) => checkSelectorsIn(call, operations),
  },
  mutateRow: {
    writes: 'row',
    isSent: true,
    check(call, [, mutations, surplus]) {
      refuseOptions(call.operation, surplus);
      checkSelectorsIn(call, mutations);
    },
  },
  mutateRows: {
    writes: 'operations',
    isSent: true,
    check(call, [mutations, options]) {
      checkSelectorsIn(call, mutations);
      const conditions = (options as { conditions?: unknown } | null | undefined)?.conditions;
      if (conditions === undefined) refuseMisplacedConditions(options);
      refuseOptions(call.operation, options, ['conditions']);
      checkSelector(call, options, 'conditions', 'write without a condition');
      if (Array.isArray(conditions)) for (const one of conditions) checkCondition(call, one);
    },
  },
  checkAndMutate: {
    writes: 'row',
    isSent: true,
    check(call, [, condition, action, surplus]) {
      refuseOptions(call.operation, surplus);
      checkCondition(call, condition);
      checkSelectorsIn(call, action);
    },
  },
  checkAndMutateAll: {
    writes: 'operations',
    check: (call, [checks]) => checkSelectorsIn(call, checks),
  },
  writeCells: {
    writes: 'cells',
    check: (call, [, surplus]) => refuseOptions(call.operation, surplus),
  },
  // These reach rows only through the work, the handle or the index that they pass on.
  transact: {},
  within: {},
  index: {},
  // A watch does not read for its caller's transaction, and the others change the schema.
  watch: {},
  saveTypes: {},
  dropIndex: {},
};

/** Returns the names of the methods that pass `test`. */
export const tableMethodsWhere = (test: (method: TableMethod) => boolean): string[] =>
  Object.entries(TABLE_METHODS).flatMap(([name, method]) => (test(method) ? name : []));
