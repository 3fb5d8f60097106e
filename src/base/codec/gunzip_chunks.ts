import { Readable, pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';

/** Each chunk is a round trip to zlib's thread. */
const CHUNK_BYTES: number = 256 * 1024;

/** Yields the content of a gzip file. Throws zlib's errors, and those of `packed`. */
export async function* gunzipChunks(packed: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const gunzip = createGunzip({ chunkSize: CHUNK_BYTES });
  // A failure destroys `gunzip` with the error, which reading it then throws.
  pipeline(Readable.from(packed), gunzip, () => undefined);
  yield* gunzip as AsyncIterable<Uint8Array>;
}
