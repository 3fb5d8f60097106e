/**
 * One Thrift client. Its calls run one at a time, and the next starts only when the kernel has taken
 * the previous response, so responses are in order and a slow reader holds one at most.
 */
import type { Socket } from 'node:net';
import { SMALL_REQUEST_BYTES } from '../../memory/index.ts';
import type { Claim, Hold, Pool, ReadMemory } from '../../memory/index.ts';
import type { ScannerLeases } from '../index.ts';
import { FORMAT_HEAD_SIZE, detectFormat } from '../../net/thrift_format.ts';
import { exceptionOf } from '../../rpc/exceptions.ts';
import { logIfTlsHello } from '../../net/tls.ts';
import type { GatewayContext } from '../context.ts';
import type { RunQueue } from '../run_queue.ts';
import type { CallContext } from './method.ts';
import type { OpenScan } from './open_scan.ts';
import { Pace } from './pace.ts';
import type { Protocol } from './protocols.ts';
import { RequestSplitter } from './request_splitter.ts';
import { Session } from './service.ts';
import type { Response, ServiceName } from './service.ts';
import { PROTOCOLS } from './wire_format.ts';

export interface Shared {
  readonly service: ServiceName;
  readonly scanners: ScannerLeases<OpenScan>;
  readonly scansAhead: Set<OpenScan>;
  readonly pool: Pool;
  readonly queue: RunQueue;
  readonly reads: ReadMemory;
}

interface Stream {
  readonly splitter: RequestSplitter;
  readonly session: Session;
}

/** A large response is written in pieces, so that a slow reader's progress shows. */
const WRITE_SIZE = 256 * 1024;
/** The first byte of a SASL negotiation. */
const SASL_START = 1;

export class ThriftConnection {
  readonly #socket: Socket;
  readonly #context: GatewayContext;
  readonly #shared: Shared;
  readonly #hold: Hold;
  /** The rows of the running call. */
  #claim: Claim | null = null;
  /** The first bytes, until they show the format. */
  #head: Buffer = Buffer.alloc(0);
  #stream: Stream | null = null;
  /** `refused`: the last response is written, and further input is dropped. */
  #state: 'reading' | 'running' | 'writing' | 'refused' = 'reading';
  #serving: Promise<void> = Promise.resolve();
  /** Bytes of the running request, or of the response that is being written. */
  #callBytes = 0;
  #progressMs: number;
  #isFinishing = false;

