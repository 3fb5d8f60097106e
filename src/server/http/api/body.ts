/** Reads request bodies, decompressing those with `Content-Encoding: gzip`. */
import type { Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import type { FastifyRequest } from 'fastify';
import { TransactionException } from '../../../model/index.ts';
import { HttpRefusal } from './answers.ts';

export type BodyRequest = Pick<FastifyRequest, 'body'> &
  Partial<Pick<FastifyRequest, 'headers' | 'server'>>;

const GZIP = /^(?:x-)?gzip$/i;
const OTHER_COMPRESSION = /\b(?:br|compress|deflate|gzip|zstd)\b/i;
/** Each chunk is a round trip to zlib's thread. */
const INFLATED_CHUNK_BYTES: number = 256 * 1024;

/**
 * Passes the body to `take`, chunk by chunk; a promise that it returns pauses the body. Rejects
 * with REQUEST_TOO_LARGE (counted after decompression), BAD_REQUEST for damaged gzip,
 * BODY_INCOMPLETE and the errors of `take`, but never while a promise of `take` is pending.
 *
 * It listens to events because an async iterator costs a small request a tenth of its time.
 */
export function readBody(
  request: BodyRequest,
  bytesMax: number,
  take: (chunk: Uint8Array) => Promise<void> | null,
): Promise<void> {
  const raw = request.body as Readable | undefined | null;
  if (raw === undefined || raw === null) return Promise.resolve();
  return new Promise((resolve, reject) => {
    // A stream that is already destroyed emits nothing more.
    if (raw.destroyed && !raw.readableEnded) throw incomplete();
    const stream = isGzip(request)
      ? raw.pipe(createGunzip({ chunkSize: INFLATED_CHUNK_BYTES }))
      : raw;
    let size = 0;
    let taking: Promise<unknown> = Promise.resolve();
    const fail = (error: Error): void => {
      stream.off('data', onData).off('end', onEnd);
      if (stream !== raw) {
        raw.unpipe();
        stream.destroy();
      }
      // Discard the rest, or the client would never get to read the answer.
      raw.resume();
      const refuse = (): void => reject(error);
      taking.then(refuse, refuse);
    };
    const onData = (chunk: Uint8Array): void => {
      size += chunk.length;
      try {
        if (size > bytesMax) throw tooLarge(bytesMax);
        const taken = take(chunk);
        if (taken === null) return;
        stream.pause();
        taking = taken;
        taken.then(() => stream.resume(), fail);
      } catch (error) {
        fail(error as Error);
      }
    };
    const onEnd = (): void => void taking.then(() => resolve(), reject);
    stream.on('data', onData).once('end', onEnd);
    if (stream !== raw) stream.on('error', (error) => fail(damaged(error)));
    raw.once('error', () => fail(incomplete()));
    raw.once('close', () => {
      if (!raw.readableEnded) fail(incomplete());
    });
  });
}

/** Bytes of the bodies that one server is collecting. A single body, and a small one, always fit. */
export const BODIES_BYTES_MAX: number = 64 * 1024 * 1024;
const SMALL_BODY_BYTES: number = 64 * 1024;
const collectedBytes = new WeakMap<object, number>();

/** Reads the whole body. Rejects as `readBody` does, and with 503 above `BODIES_BYTES_MAX`. */
export async function bodyBytes(request: BodyRequest, bytesMax: number): Promise<Uint8Array> {
  const server = request.server?.server ?? request;
  const count = (bytes: number): number =>
    collectedBytes.set(server, (collectedBytes.get(server) ?? 0) + bytes).get(server)!;
  const chunks: Uint8Array[] = [];
  let size = 0;
  try {
    await readBody(request, bytesMax, (chunk) => {
      size += chunk.length;
      const isFull = count(chunk.length) > Math.max(BODIES_BYTES_MAX, size);
      if (isFull && size > SMALL_BODY_BYTES) throw tooBusy();
      chunks.push(chunk);
      return null;
    });
  } finally {
    count(-size);
  }
  return chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
}

/** Throws 415 for any other compression. */
function isGzip({ headers }: BodyRequest): boolean {
  const encoding = headers?.['content-encoding'] ?? '';
  if (GZIP.test(encoding)) return true;
  if (!OTHER_COMPRESSION.test(encoding)) return false;
  const message = `cannot read a body with Content-Encoding ${encoding}: send gzip, or no compression`;
  throw new HttpRefusal(415, 'UNSUPPORTED_ENCODING', message);
}

const incomplete = (): Error =>
  new HttpRefusal(400, 'BODY_INCOMPLETE', 'the connection ended within a request', true);

const tooBusy = (): Error =>
  new HttpRefusal(
    503,
    'SERVER_BUSY',
    `the bodies under way hold more than ${BODIES_BYTES_MAX} bytes: send this one again`,
    true,
  );

const tooLarge = (bytesMax: number): Error =>
  new TransactionException('REQUEST_TOO_LARGE', `the body is larger than ${bytesMax} bytes`);

const damaged = ({ message }: Error): Error =>
  new TransactionException('BAD_REQUEST', `the body is not valid gzip: ${message}`);
