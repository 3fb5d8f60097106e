/** `fetch` with TLS options or a given socket, which Node's own takes only through a package. */
import type { IncomingMessage, request as httpRequest } from 'node:http';
import type { Socket } from 'node:net';
import { Readable } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';

interface FetchRequest {
  readonly method?: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal: AbortSignal;
}

/**
 * Returns the response, with its body as a stream. As in `fetch`, a failure to connect is a TypeError
 * with a `cause`. With `tls`, redirects are not followed.
 */
export async function fetchWithTls(
  url: URL,
  tls: ConnectionOptions | null,
  request: FetchRequest,
): Promise<Response> {
  if (tls === null || url.protocol !== 'https:') return fetch(url, request);
  return send((await import('node:https')).request, url, tls, request);
}

/** As `fetchWithTls`, in plain HTTP over the socket that `dial` opens. */
export async function fetchThrough(
  url: URL,
  dial: (signal: AbortSignal) => Promise<Socket>,
  request: FetchRequest,
): Promise<Response> {
  const http = await import('node:http');
  const socket = await dial(request.signal);
  return send(http.request, url, { createConnection: () => socket }, request);
}

async function send(
  open: typeof httpRequest,
  url: URL,
  transport: object,
  { body, ...options }: FetchRequest,
): Promise<Response> {
  const message = await new Promise<IncomingMessage>((resolve, reject) => {
    open(url, { ...transport, ...options }, resolve)
      .on('error', (cause) => reject(new TypeError('fetch failed', { cause })))
      .end(body);
  });
  const status = message.statusCode ?? 0;
  if ([204, 205, 304].includes(status)) {
    message.resume();
    return new Response(null, { status });
  }
  return new Response(Readable.toWeb(message) as ReadableStream<Uint8Array>, { status });
}
