/** A two-phase transaction as its writer holds it: the operations, with its name filled in. */
import { copyArgument } from './argument_copy.ts';
import { requireText } from './names.ts';
import type { Bytes, ReadOptions, ScanOptions } from './requests.ts';
import type { Result } from './result.ts';
import type {
  CommitRequestOptions,
  LoadOperation,
  LoadOptions,
  LoadResult,
  PrepareOptions,
  RollbackAnswer,
  RollbackOptions,
  TransactTable,
  Transaction,
  TransactionAnswer,
  TransactionName,
  TransactionOptions,
  TransactionStatus,
  Transactions,
} from './transactions.ts';
import { refuseOptions } from './option_rules.ts';
import { requireObject } from './values.ts';

/** The names of the options that begin a transaction. */
export const TRANSACTION_OPTIONS: readonly (keyof TransactionOptions)[] = [
  'label',
  'namespace',
  'timeoutMs',
  'idleTimeoutMs',
  'preparedTimeoutMs',
  'isolation',
  'timestamps',
  'producer',
  'epoch',
  'requestId',
  'job',
];

/** The operations of two-phase transactions, and reads under an open one's loads. */
export interface ReadableTransactions extends Transactions {
  read<T>(
    name: TransactionName,
    table: string,
    read: (view: Pick<TransactTable, 'get' | 'scan'>) => Promise<T>,
  ): Promise<T>;
}

export class TransactionHandle implements Transaction {
  readonly label: string;
  readonly #transactions: ReadableTransactions;
  readonly #options: TransactionOptions;
  #txnId = 0n;
  #nextSeq = 0;

  constructor(transactions: ReadableTransactions, options: TransactionOptions) {
    requireObject(options, 'Options of transaction');
    refuseOptions('a transaction', options, TRANSACTION_OPTIONS);
    requireText('label', options.label);
    this.#transactions = transactions;
    this.#options = copyArgument(options);
    this.label = options.label;
  }

  get txnId(): bigint {
    return this.#txnId;
  }

  #buildName(): TransactionName {
    const { label, namespace } = this.#options;
    return {
      label,
      ...(namespace === undefined ? {} : { namespace }),
      ...(this.#txnId === 0n ? {} : { txnId: this.#txnId }),
    };
  }

  async begin(surplus?: unknown): Promise<TransactionAnswer> {
    refuseOptions('begin', surplus);
    const answer = await this.#transactions.begin(this.#options);
    this.#txnId = answer.txnId;
    return answer;
  }

  load(
    operations: readonly LoadOperation[],
    options: LoadOptions & { readonly seq?: number } = {},
  ): Promise<LoadResult> {
    const number = options.seq ?? this.#nextSeq;
    this.#nextSeq = Math.max(this.#nextSeq, number + 1);
    return this.#transactions.load(this.#buildName(), number, operations, options);
  }

  get(table: string, row: Bytes, options?: ReadOptions): Promise<Result | null> {
    const args = copyArgument([row, options] as const);
    return this.#transactions.read(this.#buildName(), table, (view) => view.get(...args));
  }

  scan(table: string, options?: ScanOptions): Promise<Result[]> {
    const kept = copyArgument(options);
    return this.#transactions.read(this.#buildName(), table, (view) => view.scan(kept));
  }

  prepare(options?: PrepareOptions): Promise<TransactionAnswer> {
    return this.#transactions.prepare(this.#buildName(), options);
  }

  commit(options?: CommitRequestOptions): Promise<TransactionAnswer> {
    return this.#transactions.commit(this.#buildName(), options);
  }

  rollback(options?: RollbackOptions): Promise<RollbackAnswer> {
    return this.#transactions.rollback(this.#buildName(), options);
  }

  async status(surplus?: unknown): Promise<TransactionStatus> {
    refuseOptions('status', surplus);
    return this.#transactions.status(this.#buildName());
  }
}
