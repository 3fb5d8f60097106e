/** A table over HBase's native protocol. */
import {
  FIRST_KEY,
  checkAndMutateAll,
  deleteRange,
  mutateRows,
  refuseLostWrites,
  sendBatch,
  toCheckedWrite,
  toRead,
  toRegionTransact,
  toReplace,
  toRequest,
  toRowWrite,
  toRows,
  toScan,
  toWrite,
  withSummary,
  wrapTablePrototype,
} from '../../base/calls/index.ts';
import type { BatchRequest, WriteRequest } from '../../base/calls/index.ts';
import { NO_BYTES } from '../../base/cell/index.ts';
import {
  canonicalTableName,
  mistakesOf,
  reportingTo,
  notingKeysIn,
} from '../../base/model/index.ts';
import { NOW_MS, type KnowingTime } from '../../base/model/times.ts';
import { batchWith } from '../../base/model/conveniences.ts';
import type { BatchOptions } from '../../base/model/index.ts';
import type {
  Amounts,
  Bytes,
  CheckAndMutate,
  CheckAndMutateOutcome,
  CheckAndMutateResult,
  Condition,
  DeleteRangeOptions,
  DeleteSpec,
  FilterSpec,
  IncrementOptions,
  MutateRowsOptions,
  MutateRowsResult,
  Mutation,
  MutationOptions,
  MutationResult,
  Operation,
  OperationOutcome,
  PortableReadOptions,
  PortableScanOptions,
  PortableTable,
  PortableTransaction,
  ReplaceOptions,
  Result,
  ScanSpec,
  Scanner,
  TransactOptions,
  TransactResult,
  TransactTarget,
  Values,
  WithOptionalTso,
} from '../../base/model/index.ts';
import { ownRow } from '../../base/mutation/index.ts';
import {
  encodeScanOptions,
  readRowResponse,
  writeGet,
  writeMutation,
} from '../../protocol/hbase/client/index.ts';
import type { RowResponse } from '../../protocol/hbase/client/index.ts';
import { ProtoWriter } from '../../protocol/hbase/index.ts';
import { notOnHBase } from '../errors.ts';
import { withSignal } from '../options.ts';
import type { Limits } from '../options.ts';
import { toScanFilter } from '../portable_filter.ts';
import { remoteScanner } from '../scanner.ts';
import {
  checkRead,
  convertCondition,
  getAction,
  getOptions,
  toAction,
  unwrap,
  withRetries,
  writeAction,
} from './actions.ts';
import type { Action } from './actions.ts';
import { groupCells } from './cells.ts';
import type { RawCell } from './cells.ts';
import type { Cluster, RegionCall } from './cluster.ts';
import { MultiRun } from './multi.ts';
import { callMultiRow } from './multi_row.ts';
import { RegionScan } from './region_scan.ts';
import { isReplace, runWithReplaces } from './replace.ts';
import type { RowAccess } from './replace.ts';
import { runRounds, toRounds } from './rounds.ts';
import { transact } from './transact.ts';

const GET: Uint8Array = Buffer.from('Get');
const MUTATE: Uint8Array = Buffer.from('Mutate');

type Changed = WithOptionalTso<MutationResult>;

export class HBaseTable implements PortableTable {
  static {
    wrapTablePrototype(this.prototype);
    withSummary(this.prototype, 'Table', ({ name }) => ({ name }));
    (this.prototype as KnowingTime)[NOW_MS] = function (this: object) {
      return #cluster in this ? this.#cluster.session.env.clock.nowMs() : undefined;
    };
  }

  readonly name: string;
  readonly #cluster: Cluster;
  readonly #limits: Limits;
  #canonical: string | null = null;

  constructor(cluster: Cluster, limits: Limits, name: string) {
    this.#cluster = cluster;
    this.#limits = limits;
    this.name = name;
    reportingTo(cluster.session.settings.mistakes, this);
    notingKeysIn(cluster.session.keyedTables, this);
  }

  /** An illegal name fails the first operation, as it does on an embedded store. */
  get #table(): string {
    return (this.#canonical ??= canonicalTableName(this.name));
  }

