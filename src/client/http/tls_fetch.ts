/** `fetch` with TLS options, which Node's own takes only through a package. */
import type { IncomingMessage } from 'node:http';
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
  const https = await import('node:https');
  const { body, ...options } = request;
  const message = await new Promise<IncomingMessage>((resolve, reject) => {
    https
      .request(url, { ...tls, ...options }, resolve)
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
