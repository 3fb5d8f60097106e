/** Large responses of the HTTP API and of REST count in the request memory until they are taken. */
import { Readable } from 'node:stream';
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { Hold } from '../../budget/index.ts';
import { HttpRefusal, shownError } from './api/answers.ts';
import type { ApiDependencies } from './api/dependencies.ts';

/** Bytes of one write. A slow reader's progress shows only between writes. */
export const SLICE_BYTES: number = 64 * 1024;

export const NO_MEMORY_FOR_RESPONSE =
  'cannot send the response: other requests use up the request memory; try again, or read less at a time';

/** Returns the bytes in the pieces of one write each. */
export function* slicesOf(bytes: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += SLICE_BYTES) yield bytes.subarray(at, at + SLICE_BYTES);
}

/**
 * Makes the API answer 503 to a read whose response does not fit. The response to a write is only
 * counted. Streams are left alone: they hold a piece at a time, and their readers may pause.
 */
export function addResponseHook(scope: FastifyInstance, deps: ApiDependencies): void {
  const pool = deps.memory.pool('responses');
  scope.addHook('onSend', (request, reply, payload, done) => {
    const isWhole = typeof payload === 'string' || Buffer.isBuffer(payload);
    if (!isWhole || payload.length <= pool.smallBytes) return done(null, payload);
    if (request.method === 'HEAD' || request.socket.destroyed) return done(null, payload);
    const bytes = typeof payload === 'string' ? Buffer.from(payload) : payload;
    const hold = pool.hold();
    hold.set(bytes.length);
    // Only reads have a `BinaryAnswer`.
    const isRead = request.method === 'GET' || bytes === payload;
    if (isRead && !hold.mayGrow()) {
      hold.set(0);
      return done(null, refuse(reply));
    }
    releaseWhenSent(reply, hold, deps.deadlines.watchReader(request.socket));
    reply.header('content-length', bytes.length);
    done(null, Readable.from(slicesOf(bytes), { objectMode: false }));
  });
}

/** Turns the reply into a refusal, and returns its body. */
function refuse(reply: FastifyReply): string {
  const refusal = new HttpRefusal(503, 'SERVER_BUSY', NO_MEMORY_FOR_RESPONSE, true);
  const { status, body } = shownError(refusal);
  reply.code(status).type('application/json; charset=utf-8');
  return JSON.stringify(body);
}

function releaseWhenSent({ raw, request }: FastifyReply, hold: Hold, stopWatch: () => void): void {
  const { socket } = request;
  const release = (): void => {
    hold.set(0);
    stopWatch();
    socket.off('close', release);
  };
  raw.once('close', release);
  // A pipelined response, of which there may be many, is not notified when its connection closes.
  socket.setMaxListeners(0).once('close', release);
}
