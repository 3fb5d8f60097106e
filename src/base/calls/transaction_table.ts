/** A table as the work of a transaction sees it, on every kind of connection. */
import { markSelf } from '../../io/index.ts';
import { IllegalArgumentException, Mistakes, refuseOptions } from '../model/index.ts';
import type { Amounts, Bytes, IncrementOptions, TransactTable, Values } from '../model/index.ts';
import type { OperationList } from './operation_list.ts';
import type { PrefixScope } from './prefix_scan.ts';
import { RecordOperations } from './record_operations.ts';
import { checkCondition, checkDelete } from './selectors.ts';
import type { TransactionBackend } from './transaction_backend.ts';

/** Its operations join `list` and run on `backend`. The methods are fields, as those of `Table` are. */
export class TransactionTable implements TransactTable {
  readonly name: string;
  readonly #own: RecordOperations;

  constructor(
    list: OperationList,
    backend: TransactionBackend,
    prefix: PrefixScope | null = null,
    mistakes: Mistakes = Mistakes.IGNORED,
  ) {
    markSelf(this);
    this.name = backend.name;
    this.#own = new RecordOperations(list, backend, prefix, mistakes);
  }

  /** Returns the operations of a transaction's table; null for any other object, such as a wrapper. */
  static readonly operationsOf = (tx: object): RecordOperations | null =>
    #own in tx ? tx.#own : null;

  readonly get: TransactTable['get'] = (row, options) => this.#reading(row).get(row, options);

  readonly exists: TransactTable['exists'] = (row, options) =>
    this.#reading(row).exists(row, options);

  readonly scan: TransactTable['scan'] = (options) => {
    this.#own.uses?.scan(options);
    return this.#own.scan(options);
  };

  readonly check: TransactTable['check'] = (row, condition, surplus?: unknown) => {
    const own = this.#reading(row);
    refuseOptions('check', surplus);
    checkCondition({ mistakes: own.mistakes, operation: 'check', table: own.name }, condition);
    return own.check(row, condition);
  };

  readonly put: TransactTable['put'] = (row, values, options) =>
    this.#writing(row).put(row, values, options);

  readonly replace: TransactTable['replace'] = (row, values, options) =>
    this.#writing(row).replace(row, values, options);

  readonly delete: TransactTable['delete'] = (row, spec, surplus?: unknown) => {
    const own = this.#writing(row);
    checkDelete({ mistakes: own.mistakes, operation: 'delete', table: own.name }, spec, surplus);
    own.delete(row, spec);
  };

  readonly increment = (row: Bytes, amounts: Amounts, options?: IncrementOptions): Promise<never> =>
    this.#writing(row).increment(row, amounts, options);

  readonly append = (row: Bytes, values: Values, options?: IncrementOptions): Promise<never> =>
    this.#writing(row).append(row, values, options);

  #reading(row: Bytes): RecordOperations {
    this.#own.uses?.read(row);
    return this.#own;
  }

  #writing(row: Bytes): RecordOperations {
    this.#own.uses?.write('transact', row);
    return this.#own;
  }
}

export const operationsOf: typeof TransactionTable.operationsOf = TransactionTable.operationsOf;

/** As `operationsOf`, for what a wrapper cannot do. Throws IllegalArgumentException for one. */
export function requireOperations(tx: object, action: string): RecordOperations {
  const operations = tx instanceof RecordOperations ? tx : operationsOf(tx);
  if (operations !== null) return operations;
  throw new IllegalArgumentException(
    `Cannot ${action} through a wrapper: use the transaction's own table`,
  );
}
