/**
 * A client of a server's HTTP API. Error responses are thrown as the server's exception classes.
 */
import type { ConnectionOptions } from 'node:tls';
import type { Env } from '../../io/index.ts';
import { StoreException, realEnv } from '../../io/index.ts';
import { TransactionException, refuseOptions, fromDuration } from '../../base/model/index.ts';
import type {
  AbortReason,
  TransactionErrorCode,
  TransactionPhase,
  TransactionStatus,
  TemporalDuration,
} from '../../base/model/index.ts';
import { fetchWithTls } from './tls_fetch.ts';

/** A user with a password, or a token, for a Cellar server. */
export interface ApiCredentials {
  /** The user's name for Basic authentication. */
  readonly user?: string;
  /** The password of `user`. Default: empty. */
  readonly password?: string;
  /** A bearer token. If it is given, `user` and `password` are ignored. */
  readonly token?: string;
}

/** The options of an {@link ApiClient}. */
export interface ApiClientOptions {
  /** `http://host:port` of the server. */
  readonly url: string;
  /** The user or token that is sent with each request. Default: none. */
  readonly credentials?: ApiCredentials;
  /** For an `https` URL: options of `tls.connect` such as `ca`, `cert` and `key`. */
  readonly tls?: ConnectionOptions;
  /** Longest time of one call. Default 30000. */
  readonly timeoutMs?: number | TemporalDuration;
  /** The timers. Default: the real ones. */
  readonly env?: Pick<Env, 'timers'>;
}

/** No valid response arrived, so the outcome of the request is unknown. */
export class NoAnswerException extends StoreException {
  readonly code: string = 'NoAnswerException';
  readonly retryable: boolean = true;
}

/** The server refused a request outside the transaction API. `status` is the HTTP status. */
export class ApiException extends StoreException {
  readonly code: string;
  readonly retryable: boolean;
  readonly status: number;
  /** @internal Set if the call needs an administrator, and the caller is none. */
  declare readonly reason?: 'notAdministrator';

  constructor(code: string, message: string, status: number, retryable: boolean) {
    super(message);
    this.code = code;
    this.status = status;
    this.retryable = retryable;
  }
}

/** Returns the refusal of a caller that is no administrator. */
export const notAdministrator = (code: string, message: string): ApiException =>
  Object.assign(new ApiException(code, message, 403, false), {
    reason: 'notAdministrator',
  } as const);

/** A JSON object of a request or response. */
export type ApiJson = Readonly<Record<string, unknown>>;

const OPTION_NAMES = ['url', 'credentials', 'tls', 'timeoutMs', 'env'];
const TIMEOUT_MS = 30_000;

/**
 * A client of a Cellar server's HTTP API. Its calls throw TransactionException or ApiException if
 * the server refuses them, and NoAnswerException if no valid response arrives.
 */
export class ApiClient {
  readonly url: string;
  readonly #options: ApiClientOptions;
  readonly #timers: Env['timers'];

  constructor(options: ApiClientOptions) {
    refuseOptions('an ApiClient', options, OPTION_NAMES);
    refuseOptions('credentials', options.credentials, ['user', 'password', 'token']);
    this.#options = options;
    this.#timers = (options.env ?? realEnv({ workersMax: 0 })).timers;
    this.url = options.url.replace(/\/+$/, '');
  }

  /** Sends a GET request and returns the response's JSON. */
  get(path: string, query: ApiJson = {}): Promise<ApiJson> {
    return this.#call('GET', path, query, undefined, 'application/json');
  }

  /** Sends `body` as JSON in a POST request and returns the response's JSON. */
  post(path: string, body: ApiJson): Promise<ApiJson> {
    return this.#call('POST', path, {}, JSON.stringify(body), 'application/json');
  }

  /** Sends `body` as JSON in a PUT request and returns the response's JSON. */
  put(path: string, body: ApiJson): Promise<ApiJson> {
    return this.#call('PUT', path, {}, JSON.stringify(body), 'application/json');
  }

  /** Posts lines of JSON, such as those of a load, and returns the response's JSON. */
  send(path: string, query: ApiJson, body: string): Promise<ApiJson> {
    return this.#call('POST', path, query, body, 'application/x-ndjson');
  }

  /**
   * Sends a GET request and yields the lines of the streamed response, until `signal` is aborted.
   */
  lines(path: string, query: ApiJson, signal: AbortSignal): AsyncGenerator<string> {
    return this.#lines(this.#fetch('GET', path, query, undefined, 'application/json', signal));
  }

