/** Memory that several results or threads share. */
import { markAsUntransferable } from 'node:worker_threads';

/**
 * Returns `bytes` after marking its memory so that `postMessage` cannot take it away from the other
 * views, as Node marks its Buffer pool. An attempt then throws.
 */
export function sharedBytes<T extends Uint8Array>(bytes: T): T {
  markAsUntransferable(bytes.buffer);
  return bytes;
}

/**
 * Returns zeroed memory that jobs read without a copy. Where the runtime has no shared memory, as in
 * Electron's renderer, it is ordinary memory, of which each job gets a copy.
 */
export function allocateShared(size: number): ArrayBufferLike {
  return typeof SharedArrayBuffer === 'function'
    ? new SharedArrayBuffer(size)
    : new ArrayBuffer(size);
}
