/** `GET /api/changes`: the change feed as lines of JSON, streamed as fast as the client takes them. */
import { createGzip, constants } from 'node:zlib';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { FEED_FORMATS, FEED_MODES, FeedFormatter } from '../../../feed/index.ts';
import type { ChangesOptions, FormatOptions } from '../../../feed/index.ts';
import { countedStream } from '../large_responses.ts';
import { warningsMember } from '../warnings.ts';
import { shownError } from './answers.ts';
import { sendAnswer } from './dependencies.ts';
import type { ApiDependencies } from './dependencies.ts';
import { badRequest, bigintOf, flagOf, numberOf, textOf } from './request.ts';
import type { Parameters } from './request.ts';

/** Lines are sent in pieces of about so many characters. */
const PIECE_LENGTH: number = 64 * 1024;
const HEARTBEAT_MS = 1_000;

export function addChangesRoute(app: FastifyInstance, deps: ApiDependencies): void {
  // A followed feed never ends by itself, so a server that closes does not wait for it.
  const followers = new Set<FastifyReply>();
  app.addHook('preClose', (done) => {
    for (const reply of followers) reply.raw.destroy();
    done();
  });
  app.get('/api/changes', async (request, reply) => {
    try {
      deps.callerOf(request, false);
      if (flagOf(request.query as Parameters, 'follow')) {
        followers.add(reply);
        reply.raw.once('close', () => followers.delete(reply));
      }
      return await send(deps, request, reply);
    } catch (error) {
      const answer = shownError(error);
      if (answer.status === 401) reply.header('www-authenticate', 'Basic realm="cellar"');
      return sendAnswer(reply, answer);
    }
  });
}

