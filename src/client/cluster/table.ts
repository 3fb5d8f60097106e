/** A table over HBase's native protocol. */
import { NO_BYTES, compareBytes } from '../../cell/index.ts';
import { filterMaker } from '../../filter/index.ts';
import {
  IllegalArgumentException,
  IncompatibleFilterException,
  STORE_LIMIT_NONE,
  canonicalTableName,
  normalizeScan,
  requireArray,
} from '../../model/index.ts';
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
  FilterSpec,
  IncrementOptions,
  Mutation,
  MutationOptions,
  MutationResult,
  Operation,
  OperationOutcome,
  PortableReadOptions,
  PortableScanOptions,
  PortableTable,
  PortableTransaction,
  Result,
  ScanSpec,
  Scanner,
  TransactOptions,
  TransactResult,
  TransactTarget,
  Values,
  WithOptionalTso,
} from '../../model/index.ts';
import {
  MUTATE_PUT,
  checkMutations,
  checkOperation,
  needsNewestVersion,
} from '../../mutation/index.ts';
import {
  encodeScanOptions,
  readRowResponse,
  writeGet,
  writeMutation,
} from '../../wire/client/index.ts';
import type { RowResponse } from '../../wire/client/index.ts';
import { ProtoWriter } from '../../wire/index.ts';
import { notOnHBase } from '../errors.ts';
import type { Limits } from '../options.ts';
import { RemoteScanner } from '../scanner.ts';
import {
  checkRead,
  convertMutation,
  getAction,
  getOptions,
  ownRow,
  rowAction,
  toAction,
  withRetries,
  writeAction,
} from './actions.ts';
import type { Action } from './actions.ts';
import { groupCells } from './cells.ts';
import type { RawCell } from './cells.ts';
import type { Cluster, RegionCall } from './cluster.ts';
import { MultiRun, failed } from './multi.ts';
import { RegionScan } from './region_scan.ts';
import { transact } from './transact.ts';

const GET: Uint8Array = Buffer.from('Get');
const MUTATE: Uint8Array = Buffer.from('Mutate');
const FIRST_KEY: FilterSpec = {
  type: 'FilterList',
  operator: 'MUST_PASS_ALL',
  filters: [{ type: 'FirstKeyOnlyFilter' }, { type: 'KeyOnlyFilter' }],
};

type Changed = WithOptionalTso<MutationResult>;

export class HBaseTable implements PortableTable {
  readonly name: string;
  readonly #cluster: Cluster;
  readonly #limits: Limits;
  #canonical: string | null = null;

  constructor(cluster: Cluster, limits: Limits, name: string) {
    this.#cluster = cluster;
    this.#limits = limits;
    this.name = name;
  }

  /** An illegal name fails the first operation, as it does on an embedded store. */
  get #table(): string {
    return (this.#canonical ??= canonicalTableName(this.name));
  }

