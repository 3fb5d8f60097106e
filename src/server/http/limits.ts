/** The defaults of the HTTP listener. They are apart from app.ts, which the first request loads. */

/** The default port, that of an HBase region server's web interface. */
export const HTTP_PORT = 16030;
/** Loopback by default, because a server without users or client certificates trusts everyone. */
export const HTTP_HOST = '127.0.0.1';

/** The limits of the HTTP listener. */
export interface HttpLimits {
  /** The maximum size of a request's body, where the route has no limit of its own. Default 1 MiB. */
  readonly bodyBytesMax: number;
  /** The maximum size of a request's headers. Default 16 KiB. */
  readonly headerBytesMax: number;
  /**
   * The most open connections. Further ones are closed at once. Default 1024. It is lowered to an
   * eighth of the process's limit of file descriptors.
   */
  readonly connectionsMax: number;
  /**
   * Milliseconds in which a request's body must arrive, unless it is a load. A client that reads
   * none of a large response for this long is dropped; of a stream, only while the request memory
   * is used up. Default 30,000.
   */
  readonly requestTimeoutMs: number;
  /** Milliseconds that the body of a load may stand still. Default: `requestTimeoutMs`. */
  readonly loadIdleTimeoutMs?: number;
  /** Milliseconds for the headers to arrive. Default 10,000. */
  readonly headersTimeoutMs: number;
  /** Milliseconds that a connection may stand idle between two requests. Default 72,000. */
  readonly keepAliveTimeoutMs: number;
  /** Milliseconds that running requests get to finish when the server closes. Default 5000. */
  readonly closeTimeoutMs: number;
}

export const HTTP_LIMITS: HttpLimits = {
  bodyBytesMax: 1024 * 1024,
  headerBytesMax: 16 * 1024,
  connectionsMax: 1024,
  requestTimeoutMs: 30_000,
  headersTimeoutMs: 10_000,
  keepAliveTimeoutMs: 72_000,
  closeTimeoutMs: 5_000,
};

/** The most TSOs that one request or command allocates. */
export const ALLOCATED_TSOS_MAX = 10_000;
