/**
 * The `Table` of an embedded store. Every write encodes or copies its arguments before the call
 * returns: a plain put or delete straight into the commit buffer, all others into the byte form.
 */
import { toError } from '../../io/index.ts';
import { IllegalArgumentException, READ_DEFAULT, requireArray, toRow } from '../../model/index.ts';
import { copyArgument } from '../../model/argument_copy.ts';
import { batchWith } from '../../model/conveniences.ts';
import type { BatchOptions } from '../../model/index.ts';
import type {
  Amounts,
  Bytes,
  CheckAndMutate,
  CheckAndMutateOutcome,
  CheckAndMutateResult,
  Condition,
  DeleteSpec,
  ExplainTarget,
  GroupTransaction,
  IncrementOptions,
  Mutation,
  MutationResult,
  Operation,
  OperationOutcome,
  PutOptions,
  ReadExplanation,
  ReadOptions,
  Result,
  ScanOptions,
  Scanner,
  Table,
  TransactOptions,
  TransactResult,
  TransactTarget,
  Values,
} from '../../model/index.ts';
import {
  checkMutations,
  checkOperation,
  isBlind,
  needsNewest,
  toByteCondition,
  toByteMutation,
  toDurability,
  toRowMutations,
} from '../../mutation/index.ts';
import type { ByteCondition, ByteMutation } from '../../mutation/index.ts';
import type { MutationBuffer } from '../../region/index.ts';
import type { CommitOptions } from '../commit/commit_queue.ts';
import type { RegionServer } from '../region_server.ts';
import type { TableState } from '../state/table_state.ts';
import { transactInRegion } from '../transact/transact.ts';
import { sharedMs } from '../write/batch_time.ts';
import { CellEncoder, RowScratch } from '../write/encode_values.ts';
import { IncrementNow } from '../write/fast_increment.ts';
import { reportHidden, watchedPuts } from '../write/hidden_puts.ts';
import { ByteRows } from '../write/rows.ts';
import { runBatch } from './batch.ts';
import type { BatchTarget, OperationAnswer } from './batch.ts';
import { explainRead } from './explain.ts';
import { EmbeddedScanner } from './scanner.ts';

export class EmbeddedTable implements Table {
  readonly name: string;
  readonly #server: RegionServer;
  readonly #encoder: CellEncoder = new CellEncoder();
  readonly #rows: RowScratch = new RowScratch();
  readonly #incrementNow: IncrementNow;
  readonly #byteRows: ByteRows;
  /** While a batch begins operations: the millisecond that they share. Else 0. */
  #batchMs = 0;
  #batchTarget: BatchTarget | null = null;

  constructor(server: RegionServer, name: string) {
    this.#server = server;
    this.name = name;
    this.#incrementNow = new IncrementNow(server);
    this.#byteRows = new ByteRows(server, { returnsTso: true });
  }

  put(row: Bytes, values: Values, options?: PutOptions): Promise<bigint> {
    try {
      this.#server.checkOpen();
      const commit = isPlainPut(options) ? this.#writeNow(true, row, values, options, false) : null;
      return commit
        ? this.#answered(commit)
        : this.#write({ put: row, values, options }).then(tsoOf);
    } catch (error) {
      return rejected(error);
    }
  }

  delete(row: Bytes, spec?: DeleteSpec): Promise<bigint> {
    try {
      this.#server.checkOpen();
      const commit = isPlainDelete(spec) ? this.#writeNow(false, row, null, spec, false) : null;
      return commit ? this.#answered(commit) : this.#write({ delete: row, spec }).then(tsoOf);
    } catch (error) {
      return rejected(error);
    }
  }

