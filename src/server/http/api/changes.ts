/** `GET /api/changes`: the change feed as lines of JSON, streamed as fast as the client takes them. */
import { createGzip, constants } from 'node:zlib';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { FEED_FORMATS, FEED_MODES, FeedFormatter } from '../../../core/feed/index.ts';
import type { ChangesOptions, FormatOptions } from '../../../core/feed/index.ts';
import { countedStream } from '../large_responses.ts';
import type { ApiDependencies } from './dependencies.ts';
import { badRequest, bigintOf, flagOf, numberOf, textOf } from './request.ts';
import type { Parameters } from './request.ts';
import { LINES_TYPE, sendAs } from '../router.ts';
import type { Router } from '../router.ts';

/** Lines are sent in pieces of about this many characters. */
const PIECE_LENGTH: number = 64 * 1024;
const HEARTBEAT_MS = 1_000;

export function addChangesRoute(router: Router, deps: ApiDependencies): void {
  // A followed feed never ends by itself, so a server that closes does not wait for it.
  const followers = new Set<FastifyReply>();
  router.scope.addHook('preClose', (done) => {
    for (const reply of followers) reply.raw.destroy();
    done();
  });
  router.add('GET /api/changes', (request, reply) => {
    if (flagOf(request.query as Parameters, 'follow')) {
      followers.add(reply);
      reply.raw.once('close', () => followers.delete(reply));
    }
    return send(deps, request, reply);
  });
}

async function send(
  deps: ApiDependencies,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<FastifyReply> {
  const query = request.query as Parameters;
  const stop = new AbortController();
  // Watch the response, not its connection, which may carry many more requests.
  reply.raw.once('close', () => stop.abort());
  const options = changesOptionsOf(query, stop.signal);
  const { service } = deps.connection;
  const formatter = new FeedFormatter(formatOptionsOf(query, service.manifest.store.serverId));
  const page: Page = {
    next: null,
    gaps: 0,
    hasProgressLines: formatter.tellsProgress,
  };
  // MIN_DELTA has its lines only at the window's end.
  const limit = query['mode'] === 'MIN_DELTA' ? undefined : numberOf(query, 'limit');
  const pieces = piecesOf(deps, options, formatter, limit, page);
  // Read the first piece now, so that a bad request fails while a status can still be sent.
  const first = await pieces.next();
  // Trailers report the start of the next page even in formats that have no line for it.
  reply.trailer('x-next-from-tso', (_reply, _payload, done) => {
    done(null, page.next === null ? '' : String(page.next));
  });
  reply.trailer('x-gaps', (_reply, _payload, done) => done(null, String(page.gaps)));
  const lines = countedStream(deps, reply, withFirst(first, pieces));
  // Send the headers at once, because the first change may come much later.
  if (options.follow === true) reply.raw.once('pipe', () => reply.raw.flushHeaders());
  const takesGzip = /\bgzip\b/.test(request.headers['accept-encoding'] ?? '');
  if (!takesGzip) return sendAs(reply, LINES_TYPE, lines);
  reply.header('content-encoding', 'gzip');
  const gzip = createGzip({ flush: constants.Z_SYNC_FLUSH });
  lines.once('error', (error) => gzip.destroy(error));
  // A feed that is left open keeps its WAL segments.
  gzip.once('close', () => lines.destroy());
  return sendAs(reply, LINES_TYPE, lines.pipe(gzip));
}

function changesOptionsOf(query: Parameters, signal: AbortSignal): ChangesOptions {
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

/** The progress of a page, for its last line and its trailers. */
interface Page {
  next: bigint | null;
  gaps: number;
  /** The format allows lines that are not changes. */
  readonly hasProgressLines: boolean;
}

/** Yields the lines in pieces. A page ends after the commit that reaches `limit` lines. */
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
    // Log the first gap of a request: a followed feed has no trailers to report it in.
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
  if (page.next !== null && page.hasProgressLines && options.follow !== true) {
    text += `${JSON.stringify({ next_from_tso: String(page.next) })}\n`;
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
