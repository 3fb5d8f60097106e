/** The backend of a table on a Cellar server. Each call runs there on the embedded backend. */
import { BackendTable, sendBatch, toScan } from '../../base/calls/index.ts';
import type {
  BatchRequest,
  ExplainRequest,
  HeldWrite,
  ReadRequest,
  RegionRequest,
  ScanRequest,
  TableBackend,
  WriteRequest,
} from '../../base/calls/index.ts';
import type { FoldSpec, GroupLists } from '../../base/model/fold_spec.ts';
import { forExistence, preparedSpecOf, type GroupTransaction } from '../../base/model/index.ts';
import type {
  Bytes,
  CheckAndMutateResult,
  FillStep,
  Operation,
  OperationOutcome,
  PortableRegion,
  ReadExplanation,
  RefreshPosition,
  RefreshStep,
  Result,
  ScanOptions,
  Scanner,
  SteadyReads,
  Table,
  TransactResult,
} from '../../base/model/index.ts';
import { ownRow } from '../../base/mutation/index.ts';
import { andThen } from '../../io/index.ts';
import { steadyReadsOf } from '../../records/index.ts';
import { readOptions, scanOptions } from './arguments.ts';
import { foldRemotely } from './fold.ts';
import type { Invoker } from './invoker.ts';
import { isPlainRead, type LocalRead } from './local_reads.ts';
import { scanRemotely } from './scan.ts';
import { SentWrite } from './sent_write.ts';
import type { RemoteTransactor } from './transact.ts';
import { sendOperations } from './write_batch.ts';
import { sendWrite } from './write_group.ts';

/**
 * A table of a Cellar server or a shared store. It has every method of {@link Table} but `getSync`.
 */
export type ServerTable = Omit<Table, 'getSync'>;
/** A read-only table of a {@link ServerSnapshot}, whose reads default to the pin's TSO. */
export type ServerSnapshotTable = Pick<
  ServerTable,
  'name' | 'get' | 'getMany' | 'exists' | 'scan' | 'count' | 'explain'
>;

export class CellarTable implements TableBackend {
  readonly name: string;
  readonly #invoker: Invoker;
  readonly #transactor: RemoteTransactor;
  readonly #target: readonly ['table', string];
  readonly #after: Promise<void> | undefined;

  constructor(invoker: Invoker, transactor: RemoteTransactor, name: string, after?: Promise<void>) {
    this.name = name;
    this.#invoker = invoker;
    this.#transactor = transactor;
    this.#target = ['table', name];
    this.#after = after;
  }

  run<T>(_: string, call: () => T): T {
    this.#invoker.session.checkOpen();
    return call();
  }

  readonly toRow: (row: Bytes) => Uint8Array = ownRow;

  get(row: Uint8Array, request: ReadRequest): Promise<Result | null> {
    return this.#read('get', [row], request, (local) => local.get(row, request.spec));
  }

  tryGet<T>(
    row: Bytes,
    columns: readonly string[],
    decode: (found: Result | null) => T,
  ): Promise<T> | null {
    const spec = preparedSpecOf(columns, 'values');
    const held = spec === undefined ? null : this.#invoker.heldForRead();
    if (held === null) return null;
    const key = ownRow(row);
    return held.write(
      this.name,
      'get',
      (backend) =>
        backend.tryGet!(key, columns, decode) ??
        backend.get(key, { spec: spec!, asOf: undefined }).then(decode),
    );
  }

  getMany(rows: Uint8Array[], request: ReadRequest): Promise<(Result | null)[]> {
    return this.#read('getMany', rows, request, (local) => local.getMany(rows, request.spec));
  }