  #call<T>(what: string, call: RegionCall<T>, isPart = false): Promise<T> {
    const cluster = this.#cluster;
    return cluster.session.run(
      `${what} on table '${this.name}'`,
      this.#limits,
      (op) => cluster.callRegion(op, call),
      isPart,
    );
  }

  #get(row: Uint8Array, options: Uint8Array, isPart = false): Promise<RowResponse> {
    return this.#call(
      'get',
      {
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
      },
      isPart,
    );
  }

  async get(row: Bytes, options?: PortableReadOptions): Promise<Result | null> {
    return (await this.#get(ownRow(row), getOptions(toRead(options).spec))).result;
  }

  async exists(row: Bytes, options?: PortableReadOptions): Promise<boolean> {
    return (await this.#get(ownRow(row), getOptions(toRead(options).spec, true))).flag;
  }

  async getMany(rows: readonly Bytes[], options?: PortableReadOptions): Promise<(Result | null)[]> {
    const own = toRows(rows);
    const encoded = getOptions(toRead(options).spec);
    const outcomes = await this.#multi(
      'getMany',
      own.map((row) => getAction(row, encoded)),
    );
    return outcomes.map((outcome) => unwrap(outcome).result);
  }

  #toAction(request: BatchRequest): Action {
    const action = toAction(request);
    this.#cluster.work.check(this.#table, action.mutations);
    if (request.kind !== 'get') refuseLostWrites(mistakesOf(this), this.#table, request);
    return action;
  }

  #mutate(what: string, given: Mutation): Promise<RowResponse> {
    const { session } = this.#cluster;
    const { mutations, isRetried } = withRetries(this.#toAction(toWrite(given)), session);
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
    await this.#mutate('put', { put: row, values, options });
    return null;
  }

  async delete(row: Bytes, spec: DeleteSpec = {}): Promise<null> {
    await this.#mutate('delete', { delete: row, spec });
    return null;
  }

  async replace(row: Bytes, values: Values, options?: ReplaceOptions): Promise<null> {
    const action = this.#toAction(toReplace(row, values, options));
    unwrap((await this.#run('replace', [action]))[0]!);
    return null;
  }

  deleteRange(...args: [range: DeleteRangeOptions]): Promise<number> {
    const { session, locator } = this.#cluster;
    const regions = (): ReturnType<typeof locator.list> =>
      session.run('regions', this.#limits, (op) => locator.list(op, this.#table));
    return deleteRange({ table: this, regions }, ...args);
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
    { isIdempotent = false, isPart = false } = {},
  ): Promise<OperationOutcome[]> {
    const { session, locator } = this.#cluster;
    const sent = actions.map((action) => withRetries(action, session));
    return session.run(
      `${what} on table '${this.name}'`,
      this.#limits,
      (op) => new MultiRun(op, locator, this.#table, sent, isIdempotent).run(),
      isPart,
    );
  }

  /** As `#multi`, for actions of which some may be replaces. */
  #run(what: string, actions: readonly Action[]): Promise<OperationOutcome[]> {
    if (!actions.some(isReplace)) return this.#multi(what, actions);
    const work = (): Promise<OperationOutcome[]> => runWithReplaces(this.#access(what), actions);
    return this.#cluster.session.run(what, this.#limits, work);
  }

  #access(what: string): RowAccess {
    return {
      table: this.#cluster.session.keyedOf(this.#table),
      env: this.#cluster.session.env,
      get: async (row, spec) => (await this.#get(row, getOptions(spec), true)).result,
      scan: (spec) => this.#scan(spec, { type: 'KeyOnlyFilter' }, true).toArray(),
      multi: (actions) => this.#multi(what, actions, { isPart: true }),
    };
  }

  batch(operations: readonly Operation[], options?: BatchOptions): Promise<OperationOutcome[]> {
    return batchWith(options, () => this.#batch(operations));
  }

  #batch(operations: readonly Operation[]): Promise<OperationOutcome[]> {
    const accept = (operation: Operation): Action => this.#toAction(toRequest(operation));
    return sendBatch(operations, accept, (actions) => {
      const rounds = mistakesOf(this).isOwnCall ? toRounds(actions) : [];
      if (rounds.length < 2) return this.#run('batch', actions);
      return this.#cluster.session.run('batch', this.#limits, (op) =>
        runRounds(op, this.#access('batch'), actions, rounds),
      );
    });
  }

  async #atomic(request: WriteRequest): Promise<OperationOutcome & { readonly ok: true }> {
    return unwrap((await this.#multi(request.kind, [this.#toAction(request)]))[0]!);
  }

  async mutateRow(row: Bytes, mutations: readonly Mutation[]): Promise<Changed> {
    const { result } = await this.#atomic(toRowWrite(row, mutations));
    return { tso: null, result };
  }

  mutateRows(mutations: readonly Mutation[]): Promise<null>;
  mutateRows(mutations: readonly Mutation[], options: MutateRowsOptions): Promise<MutateRowsResult>;
  mutateRows(mutations: readonly Mutation[], options?: MutateRowsOptions): Promise<unknown> {
    return mutateRows(mutations, options, async (request) => {
      if (request.conditions.length > 0)
        return { processed: await this.#mutateRowsIf(request), tso: null };
      // An atomic RegionAction takes several rows, and needs no coprocessor.
      await this.#atomic(request);
      return { processed: true, tso: null };
    });
  }

  #mutateRowsIf(request: WriteRequest): Promise<boolean> {
    const { mutations } = this.#toAction(request);
    const call = {
      method: 'mutateRows',
      table: this.#table,
      rows: [...mutations, ...request.conditions].map(({ row }) => row),
      mutations,
      conditions: request.conditions.map(convertCondition),
    };
    return this.#cluster.session.run(`mutateRows on table '${this.name}'`, this.#limits, (op) =>
      callMultiRow(op, this.#cluster, call),
    );
  }

  async checkAndMutate(
    row: Bytes,
    condition: Condition,
    action: Mutation | readonly Mutation[],
  ): Promise<CheckAndMutateResult> {
    const { processed, result } = await this.#atomic(toCheckedWrite(row, condition, action));
    return { processed: processed === true, tso: null, result };
  }

  checkAndMutateAll(
    checks: readonly CheckAndMutate[],
    options?: BatchOptions,
  ): Promise<CheckAndMutateOutcome[]> {
    return checkAndMutateAll(checks, options, (operations) => this.#batch(operations));
  }

  /**
   * Writes puts and delete markers with their own timestamps, as a raw scan or the change feed
   * returns them. Writing them twice changes nothing, so an unanswered call is repeated. Throws the
   * first failure; the other cells may have been written.
   */
  async writeCells(cells: Iterable<RawCell>): Promise<void> {
    (
      await this.#multi('writeCells', groupCells(cells).map(writeAction), { isIdempotent: true })
    ).forEach(unwrap);
  }

  async transact<T>(
    target: TransactTarget,
    work: (tx: PortableTransaction) => Promise<T>,
    options: TransactOptions = {},
  ): Promise<TransactResult<T>> {
    const request = toRegionTransact(this.#table, target, work, options, mistakesOf(this));
    const context = {
      cluster: this.#cluster,
      limits: this.#limits,
      access: this.#access('transact'),
    };
    return this.#cluster.session.run('transact', this.#limits, () =>
      transact(context, request, work),
    );
  }

  scan(options?: PortableScanOptions): Scanner {
    return this.#scan(toScan(options).spec, null);
  }

  /** `otherwise` is the filter of a scan that has none. */
  #scan(spec: ScanSpec, otherwise: FilterSpec | null, isPart = false): Scanner {
    checkRead(spec);
    const options = encodeScanOptions(spec, toScanFilter(spec) ?? otherwise);
    const limits = withSignal(this.#limits, spec.signal);
    const source = new RegionScan(this.#cluster, this.#table, limits, spec, options);
    source.isPart = isPart;
    return remoteScanner(source, spec);
  }

  async count(options?: PortableScanOptions): Promise<number> {
    const spec = toScan(options).spec;
    const isPlain = spec.storeOffset === 0 && !spec.raw;
    const scanner = this.#scan(spec, isPlain ? FIRST_KEY : null);
    let rows = 0;
    for await (const result of scanner) if (!result.partial) rows++;
    return rows;
  }

  /** @internal For callers without types. */
  explain(): Promise<never> {
    return Promise.reject(notOnHBase('explain', "use HBase's scan metrics and slow log"));
  }
}
