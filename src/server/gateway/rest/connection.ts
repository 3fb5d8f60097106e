/**
 * One connection of a REST client: runs its requests in order, and closes it when the client
 * stalls. Node's own time limits do not serve here, because they also cut a new, idle connection.
 */
import type { Socket } from 'node:net';
import type { GatewayLimits } from '../index.ts';
import { Mutex } from '../../../io/index.ts';

/** Requests that a client may send ahead of their responses. */
const PIPELINED_MAX = 256;

export class RestConnection {
  readonly socket: Socket;
  /** Set while the client waits for the gateway. That time counts against no limit. */
  isWorking = false;
  #requestCount = 0;
  readonly #requests = new Mutex();
  /** `bytesRead` at the end of the last request; any more belong to the next. */
  #bytesAtRest = 0;
  #bytesMoved = 0;
  #quietMs = 0;
  #isClosing = false;

  constructor(socket: Socket) {
    this.socket = socket;
  }

  get hasRequests(): boolean {
    return this.#requestCount > 0;
  }

  /** Runs `request`, which must not reject, after the earlier ones. */
  enqueue(request: () => Promise<void>): void {
    if (++this.#requestCount > PIPELINED_MAX) this.socket.destroy();
    void this.#requests.run(async () => {
      if (!this.socket.destroyed) await request();
      if (--this.#requestCount === 0 && this.#isClosing) this.socket.destroySoon();
    });
  }

  /** Notes that a request has arrived whole. */
  markRequestEnd(): void {
    this.#bytesAtRest = this.socket.bytesRead;
  }

  /** Closes the connection if nothing has moved for too long. Called every `periodMs`. */
  check(periodMs: number, { idleTimeoutMs, stalledTimeoutMs }: GatewayLimits): void {
    const { bytesRead, bytesWritten, writableLength } = this.socket;
    const hasMoved = this.#bytesMoved !== bytesRead + bytesWritten;
    this.#bytesMoved = bytesRead + bytesWritten;
    this.#quietMs = hasMoved || this.isWorking ? 0 : this.#quietMs + periodMs;
    const isIdle =
      this.#requestCount === 0 && bytesRead === this.#bytesAtRest && writableLength === 0;
    const limitMs = isIdle ? idleTimeoutMs : stalledTimeoutMs;
    if (limitMs > 0 && this.#quietMs >= limitMs) this.socket.destroy();
  }

  /** Closes the connection after its running requests. */
  async close(): Promise<void> {
    this.#isClosing = true;
    if (this.#requestCount === 0) this.socket.destroy();
    await new Promise((resolve) => this.socket.once('close', resolve));
  }
}
