import type { Socket } from 'node:net';

/** The handler of one protocol's connections. A listener accepts them and passes them on. */
export interface ProtocolServer {
  /** Takes a connection over. The socket is paused, and nothing of it has been read. */
  accept(socket: Socket): void;
  /** Lets running requests finish for a bounded time and ends every connection. Idempotent. */
  close(): Promise<void>;
  /** Cuts every connection. Only a handler that replaces the accepted sockets needs it. */
  cut?(): void;
}
