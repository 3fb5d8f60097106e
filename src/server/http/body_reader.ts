/** Reads the bodies of requests to the HTTP API and to REST, within the server's request memory. */
import type { Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import type { Hold } from '../memory/index.ts';

export interface BodySource {
  readonly stream: Readable;
  /** The header Content-Encoding. The body is decompressed if `isGzip` accepts it. */
  readonly encoding: string | undefined;
  /** Counted after decompression. */
  readonly bytesMax: number;
  /** Grows with the chunks as they arrive, not as announced. The caller releases it. */
  readonly hold: Hold;
  /** Returns the protocol's error. */
  refuse(reason: 'tooLarge' | 'busy' | 'damaged' | 'incomplete', message: string): Error;
}

/** Each chunk is a round trip to zlib's thread. */
const INFLATED_CHUNK_BYTES: number = 256 * 1024;
const BUSY = 'the requests under way use up the request memory; nothing was written: try again';

export const isGzip = (encoding = ''): boolean => /^(?:x-)?gzip$/i.test(encoding);

/**
 * Passes the body to `take`, chunk by chunk; a promise that it returns pauses the body. Rejects
 * with the errors of `refuse` and `take`, but never while a promise of `take` is pending. It never
 * waits for memory, so a half-read body cannot block another.
 *
 * It listens to events because an async iterator costs a small request a tenth of its time.
 */
export function readBody(
  source: BodySource,
  take: (chunk: Uint8Array) => Promise<void> | null,
): Promise<void> {
  const { stream: raw, bytesMax, hold } = source;
  const incomplete = (): Error =>
    source.refuse('incomplete', 'the connection ended within a request');
  return new Promise((resolve, reject) => {
    // A stream that is already destroyed emits nothing more.
    if (raw.destroyed && !raw.readableEnded) throw incomplete();
    const stream = isGzip(source.encoding)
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
      // Discard the rest, or the client would never get to read the response.
      raw.resume();
      const refuse = (): void => reject(error);
      taking.then(refuse, refuse);
    };
    const onData = (chunk: Uint8Array): void => {
      size += chunk.length;
      try {
        if (size > bytesMax) {
          throw source.refuse('tooLarge', `the body is larger than ${bytesMax} bytes`);
        }
        hold.set(hold.bytes + chunk.length);
        if (!hold.mayGrow()) throw source.refuse('busy', BUSY);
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
    if (stream !== raw) {
      stream.on('error', ({ message }) =>
        fail(source.refuse('damaged', `the body is not valid gzip: ${message}`)),
      );
    }
    raw.once('error', () => fail(incomplete()));
    raw.once('close', () => {
      if (!raw.readableEnded) fail(incomplete());
    });
  });
}

/** Returns the whole body. Rejects as `readBody` does. */
export async function readWholeBody(source: BodySource): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  try {
    await readBody(source, (chunk) => (chunks.push(chunk), null));
    return chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
  } finally {
    // The stream's listeners refer to the list for as long as a refused client goes on sending.
    chunks.length = 0;
  }
}
