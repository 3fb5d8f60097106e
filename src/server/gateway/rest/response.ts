/** Sends a REST response, compressed if the client wants that, and no faster than it is read. */
import type { ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { constants, createGzip, gzipSync } from 'node:zlib';
import type { Claim } from '../../memory/index.ts';
import type { RestResponse } from './exchange.ts';
import { yieldToLoop } from '../../../io/index.ts';
import type { Timers } from '../../../io/index.ts';
import { SLICE_BYTES, slicesOf } from '../../http/large_responses.ts';
import type { RestConnection } from './connection.ts';

/** No browser may take a stored value for a page or a script. */
const SAFETY_HEADERS = {
  'X-Frame-Options': 'DENY',
  'X-Content-Type-Options': 'nosniff',
  'Content-Security-Policy': "default-src 'none'; sandbox",
};

const GZIP = { level: constants.Z_BEST_SPEED };

interface SendOptions {
  readonly wantsGzip: boolean;
  readonly connection: RestConnection;
  readonly timers: Timers;
  /** Counts the pieces that are held. The caller releases it. */
  readonly claim: Claim;
}

/**
 * Sends the response and ends its generator. If that or the socket fails midway, the connection is
 * cut, so that the client cannot take a part for the whole, and the error is thrown.
 */
export async function send(
  out: ServerResponse,
  response: RestResponse,
  options: SendOptions,
): Promise<void> {
  const { status, body = new Uint8Array(0), rest } = response;
  const isGzip = options.wantsGzip && status === 200 && body.length > 0;
  const headers = {
    ...SAFETY_HEADERS,
    ...response.headers,
    ...(isGzip && { 'Content-Encoding': 'gzip', Vary: 'Accept-Encoding' }),
  };
  try {
    if (options.connection.socket.destroyed) return;
    if (rest === undefined && body.length <= SLICE_BYTES) {
      const bytes = isGzip ? gzipSync(body, GZIP) : body;
      const hasLength = status !== 204 && status !== 304;
      out.writeHead(status, { ...headers, ...(hasLength && { 'Content-Length': bytes.length }) });
      out.end(bytes);
      return;
    }
    const hasLength = rest === undefined && !isGzip;
    out.writeHead(status, { ...headers, ...(hasLength && { 'Content-Length': body.length }) });
    if (out.req.method === 'HEAD') out.end();
    else if (isGzip) await pipeline(slices(body, response, options), createGzip(GZIP), out);
    else await pipeline(slices(body, response, options), out);
  } finally {
    await rest?.return();
  }
}

async function* slices(
  first: Uint8Array,
  { rest, heldBytes }: RestResponse,
  { connection, timers, claim }: SendOptions,
): AsyncGenerator<Uint8Array> {
  for (let piece: Uint8Array | void = first; piece !== undefined;) {
    // `response` keeps the first piece in memory until the end.
    if (piece !== first) claim.set(first.length + piece.length + (heldBytes?.() ?? 0));
    for (const slice of slicesOf(piece)) {
      yield slice;
      claim.markProgress();
    }
    connection.isWorking = true;
    // A scan of memory into a fast socket never waits, and would keep other clients out.
    await yieldToLoop(timers);
    piece = (await rest?.next())?.value;
    connection.isWorking = false;
  }
}
