/** Large responses of the HTTP API and of REST count in the request memory until they are sent. */
import { Readable } from 'node:stream';
import type { FastifyInstance, FastifyReply } from 'fastify';
import { NO_MEMORY_FOR_RESPONSE } from '../memory/index.ts';
import { HttpRefusal, shownError } from './api/answers.ts';
import type { Answer } from './api/answers.ts';
import type { ApiDependencies } from './api/dependencies.ts';

/** Bytes of one write. A slow reader's progress shows only between writes. */
export const SLICE_BYTES: number = 64 * 1024;

export const NO_MEMORY_ANSWER: Answer = shownError(
  new HttpRefusal(503, 'SERVER_BUSY', NO_MEMORY_FOR_RESPONSE, true),
);

/** Returns the bytes in the pieces of one write each. */
export function* slicesOf(bytes: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += SLICE_BYTES) yield bytes.subarray(at, at + SLICE_BYTES);
}

/**
 * Makes the API respond with 503 to a read whose response does not fit. The response to a write is only
 * counted. Rows count through `sendRead`, and streams through `countedStream`.
 */
export function addResponseHook(scope: FastifyInstance, deps: ApiDependencies): void {
  const pool = deps.memory.pool('responses');
  scope.addHook('onSend', (request, reply, payload, done) => {
    if (typeof payload !== 'string' || payload.length <= pool.smallBytes)
      return done(null, payload);
    if (request.method === 'HEAD' || request.socket.destroyed) return done(null, payload);
    const bytes = Buffer.from(payload);
    const hold = pool.hold();
    hold.set(bytes.length);
    if (request.method === 'GET' && !hold.mayGrow()) {
      hold.set(0);
      return done(null, refuse(reply));
    }
    whenClosed(reply, deps.deadlines.watchReader(request.socket));
    whenClosed(reply, () => hold.set(0));
    reply.header('content-length', bytes.length);
    done(null, Readable.from(slicesOf(bytes), { objectMode: false }));
  });
}

/** Turns the reply into a refusal, and returns its body. */
function refuse(reply: FastifyReply): string {
  const { status, body } = NO_MEMORY_ANSWER;
  reply.code(status).type('application/json; charset=utf-8');
  return JSON.stringify(body);
}

/**
 * Returns the body of a streamed response. The piece that is being sent counts in the request
 * memory, and the next one is made only after it.
 *
 * A stream never waits for memory and takes no `Hold`, because a reader may pause for any time and
 * would block all others. Instead a paused reader is dropped when responses together exceed the
 * ceiling.
 */
export function countedStream(
  { memory, deadlines }: ApiDependencies,
  reply: FastifyReply,
  pieces: AsyncIterable<string | Buffer>,
): Readable {
  const pool = memory.pool('responses');
  let heldBytes = 0;
  let isClosed = false;
  const count = (bytes: number): void => {
    const added = bytes - heldBytes;
    heldBytes = bytes;
    pool.add(added);
  };
  // A single reader takes nothing from other responses, however large its piece is.
  const mayPause = (): boolean =>
    pool.freeBytes >= 0 || heldBytes <= pool.smallBytes || heldBytes === pool.bytes;
  whenClosed(reply, deadlines.watchReader(reply.request.socket, mayPause));
  whenClosed(reply, () => {
    isClosed = true;
    count(0);
  });
  async function* slices(): AsyncGenerator<Uint8Array> {
    for await (const piece of pieces) {
      if (isClosed) return;
      const bytes = typeof piece === 'string' ? Buffer.from(piece) : piece;
      count(bytes.length);
      // A view that waits in the socket would keep the whole piece in memory, uncounted.
      for (const slice of slicesOf(bytes)) yield Buffer.from(slice);
      count(0);
    }
  }
  return Readable.from(slices(), { objectMode: false });
}

/**
 * Calls `release` when the response is sent or its connection has closed. It may be called twice.
 */
export function whenClosed({ raw, request: { socket } }: FastifyReply, release: () => void): void {
  if (socket.destroyed) return release();
  const onClose = (): void => {
    socket.off('close', onClose);
    release();
  };
  raw.setMaxListeners(0).once('close', onClose);
  // A pipelined response, of which there may be many, is not notified when its connection closes.
  socket.setMaxListeners(0).once('close', onClose);
}