  /** Posts `body` as JSON and yields the lines of the response, as `lines` does. */
  postLines(path: string, body: ApiJson, signal: AbortSignal): AsyncGenerator<string> {
    const text = JSON.stringify(body);
    return this.#lines(this.#fetch('POST', path, {}, text, 'application/json', signal));
  }

  async *#lines(answer: Promise<Response>): AsyncGenerator<string> {
    const response = await answer.catch((cause: unknown) => {
      if (!(cause instanceof TypeError)) throw cause;
      throw new NoAnswerException(`${this.url}: ${reasonOf(cause)}`, { cause });
    });
    if (!response.ok) throw refusalOf(response.status, await response.text());
    const decoder = new TextDecoder();
    let rest = '';
    try {
      for await (const piece of response.body ?? []) {
        // Splitting `rest` again for each piece would take minutes for the line of a large row.
        const lines = decoder.decode(piece as Uint8Array, { stream: true }).split('\n');
        lines[0] = rest + lines[0]!;
        rest = lines.pop() ?? '';
        for (const line of lines) if (line !== '') yield line;
      }
    } catch (cause) {
      // fetch reports a broken connection as a TypeError, node:https as ECONNRESET.
      const isReset = (cause as { code?: unknown } | null)?.code === 'ECONNRESET';
      if (!(cause instanceof TypeError) && !isReset) throw cause;
      throw new NoAnswerException(`${this.url}: the connection broke during the response`, {
        cause,
      });
    }
    if (rest !== '') yield rest;
  }

  async #call(
    method: string,
    path: string,
    query: ApiJson,
    body: string | undefined,
    type: string,
  ): Promise<ApiJson> {
    const stop = new AbortController();
    const timeoutMs = fromDuration(this.#options.timeoutMs ?? TIMEOUT_MS);
    const timer = this.#timers.after(timeoutMs, () => stop.abort(), true);
    let status: number;
    let text: string;
    try {
      const response = await this.#fetch(method, path, query, body, type, stop.signal);
      status = response.status;
      text = await response.text();
    } catch (error) {
      const why = stop.signal.aborted ? `no response within ${timeoutMs} ms` : reasonOf(error);
      throw new NoAnswerException(`${this.url}${path}: ${why}`, { cause: error });
    } finally {
      timer.cancel();
    }
    if (status >= 400) throw refusalOf(status, text);
    return jsonOf(text, `${this.url}${path}`);
  }

  #fetch(
    method: string,
    path: string,
    query: ApiJson,
    body: string | undefined,
    type: string,
    signal: AbortSignal,
  ): Promise<Response> {
    const { tls = null } = this.#options;
    const url = new URL(`${this.url}${path}`);
    for (const [name, value] of Object.entries(query)) {
      if (value !== undefined && value !== null) url.searchParams.set(name, queryText(value));
    }
    const authorization = authorizationOf(this.#options.credentials ?? {});
    const request = {
      method,
      headers: { ...(authorization === undefined ? {} : { authorization }), 'content-type': type },
      ...(body === undefined ? {} : { body }),
      signal,
    };
    return fetchWithTls(url, tls, request);
  }
}

