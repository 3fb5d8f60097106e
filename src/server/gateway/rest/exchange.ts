/** A REST request and its response, independent of sockets, and the statuses of errors. */
import { StoreException, toError } from '../../../io/index.ts';

export interface RestRequest {
  readonly method: string;
  /** Path and query as sent, percent-encoded. */
  readonly target: string;
  /** `http(s)://host:port` as the client addressed the gateway. */
  readonly origin: string;
  /** `host:port` that is reported as the region server of a Cellar store. */
  readonly serverAddress: string;
  /** By lower-case name. A character stands for one byte. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly caller: { readonly name: string; readonly isAdmin: boolean };
  /** Is aborted when the client has gone. */
  readonly signal?: AbortSignal;
  /** Reads and decompresses the body. At most one call. Throws RestError. */
  readBody(): Promise<Uint8Array>;
  /** Returns the media type that the client prefers among these; undefined if it takes none. */
  chooseType(offered: readonly string[]): string | undefined;
}

export interface RestResponse {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** The pieces that follow `body`. The receiver must end the generator, which holds a scanner. */
  readonly rest?: AsyncGenerator<Uint8Array, void>;
  /** Bytes of the rows that `rest` holds at present. */
  readonly heldBytes?: () => number;
  /** Set if the gateway itself failed, for the log. */
  readonly failure?: Error;
}

export const OK: RestResponse = { status: 200 };
export const NO_CACHE: Readonly<Record<string, string>> = { 'Cache-Control': 'no-cache' };

/** Ends a request with this status. The message follows the status's line in the body. */
export class RestError extends Error {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, message = '', headers: Readonly<Record<string, string>> = {}) {
    super(message);
    this.status = status;
    this.headers = headers;
  }
}

/** The first line of an error's body, in HBase's words where it has any. */
const TITLES: Readonly<Record<number, string>> = {
  400: 'Bad request',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'Not found',
  405: 'Method not allowed',
  406: 'Not acceptable',
  409: 'Conflict',
  410: 'Gone',
  413: 'Content too large',
  415: 'Unsupported media type',
  500: 'Server error',
  503: 'Unavailable',
};

/**
 * The errors that lie in the request. Any other error of the store is 503, which clients and proxies
 * retry. HBase: ResourceBase#processException.
 */
const STATUSES: Readonly<Record<string, number>> = {
  DoNotRetryIOException: 400,
  FailedSanityCheckException: 400,
  ConstraintException: 400,
  InvalidFamilyOperationException: 400,
  IllegalArgumentException: 400,
  IncompatibleFilterException: 400,
  UnsupportedOperationException: 400,
  SnapshotTooOld: 400,
  SnapshotInFuture: 400,
  AccessDeniedException: 403,
  TableNotFoundException: 404,
  NoSuchColumnFamilyException: 404,
  DuplicateValueException: 409,
  RequestTooBigException: 413,
};

const MESSAGE_LENGTH_MAX = 2000;

/** Returns the code of an error of the store; '' for any other. */
export const codeOf = (error: unknown): string =>
  error instanceof StoreException ? error.code : '';

/** Returns a plain-text response. */
export function textResponse(status: number, text: string): RestResponse {
  return { status, headers: { 'Content-Type': 'text/plain' }, body: Buffer.from(text) };
}

/** Returns the response to an error: a title line, then the reason. */
export function errorResponse(thrown: unknown): RestResponse {
  const error = toError(thrown);
  const respond = (status: number, reason: string): RestResponse => {
    const lines = [TITLES[status], reason.slice(0, MESSAGE_LENGTH_MAX)].filter(Boolean);
    return textResponse(status, `${lines.join('\r\n')}\r\n`);
  };
  if (error instanceof RestError) {
    const response = respond(error.status, error.message);
    return { ...response, headers: { ...response.headers, ...error.headers } };
  }
  const code = codeOf(error);
  if (code !== '') return respond(STATUSES[code] ?? 503, `${code}: ${error.message}`);
  return { ...respond(500, 'the gateway failed; its log has the cause'), failure: error };
}
