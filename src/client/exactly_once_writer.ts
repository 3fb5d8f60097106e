/**
 * Writes exactly once for programs that keep their own checkpoints. Between two checkpoints, all
 * writes go into one two-phase transaction on one server. At a checkpoint the writer prepares it
 * and returns a *committable*, which identifies it. The program saves that with its checkpoint, and
 * only then commits.
 *
 * After a crash, the program opens a writer with the committables of its last checkpoint. The
 * writer commits them and rolls back all later transactions. The program then reads its source
 * again from that checkpoint.
 *
 *     const writer = await ExactlyOnceWriter.open({ servers, connect, prefix: 'job7', restored });
 *     writer.write({ table: 't', put: 'r1', values: { 'd:n': '1' } });
 *     const committables = await writer.prepareCommit(42);
 *     await saveDurably({ checkpointId: 42, committables, … });
 *     await writer.commit(committables);
 */
import { toLoadOperation } from '../base/calls/index.ts';
import type { Env } from '../io/index.ts';
import { Mutex, StoreException, realEnv } from '../io/index.ts';
import {
  refuseOptions,
  IllegalArgumentException,
  TransactionException,
  fromDuration,
} from '../base/model/index.ts';
import type { LoadOperation, TransactionName, Transactions } from '../base/model/index.ts';
import type { TemporalDuration } from '../base/model/temporal.ts';
import { sizeOf } from './buffered_writer.ts';
import { retrying } from './http/retry.ts';

/**
 * Identifies a prepared transaction, and can be stored as JSON. Its server is found by id, so
 * addresses may change.
 */
export interface Committable {
  /** The version of this object's format. */
  readonly version: 1;
  readonly serverId: string;
  readonly addresses: readonly string[];
  readonly namespace: string;
  readonly label: string;
  /** The transaction's id in decimal. */
  readonly txnId: string;
  readonly digest: string | null;
  readonly checkpointId: number;
}

/**
 * The last complete checkpoint, with the committables of all subtasks that this writer takes over.
 */
export interface RestoredState {
  /** The id that was passed to `prepareCommit` for this checkpoint. */
  readonly checkpointId: number;
  /** The results of `prepareCommit` that were saved with the checkpoint. */
  readonly committables: readonly Committable[];
}

/**
 * How a writer chooses the server of a transaction: at random, in turn, or by its subtask number.
 */
export type WriteMode = 'random' | 'round_robin' | 'hash';

/** The options of {@link ExactlyOnceWriter.open}. */
export interface ExactlyOnceOptions {
  /** Addresses of the servers, each given to `connect`. */
  readonly servers: readonly string[];
  /** Connects to the server at an address. Rejects while it is unreachable. */
  readonly connect: (address: string) => Promise<Transactions>;
  /** The prefix of the job's labels. It must be unique among jobs. */
  readonly prefix: string;
  /** This writer's index among the job's writers, from 0. Default 0. */
  readonly subtask?: number;
  /** The number of the job's writers. Default 1. */
  readonly parallelism?: number;
  /** The namespace of the job's labels. Default `default`. */
  readonly namespace?: string;
  /** The last complete checkpoint. Leave it out when the job starts for the first time. */
  readonly restored?: RestoredState | null;
  /** How a server is chosen for each transaction. Default `random`. */
  readonly writeMode?: WriteMode;
  /**
   * The time allowed for each transaction from begin to prepare. Default: the server's setting
   * `stream_load_default_timeout_second`.
   */
  readonly timeoutMs?: number | TemporalDuration;
  /**
   * The time allowed for each transaction from prepare to commit. Default: the server's setting
   * `prepared_transaction_default_timeout_second`.
   */
  readonly preparedTimeoutMs?: number | TemporalDuration;
  /** The most operations in one request. Default 1000; large rows are sent sooner. */
  readonly batchRows?: number;
  /** How long an operation before `prepare` is retried without a response. Default 30000. */
  readonly retryForMs?: number | TemporalDuration;
  /** How long commits are retried. Default: the option `preparedTimeoutMs`, or else one day. */
  readonly commitForMs?: number | TemporalDuration;
  /**
   * Continues even if a later checkpoint was already committed, which writes its rows again.
   * Default false.
   */
  readonly allowsReplay?: boolean;
  /** The clock, randomness and timers. Default: the real ones. */
  readonly env?: Pick<Env, 'clock' | 'random' | 'timers'>;
}

