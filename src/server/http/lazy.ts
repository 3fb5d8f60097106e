/**
 * Starts the HTTP server at its first connection. Loading the framework takes some 100 ms, which
 * clients of the other protocols should not wait for.
 */
import type { Socket } from 'node:net';
import { connectionsAllowed } from '../../io/index.ts';
import type { ProtocolServer } from '../net/protocol_server.ts';
import { HttpServer } from './app.ts';
import type { HttpServerOptions } from './app.ts';

export class LazyHttpServer implements ProtocolServer {
  readonly #options: HttpServerOptions;
  readonly #sockets = new Set<Socket>();
  readonly #connectionsMax: number;
  #server: Promise<HttpServer> | null = null;
  #retired: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(options: HttpServerOptions) {
    this.#options = options;
    this.#connectionsMax = connectionsAllowed(options.limits.connectionsMax, 'http');
  }

  accept(socket: Socket): void {
    if (this.#isClosed || this.#sockets.size >= this.#connectionsMax) {
      socket.destroy();
      return;
    }
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    // Fastify has no error listener on the socket yet, and an unhandled reset would end the
    // process.
    socket.on('error', () => socket.destroy());
    this.#server ??= HttpServer.start(this.#options);
    this.#server.then(
      (server) => server.accept(socket),
      (error: unknown) => {
        this.#options.logger?.error({ err: error }, 'failed to start the HTTP server');
        socket.destroy();
      },
    );
  }

  /** Gives later connections a new server. The present ones end once their requests have. */
  renew(): void {
    const closed = this.#server?.then((server) => server.close());
    this.#retired = Promise.allSettled([this.#retired, closed]);
    this.#server = null;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#retired;
    // A failed start was logged. It must not keep the store from closing.
    await (await this.#server?.catch(() => null))?.close();
  }
}
