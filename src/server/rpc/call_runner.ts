/** Decodes, runs and answers the calls of one RPC connection. Several may run at a time. */
import type { Socket } from 'node:net';
import { ProtoReader, RequestHeader, exceptionFrame } from '../../protocol/hbase/index.ts';
import { regionOfCall } from './call_table.ts';
import type { ConnectionContext } from './context.ts';
import { RemoteException, exceptionOf } from './exceptions.ts';
import type { FrameOutput } from './frame_output.ts';
import type { Session } from './handshake.ts';
import type { LoggedRequest, PartResponder, RpcAnswer, RpcCall, RpcMethod } from './service.ts';

/** The connection, as its calls see it. */
interface CallHost {
  readonly socket: Socket;
  readonly output: FrameOutput;
  /** Aborted when the connection has closed. */
  readonly signal: AbortSignal;
  onCallEnded(): void;
  /** Follows `onCallEnded` if the response was added after `run` had returned. */
  onLateResponse(): void;
  /** Ends the connection because of this error. */
  refuse(error: unknown): void;
}

/** The shortest timeout of a call. HBase: hbase.ipc.min.client.request.timeout. */
const TIMEOUT_MS_MIN = 20;

export class CallRunner implements PartResponder {
  /** Calls that are not answered yet. */
  count = 0;
  /** Those of them that are gets. */
  getCount = 0;
  readonly #session: Session;
  readonly #context: ConnectionContext;
  readonly #host: CallHost;
  readonly #output: FrameOutput;
  readonly #header: RequestHeader = new RequestHeader();
  readonly #params: ProtoReader = new ProtoReader();

  constructor(session: Session, context: ConnectionContext, host: CallHost) {
    this.#session = session;
    this.#context = context;
    this.#host = host;
    this.#output = host.output;
  }

  /** The id of the call whose header was read last. */
  get callId(): number {
    return this.#header.callId;
  }

  /** Responds with `error` to a call of which only `start` was read. */
  reject(start: Uint8Array, error: RemoteException): void {
    this.#readRequestHeader(start, true);
    this.#failed(this.#header.callId, error);
  }

  /**
   * Starts the call in a frame that arrived at `arrivedMs`. Throws only if its header is malformed:
   * any other failure becomes the call's response.
   */
  run(frame: Uint8Array, arrivedMs: number): void {
    const header = this.#header;
    const paramAt = this.#readRequestHeader(frame, false);
    const { callId, method } = header;
    const context = this.#context;
    const deadlineMs = this.#deadline(arrivedMs);
    const startMs = context.env.clock.monotonicMs();
    if (deadlineMs < startMs) {
      // The client no longer waits for a response. HBase drops the call too.
      context.logger.debug(
        { method: header.method },
        'dropped a call that timed out while it waited',
      );
      return;
    }
    this.count++;
    context.budget.callCount++;
    const before = context.budget.callBytes;
    context.budget.callBytes += frame.length;
    let call: RpcCall | null = null;
    let answer: RpcAnswer | Promise<RpcAnswer>;
    try {
      if (context.budget.callBytes > context.limits.callBytesMax) {
        throw new RemoteException(
          'CallQueueTooBigException',
          `Call queue is full: ${context.budget.callBytes} bytes of requests are not answered yet`,
        );
      }
      const run = this.#methodOf(method);
      call = this.#callOf(frame, paramAt, deadlineMs, startMs);
      answer = run(call);
    } catch (error) {
      this.#record(method, call, startMs, null);
      this.#failed(callId, error);
      this.#done(context.budget.callBytes - before);
      return;
    }
    if (answer instanceof Promise) {
      this.#answerLater(callId, answer, context.budget.callBytes - before, method, call, startMs);
    } else {
      this.#record(method, call, startMs, answer);
      this.#answered(callId, answer);
      this.#done(context.budget.callBytes - before);
    }
  }

  addCalls(count: number): void {
    const { budget } = this.#context;
    this.count += count;
    budget.callCount += count;
    if (count > 0) return;
    budget.wake();
    this.#host.onCallEnded();
  }

  answerPart(call: RpcCall, answer: RpcAnswer): void {
    this.#record('', call, call.startMs!, answer);
    this.#answered(call.id!, answer);
    this.#host.onLateResponse();
  }