/** Returns the value of the Authorization header; undefined without credentials. */
export function authorizationOf({
  user,
  password = '',
  token,
}: ApiCredentials): string | undefined {
  if (token !== undefined) return `Bearer ${token}`;
  if (user === undefined) return undefined;
  return `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
}

/** Node's fetch says 'fetch failed' of everything, and why in its cause. */
function reasonOf(error: unknown): string {
  const cause = error instanceof Error ? error.cause : null;
  if (!(cause instanceof Error)) return String(error);
  const isRefused = 'code' in cause && cause.code === 'ECONNREFUSED';
  if (isRefused) return 'connection refused: no server listens there';
  if (cause.name === 'HTTPParserError') {
    return "the response is not HTTP. If this is HBase's RPC port, use an hbase+rpc:// URL";
  }
  if (!('library' in cause && 'reason' in cause)) return String(cause);
  // OpenSSL's message is a line of codes and source paths.
  const reason = String(cause.reason);
  const remedy = '. Give a client certificate (--tls-cert and --tls-key)';
  return `TLS failed: ${reason}${reason.includes('certificate required') ? remedy : ''}`;
}

function jsonOf(text: string, where: string): ApiJson {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === 'object' && value !== null) return value as ApiJson;
  } catch (error) {
    throw new NoAnswerException(`${where}: the response is not JSON`, { cause: error });
  }
  throw new NoAnswerException(`${where}: the response is not a JSON object`);
}

/** A parameter as it stands in a URL. */
const queryText = (value: unknown): string =>
  typeof value === 'string'
    ? value
    : typeof value === 'bigint'
      ? value.toString()
      : JSON.stringify(value);

/** Codes of the transactions' own refusals, as the server names them. */
const CODES: ReadonlySet<string> = new Set([
  'BAD_REQUEST',
  'BAD_LINE',
  'COUNT_MISMATCH',
  'FENCED',
  'LABEL_ALREADY_EXISTS',
  'NOT_PREPARED',
  'OUTCOME_UNKNOWN',
  'REPLAY',
  'REQUEST_TOO_LARGE',
  'SEQ_CONFLICT',
  'STAGING_FULL',
  'SUPERSEDED',
  'TOO_MANY_PREPARED',
  'TOO_MANY_TRANSACTIONS',
  'TXN_ABORTED',
  'TXN_COMMITTED',
  'TXN_CONFLICT',
  'TXN_DATA_CORRUPT',
  'TXN_ID_MISMATCH',
  'TXN_LEDGER_CORRUPT',
  'TXN_NOT_FOUND',
  'TXN_SEALED',
  'TXN_TOO_LARGE',
  'UNSUPPORTED_IN_TRANSACTION',
  'WRONG_SERVER',
] satisfies TransactionErrorCode[]);

function refusalOf(status: number, text: string): StoreException {
  let body: ApiJson;
  try {
    body = jsonOf(text, 'the server');
  } catch {
    return new ApiException(
      'HTTP',
      `HTTP status ${status}: ${text.slice(0, 200)}`,
      status,
      status >= 500,
    );
  }
  const code = typeof body['error'] === 'string' ? body['error'] : 'HTTP';
  const message = textOf(body['message']) ?? textOf(body['data']) ?? `HTTP status ${status}`;
  // The oracle's routes send no `error`, but the status in Doris's envelope.
  if (status === 403 && (code === 'FORBIDDEN' || body['code'] === 403))
    return notAdministrator(code, message);
  if (!CODES.has(code)) {
    return new ApiException(code, message, status, body['retryable'] === true);
  }
  const known = body['state'] === undefined ? {} : { status: statusOfJson(body) };
  const since = body['records_since'];
  return new TransactionException(code as TransactionErrorCode, message, {
    ...known,
    ...(typeof since === 'string' ? { recordsSince: BigInt(since) } : {}),
    ...(typeof body['line'] === 'number' ? { line: body['line'] } : {}),
    ...(typeof body['column'] === 'number' ? { column: body['column'] } : {}),
    ...(typeof body['server_id'] === 'string' ? { serverId: body['server_id'] } : {}),
    ...(typeof body['path'] === 'string' ? { path: body['path'] } : {}),
    ...(typeof body['offset'] === 'number' ? { offset: body['offset'] } : {}),
  });
}

const textOf = (value: unknown): string | null => (typeof value === 'string' ? value : null);
const numberOf = (value: unknown): number => (typeof value === 'number' ? value : 0);
const timeOf = (value: unknown): number | null => (typeof value === 'number' ? value : null);
const tsoOf = (value: unknown): bigint | null => (typeof value === 'string' ? BigInt(value) : null);

/** A transaction's status as the API shows it. */
export function statusOfJson(json: ApiJson): TransactionStatus {
  return {
    txnId: tsoOf(json['txn_id']) ?? 0n,
    namespace: textOf(json['namespace']) ?? 'default',
    label: textOf(json['label']) ?? '',
    state: (textOf(json['state']) ?? 'OPEN') as TransactionPhase,
    reason: textOf(json['reason']) as AbortReason | null,
    tso: tsoOf(json['tso']),
    digest: textOf(json['digest']),
    rows: numberOf(json['rows']),
    cells: numberOf(json['cells']),
    bytes: numberOf(json['bytes']),
    isolation: (textOf(json['isolation']) ?? 'blind') as TransactionStatus['isolation'],
    timestamps: (textOf(json['timestamps']) ?? 'commit') as TransactionStatus['timestamps'],
    producer: textOf(json['producer']),
    epoch: timeOf(json['epoch']),
    startTso: tsoOf(json['start_tso']),
    createdMs: numberOf(json['created_at']),
    preparedMs: timeOf(json['prepared_at']),
    finishedMs: timeOf(json['finished_at']),
    expiresMs: timeOf(json['expires_at']),
    ...(typeof json['job'] === 'string' ? { job: json['job'] } : {}),
    ...(Array.isArray(json['tables']) ? { tables: json['tables'] as string[] } : {}),
  };
}