  /**
   * Commits a plain put or delete synchronously and returns its options, or null if it would have to
   * wait. `isThrottledAfter`: see `AdmitOptions`.
   */
  #writeNow(
    isPut: boolean,
    given: Bytes,
    values: Values | null,
    spec: PutOptions | DeleteSpec | undefined,
    isThrottledAfter: boolean,
  ): CommitOptions | null {
    const { catalog, rows, queue } = this.#server;
    const row = this.#rows.of(given);
    const table = catalog.writable(this.name);
    const region = rows.freeRegionOf(table, row);
    if (region === null) return null;
    const buffer = rows.take();
    try {
      let distinct = false;
      if (isPut) distinct = this.#encoder.put(buffer, table, row, values!, spec);
      else this.#encoder.delete(buffer, table, row, spec);
      if (!queue.admission.tryAdmit(region, buffer, this.#batchMs, isThrottledAfter)) return null;
      const requested = toDurability(spec?.durability);
      const options = this.#byteRows.optionsOf(table, buffer, requested, this.#batchMs);
      queue.commit(table, region, buffer, options, distinct);
      return options;
    } finally {
      rows.release(buffer);
    }
  }

  #answered(commit: CommitOptions): Promise<bigint> {
    return this.#server.rows.answered(commit, this.#server.readPoint.appliedTso);
  }

  /** Runs a mutation in byte form. A plain put or delete comes here only if it has to wait. */
  #write(mutation: Mutation): Promise<CheckAndMutateResult> {
    const bytes = toByteMutation(mutation);
    if (isPlain(mutation)) return this.#byteRows.write(this.name, bytes);
    return this.#mutateRow([mutation], [bytes], null);
  }

  increment(row: Bytes, amounts: Amounts, options?: IncrementOptions): Promise<MutationResult> {
    try {
      this.#server.checkOpen();
      const answer = options === undefined ? this.#incrementPlain(row, amounts) : null;
      return answer ?? this.#write({ increment: row, amounts, options }).then(committed);
    } catch (error) {
      return rejected(error);
    }
  }

  /** Increments one counter by a number on the fast path. Returns null if that does not apply. */
  #incrementPlain(row: Bytes, amounts: Amounts): Promise<MutationResult> | null {
    if (typeof amounts !== 'object' || amounts === null || isList(amounts)) return null;
    const names = Object.keys(amounts);
    const amount = names.length === 1 ? amounts[names[0]!] : null;
    if (typeof amount !== 'number' || !Number.isSafeInteger(amount)) return null;
    const bytes = this.#rows.of(row);
    return this.#incrementNow.run(this.name, bytes, names[0]!, amount, this.#plainOptions);
  }

  readonly #plainOptions = (table: TableState, buffer: MutationBuffer): CommitOptions =>
    this.#byteRows.optionsOf(table, buffer, 0, 0);

  append(row: Bytes, values: Values, options?: IncrementOptions): Promise<MutationResult> {
    try {
      this.#server.checkOpen();
      return this.#write({ append: row, values, options }).then(committed);
    } catch (error) {
      return rejected(error);
    }
  }

  mutateRow(row: Bytes, mutations: readonly Mutation[]): Promise<MutationResult> {
    try {
      this.#server.checkOpen();
      return this.#mutateRow(mutations, toRowMutations(row, mutations), null).then(committed);
    } catch (error) {
      return rejected(error);
    }
  }

  checkAndMutate(
    row: Bytes,
    condition: Condition,
    action: Mutation | readonly Mutation[],
  ): Promise<CheckAndMutateResult> {
    try {
      this.#server.checkOpen();
      const given = isList(action) ? action : [action];
      const mutations = toRowMutations(row, given);
      return this.#mutateRow(given, mutations, toByteCondition(mutations[0]!.row, condition));
    } catch (error) {
      return rejected(error);
    }
  }

  #mutateRow(
    given: readonly Mutation[],
    mutations: readonly ByteMutation[],
    condition: ByteCondition | null,
  ): Promise<CheckAndMutateResult> {
    const answer = this.#byteRows.mutateRow(this.name, mutations, condition, this.#batchMs);
    return this.#reportingHidden(answer, given, mutations);
  }

  /** Returns `answer`, delayed until the `onHidden` of each put has been called. */
  #reportingHidden(
    answer: Promise<CheckAndMutateResult>,
    given: readonly Mutation[],
    mutations: readonly ByteMutation[],
  ): Promise<CheckAndMutateResult> {
    const watched = watchedPuts(given, mutations);
    if (watched.length === 0) return answer;
    return answer.then(async (outcome) => {
      if (outcome.tso !== null) await reportHidden(this.#server, this.name, watched, outcome.tso);
      return outcome;
    });
  }

  async checkAndMutateAll(checks: readonly CheckAndMutate[]): Promise<CheckAndMutateOutcome[]> {
    this.#server.checkOpen();
    requireArray(checks, 'checks');
    for (const check of checks) {
      checkOperation(check);
      if ('checkAndMutate' in check) continue;
      throw new IllegalArgumentException('checkAndMutateAll takes checkAndMutate operations');
    }
    const outcomes = await this.batch(checks);
    return outcomes.map((outcome) =>
      outcome.ok ? { ...outcome, processed: outcome.processed === true } : outcome,
    );
  }

  async mutateRows(given: readonly Mutation[]): Promise<bigint> {
    this.#server.checkOpen();
    checkMutations(given);
    const mutations = given.map(toByteMutation);
    if (!mutations.every(isBlind)) {
      throw new IllegalArgumentException(
        'mutateRows takes puts and deletes (of versions only with ts)',
      );
    }
    const answer = this.#byteRows.mutateRows(this.name, mutations, []);
    return committed(await this.#reportingHidden(answer, given, mutations)).tso;
  }

  async transact<T>(
    target: TransactTarget,
    work: (tx: GroupTransaction) => Promise<T>,
    options: TransactOptions = {},
  ): Promise<TransactResult<T>> {
    const server = this.#server;
    return server.track(() => transactInRegion(server, this.name, target, work, options));
  }

  batch(operations: readonly Operation[], options?: BatchOptions): Promise<OperationOutcome[]> {
    if (options === undefined) return this.#batch(operations);
    return batchWith(options, () => this.#batch(operations));
  }

  #batch(operations: readonly Operation[]): Promise<OperationOutcome[]> {
    try {
      this.#server.checkOpen();
      requireArray(operations, 'operations');
      return runBatch(operations, (this.#batchTarget ??= this.#newBatchTarget()));
    } catch (error) {
      return rejected(error);
    }
  }

  #newBatchTarget(): BatchTarget {
    const server = this.#server;
    return {
      server,
      writeNow: (operation) => {
        checkOperation(operation);
        if (!('put' in operation || 'delete' in operation) || !isPlain(operation)) return null;
        return 'put' in operation
          ? this.#writeNow(true, operation.put, operation.values, operation.options, true)
          : this.#writeNow(false, operation.delete, null, operation.spec, true);
      },
      share: (putsAny) => {
        const table = server.catalog.find(this.name);
        this.#batchMs = putsAny && table ? sharedMs(server, table, putsAny) : 0;
      },
      run: (operation) => this.#operation(operation),
    };
  }

  /** Not async: a waiting operation would hold the function's frame. May throw. */
  #operation(operation: Operation): Promise<OperationAnswer> {
    if ('checkAndMutate' in operation) {
      const { checkAndMutate, condition, action } = operation;
      return this.checkAndMutate(checkAndMutate, condition, action);
    }
    if ('get' in operation) {
      return this.get(operation.get, operation.options).then((result) => ({ tso: null, result }));
    }
    if ('mutateRow' in operation) return this.mutateRow(operation.mutateRow, operation.mutations);
    this.#server.checkOpen();
    return this.#write(operation);
  }

  get(row: Bytes, options?: ReadOptions): Promise<Result | null> {
    try {
      this.#server.checkOpen();
      const { reads } = this.#server;
      if (options !== undefined) return reads.get(this.name, rowToRead(row, options), options);
      const bytes = this.#rows.of(row);
      const table = reads.table(this.name, READ_DEFAULT);
      const answer = reads.getIn(table, table.regionOf(bytes), bytes, READ_DEFAULT);
      return answer instanceof Promise ? answer : Promise.resolve(answer);
    } catch (error) {
      return rejected(error);
    }
  }

  getSync(row: Bytes, options?: ReadOptions): Result | null {
    this.#server.checkOpen();
    return this.#server.reads.getSync(this.name, this.#rows.of(row), options);
  }

  async getMany(rows: readonly Bytes[], options?: ReadOptions): Promise<(Result | null)[]> {
    this.#server.checkOpen();
    requireArray(rows, 'rows');
    return Promise.all(rows.map((row) => this.get(row, options)));
  }

  async exists(row: Bytes, options?: ReadOptions): Promise<boolean> {
    return (await this.get(row, options)) !== null;
  }

  /** `check` is asked within a batch, too, however long it finds nothing; what it throws ends the scan. */
  scan(options?: ScanOptions, check?: () => void): Scanner {
    return new EmbeddedScanner(this.#server, this.name, options, check);
  }

  /** `check` as for `scan`. */
  async count(options?: ScanOptions, check?: () => void): Promise<number> {
    this.#server.checkOpen();
    return this.#server.reads.count(this.name, options, check);
  }

  async explain(target: ExplainTarget): Promise<ReadExplanation> {
    this.#server.checkOpen();
    return explainRead(this.#server, this.name, copyArgument(target));
  }
}

/** Returns whether a write needs no read, has no nonce and reports no hidden cells. */
function isPlain(write: Operation): boolean {
  if ('put' in write) return isPlainPut(write.options);
  return 'delete' in write && isPlainDelete(write.spec);
}

const isPlainPut = (options: PutOptions | undefined): boolean =>
  options?.nonce === undefined && options?.onHidden === undefined;

const isPlainDelete = (spec: DeleteSpec | undefined): boolean =>
  spec?.nonce === undefined && !needsNewest(spec);

const tsoOf = ({ tso }: CheckAndMutateResult): bigint => tso!;

/** Returns the result of an unconditional write, which always has a TSO. */
const committed = ({ tso, result }: CheckAndMutateResult): MutationResult => ({
  tso: tso!,
  result,
});

/** Copies the caller's bytes for the reads that may look at the row only after a wait. */
function rowToRead(row: Bytes, options: ReadOptions): Uint8Array {
  const bytes = toRow(row);
  const mayWait = options?.asOf !== undefined || options?.filter !== undefined;
  return mayWait && bytes === row ? Buffer.from(bytes) : bytes;
}

const isList = <T>(value: object | readonly T[]): value is readonly T[] => Array.isArray(value);

function rejected<T>(error: unknown): Promise<T> {
  return Promise.reject(toError(error));
}
