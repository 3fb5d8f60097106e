/**
 * The HTTP listener of the REST gateway. It uses Node's server directly: a path holds row keys of
 * any bytes, which a router that decodes UTF-8 would refuse.
 */
import { createServer } from 'node:http';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { finished } from 'node:stream/promises';
import type Negotiator from 'negotiator';
import type { Claim, Hold, Pool, ReadMemory } from '../../memory/index.ts';
import { credentialsRefusal } from '../../../protocol/cellar/index.ts';
import { toError } from '../../../io/index.ts';
import type { Timer } from '../../../io/index.ts';
import type { ProtocolServer } from '../../net/protocol_server.ts';
import { Authenticator } from '../../http/api/index.ts';
import { crossOriginRefusal } from '../../http/origin_check.ts';
import { HBASE_VERSION } from '../../meta/index.ts';
import { logIfTlsHello } from '../../net/tls.ts';
import type { GatewayContext } from '../context.ts';
import { RunQueue } from '../run_queue.ts';
import { readRestBody } from './body.ts';
import { RestConnection } from './connection.ts';
import { RestError, errorResponse } from './exchange.ts';
import type { RestRequest } from './exchange.ts';
import { RestGateway } from './gateway.ts';
import type { RestOutcome } from './gateway.ts';
import { send } from './response.ts';
import { closeSignalOf } from '../../net/close_signal.ts';

/**
 * Limits the request line, which has a multiget's rows, and the headers. HBase has the same limit.
 */
const HEADER_BYTES_MAX = 64 * 1024;
const TCP_KEEP_ALIVE_MS = 60_000;
/** A timeout is noticed late by at most its length divided by this. */
const CHECKS_PER_TIMEOUT = 4;

export class RestServer implements ProtocolServer {
  readonly #context: GatewayContext;
  readonly #gateway: RestGateway;
  readonly #authenticator: Authenticator;
  readonly #pool: Pool;
  readonly #responses: ReadMemory;
  readonly #queue: RunQueue;
  readonly #server: Server;
  readonly #connections = new Map<Socket, RestConnection>();
  #negotiator: typeof Negotiator | null = null;
  #timer: Timer | null = null;
  #closing: Promise<void> | null = null;

