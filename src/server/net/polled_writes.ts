/**
 * Writes that do not keep the process alive. Node stays while a write is pending, even on a socket
 * without a reference, so a suspended command would keep its program from exiting. These writes give
 * the kernel only what it takes at once, and try again later.
 */
import type { Socket } from 'node:net';
import { RUNTIME, offerBytes, toError } from '../../io/index.ts';
import type { Timers } from '../../io/index.ts';

/**
 * A running reader empties the kernel's buffer in a fraction of the shortest timer, so this many
 * retries come in the next iterations of the event loop. They take about a millisecond in all.
 */
const QUICK_RETRIES = 50;
const RETRY_MS_MAX = 100;
/** The pause is this share of the time for which the reader has taken nothing. */
const RETRY_SHARE = 1 / 8;

const POLLED = new WeakMap<Socket, Timers>();

/** Makes all later writes of the socket polled. Without its descriptor, as on Windows, it does nothing. */
export function pollWrites(socket: Socket, timers: Timers): void {
  const descriptor = (socket as { _handle?: { fd?: number } | null })._handle?.fd ?? -1;
  if (RUNTIME !== 'node' || descriptor < 0) return;
  POLLED.set(socket, timers);
  let sentBytes = socket.bytesWritten;
  // The time limits of responses watch this number, which Node takes from its own writes.
  Object.defineProperty(socket, 'bytesWritten', { get: () => sentBytes + socket.writableLength });
  // The stream then passes its chunks one by one.
  Reflect.set(socket, '_writev', null);
  socket._write = (chunk: Uint8Array | string, encoding, done): void => {
    const bytes = typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk;
    let at = 0;
    let idleMs = 0;
    let retries = 0;
    const offer = (): void => {
      // The descriptor of a closed socket may have been reused.
      if (socket.destroyed) return done(new Error('the socket was closed'));
      try {
        const taken = offerBytes(descriptor, bytes, at, bytes.length - at);
        at += taken;
        if (taken > 0) idleMs = retries = 0;
      } catch (error) {
        return done(toError(error));
      }
      if (at === bytes.length) {
        sentBytes += at;
        return done();
      }
      if (retries++ < QUICK_RETRIES) return timers.soon(offer);
      const pauseMs = Math.min(Math.max(1, Math.floor(idleMs * RETRY_SHARE)), RETRY_MS_MAX);
      idleMs += pauseMs;
      timers.after(pauseMs, offer);
    };
    offer();
  };
}

/** Makes the writes of `heir`, which has taken over the handle of `socket`, polled if its were. */
export function inheritPolling(socket: Socket, heir: Socket): void {
  const timers = POLLED.get(socket);
  if (timers !== undefined) pollWrites(heir, timers);
}