async function send(
  deps: ApiDependencies,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<FastifyReply> {
  const query = request.query as Parameters;
  const stop = new AbortController();
  // Of this answer: its connection may carry many.
  reply.raw.once('close', () => stop.abort());
  const options = changesOptionsOf(query, stop.signal);
  const { service } = deps.connection;
  const formatter = new FeedFormatter(formatOptionsOf(query, service.manifest.store.serverId));
  const page: Page = {
    next: null,
    gaps: 0,
    tells: formatter.tellsProgress,
    closing: warningsMember(request),
  };
  // MIN_DELTA has its lines only at the window's end.
  const limit = query['mode'] === 'MIN_DELTA' ? undefined : numberOf(query, 'limit');
  const pieces = piecesOf(deps, options, formatter, limit, page);
  // What is wrong with the request shows at the first step, while a status can still be sent.
  const first = await pieces.next();
  reply.header('content-type', 'application/x-ndjson; charset=utf-8');
  reply.header('cache-control', 'no-store');
  // For every format: where the next page begins.
  reply.trailer('x-next-from-tso', (_reply, _payload, done) => {
    done(null, page.next === null ? '' : String(page.next));
  });
  reply.trailer('x-gaps', (_reply, _payload, done) => done(null, String(page.gaps)));
  const lines = countedStream(deps, reply, withFirst(first, pieces));
  // The first line may be long in coming.
  if (options.follow === true) reply.raw.once('pipe', () => reply.raw.flushHeaders());
  const takesGzip = /\bgzip\b/.test(request.headers['accept-encoding'] ?? '');
  if (!takesGzip) return reply.send(lines);
  reply.header('content-encoding', 'gzip');
  const gzip = createGzip({ flush: constants.Z_SYNC_FLUSH });
  lines.once('error', (error) => gzip.destroy(error));
  // A feed that is left open holds the log.
  gzip.once('close', () => lines.destroy());
  return reply.send(lines.pipe(gzip));
}

export function changesOptionsOf(query: Parameters, signal: AbortSignal): ChangesOptions {
  const from = bigintOf(query, 'from_tso');
  const to = bigintOf(query, 'to_tso');
  const table = textOf(query, 'table');
  const follow = flagOf(query, 'follow');
  const heartbeat = query['heartbeat'] === undefined ? undefined : numberOf(query, 'heartbeat');
  return {
    ...(from === undefined ? {} : { from }),
    ...(to === undefined ? {} : { to }),
    ...(table === undefined ? {} : { tables: table.split(',') }),
    follow,
    signal,
    heartbeatMs: heartbeat ?? (follow ? HEARTBEAT_MS : 0),
  };
}

function formatOptionsOf(query: Parameters, serverId: string): FormatOptions {
  const mode = textOf(query, 'mode') ?? 'DETAIL';
  const plain = mode === 'MIN_DELTA' ? 'debezium' : 'cell';
  const format = textOf(query, 'format') ?? plain;
  const encoding = textOf(query, 'encoding') ?? 'base64';
  const wrapped = textOf(query, 'wrap') ?? plain;
  const knownFormat = FEED_FORMATS.find((one) => one === format);
  const knownMode = FEED_MODES.find((one) => one === mode);
  const knownWrapped = FEED_FORMATS.find((one) => one === wrapped);
  if (knownFormat === undefined) throw badRequest(`format is one of ${FEED_FORMATS.join(', ')}`);
  if (knownMode === undefined) throw badRequest(`mode is one of ${FEED_MODES.join(', ')}`);
  if (encoding !== 'base64' && encoding !== 'utf8') throw badRequest('encoding is base64 or utf8');
  if (knownWrapped === undefined || knownWrapped === 'cloudevents') {
    throw badRequest('wrap is cell, debezium or doris');
  }
  if (knownMode === 'MIN_DELTA' && flagOf(query, 'follow')) {
    throw badRequest('cannot follow in mode MIN_DELTA: it needs a range with an end');
  }
  return {
    format: knownFormat,
    mode: knownMode,
    encoding,
    wrapped: knownWrapped,
    heartbeats: query['heartbeat'] !== undefined,
    serverId,
  };
}

/** How far a page came. */
interface Page {
  next: bigint | null;
  gaps: number;
  /** Lines that are no changes may stand in it. */
  readonly tells: boolean;
  /** Further members of the line that closes it. */
  readonly closing: object;
}

/** Lines in pieces; a page ends after the commit that reaches `limit` lines, and says where to go on. */
async function* piecesOf(
  deps: ApiDependencies,
  options: ChangesOptions,
  formatter: FeedFormatter,
  limit: number | undefined,
  page: Page,
): AsyncGenerator<string, void, void> {
  let text = '';
  let count = 0;
  for await (const change of deps.connection.changes(options)) {
    const lines = formatter.lines(change);
    for (const line of lines) text += `${line}\n`;
    count += lines.length;
    // Once a request: a followed feed has no trailers, and its reader would never know.
    if (change.kind === 'gap' && ++page.gaps === 1 && lines.length === 0) {
      deps.connection.service.logger.warn(
        { first: String(change.first), last: String(change.last), tables: change.tables },
        'the change feed skipped a gap that its format cannot report',
      );
    }
    const isWhole = change.kind === 'commit' && change.isLast;
    if (isWhole) page.next = change.tso + 1n;
    else if (change.kind === 'watermark') page.next = change.tso;
    const isFull = isWhole && limit !== undefined && count >= limit;
    if (text.length >= PIECE_LENGTH || options.follow === true || isFull) {
      yield text;
      text = '';
    }
    if (isFull) break;
  }
  if (page.next !== null && page.tells && options.follow !== true) {
    text += `${JSON.stringify({ next_from_tso: String(page.next), ...page.closing })}\n`;
  }
  if (text !== '') yield text;
}

async function* withFirst(
  first: IteratorResult<string, void>,
  rest: AsyncGenerator<string, void, void>,
): AsyncGenerator<string, void, void> {
  try {
    if (first.done === true) return;
    yield first.value;
    yield* rest;
  } finally {
    await rest.return();
  }
}