/**
 * The restored checkpoint is older than committed output, or its transactions are gone. Continuing
 * would duplicate or lose rows.
 */
export class ExactlyOnceException extends StoreException {
  readonly code: string = 'ExactlyOnceException';
  readonly retryable: boolean = false;
}

const OPTION_NAMES = Object.keys({
  servers: 0,
  connect: 0,
  prefix: 0,
  subtask: 0,
  parallelism: 0,
  namespace: 0,
  restored: 0,
  writeMode: 0,
  timeoutMs: 0,
  preparedTimeoutMs: 0,
  batchRows: 0,
  retryForMs: 0,
  commitForMs: 0,
  allowsReplay: 0,
  env: 0,
} satisfies Record<keyof ExactlyOnceOptions, 0>);
const BATCH_ROWS = 1000;
const BATCH_BYTES: number = 4 * 1024 * 1024;
const RETRY_MS = 30_000;
const COMMIT_MS: number = 24 * 60 * 60 * 1000;
const LIST_LIMIT = 1000;
/** How long a server is asked to begin before the next is tried. */
const NEXT_SERVER_MS = 1000;

interface Pinned {
  readonly address: string;
  readonly transactions: Transactions;
  epoch: number;
}

/** The transaction under way. */
interface Current {
  readonly server: Pinned;
  readonly label: string;
  readonly name: TransactionName;
  seq: number;
  rows: number;
}

/**
 * Ties two-phase transactions to a program's checkpoints, so that each row is written once despite
 * crashes. At each checkpoint, call `prepareCommit`, save its result durably with your position in
 * the input, and then call `commit`.
 */
export class ExactlyOnceWriter {
  readonly #options: ExactlyOnceOptions;
  readonly #env: NonNullable<ExactlyOnceOptions['env']>;
  readonly #subtask: number;
  readonly #parallelism: number;
  readonly #retryForMs: number;
  readonly #commitForMs: number;
  /** Servers that were fenced and cleaned, by address. */
  readonly #ready = new Map<string, Pinned>();
  #checkpointId: number;
  #current: Current | null = null;
  readonly #buffer: LoadOperation[] = [];
  #bufferBytes = 0;
  #unsent: (readonly LoadOperation[])[] = [];
  #begun = 0;
  readonly #mutex = new Mutex();

  private constructor(options: ExactlyOnceOptions) {
    this.#options = options;
    this.#env = options.env ?? realEnv({ workersMax: 0 });
    this.#subtask = options.subtask ?? 0;
    this.#parallelism = options.parallelism ?? 1;
    this.#retryForMs = fromDuration(options.retryForMs ?? RETRY_MS);
    this.#commitForMs = fromDuration(options.commitForMs ?? options.preparedTimeoutMs ?? COMMIT_MS);
    this.#checkpointId = options.restored?.checkpointId ?? 0;
  }

  /**
   * Fences earlier attempts of this subtask, commits the restored checkpoint and rolls back later
   * transactions. An unreachable server is handled at its first use. Throws ExactlyOnceException.
   */
  static async open(options: ExactlyOnceOptions): Promise<ExactlyOnceWriter> {
    refuseOptions('ExactlyOnceWriter.open', options, OPTION_NAMES);
    if (options.servers.length === 0) throw new IllegalArgumentException('name a server');
    const { subtask = 0, parallelism = 1 } = options;
    if (!Number.isInteger(subtask) || subtask < 0 || subtask >= parallelism) {
      throw new IllegalArgumentException(
        `a job of parallelism ${parallelism} has no subtask ${subtask}`,
      );
    }
    const writer = new ExactlyOnceWriter(options);
    await writer.commit(options.restored?.committables ?? []);
    for (const address of options.servers) {
      try {
        await writer.#takeOver(address, await options.connect(address));
      } catch (error) {
        // Away now: it is fenced and cleaned before its first use.
        if (!(error instanceof StoreException) || !error.retryable) throw error;
      }
    }
    return writer;
  }

  /** The name under which this subtask fences its earlier attempts. */
  get producer(): string {
    return `${this.#options.prefix}-${this.#subtask}`;
  }

  // ---- a server before its first use --------------------------------------------------------------------------------

  async #prepareServer(address: string): Promise<Pinned> {
    const known = this.#ready.get(address);
    if (known !== undefined) return known;
    const transactions = await this.#options.connect(address);
    for (const server of this.#ready.values()) await this.#refuseIfFenced(server);
    return this.#takeOver(address, transactions);
  }