  constructor(socket: Socket, context: GatewayContext, shared: Shared) {
    this.#socket = socket;
    this.#context = context;
    this.#shared = shared;
    this.#hold = shared.pool.hold();
    this.#progressMs = context.env.clock.monotonicMs();
    // A client may end its side after its last request, and still read the responses.
    socket.allowHalfOpen = true;
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.once('end', () => void this.#serving.then(() => socket.end()));
    socket.once('close', () => {
      this.#claim?.release();
      this.#regulate();
    });
    socket.resume();
  }

  readonly #wake = (): void => this.#regulate();

  /** Closes the connection if the client has stalled, or has been idle for longer than allowed. */
  checkTimeouts(nowMs: number): void {
    const { limits, logger } = this.#context;
    const isReading = this.#state === 'reading';
    if (this.#state === 'running' || (isReading && this.#socket.isPaused())) return;
    const isIdle = isReading && (this.#stream?.splitter.size ?? this.#head.length) === 0;
    const limitMs = isIdle ? limits.idleTimeoutMs || Infinity : limits.stalledTimeoutMs;
    if (nowMs - this.#progressMs < limitMs) return;
    const fields = { client: this.#socket.remoteAddress, limitMs };
    if (!isIdle) logger?.warn(fields, 'closed a Thrift connection that stalled within a call');
    this.#socket.destroy();
  }

  /** Resolves when the running call has its response. No further one starts. */
  finish(): Promise<void> {
    this.#isFinishing = true;
    return this.#serving;
  }

  #receive(chunk: Buffer): void {
    if (this.#state === 'refused') return;
    if (this.#stream === null) {
      this.#head = chunk = Buffer.concat([this.#head, chunk]);
      if (chunk.length < FORMAT_HEAD_SIZE) return this.#markProgress();
      this.#head = Buffer.alloc(0);
      this.#stream = this.#openStream(chunk);
      if (this.#stream === null) return void this.#socket.destroy();
    }
    this.#stream.splitter.push(chunk);
    if (this.#state !== 'reading') return this.#regulate();
    this.#serving = this.#serve(this.#stream).catch((error: unknown) => {
      this.#context.logger?.error(
        { err: error },
        'closed a Thrift connection after an internal error',
      );
      this.#shared.queue.leave(this);
      this.#socket.destroy();
    });
  }

  /** Returns null, and logs why, if the bytes are not Thrift as it is served here. */
  #openStream(head: Buffer): Stream | null {
    const { limits, logger } = this.#context;
    const client = this.#socket.remoteAddress;
    if (logIfTlsHello(head, client, logger)) return null;
    const format = detectFormat(head);
    if (format === null) {
      const reason =
        head[0] === SASL_START
          ? "the client wants SASL, but this listener has none: turn the client's SASL off"
          : 'this port serves binary or compact Thrift, buffered or framed; not HTTP or JSON';
      logger?.warn({ client, reason }, 'refused a connection');
      return null;
    }
    const { isFramed } = format;
    const protocol = PROTOCOLS[format.protocol];
    const describe = (error: unknown): { message: string; canRetry: boolean } => {
      const { isBug, stackTrace, doNotRetry } = exceptionOf(error);
      if (isBug) logger?.error({ err: error }, 'a Thrift call failed unexpectedly');
      return { message: stackTrace, canRetry: !doNotRetry };
    };
    const { service } = this.#shared;
    return {
      splitter: new RequestSplitter(protocol, { isFramed, bytesMax: limits.requestBytesMax }),
      session: new Session({ service, isFramed, describe, context: this.#callContext(protocol) }),
    };
  }

  #callContext(protocol: Protocol): CallContext {
    const { connection, env, limits, place } = this.#context;
    const { scanners, scansAhead, pool } = this.#shared;
    const peer = { localAddress: this.#socket.localAddress ?? '' };
    return {
      connection,
      env,
      protocol,
      scanners,
      scansAhead,
      aheadPool: this.#context.memory.pool('scanners'),
      server: place && {
        clusterId: place.clusterId,
        startCode: place.startCode,
        address: () => place.addressFor(peer),
      },
      requestBytes: () => this.#callBytes,
      // A get waits for the memory of other gets, so that memory is no reason to refuse it.
      responseBytesMax: () =>
        Math.min(
          limits.responseBytesMax,
          Math.max(pool.freeBytes + this.#shared.reads.bytes, SMALL_REQUEST_BYTES),
        ),
    };
  }

  /** Runs the requests that have arrived whole. */
  async #serve({ splitter, session }: Stream): Promise<void> {
    const { env } = this.#context;
    const { queue } = this.#shared;
    let pace: Pace | null = null;
    while (!this.#isFinishing && !this.#socket.destroyed) {
      let request;
      try {
        request = splitter.next();
      } catch (error) {
        return this.#refuse(session.refuse(splitter.refused(), error));
      }
      if (request === null) break;
      this.#enter('running', request.end - request.at);
      const startMs = this.#progressMs;
      const admission = queue.enter(this, this.#callBytes);
      if (admission !== null) await admission;
      const claim = (this.#claim = this.#shared.reads.claim());
      const response = await session.respond(request, claim);
      claim.handOver();
      queue.leave(this);
      this.#enter('writing', response.bytes.length);
      const durationMs = this.#progressMs - startMs;
      const written = this.#write(response.bytes);
      this.#record(response, durationMs);
      if (written !== null) {
        await written;
        // The next get in line finds this response's memory free.
        this.#enter('writing', 0);
      }
      claim.release();
      if (splitter.size > 0) await (pace ??= new Pace(env)).pause();
    }
    this.#enter('reading', 0);
  }

  #enter(state: 'reading' | 'running' | 'writing' | 'refused', callBytes: number): void {
    this.#state = state;
    this.#callBytes = callBytes;
    this.#markProgress();
    this.#regulate();
  }

  #markProgress(): void {
    this.#progressMs = this.#context.env.clock.monotonicMs();
  }

  /** Counts the bytes that are held, and stops or resumes reading. */
  #regulate(): void {
    const socket = this.#socket;
    const waiting = socket.destroyed ? 0 : (this.#stream?.splitter.size ?? 0);
    const isDone = socket.destroyed && this.#state !== 'running';
    this.#hold.set(isDone ? 0 : waiting + this.#callBytes);
    const mayRead =
      this.#state === 'reading' ? this.#hold.mayGrow(this.#wake) : waiting <= SMALL_REQUEST_BYTES;
    if (mayRead !== socket.isPaused()) return;
    if (!mayRead) return void socket.pause();
    // The server paused the socket, so that time does not count as a stall.
    if (this.#state === 'reading') this.#markProgress();
    socket.resume();
  }

  /** Returns null if the next call need not wait for the client to read. */
  #write(bytes: Buffer): Promise<void> | null {
    const socket = this.#socket;
    if (socket.destroyed) return null;
    if (socket.writableLength + bytes.length > SMALL_REQUEST_BYTES) return this.#writePieces(bytes);
    socket.write(bytes);
    return null;
  }

  async #writePieces(bytes: Buffer): Promise<void> {
    for (let at = 0; at < bytes.length && !this.#socket.destroyed; at += WRITE_SIZE) {
      await new Promise((resolve) =>
        this.#socket.write(bytes.subarray(at, at + WRITE_SIZE), resolve),
      );
      this.#claim?.markProgress();
      this.#markProgress();
    }
  }

  /**
   * Sends a last response. It does not close at once, which would reset a client that is still
   * sending before it has read the reason.
   */
  #refuse(response: Buffer): void {
    this.#stream = null;
    this.#enter('refused', 0);
    this.#socket.end(response);
  }

  #record({ operation, table, hasFailed }: Response, durationMs: number): void {
    const { requests } = this.#context;
    const { service: protocol } = this.#shared;
    if (!requests.count(protocol, durationMs, operation, hasFailed)) return;
    const client = this.#socket.remoteAddress ?? '';
    requests.addSlow({ protocol, operation, table, client, durationMs });
  }
}
