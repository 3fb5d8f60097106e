/** A table as the work of a transaction sees it, on every kind of connection. */
import { shortLived } from '../../io/index.ts';
import { IllegalArgumentException, Mistakes, REPORTER, refuseOptions } from '../model/index.ts';
import type { Amounts, Bytes, IncrementOptions, TransactTable, Values } from '../model/index.ts';
import type { OperationList } from './operation_list.ts';
import type { PrefixScope } from './prefix_scan.ts';
import { RecordOperations } from './record_operations.ts';
import type { GuardedWrite } from './record_operations.ts';
import { checkCondition } from './selectors.ts';
import { checkDelete } from './table_methods.ts';
import { toSum } from './table_operations.ts';
import type { TransactionBackend } from './transaction_backend.ts';

/** These three are the keys of internal members of `GuardingTable`, which typed tables use. */
export const WRITE_IF_FOUND: unique symbol = Symbol('write if found');
export const PARTS: unique symbol = Symbol('parts');
export const OWN_METHODS: unique symbol = Symbol('own methods');

type Methods = Pick<TransactTable, 'get' | 'scan' | 'put'>;

export interface GuardingTable extends TransactTable {
  readonly [REPORTER]: Mistakes;
  readonly [PARTS]: RecordOperations;
  readonly [OWN_METHODS]: Methods;
  /** As `RecordOperations#writeIfFound`. Views that check or rewrite the writes replace it. */
  [WRITE_IF_FOUND](write: GuardedWrite): Promise<unknown>;
}

/** Returns the operations of a transaction's table. Throws IllegalArgumentException for a wrapper. */
export function partsOf(tx: object): RecordOperations {
  if (PARTS in tx) return (tx as GuardingTable)[PARTS];
  throw new IllegalArgumentException(
    "Cannot write a record with expiry: 'record' through a wrapper: use the transaction's own table",
  );
}

/**
 * Returns the operations that may stand in for a method of the table. Returns null if a wrapper or a
 * spy has replaced the method, because that expects every call.
 */
export function shortcutOf(tx: object, method: keyof Methods): RecordOperations | null {
  const table = tx as Partial<GuardingTable>;
  return table[OWN_METHODS]?.[method] === table[method] ? (table[PARTS] ?? null) : null;
}

/** Returns the table whose operations join `list` and run on `backend`. Its methods need no `this`. */
export function transactionTable(
  list: OperationList,
  backend: TransactionBackend,
  prefix: PrefixScope | null = null,
  mistakes: Mistakes = Mistakes.IGNORED,
): GuardingTable {
  const parts = new RecordOperations(list, backend, prefix, mistakes);
  const table: TransactTable = {
    name: backend.name,
    get: (row, options) => parts.get(row, options),
    exists: (row, options) => parts.exists(row, options),
    scan: (options) => parts.scan(options, null),
    check(row, condition, surplus?: unknown) {
      refuseOptions('check', surplus);
      checkCondition({ mistakes, operation: 'check', table: backend.name }, condition);
      return parts.check(row, condition);
    },
    put: (row, values, options) => parts.write({ put: row, values, options }),
    replace: (row, values, options) => parts.replace(row, values, options),
    delete(...args) {
      if (args.length > 1)
        checkDelete({ mistakes, operation: 'delete', table: backend.name }, args);
      parts.write({ delete: args[0], spec: args[1] });
    },
    increment: (row: Bytes, amounts: Amounts, options?: IncrementOptions) =>
      parts.change({ increment: row, amounts, options }, amounts, toSum),
    append: (row: Bytes, values: Values, options?: IncrementOptions) =>
      parts.change({ append: row, values, options }, values, (value) => value),
  };
  // V8 builds a literal with computed keys several times as slowly.
  const guarding = table as { -readonly [K in keyof GuardingTable]: GuardingTable[K] };
  guarding[REPORTER] = mistakes;
  guarding[PARTS] = parts;
  guarding[OWN_METHODS] = { get: guarding.get, scan: guarding.scan, put: guarding.put };
  guarding[WRITE_IF_FOUND] = shortLived((write) => parts.writeIfFound(write));
  return guarding;
}