  /**
   * A zombie that came late to a server would fence its successor there, and roll back what that one's checkpoints hold. A begin
   * on the other servers tells whether this is one.
   */
  async #refuseIfFenced({ transactions, epoch }: Pinned): Promise<void> {
    const label = `${this.producer}-probe-${this.#randomId()}`;
    try {
      await transactions.begin({ label, producer: this.producer, epoch });
      await transactions.rollback({ label });
    } catch (error) {
      if (!(error instanceof StoreException) || error.code === 'FENCED') throw error;
    }
  }

  #randomId(): string {
    return Buffer.from(this.#env.random.bytes(8)).toString('hex');
  }

  async #takeOver(address: string, transactions: Transactions): Promise<Pinned> {
    // Under a second address the writer would fence itself, and roll back its own.
    const same = [...this.#ready.values()].find(
      (one) => one.transactions.serverId === transactions.serverId,
    );
    const { epoch } = same ?? (await this.#retry(() => transactions.fence(this.producer)));
    if (same === undefined) await this.#cleanUp(transactions);
    const pinned = { address, transactions, epoch };
    this.#ready.set(address, pinned);
    return pinned;
  }

  /** Rolls back what was prepared behind the restored checkpoint; lower ids belong to whoever commits. */
  async #cleanUp(transactions: Transactions): Promise<void> {
    const restoredId = this.#options.restored?.checkpointId ?? 0;
    const mine = new Set((this.#options.restored?.committables ?? []).map(({ label }) => label));
    const own = this.#oldestId((one) => one.serverId === transactions.serverId);
    // Only a list with a start has the commits whose labels are forgotten.
    const starts = new Set([own, own === 0n ? this.#oldestId(() => true) : own]);
    const lists = [
      ['PREPARED', 0n] as const,
      ...[...starts].map((id) => ['COMMITTED', id] as const),
    ];
    for (const [state, start] of lists) {
      for await (const { label, txnId } of this.#listed(transactions, state, start)) {
        const parts = partsOf(label, this.#options.prefix);
        if (parts === null || mine.has(label)) continue;
        if (parts.subtask % this.#parallelism !== this.#subtask) continue;
        if (parts.checkpointId <= restoredId) continue;
        if (state === 'PREPARED') {
          await this.#retry(() => transactions.rollback(this.#nameOf(label, txnId)));
        } else if (this.#options.allowsReplay !== true) {
          throw new ExactlyOnceException(
            `${label} is committed, but the checkpoint restored is ${restoredId}: the job would write rows twice; restore a later checkpoint, or set allowsReplay`,
          );
        }
      }
    }
  }

  async *#listed(
    transactions: Transactions,
    state: 'PREPARED' | 'COMMITTED',
    start: bigint,
  ): AsyncGenerator<{ label: string; txnId: bigint }> {
    for (let after = start; ;) {
      const from = after;
      const page = await this.#retry(() =>
        transactions.list({
          state,
          prefix: `${this.#options.prefix}-`,
          limit: LIST_LIMIT,
          after: from,
          ...(this.#options.namespace === undefined ? {} : { namespace: this.#options.namespace }),
        }),
      );
      yield* page;
      const last = page.at(-1);
      if (last === undefined || page.length < LIST_LIMIT) return;
      after = last.txnId;
    }
  }

  /** Returns the least id in the checkpoint, or 0. Later ids of the same server are greater. */
  #oldestId(counts: (committable: Committable) => boolean): bigint {
    const ids = (this.#options.restored?.committables ?? [])
      .filter(counts)
      .map(({ txnId }) => BigInt(txnId));
    return ids.reduce((least, id) => (id < least ? id : least), ids[0] ?? 0n);
  }

  #nameOf(label: string, txnId: bigint): TransactionName {
    const { namespace } = this.#options;
    return { label, txnId, ...(namespace === undefined ? {} : { namespace }) };
  }

  // ---- writing ------------------------------------------------------------------------------------------------------

  /**
   * Adds a write to the next checkpoint's transaction. Await it: it sends a batch when the buffer
   * is full. The operation is copied at the call. An invalid one is refused with a
   * TransactionException, and the other writes stay.
   */
  async write(operation: LoadOperation): Promise<void> {
    const copy = toLoadOperation(operation);
    this.#bufferBytes += sizeOf(copy);
    const rows = this.#buffer.push(copy);
    if (rows >= (this.#options.batchRows ?? BATCH_ROWS) || this.#bufferBytes >= BATCH_BYTES) {
      await this.flush();
    }
  }

  #takeBuffer(): LoadOperation[] {
    this.#bufferBytes = 0;
    return this.#buffer.splice(0);
  }

  /** Sends the buffered writes. If it rejects, restart from the last checkpoint. */
  flush(): Promise<void> {
    const operations = this.#takeBuffer();
    return this.#mutex.run(() => this.#send(operations));
  }

  /** A batch whose load failed may have arrived: it is sent again just as it was, before the next. */
  async #send(operations: readonly LoadOperation[]): Promise<void> {
    if (operations.length > 0) this.#unsent.push(operations);
    while (this.#unsent.length > 0) {
      const batch = this.#unsent[0]!;
      const current = (this.#current ??= await this.#begin());
      const { epoch, transactions } = current.server;
      try {
        await this.#retry(() => transactions.load(current.name, current.seq, batch, { epoch }));
      } catch (error) {
        // Only the store knows its limits, and it keeps nothing of a load that exceeds them.
        const isTooLarge = error instanceof StoreException && error.code === 'REQUEST_TOO_LARGE';
        const parts = isTooLarge ? splitBatch(batch) : [];
        if (parts.length < 2) throw error;
        this.#unsent.splice(0, 1, ...parts);
        continue;
      }
      current.seq++;
      current.rows += batch.length;
      this.#unsent.shift();
    }
  }

  /** On the first server, in the order of the write mode, that answers. */
  async #begin(): Promise<Current> {
    let failure: unknown = null;
    for (const address of this.#candidates()) {
      try {
        const current = await this.#beginOn(await this.#prepareServer(address));
        this.#begun++;
        return current;
      } catch (error) {
        // What may have been begun there holds nothing, and ends by itself.
        if (!(error instanceof StoreException) || !error.retryable) throw error;
        failure = error;
      }
    }
    throw failure;
  }

  async #beginOn(server: Pinned): Promise<Current> {
    const label = `${this.producer}-${this.#checkpointId + 1}-${server.epoch}`;
    const { namespace, timeoutMs, preparedTimeoutMs, servers } = this.#options;
    const requestId = this.#randomId();
    const retryForMs = this.#retryForMs;
    const forMs = servers.length === 1 ? retryForMs : Math.min(retryForMs, NEXT_SERVER_MS);
    const begun = await retrying(this.#env, forMs, () =>
      server.transactions.begin({
        label,
        requestId,
        producer: this.producer,
        epoch: server.epoch,
        ...(namespace === undefined ? {} : { namespace }),
        ...(timeoutMs === undefined ? {} : { timeoutMs }),
        ...(preparedTimeoutMs === undefined ? {} : { preparedTimeoutMs }),
      }),
    );
    return { server, label, name: this.#nameOf(label, begun.txnId), seq: 0, rows: 0 };
  }

  #candidates(): string[] {
    const { servers, writeMode = 'random' } = this.#options;
    const first = {
      random: () => this.#env.random.int(servers.length),
      round_robin: () => this.#begun % servers.length,
      hash: () => this.#subtask % servers.length,
    }[writeMode]();
    return servers.map((_, i) => servers[(first + i) % servers.length]!);
  }

  // ---- checkpoints --------------------------------------------------------------------------------------------------

  /**
   * Prepares the writes since the last checkpoint. Save the result durably with the checkpoint
   * before `commit`. Checkpoint ids must grow. If it rejects, restart from the last checkpoint.
   */
  prepareCommit(checkpointId: number): Promise<Committable[]> {
    // What is written from this call on is of the next checkpoint.
    const operations = this.#takeBuffer();
    return this.#mutex.run(async () => {
      await this.#send(operations);
      if (!Number.isSafeInteger(checkpointId) || checkpointId <= this.#checkpointId) {
        throw new IllegalArgumentException(
          `checkpoint ${checkpointId} does not come after ${this.#checkpointId}`,
        );
      }
      const current = this.#current;
      if (current === null) {
        this.#checkpointId = checkpointId;
        return [];
      }
      const { server, name, label, rows } = current;
      const { transactions, epoch, address } = server;
      const prepared = await this.#retry(() =>
        transactions.prepare(name, { expect: { rows }, epoch }),
      ).catch(async (error: unknown) => {
        // An index has refused a record. `#current` stays, so that later calls fail too.
        if (error instanceof TransactionException && error.code === 'BAD_REQUEST')
          await transactions.rollback(name).catch(() => undefined);
        throw error;
      });
      this.#current = null;
      this.#checkpointId = checkpointId;
      if (prepared.empty) return [];
      return [
        {
          version: 1,
          serverId: transactions.serverId,
          addresses: [address],
          namespace: this.#options.namespace ?? 'default',
          label,
          txnId: String(prepared.txnId),
          digest: prepared.digest,
          checkpointId,
        },
      ];
    });
  }

  /**
   * Commits a complete checkpoint, retrying while servers are down. Idempotent. Throws
   * ExactlyOnceException if a transaction is gone, so that its rows are lost.
   */
  async commit(committables: readonly Committable[]): Promise<void> {
    // In order on each server; one that is away holds no other back.
    const lastOn = new Map<string, Promise<void>>();
    for (const committable of committables) {
      const before = lastOn.get(committable.serverId) ?? Promise.resolve();
      lastOn.set(
        committable.serverId,
        before.then(() => this.#commitOne(committable)),
      );
    }
    await Promise.allSettled(lastOn.values());
    await Promise.all(lastOn.values());
  }

  async #commitOne(committable: Committable): Promise<void> {
    const { label } = committable;
    try {
      await retrying(this.#env, this.#commitForMs, () => this.#commitAnywhere(committable));
    } catch (error) {
      if (!(error instanceof TransactionException) || error.retryable) throw error;
      throw new ExactlyOnceException(
        `${label} of checkpoint ${committable.checkpointId} cannot be committed: ${error.message}`,
        { cause: error },
      );
    }
  }

  /** Only the server that prepared it may commit it, wherever that is now. */
  async #commitAnywhere({
    serverId,
    addresses,
    label,
    namespace,
    txnId,
  }: Committable): Promise<void> {
    let failure: StoreException = new ServerAway(serverId);
    for (const address of new Set([...addresses, ...this.#options.servers])) {
      try {
        const known = this.#ready.get(address)?.transactions;
        const transactions =
          known?.serverId === serverId ? known : await this.#options.connect(address);
        if (transactions.serverId !== serverId) continue;
        await transactions.commit({ label, namespace, txnId: BigInt(txnId) });
        return;
      } catch (error) {
        if (!(error instanceof StoreException)) throw error;
        if (error.retryable) failure = error;
        else if (error.code !== 'WRONG_SERVER') throw error;
      }
    }
    throw failure;
  }

  /** Rolls back the open transaction. Prepared ones stay, because a checkpoint may name them. */
  async close(): Promise<void> {
    await this.#mutex.settled();
    const current = this.#current;
    this.#current = null;
    this.#takeBuffer();
    this.#unsent = [];
    if (current === null) return;
    try {
      await current.server.transactions.rollback(current.name);
    } catch (error) {
      // The next attempt's fence ends it.
      if (!(error instanceof StoreException)) throw error;
    }
  }

  /** Calls `close` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Repeats the same verb while no answer comes: silence decides nothing. */
  #retry<T>(verb: () => Promise<T>): Promise<T> {
    return retrying(this.#env, this.#retryForMs, verb);
  }
}

/** No server known has this id now. */
class ServerAway extends StoreException {
  readonly code: string = 'ServerAway';
  readonly retryable: boolean = true;
  constructor(serverId: string) {
    super(`no server that can be reached has the id ${serverId}`);
  }
}

/** Returns the halves of a batch, or of the cells of its only put. One cell has no halves. */
function splitBatch(batch: readonly LoadOperation[]): LoadOperation[][] {
  const only = batch[0]!;
  if (batch.length > 1 || !('put' in only)) return halvesOf(batch);
  const halves = Array.isArray(only.values)
    ? halvesOf(only.values)
    : halvesOf(Object.entries(only.values)).map((half) => Object.fromEntries(half));
  return halves.map((values) => [{ ...only, values }]);
}

function halvesOf<T>(items: readonly T[]): T[][] {
  const half = items.length >> 1;
  return half === 0 ? [] : [items.slice(0, half), items.slice(half)];
}

/** Subtask, checkpoint id and epoch of a label; null: not of this job. */
function partsOf(
  label: string,
  prefix: string,
): { readonly subtask: number; readonly checkpointId: number } | null {
  if (!label.startsWith(`${prefix}-`)) return null;
  const match = /^(\d+)-(\d+)-(\d+)$/.exec(label.slice(prefix.length + 1));
  if (match === null) return null;
  return { subtask: Number(match[1]), checkpointId: Number(match[2]) };
}
