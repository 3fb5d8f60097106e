/** The bodies of requests to the HTTP API: their memory, their encodings and their refusals. */
import type { Readable } from 'node:stream';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Hold, RequestMemory } from '../../memory/index.ts';
import { TransactionException } from '../../../base/model/index.ts';
import { isGzip } from '../body_reader.ts';
import type { BodySource } from '../body_reader.ts';
import { HttpRefusal } from './answers.ts';

/** Limits the bytes of all JSON bodies that are arriving or have no response yet. */
export const BODIES_BYTES_MAX: number = 64 * 1024 * 1024;
const OTHER_COMPRESSION = /\b(?:br|compress|deflate|gzip|zstd)\b/i;

/** The `body` of a request, which its handler reads. */
export class UnreadBody {
  readonly stream: Readable;
  readonly hold: Hold;

  constructor(stream: Readable, hold: Hold) {
    this.stream = stream;
    this.hold = hold;
  }
}

export type BodyRequest = Pick<FastifyRequest, 'body' | 'headers'>;

/** Makes the scope's handlers read their own bodies, and counts each body until its response. */
export function addBodyHooks(scope: FastifyInstance, memory: RequestMemory): void {
  const pool = memory.pool('json', BODIES_BYTES_MAX);
  scope.removeAllContentTypeParsers();
  scope.addContentTypeParser('*', (_request, stream, done) =>
    done(null, new UnreadBody(stream, pool.hold())),
  );
  scope.addHook('onRoute', (route) => {
    const { handler } = route;
    route.handler = function (request, reply): unknown {
      const { body } = request;
      if (!(body instanceof UnreadBody)) return handler.call(this, request, reply);
      return Promise.resolve(handler.call(this, request, reply)).finally(() => body.hold.set(0));
    };
  });
  // Release the body here too. A handler ends only when its streamed response does, and a pipelined
  // response whose connection has closed never ends.
  scope.addHook('onSend', (request, _reply, payload, done) => {
    if (request.body instanceof UnreadBody) request.body.hold.set(0);
    done(null, payload);
  });
}

/** Returns null if there is no body. Throws 415 for a compression other than gzip. */
export function bodyOf({ body, headers }: BodyRequest, bytesMax: number): BodySource | null {
  if (!(body instanceof UnreadBody)) return null;
  const { 'content-encoding': encoding = '' } = headers;
  if (!isGzip(encoding) && OTHER_COMPRESSION.test(encoding)) {
    const message = `cannot read a body with Content-Encoding ${encoding}: send gzip, or no compression`;
    throw new HttpRefusal(415, 'UNSUPPORTED_ENCODING', message);
  }
  return { stream: body.stream, hold: body.hold, encoding, bytesMax, refuse };
}

/** Returns the API's error for a body that was not read. */
export const refuse: BodySource['refuse'] = (reason, message) => {
  if (reason === 'busy') return new HttpRefusal(503, 'SERVER_BUSY', message, true);
  if (reason === 'incomplete') return new HttpRefusal(400, 'BODY_INCOMPLETE', message, true);
  const code = reason === 'tooLarge' ? 'REQUEST_TOO_LARGE' : 'BAD_REQUEST';
  return new TransactionException(code, message);
};
