/** Two-phase transactions on a server, over its HTTP API. */
import { TRANSACTIONS_CHECKS, asBadRequest, checkCall } from '../../base/calls/index.ts';
import { requireArray, fromDuration } from '../../base/model/index.ts';
import type {
  CommitRequestOptions,
  FenceAnswer,
  LoadOperation,
  LoadOptions,
  LoadResult,
  PrepareOptions,
  RollbackAnswer,
  RollbackOptions,
  TransactionAnswer,
  TransactionFilter,
  TransactionName,
  TransactionOptions,
  TransactionStatus,
  Transactions,
} from '../../base/model/index.ts';
import { statusOfJson } from './api_client.ts';
import type { ApiClient, ApiJson } from './api_client.ts';
import { encodeLine } from './load_line.ts';

/** The two-phase transactions of a Cellar server, reached through its HTTP API. */
export class RemoteTransactions implements Transactions {
  readonly serverId: string;
  readonly #client: ApiClient;
  readonly #decision: ApiJson;

  private constructor(client: ApiClient, serverId: string, isByHand: boolean) {
    this.#client = client;
    this.serverId = serverId;
    this.#decision = isByHand ? { by_hand: true } : {};
  }

  /**
   * Connects and reads the server's id. Throws WRONG_SERVER if it differs from `serverId`. With
   * `byHand`, the server logs each decision.
   */
  static async connect(
    client: ApiClient,
    serverId?: string,
    options: { readonly byHand?: boolean } = {},
  ): Promise<RemoteTransactions> {
    const query = { limit: 1, ...(serverId === undefined ? {} : { server_id: serverId }) };
    const answer = await client.get('/api/transaction/list', query);
    const isByHand = options.byHand === true;
    return new RemoteTransactions(client, String(answer['server_id']), isByHand);
  }

  get #server(): ApiJson {
    return { server_id: this.serverId };
  }

  async begin(options: TransactionOptions): Promise<TransactionAnswer> {
    const { label, namespace, timeoutMs, idleTimeoutMs, preparedTimeoutMs } = options;
    const answer = await this.#client.post('/api/transaction/begin', {
      ...this.#server,
      label,
      namespace,
      timeout: secondsOf(timeoutMs),
      idle_transaction_timeout: secondsOf(idleTimeoutMs),
      prepared_timeout: secondsOf(preparedTimeoutMs),
      isolation: options.isolation,
      timestamps: options.timestamps,
      producer: options.producer,
      epoch: options.epoch,
      request_id: options.requestId,
      job: options.job,
    });
    return answerOf(answer);
  }

  async load(
    name: TransactionName,
    seq: number,
    operations: readonly LoadOperation[],
    options: LoadOptions = {},
  ): Promise<LoadResult> {
    checkCall(TRANSACTIONS_CHECKS, 'load', [name, seq, operations, options], this);
    const query = {
      ...this.#server,
      ...nameOf(name),
      seq,
      table: options.table,
      epoch: options.epoch,
      abort_on_error: options.abortOnError,
    };
    const send = (lines: string): Promise<ApiJson> =>
      this.#client.send('/api/transaction/load', query, lines);
    let body: string;
    try {
      requireArray(operations, 'operations');
      body = Array.from(operations, encodeLine).join('\n');
    } catch (error) {
      // Only the server knows whether this caller may abort, so it gets a load that it must refuse.
      if (options.abortOnError === true) await send('{}').catch(() => undefined);
      throw asBadRequest(error);
    }
    const answer = await send(body);
    return {
      seq,
      rows: Number(answer['rows']),
      cells: Number(answer['cells']),
      bytes: Number(answer['bytes']),
      duplicate: answer['duplicate'] === true,
    };
  }

  async prepare(name: TransactionName, options: PrepareOptions = {}): Promise<TransactionAnswer> {
    checkCall(TRANSACTIONS_CHECKS, 'prepare', [name, options], this);
    const answer = await this.#client.post('/api/transaction/prepare', {
      ...this.#server,
      ...nameOf(name),
      prepared_timeout: secondsOf(options.preparedTimeoutMs),
      expect: options.expect,
      epoch: options.epoch,
    });
    return answerOf(answer);
  }

  async commit(
    name: TransactionName,
    options: CommitRequestOptions = {},
  ): Promise<TransactionAnswer> {
    checkCall(TRANSACTIONS_CHECKS, 'commit', [name, options], this);
    const answer = await this.#client.post('/api/transaction/commit', {
      ...this.#server,
      ...nameOf(name),
      ...this.#decision,
      one_phase: options.onePhase,
    });
    return answerOf(answer);
  }

  async rollback(name: TransactionName, options: RollbackOptions = {}): Promise<RollbackAnswer> {
    checkCall(TRANSACTIONS_CHECKS, 'rollback', [name, options], this);
    const answer = await this.#client.post('/api/transaction/rollback', {
      ...this.#server,
      ...nameOf(name),
      ...this.#decision,
      tombstone: options.tombstone,
    });
    const notFound = answer['not_found'] === true;
    return {
      notFound,
      already: answer['already'] === true,
      empty: answer['empty'] === true,
      status: notFound ? null : statusOfJson(answer),
    };
  }

  async status(name: TransactionName, ...rest: []): Promise<TransactionStatus> {
    checkCall(TRANSACTIONS_CHECKS, 'status', [name, ...rest], this);
    const query = { ...this.#server, ...nameOf(name) };
    return statusOfJson(await this.#client.get('/api/transaction/status', query));
  }

  async list(filter: TransactionFilter = {}): Promise<TransactionStatus[]> {
    checkCall(TRANSACTIONS_CHECKS, 'list', [filter], this);
    const answer = await this.#client.get('/api/transaction/list', {
      ...this.#server,
      ...filter,
      after: filter.after === undefined ? undefined : String(filter.after),
    });
    return (answer['transactions'] as ApiJson[]).map(statusOfJson);
  }

  async fence(producer: string, ...rest: []): Promise<FenceAnswer> {
    checkCall(TRANSACTIONS_CHECKS, 'fence', [producer, ...rest], this);
    const answer = await this.#client.post('/api/transaction/fence', { ...this.#server, producer });
    return { epoch: Number(answer['epoch']), aborted: answer['aborted'] as string[] };
  }
}

function answerOf(json: ApiJson): TransactionAnswer {
  const already = json['already'] === true;
  return { ...statusOfJson(json), already, empty: json['empty'] === true };
}

/** Whole seconds, as the API counts; a part of one counts as one. */
const secondsOf = (ms: TransactionOptions['timeoutMs']): number | undefined =>
  ms === undefined ? undefined : Math.ceil(fromDuration(ms) / 1000);

function nameOf({ label, namespace, txnId }: TransactionName): ApiJson {
  return { label, namespace, ...(txnId === undefined ? {} : { txn_id: String(txnId) }) };
}
