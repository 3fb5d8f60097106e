/** The backend of a table over HBase's native protocol. */
import { FIRST_KEY, sendBatch } from '../../base/calls/index.ts';
import type {
  BatchRequest,
  ReadRequest,
  RegionRequest,
  ScanRequest,
  TableBackend,
  WriteRequest,
} from '../../base/calls/index.ts';
import { NO_BYTES } from '../../base/cell/index.ts';
import { canonicalTableName, type GroupTransaction } from '../../base/model/index.ts';
import type {
  Bytes,
  CheckAndMutateResult,
  FilterSpec,
  KeyedTable,
  OperationOutcome,
  PortableRegion,
  Result,
  ScanSpec,
  Scanner,
  TransactResult,
} from '../../base/model/index.ts';
import { isReplacement, ownRow } from '../../base/mutation/index.ts';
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
import { MultiSender } from './multi.ts';
import { callMultiRow } from './multi_row.ts';
import { RegionScan } from './region_scan.ts';
import { isReplace, runWithReplaces } from './replace.ts';
import type { RowAccess } from './replace.ts';
import { runRounds, toRounds } from './rounds.ts';
import { transact } from './transact.ts';

const GET: Uint8Array = Buffer.from('Get');
const MUTATE: Uint8Array = Buffer.from('Mutate');

export class HBaseTable implements TableBackend {
  readonly name: string;
  readonly #cluster: Cluster;
  readonly #limits: Limits;
  #canonical: string | null = null;

  constructor(cluster: Cluster, limits: Limits, name: string) {
    this.#cluster = cluster;
    this.#limits = limits;
    this.name = name;
  }

  /** Each operation fails by itself on a closed connection. */
  run<T>(_: string, call: () => T): T {
    return call();
  }

  readonly toRow: (row: Bytes) => Uint8Array = ownRow;

  /** An illegal name fails the first operation, as it does on an embedded store. */
  #table(): string {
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
        table: this.#table(),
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

  async get(row: Uint8Array, { spec }: ReadRequest): Promise<Result | null> {
    return (await this.#get(row, getOptions(spec))).result;
  }

  async exists(row: Uint8Array, { spec }: ReadRequest): Promise<boolean> {
    return (await this.#get(row, getOptions(spec, true))).flag;
  }

  async getMany(rows: Uint8Array[], { spec }: ReadRequest): Promise<(Result | null)[]> {
    const encoded = getOptions(spec);
    const gets = rows.map((row) => getAction(row, encoded));
    return (await this.#multi('getMany', gets)).map((outcome) => unwrap(outcome).result);
  }

  async write<T>(request: WriteRequest, pick: (outcome: CheckAndMutateResult) => T): Promise<T> {
    const { kind, method, mutations, conditions } = request;
    const action = toAction(request);
    if (kind === 'mutateRows' && conditions.length > 0)
      return pick({
        processed: await this.#mutateRowsIf(request, action),
        tso: null,
        result: null,
      });
    if (kind === 'single' && !isReplacement(mutations[0]!))
      return pick({
        processed: true,
        tso: null,
        result: (await this.#mutate(method, action)).result,
      });
    // An atomic RegionAction takes several rows, and needs no coprocessor.
    const { processed, result } = unwrap((await this.#run(method, [action]))[0]!);
    return pick({ processed: conditions.length === 0 || processed === true, tso: null, result });
  }

  #mutate(what: string, action: Action): Promise<RowResponse> {
    const { session } = this.#cluster;
    const { mutations, isRetried } = withRetries(action, session);
    const mutation = mutations[0]!;
    return this.#call(what, {
      table: this.#table(),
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

  regions(): Promise<readonly Pick<PortableRegion, 'startKey'>[]> {
    const { session, locator } = this.#cluster;
    return session.run('regions', this.#limits, (op) => locator.list(op, this.#table()));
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
      (op) => new MultiSender(op, locator, this.#table(), sent, isIdempotent).run(),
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
      table: this.#cluster.session.keyedOf(this.#table()),
      env: this.#cluster.session.env,
      get: async (row, spec) => (await this.#get(row, getOptions(spec), true)).result,
      scan: (spec) => this.#scan(spec, { type: 'KeyOnlyFilter' }, true).toArray(),
      multi: (actions) => this.#multi(what, actions, { isPart: true }),
    };
  }

  batch(requests: BatchRequest[], isOwnCall: boolean): Promise<OperationOutcome[]> {
    return sendBatch(requests, toAction, (actions) => {
      const rounds = isOwnCall ? toRounds(actions) : [];
      if (rounds.length < 2) return this.#run('batch', actions);
      return this.#cluster.session.run('batch', this.#limits, (op) =>
        runRounds(op, this.#access('batch'), actions, rounds),
      );
    });
  }

  #mutateRowsIf(request: WriteRequest, { mutations }: Action): Promise<boolean> {
    const call = {
      method: 'mutateRows',
      table: this.#table(),
      rows: [...mutations, ...request.conditions].map(({ row }) => row),
      mutations,
      conditions: request.conditions.map(convertCondition),
    };
    return this.#cluster.session.run(`mutateRows on table '${this.name}'`, this.#limits, (op) =>
      callMultiRow(op, this.#cluster, call),
    );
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

  transact<T>(
    given: RegionRequest,
    work: (tx: GroupTransaction) => Promise<T>,
  ): Promise<TransactResult<T>> {
    const request = { ...given, region: { ...given.region, table: this.#table() } };
    const context = {
      cluster: this.#cluster,
      limits: this.#limits,
      access: this.#access('transact'),
    };
    return this.#cluster.session.run('transact', this.#limits, () =>
      transact(context, request, (tx) => work(tx as GroupTransaction)),
    );
  }

  scan({ spec }: ScanRequest): Scanner {
    return this.#scan(spec, null);
  }

  /** `otherwise` is the filter of a scan that has none. */
  #scan(spec: ScanSpec, otherwise: FilterSpec | null, isPart = false): Scanner {
    checkRead(spec);
    const options = encodeScanOptions(spec, toScanFilter(spec) ?? otherwise);
    const limits = withSignal(this.#limits, spec.signal);
    const source = new RegionScan(this.#cluster, this.#table(), limits, spec, options);
    source.isPart = isPart;
    return remoteScanner(source, spec);
  }

  async count({ spec }: ScanRequest): Promise<number> {
    const isPlain = spec.storeOffset === 0 && !spec.raw;
    const scanner = this.#scan(spec, isPlain ? FIRST_KEY : null);
    let rows = 0;
    for await (const result of scanner) if (!result.partial) rows++;
    return rows;
  }

  explain(): never {
    throw notOnHBase('explain', "use HBase's scan metrics and slow log");
  }

  nowMs(): number {
    return this.#cluster.session.env.clock.nowMs();
  }

  noteKey({ name: given, keyParts }: KeyedTable): void {
    // `canonicalTableName` would throw for an illegal name, which must fail only the first operation.
    const name = given.replace(/^default:/, '');
    if (keyParts !== undefined) this.#cluster.session.keyedTables.set(name, { name, keyParts });
  }
}
