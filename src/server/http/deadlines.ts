/**
 * Time limits for request bodies and for unread responses. Node's own limit covers a whole request,
 * and would cut off a load that streams for a checkpoint interval. Such a body times out only if it
 * stalls.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Env } from '../../io/index.ts';
import type { HttpLimits } from './limits.ts';

/** A timeout is noticed late by at most its length divided by this. */
const CHECKS_PER_TIMEOUT = 4;

export class BodyDeadlines {
  readonly #env: Env;
  readonly #limits: HttpLimits;
  readonly #streamed = new WeakSet<IncomingMessage>();

  constructor(server: Server, env: Env, limits: HttpLimits) {
    this.#env = env;
    this.#limits = limits;
    server.on('request', (request, response) => {
      const { 'content-length': length = '0', 'transfer-encoding': chunked } = request.headers;
      if (length !== '0' || chunked !== undefined) this.#watch(request, response);
    });
  }

  /** Lets this body take any time, as long as bytes keep arriving. */
  allowStreaming(request: IncomingMessage): void {
    this.#streamed.add(request);
  }

  /**
   * Closes the socket if its client stops reading, until the returned function is called. Time in
   * which `mayPause` returns true does not count.
   */
  watchReader(socket: Socket, mayPause: () => boolean = () => false): () => void {
    const { timers } = this.#env;
    const periodMs = this.#limits.requestTimeoutMs / CHECKS_PER_TIMEOUT;
    if (periodMs === 0) return () => undefined;
    let { bytesWritten } = socket;
    let stalledChecks = 0;
    const check = (): void => {
      const isStalled = socket.bytesWritten === bytesWritten && socket.writableLength > 0;
      stalledChecks = isStalled && !mayPause() ? stalledChecks + 1 : 0;
      bytesWritten = socket.bytesWritten;
      if (stalledChecks === CHECKS_PER_TIMEOUT) socket.destroy();
      else timer = timers.after(periodMs, check);
    };
    let timer = timers.after(periodMs, check);
    return () => timer.cancel();
  }

  #watch(request: IncomingMessage, response: ServerResponse): void {
    const { timers } = this.#env;
    const { requestTimeoutMs, loadIdleTimeoutMs = requestTimeoutMs } = this.#limits;
    // As in Node, 0 turns a limit off.
    const wholeMs = requestTimeoutMs || Infinity;
    const idleMs = loadIdleTimeoutMs || Infinity;
    const periodMs = Math.min(wholeMs, idleMs) / CHECKS_PER_TIMEOUT;
    if (periodMs === Infinity) return;
    // Count checks, not time, so that a pause of the server does not count against the client.
    let waitedMs = 0;
    let bytesRead = request.socket.bytesRead;
    const check = (): void => {
      if (request.complete || request.socket.destroyed) return;
      const isStreamed = this.#streamed.has(request);
      waitedMs += periodMs;
      // While the body is paused the client waits for the server.
      if (isStreamed && (request.socket.bytesRead !== bytesRead || request.isPaused())) {
        waitedMs = 0;
        bytesRead = request.socket.bytesRead;
      }
      if (waitedMs < (isStreamed ? idleMs : wholeMs)) {
        timer = timers.after(periodMs, check);
      } else if (isStreamed) expire(response, `no byte of the load arrived for ${idleMs} ms`);
      else expire(response, `the body did not arrive within ${wholeMs} ms`);
    };
    let timer = timers.after(periodMs, check);
    const cancel = (): void => {
      timer.cancel();
      request.socket.off('close', cancel);
    };
    // A request that already has its response emits no 'close' when its connection closes.
    request.socket.once('close', cancel);
    request.once('close', cancel);
  }
}

/**
 * Writes a 408 to the socket itself, because the handler still owns the response, and closes it.
 */
function expire({ headersSent, req: { socket } }: ServerResponse, message: string): void {
  const body = JSON.stringify({
    status: 'FAILED',
    error: 'REQUEST_TIMEOUT',
    message: `${message}; nothing of the request was kept`,
    retryable: true,
  });
  if (!headersSent) {
    socket.write(
      'HTTP/1.1 408 Request Timeout\r\nconnection: close\r\n' +
        `content-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n${body}`,
    );
  }
  socket.destroy();
}