  /** Reads the request header, and returns the offset after it. `isStart`: the frame is cut off. */
  #readRequestHeader(frame: Uint8Array, isStart: boolean): number {
    const reader = this.#params;
    reader.begin(frame, 0, frame.length);
    const length = reader.uint32Bare();
    const from = reader.at;
    if (from + length > frame.length) {
      if (isStart) return frame.length;
      throw new RemoteException('FatalConnectionException', 'a request header exceeds its frame');
    }
    this.#header.read(frame, from, from + length);
    return from + length;
  }

  /**
   * Counts a call, which has failed if `answer` is null. It reads `call.param`, so it must run
   * before the response is sent.
   */
  #record(method: string, call: RpcCall | null, startMs: number, answer: RpcAnswer | null): void {
    const { requests, env } = this.#context;
    if (requests === null || answer?.operation === null) return;
    const durationMs = env.clock.monotonicMs() - startMs;
    if (answer?.requests === undefined) this.#count(method, call, durationMs, answer);
    else for (const one of answer.requests) this.#count(method, call, durationMs, one);
  }

  #count(
    method: string,
    call: RpcCall | null,
    durationMs: number,
    answer: LoggedRequest | null,
  ): void {
    const requests = this.#context.requests!;
    const isKnown = call !== null || this.#session.service.methods.has(method);
    const operation = answer?.operation ?? (isKnown ? method : 'unknown');
    const hasFailed = answer === null || answer.hasFailed === true;
    if (!requests.count('rpc', durationMs, operation, hasFailed)) return;
    const { remoteAddress: client, remotePort: clientPort, user } = this.#session.peer;
    const region = call === null ? null : regionOfCall(method, call.param);
    const place = region ?? { table: answer?.table ?? null };
    requests.addSlow({
      protocol: 'rpc',
      operation: answer?.inner === undefined ? operation : `${operation} ${answer.inner}`,
      ...place,
      client,
      clientPort,
      user,
      durationMs,
    });
  }

  /** Returns the monotonic time until which the client waits, or Infinity if it names none. */
  #deadline(arrivedMs: number): number {
    const { timeoutMs } = this.#header;
    if (timeoutMs === 0) return Infinity;
    return arrivedMs + Math.max(timeoutMs, TIMEOUT_MS_MIN);
  }

  #methodOf(name: string): RpcMethod {
    const method = this.#session.service.methods.get(name);
    if (method === undefined) {
      throw new RemoteException(
        'DoNotRetryIOException',
        `java.lang.UnsupportedOperationException: ${name.slice(0, 200)}`,
      );
    }
    return method;
  }

  #callOf(frame: Uint8Array, paramAt: number, deadlineMs: number, startMs: number): RpcCall {
    const header = this.#header;
    if (!header.hasParam) {
      throw new RemoteException('DoNotRetryIOException', 'a request without a message');
    }
    const reader = this.#params;
    reader.begin(frame, paramAt, frame.length);
    const length = reader.uint32Bare();
    const { cellBlockLength } = header;
    // As in HBase, a message without cells ends with its frame, whatever length it claims: a Python
    // client encodes lengths above 127 wrongly.
    const end =
      cellBlockLength === 0 ? Math.min(reader.at + length, frame.length) : reader.at + length;
    if (end + cellBlockLength > frame.length) {
      throw new RemoteException('DoNotRetryIOException', 'a request is longer than its frame');
    }
    return {
      param: frame.subarray(reader.at, end),
      cells: cellBlockLength === 0 ? null : this.#cellsOf(frame, end, cellBlockLength),
      priority: header.priority,
      deadlineMs,
      signal: this.#host.signal,
      peer: this.#session.peer,
      budget: this.#context.budget,
      isGet: false,
      responder: this,
      id: header.callId,
      startMs,
    };
  }

  #cellsOf(frame: Uint8Array, at: number, length: number): Uint8Array {
    const block = frame.subarray(at, at + length);
    const { codec, compressor } = this.#session;
    if (codec === null) {
      throw new RemoteException(
        'DoNotRetryIOException',
        'a cell block on a connection without codec',
      );
    }
    const { cellBlockBytesMax } = this.#context.limits;
    const plain = compressor === null ? block : compressor.decompress(block, cellBlockBytesMax);
    // The decompressed block is held until the response, like the frame.
    if (plain !== block) this.#context.budget.callBytes += plain.length;
    return codec.decode(plain);
  }

  #answerLater(
    callId: number,
    answer: Promise<RpcAnswer>,
    bytes: number,
    method: string,
    call: RpcCall,
    startMs: number,
  ): void {
    const gets = call.isGet === true ? 1 : 0;
    this.getCount += gets;
    // An async function would cost each call four promises instead of one.
    answer
      .then(
        (value) => {
          this.getCount -= gets;
          this.#record(method, call, startMs, value);
          this.#settled(callId, value, null, bytes);
        },
        (error: unknown) => {
          this.getCount -= gets;
          this.#record(method, call, startMs, null);
          this.#settled(callId, null, error, bytes);
        },
      )
      .catch((error: unknown) => this.#host.refuse(error));
  }

  /** Responds to an asynchronous call, which has failed with `error` if `answer` is null. */
  #settled(callId: number, answer: RpcAnswer | null, error: unknown, bytes: number): void {
    try {
      if (answer === null) this.#failed(callId, error);
      else this.#answered(callId, answer);
    } catch (fault) {
      this.#host.refuse(fault);
    }
    this.#done(bytes);
    this.#host.onLateResponse();
  }

  #answered(callId: number, { message, cells, sent }: RpcAnswer): void {
    if (this.#host.socket.destroyed) return;
    const hasCells = cells !== undefined && cells.length > 0;
    this.#output.answer(callId, message, hasCells ? this.#encodeCells(cells) : undefined);
    if (sent !== undefined) this.#output.whenSent(sent);
  }

  #encodeCells(cells: readonly Uint8Array[]): readonly Uint8Array[] {
    const { codec, compressor } = this.#session;
    const pieces = codec === null ? cells : codec.encode(cells);
    return compressor === null ? pieces : [compressor.compress(Buffer.concat(pieces))];
  }

  #failed(callId: number, error: unknown): void {
    const exception = exceptionOf(error);
    if (exception.isBug) this.#context.logger.error({ err: error }, 'a call failed unexpectedly');
    if (this.#host.socket.destroyed) return;
    this.#output.raw(exceptionFrame(callId, exception));
  }

  #done(bytes: number): void {
    this.count--;
    const { budget } = this.#context;
    budget.callCount--;
    budget.callBytes -= bytes;
    budget.wake();
    this.#host.onCallEnded();
  }
}
