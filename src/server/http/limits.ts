/** The defaults of the HTTP listener. They are apart from app.ts, which the first request loads. */

/** The default port, that of an HBase region server's web interface. */
export const HTTP_PORT = 16030;
/** Loopback by default, because a server without users or client certificates trusts everyone. */
export const HTTP_HOST = '127.0.0.1';

/** The limits of the HTTP listener. */
export interface HttpLimits {
  readonly bodyBytesMax: number;
  readonly headerBytesMax: number;
  readonly connectionsMax: number;
  /**
   * Milliseconds in which a request's body must arrive, unless it is a load. A client that reads
   * none of a large response for this long is dropped; of a stream, only while the request memory
   * is used up.
   */
  readonly requestTimeoutMs: number;
  /** Milliseconds that the body of a load may stand still. Default: `requestTimeoutMs`. */
  readonly loadIdleTimeoutMs?: number;
  /** Milliseconds for the headers to arrive. */
  readonly headersTimeoutMs: number;
  /** Milliseconds that a connection may stand idle between two requests. */
  readonly keepAliveTimeoutMs: number;
  /** Milliseconds that running requests get to finish when the server closes. */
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
