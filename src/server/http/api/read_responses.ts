/** Sends the responses that have rows. Their reads wait for request memory. */
import { Readable } from 'node:stream';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { yieldToLoop } from '../../../io/index.ts';
import { SLICE_BYTES, NO_MEMORY_ANSWER, slicesOf, whenClosed } from '../large_responses.ts';
import { JSON_TYPE, sendAnswer, sendAs } from '../router.ts';
import type { Router } from '../router.ts';
import { ok } from './answers.ts';
import type { ApiDependencies } from './dependencies.ts';
import { jsonPieces } from './lazy_json.ts';
import { readParameters } from './request.ts';
import type { Parameters } from './request.ts';

/** The response with rows up to this size is encoded before it is sent, so that it has a length. */
const WHOLE_BYTES_MAX = 1024 * 1024;
/** So is a response up to this size, whatever its rows take. */
const START_BYTES = 256 * 1024;

interface ReadResponse {
  readonly body: Buffer | Iterable<Buffer>;
  /** The memory that the response takes until it is sent. */
  readonly heldBytes: number;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface JsonRead<Members = object> {
  /** The members of a success, which may be lazy. */
  readonly members: Members;
  /** The stored size of the rows that they refer to. */
  readonly rowBytes: number;
}

/** As `Router#addJson`, for a route that returns rows. `read` may run twice for one request. */
export function addJsonRead(
  router: Router,
  deps: ApiDependencies,
  name: string,
  read: (deps: ApiDependencies, query: Parameters, request: FastifyRequest) => Promise<JsonRead>,
): void {
  router.add(name, async (request, reply) => {
    const query = await readParameters(request, deps.connection.transactions.serverId);
    return sendRead(deps, reply, JSON_TYPE, async () => {
      const { members, rowBytes } = await read(deps, query, request);
      const pieces = jsonPieces(ok(members).body);
      // With `max_cells` or `max_value_bytes`, large rows may make a short response.
      const { start, isWhole } = takeStart(
        pieces,
        rowBytes > WHOLE_BYTES_MAX ? START_BYTES : Infinity,
      );
      if (isWhole) return { body: start, heldBytes: start.length };
      return { body: withStart(start, pieces), heldBytes: rowBytes };
    });
  });
}

/** Joins the first pieces, until they exceed `bytesMax` or end. */
function takeStart(
  pieces: Iterator<Buffer>,
  bytesMax: number,
): { start: Buffer; isWhole: boolean } {
  const taken: Buffer[] = [];
  let bytes = 0;
  for (
    let step;
    bytes <= bytesMax && (step = pieces.next()).done !== true;
    bytes += step.value.length
  )
    taken.push(step.value);
  return { start: Buffer.concat(taken), isWhole: bytes <= bytesMax };
}

function* withStart(start: Buffer, rest: Iterable<Buffer>): Generator<Buffer> {
  yield start;
  yield* rest;
}

/**
 * Sends the response of `read`, which runs again if it has had to wait for memory. Sends status 503 if
 * the wait ends without memory. Throws what `read` throws.
 */
export async function sendRead(
  { reads, deadlines, env }: ApiDependencies,
  reply: FastifyReply,
  type: string,
  read: () => Promise<ReadResponse>,
): Promise<FastifyReply> {
  const claim = reads.claim();
  whenClosed(reply, claim.release);
  const isHead = reply.request.method === 'HEAD';
  const admitted = await claim.read(read, ({ heldBytes }) => (isHead ? 0 : heldBytes));
  if (admitted === null) return sendAnswer(reply, NO_MEMORY_ANSWER);
  const { body, headers = {} } = admitted.value;
  reply.headers(headers);
  if (Buffer.isBuffer(body)) {
    if (body.length <= SLICE_BYTES || isHead) return sendAs(reply, type, body);
    reply.header('content-length', body.length);
  }
  // Fastify would encode the whole body, only to discard it.
  if (isHead) return sendAs(reply, type, Readable.from([]));
  async function* slices(): AsyncGenerator<Uint8Array> {
    for (const piece of Buffer.isBuffer(body) ? [body] : body) {
      for (const slice of slicesOf(piece)) {
        yield slice;
        claim.markProgress();
      }
      // Encoding into a fast socket never waits, and would keep other clients out.
      await yieldToLoop(env.timers);
    }
  }
  whenClosed(reply, deadlines.watchReader(reply.request.socket));
  return sendAs(reply, type, Readable.from(slices(), { objectMode: false }));
}