  #call<T>(what: string, call: RegionCall<T>): Promise<T> {
    const cluster = this.#cluster;
    return cluster.session.run(`${what} on table '${this.name}'`, this.#limits, (op) =>
      cluster.callRegion(op, call),
    );
  }

  #get(given: Bytes, options: Uint8Array): Promise<RowResponse> {
    const row = ownRow(given);
    return this.#call('get', {
      table: this.#table,
      row,
      isRepeatable: true,
      decode: readRowResponse,
      request: ({ specifier }) => {
        const writer = new ProtoWriter(32 + specifier.length + row.length + options.length);
        writer.bytes(1, specifier);
        writeGet(writer, 2, row, options);
        return { method: GET, message: writer.take(), cells: NO_BYTES, priority: 0 };
      },
    });
  }

  async get(row: Bytes, options?: PortableReadOptions): Promise<Result | null> {
    return (await this.#get(row, getOptions(options))).result;
  }

  async exists(row: Bytes, options?: PortableReadOptions): Promise<boolean> {
    return (await this.#get(row, getOptions(options, true))).flag;
  }

  async getMany(rows: readonly Bytes[], options?: PortableReadOptions): Promise<(Result | null)[]> {
    requireArray(rows, 'rows');
    const encoded = getOptions(options);
    const outcomes = await this.#multi(
      'getMany',
      rows.map((row) => getAction(row, encoded)),
    );
    return outcomes.map((outcome) => unwrap(outcome).result);
  }

  #mutate(what: string, given: Mutation): Promise<RowResponse> {
    const { session } = this.#cluster;
    const { mutations, isRetried } = withRetries(writeAction(convertMutation(given)), session);
    const mutation = mutations[0]!;
    return this.#call(what, {
      table: this.#table,
      row: mutation.row,
      isRepeatable: isRetried ? 'write' : false,
      decode: readRowResponse,
      request: ({ specifier }) => {
        const writer = new ProtoWriter();
        const block = new ProtoWriter(mutation.to - mutation.from);
        writer.bytes(1, specifier);
        writeMutation(writer, 2, mutation, block);
        if (mutation.nonce !== null) writer.bigint(4, session.nonceGroup);
        return { method: MUTATE, message: writer.take(), cells: block.take(), priority: 0 };
      },
    });
  }

  async put(row: Bytes, values: Values, options?: MutationOptions): Promise<null> {
    await this.#mutate(
      'put',
      options === undefined ? { put: row, values } : { put: row, values, options },
    );
    return null;
  }

  async delete(row: Bytes, spec: DeleteSpec = {}): Promise<null> {
    await this.#mutate('delete', { delete: row, spec });
    return null;
  }

  async increment(row: Bytes, amounts: Amounts, options: IncrementOptions = {}): Promise<Changed> {
    const { result } = await this.#mutate('increment', { increment: row, amounts, options });
    return { tso: null, result };
  }

  async append(row: Bytes, values: Values, options: IncrementOptions = {}): Promise<Changed> {
    const { result } = await this.#mutate('append', { append: row, values, options });
    return { tso: null, result };
  }

  #multi(
    what: string,
    actions: readonly Action[],
    isIdempotent?: boolean,
  ): Promise<OperationOutcome[]> {
    const { session, locator } = this.#cluster;
    const sent = actions.map((action) => withRetries(action, session));
    return session.run(`${what} on table '${this.name}'`, this.#limits, (op) =>
      new MultiRun(op, locator, this.#table, sent, isIdempotent).run(),
    );
  }

  batch(operations: readonly Operation[], options?: BatchOptions): Promise<OperationOutcome[]> {
    if (options === undefined) return this.#batch(operations);
    return batchWith(options, () => this.#batch(operations));
  }

  async #batch(operations: readonly Operation[]): Promise<OperationOutcome[]> {
    requireArray(operations, 'operations');
    const actions: Action[] = [];
    const refused = new Map<number, OperationOutcome>();
    for (let i = 0; i < operations.length; i++) {
      try {
        actions.push(toAction(operations[i]!));
      } catch (error) {
        refused.set(i, failed(error));
      }
    }
    const outcomes = await this.#multi('batch', actions);
    if (refused.size === 0) return outcomes;
    let next = 0;
    return Array.from(operations, (_, i) => refused.get(i) ?? outcomes[next++]!);
  }

  async mutateRow(row: Bytes, mutations: readonly Mutation[]): Promise<Changed> {
    const [outcome] = await this.#multi('mutateRow', [rowAction(row, mutations)]);
    return { tso: null, result: unwrap(outcome!).result };
  }

  /** An atomic RegionAction takes several rows, and needs no coprocessor. */
  async mutateRows(given: readonly Mutation[]): Promise<null> {
    checkMutations(given);
    const mutations = given.map(convertMutation);
    if (mutations.some((mutation) => mutation.type < MUTATE_PUT || needsNewestVersion(mutation))) {
      throw new IllegalArgumentException(
        'mutateRows takes puts and deletes (of versions only with ts)',
      );
    }
    // The server locks the rows in this order.
    mutations.sort((a, b) => compareBytes(a.row, b.row));
    const action = { ...writeAction(mutations[0]!), mutations, isAtomic: true };
    unwrap((await this.#multi('mutateRows', [action]))[0]!);
    return null;
  }

  async checkAndMutate(
    row: Bytes,
    condition: Condition,
    action: Mutation | readonly Mutation[],
  ): Promise<CheckAndMutateResult> {
    const actions = [toAction({ checkAndMutate: row, condition, action })];
    const { processed, result } = unwrap((await this.#multi('checkAndMutate', actions))[0]!);
    return { processed: processed === true, tso: null, result };
  }

  async checkAndMutateAll(checks: readonly CheckAndMutate[]): Promise<CheckAndMutateOutcome[]> {
    requireArray(checks, 'checks');
    for (const check of checks) {
      checkOperation(check);
      if ('checkAndMutate' in check) continue;
      throw new IllegalArgumentException('checkAndMutateAll takes checkAndMutate operations');
    }
    return (await this.batch(checks)) as CheckAndMutateOutcome[];
  }

  /**
   * Writes puts and delete markers with their own timestamps, as a raw scan or the change feed
   * returns them. Writing them twice changes nothing, so an unanswered call is repeated. Throws the
   * first failure; the other cells may have been written.
   */
  async writeCells(cells: Iterable<RawCell>): Promise<void> {
    (await this.#multi('writeCells', groupCells(cells).map(writeAction), true)).forEach(unwrap);
  }

  async transact<T>(
    target: TransactTarget,
    work: (tx: PortableTransaction) => Promise<T>,
    options: TransactOptions = {},
  ): Promise<TransactResult<T>> {
    const table = { name: this.#table, get: this.get.bind(this) };
    return transact({ cluster: this.#cluster, limits: this.#limits, table }, target, work, options);
  }

  scan(options?: PortableScanOptions): Scanner {
    const spec = normalizeScan(options);
    return this.#scan(spec, checkRead(spec));
  }

  #scan(spec: ScanSpec, filter: FilterSpec | null): Scanner {
    // HBase fails with a plain IOException, which clients retry.
    if (filter !== null && spec.batch !== STORE_LIMIT_NONE) {
      if (filterMaker(filter)({ reversed: spec.reversed, random: () => 0 }).hasFilterRow()) {
        throw new IncompatibleFilterException(
          'Cannot set batch on a scan using a filter that returns true for filter.hasFilterRow',
        );
      }
    }
    const options = encodeScanOptions(spec, filter);
    return new RemoteScanner(
      new RegionScan(this.#cluster, this.#table, this.#limits, spec, options),
      spec,
    );
  }

  async count(options?: PortableScanOptions): Promise<number> {
    const spec = normalizeScan(options);
    const isPlain = spec.storeOffset === 0 && !spec.raw;
    const scanner = this.#scan(spec, checkRead(spec) ?? (isPlain ? FIRST_KEY : null));
    let rows = 0;
    for await (const result of scanner) if (!result.partial) rows++;
    return rows;
  }

  /** @internal For callers without types. */
  explain(): Promise<never> {
    return Promise.reject(notOnHBase('explain', "use HBase's scan metrics and slow log"));
  }
}

function unwrap(outcome: OperationOutcome): OperationOutcome & { readonly ok: true } {
  if (!outcome.ok) throw outcome.error;
  return outcome;
}
