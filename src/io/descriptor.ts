/** Writes directly to the non-blocking descriptor of a socket. */
import { writeSync } from 'node:fs';

/**
 * Writes `bytes[at, at + length)` without blocking. Returns the number of bytes written, which is 0
 * if the descriptor's buffer is full. Throws the system's error.
 */
export function offerBytes(
  descriptor: number,
  bytes: Uint8Array,
  at: number,
  length: number,
): number {
  try {
    return writeSync(descriptor, bytes, at, length);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EAGAIN' || code === 'ENOBUFS') return 0;
    throw error;
  }
}
