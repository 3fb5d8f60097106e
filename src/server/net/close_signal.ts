/** Lets a read stop when its client has gone. */
import type { Socket } from 'node:net';

const signals = new WeakMap<Socket, AbortSignal>();

/** Returns the signal of a socket, which is aborted with `reason()` when the socket closes. */
export function closeSignalOf(socket: Socket, reason: () => Error): AbortSignal {
  if (socket.destroyed) return AbortSignal.abort(reason());
  if (!signals.has(socket)) {
    const stop = new AbortController();
    socket.once('close', () => stop.abort(reason()));
    signals.set(socket, stop.signal);
  }
  return signals.get(socket)!;
}