  exists(row: Uint8Array, request: ReadRequest): Promise<boolean> {
    return this.#read('exists', [row], request, (local) =>
      andThen(local.get(row, forExistence(request.spec)), (found) => found !== null),
    );
  }

  #read<T>(
    method: 'get' | 'getMany' | 'exists',
    rows: Uint8Array[],
    request: ReadRequest,
    readLocal: LocalRead<T>,
  ): Promise<T> {
    const ask = (by: Invoker): Promise<T> =>
      by.read(this.#target, method, method === 'getMany' ? rows : rows[0], readOptions(request));
    if (!isPlainRead(request.spec)) return ask(this.#invoker);
    return this.#invoker.readLocally(this.name, rows, readLocal, ask);
  }

  scan(request: ScanRequest): Scanner {
    return scanRemotely(this.#invoker, this.name, request);
  }

  count(request: ScanRequest): Promise<number> {
    const invoker = this.#invoker.withSignal(request.spec.signal);
    return invoker.read(this.#target, 'count', scanOptions(request));
  }

  explain(request: ExplainRequest): Promise<ReadExplanation> {
    const [invoker, target] = [this.#invoker, this.#target];
    if ('row' in request)
      return invoker.read(target, 'explain', { get: request.row, options: readOptions(request) });
    const scan = scanOptions(request);
    return invoker.withSignal(request.spec.signal).read(target, 'explain', { scan });
  }

  async fold(options: ScanOptions, spec: FoldSpec): Promise<GroupLists> {
    this.#invoker.session.checkOpen();
    return foldRemotely(this.#invoker, this.name, toScan(options), spec);
  }

  write<T>(request: WriteRequest, pick: (outcome: CheckAndMutateResult) => T): Promise<T> {
    return sendWrite(this.#invoker, this.name, request, pick, this.#after);
  }

  batch(requests: BatchRequest[]): Promise<OperationOutcome[]> {
    const [invoker, name] = [this.#invoker, this.name];
    const accept = (request: BatchRequest): SentWrite => new SentWrite(invoker, name, request);
    return sendBatch(requests, accept, (accepted) => sendOperations(invoker, name, accepted));
  }

  tryHeld<T>(method: string, write: HeldWrite<T>, batch?: readonly Operation[]): Promise<T> | null {
    // A holder refuses filters that are code too, because its role may change at any time.
    if (method === 'checkAndMutate' || batch?.some(mayHaveFilter) === true) return null;
    if (this.#after !== undefined) return null;
    return this.#invoker.heldFor(method)?.write(this.name, method, write) ?? null;
  }

  transact<T>(
    request: RegionRequest,
    work: (tx: GroupTransaction) => Promise<T>,
  ): Promise<TransactResult<T>> {
    return this.#transactor.run(this.#invoker, request, work);
  }

  regions(): Promise<PortableRegion[]> {
    return this.#invoker.read(['connection'], 'regions', this.name);
  }

  nowMs(): number {
    return this.#invoker.session.env.clock.nowMs();
  }

  sendingAfter(ready: Promise<void>): TableBackend {
    return new CellarTable(this.#invoker, this.#transactor, this.name, ready);
  }

  noteUniqueIndex(): void {
    this.#invoker.conditions.uniqueTables.add(this.name);
  }

  readLocally<T>(read: (reads: SteadyReads) => T | Promise<T>, ask: () => Promise<T>): Promise<T> {
    return this.#invoker.readLocally(this.name, null, (local) => local.withSteadyReads(read), ask);
  }

  async atReadPoint(): Promise<SteadyReads> {
    const { id, tso } = await this.#invoker.read<{ id: string; tso: bigint }>(['session'], 'pin');
    return steadyReadsOf(BackendTable.over(this), tso, () => void this.#invoker.release(id));
  }

  fillIndex(family: string): Promise<FillStep | null> {
    return this.#invoker.read(this.#target, 'fillIndex', family);
  }

  completeIndex(family: string): Promise<FillStep | null> {
    return this.#invoker.read(this.#target, 'completeIndex', family);
  }

  refreshIndex(family: string, from: RefreshPosition | null): Promise<RefreshStep | null> {
    return this.#invoker.read(this.#target, 'refreshIndex', family, from);
  }
}

const mayHaveFilter = (one: unknown): boolean =>
  'get' in Object(one) || 'checkAndMutate' in Object(one);