  constructor(context: GatewayContext) {
    const { connection, limits, memory, env } = context;
    this.#context = context;
    this.#queue = new RunQueue(context.parked);
    this.#gateway = new RestGateway(
      { connection, limits, memory, hbaseVersion: HBASE_VERSION, startedMs: env.clock.nowMs() },
      env,
    );
    this.#authenticator = new Authenticator(context.auth);
    this.#pool = memory.pool('rest', limits.pendingBytesMax);
    this.#responses = memory.responses(env.timers, context.place === null);
    this.#server = createServer({
      maxHeaderSize: HEADER_BYTES_MAX,
      requestTimeout: 0,
      headersTimeout: 0,
      keepAliveTimeout: 0,
    });
    this.#server.on('request', (request, response) => {
      const client = this.#connections.get(request.socket);
      request.once('end', () => client?.markRequestEnd());
      client?.enqueue(() => this.#serve(client, request, response));
    });
    this.#server.on('clientError', (error, socket) => this.#refuseMalformed(error, socket));
  }

  accept(socket: Socket): void {
    const isFull = this.#connections.size >= this.#context.limits.connectionsMax;
    if (this.#closing !== null || isFull || socket.destroyed) return void socket.destroy();
    this.#connections.set(socket, new RestConnection(socket));
    socket.once('close', () => this.#connections.delete(socket));
    socket.setNoDelay(true).setKeepAlive(true, TCP_KEEP_ALIVE_MS);
    this.#server.emit('connection', socket);
    socket.resume();
    this.#watch();
  }

  /** Checks the time limits periodically while there are connections. */
  #watch(): void {
    const { limits, env } = this.#context;
    const shortestMs = Math.min(limits.idleTimeoutMs || Infinity, limits.stalledTimeoutMs);
    if (this.#timer !== null || this.#connections.size === 0) return;
    const periodMs = shortestMs / CHECKS_PER_TIMEOUT;
    this.#timer = env.timers.after(periodMs, () => {
      this.#timer = null;
      for (const client of this.#connections.values()) client.check(periodMs, limits);
      this.#watch();
    });
  }

  #refuseMalformed(error: Error & { code?: string; rawPacket?: Buffer }, duplex: Duplex): void {
    const socket = duplex as Socket;
    const { rawPacket, code } = error;
    if (rawPacket) logIfTlsHello(rawPacket, socket.remoteAddress, this.#context.logger);
    const status =
      code === 'HPE_HEADER_OVERFLOW' ? '431 Request Header Fields Too Large' : '400 Bad Request';
    // Otherwise the client would take this for the response to an earlier request.
    if (socket.writable && this.#connections.get(socket)?.hasRequests === false) {
      socket.write(`HTTP/1.1 ${status}\r\nConnection: close\r\n\r\n`);
    }
    socket.destroy();
  }

  async #serve(
    client: RestConnection,
    request: IncomingMessage,
    out: ServerResponse,
  ): Promise<void> {
    const { env, requests, logger } = this.#context;
    const startMs = env.clock.monotonicMs();
    const address = request.socket.remoteAddress ?? '';
    const hold = this.#pool.hold();
    client.isWorking = true;
    const unsent = this.#responses.claim();
    client.socket.once('close', unsent.release);
    const { response, operation, table } = await this.#handle(client, request, hold, unsent).catch(
      (error) => ({ response: errorResponse(error), operation: 'unknown', table: null }),
    );
    client.isWorking = false;
    hold.set(0);
    this.#queue.leave(request);
    let { failure } = response;
    try {
      const wantsGzip = this.#negotiator && new this.#negotiator(request).encoding(['gzip']);
      const options = { connection: client, timers: env.timers, claim: unsent };
      await send(out, response, { ...options, wantsGzip: wantsGzip === 'gzip' });
      // The next response must not pile up behind one that the client has not read.
      if (client.socket.writableLength > 0) await finished(out);
    } catch (error) {
      const hasLeft =
        (client.socket.destroyed && error instanceof RestError) ||
        (error as { code?: string }).code === 'ERR_STREAM_PREMATURE_CLOSE';
      if (!hasLeft) failure = toError(error);
      client.socket.destroy();
    }
    client.socket.off('close', unsent.release);
    unsent.release();
    if (failure) logger?.error({ err: failure, operation, table }, 'a REST request failed');
    const durationMs = env.clock.monotonicMs() - startMs;
    // 404 is how a get reports an absent row.
    const hasFailed = failure !== undefined || (response.status >= 400 && response.status !== 404);
    if (requests.count('rest', durationMs, operation, hasFailed)) {
      const line = `${request.method} ${request.url}`;
      requests.addSlow({ protocol: 'rest', operation: line, table, client: address, durationMs });
    }
  }

  async #handle(
    client: RestConnection,
    request: IncomingMessage,
    hold: Hold,
    claim: Claim,
  ): Promise<RestOutcome> {
    const Negotiator = (this.#negotiator ??= (await import('negotiator')).default);
    const { method = '', url: target = '', headers } = request;
    const { place, limits } = this.#context;
    const advertised = place?.advertised?.host ?? null;
    const refusal = crossOriginRefusal(request, this.#authenticator.isOpen, advertised);
    if (refusal !== null) throw new RestError(403, refusal);
    const caller = await this.#authenticator.authenticate(headers.authorization);
    if (caller === null) {
      const challenge = { 'WWW-Authenticate': 'Basic realm="cellar"' };
      throw new RestError(401, credentialsRefusal(headers.authorization), challenge);
    }
    const readBody: RestRequest['readBody'] = async () => {
      client.isWorking = false;
      const body = await readRestBody(request, limits.requestBytesMax, hold).finally(
        () => (client.isWorking = true),
      );
      await this.#queue.enter(request, body.length);
      return body;
    };
    const chooseType: RestRequest['chooseType'] = (offered) =>
      // Many clients add a charset, which would match no offer.
      new Negotiator({
        headers: { accept: (headers.accept || '*/*').replace(/;\s*charset=[^;,]*/gi, '') },
      }).mediaType([...offered]);
    const signal = closeSignalOf(client.socket, () => new RestError(400, 'the client has left'));
    const origin = originOf(request);
    const rpc = place?.rpcPort
      ? place.addressFor({ localAddress: request.socket.localAddress ?? '' })
      : null;
    const serverAddress = rpc === null ? origin.split('//')[1]! : `${rpc.host}:${rpc.port}`;
    const line = { method, target, origin, serverAddress };
    return this.#gateway.handle({ ...line, headers, caller, signal, readBody, chooseType }, claim);
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const { env, limits } = this.#context;
    const clients = [...this.#connections.values()];
    const deadline = env.timers.after(limits.closeTimeoutMs, () => {
      for (const { socket } of clients) socket.destroy();
    });
    await Promise.all(clients.map((client) => client.close()));
    deadline.cancel();
    this.#timer?.cancel();
    await this.#gateway.close();
  }
}

/** Uses `Host` only if it is a plain `host:port`, because it is repeated in responses. */
function originOf({ headers: { host = '' }, socket }: IncomingMessage): string {
  const { localAddress = '', localPort } = socket;
  const local = `${localAddress.includes(':') ? `[${localAddress}]` : localAddress}:${localPort}`;
  return `${'encrypted' in socket ? 'https' : 'http'}://${/^[\w.:[\]-]+$/.test(host) ? host : local}`;
}
