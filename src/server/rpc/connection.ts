/**
 * One client's connection: preamble, connection header, then calls, several at a time, each answered when it is done.
 *
 * Calls are read only while the client takes its answers: with too many calls unanswered, or too many bytes not taken, the
 * socket rests until there are fewer. So a client that never reads makes the server hold a bounded number of bytes.
 */
import type { Socket } from 'node:net';
import { nextTick } from '../../io/index.ts';
import type { Env, Timer } from '../../io/index.ts';
import type { Logger } from '../../engine/index.ts';
import {
  AUTH_DIGEST,
  AUTH_KERBEROS,
  AUTH_SIMPLE,
  CALL_ID_NONE,
  MAGIC,
  PREAMBLE_REGISTRY,
  PREAMBLE_SECURITY,
  PREAMBLE_SIZE,
  ProtoReader,
  ProtoWriter,
  RPC_VERSION,
  RequestHeader,
  exceptionFrame,
  frameOf,
  readConnectionHeader,
} from '../../wire/index.ts';
import { cellCodecOf, compressorOf } from '../../wire/index.ts';
import type { CellCodec, Compressor } from '../../wire/index.ts';
import type { RequestLog } from '../request_log.ts';
import { TLS_IS_OFF, isTlsHello } from '../tls.ts';
import { regionOfCall } from './call_table.ts';
import { SMALL_BUFFER_BYTES } from './budget.ts';
import type { BudgetUser, TrafficBudget } from './budget.ts';
import { DirectSocket } from './direct_socket.ts';
import { RemoteException, exceptionOf } from './exceptions.ts';
import { FrameInput } from './frame_input.ts';
import { FrameOutput } from './frame_output.ts';
import type { RpcLimits } from './limits.ts';
import type { RpcAnswer, RpcCall, RpcMethod, RpcPeer, RpcService } from './service.ts';

/** What all connections of a server share. */
export interface ConnectionContext {
  readonly services: ReadonlyMap<string, RpcService>;
  readonly env: Pick<Env, 'timers' | 'clock'>;
  readonly limits: RpcLimits;
  readonly clusterId: string;
  readonly logger: Logger;
  /** Null: calls are not counted. */
  readonly requests: RequestLog | null;
  /** What sockets are read into. */
  readonly scratch: Uint8Array;
  /** See FrameInput. */
  readonly spares: Uint8Array[];
  readonly budget: TrafficBudget;
}

const AT_PREAMBLE = 0;
const AT_TOKEN = 1;
const AT_HEADER = 2;
const AT_CALLS = 3;
type Stage = typeof AT_PREAMBLE | typeof AT_TOKEN | typeof AT_HEADER | typeof AT_CALLS;

/** A frame below this is waited for although much is held already. */
const SMALL_FRAME_MAX = 64 * 1024;
/** A call is given at least this long, whatever its client says. HBase: hbase.ipc.min.client.request.timeout. */
const TIMEOUT_MS_MIN = 20;
/** Of a frame that is refused as much is read: its header. */
const REFUSED_START = 1024;
/** SASL status SUCCESS, then -88: "go on as SIMPLE". */
const SWITCH_TO_SIMPLE: Uint8Array = Uint8Array.of(0, 0, 0, 0, 0xff, 0xff, 0xff, 0xa8);

export class RpcConnection implements BudgetUser {
  readonly #direct: DirectSocket;
  readonly #socket: Socket;
  readonly #context: ConnectionContext;
  readonly #input: FrameInput;
  readonly #output: FrameOutput;
  readonly #header: RequestHeader = new RequestHeader();
  readonly #params: ProtoReader = new ProtoReader();
  readonly #ended: AbortController = new AbortController();
  #stage: Stage = AT_PREAMBLE;
  #timer: Timer | null;
  #service: RpcService | null = null;
  #peer: RpcPeer | null = null;
  #codec: CellCodec | null = null;
  #compressor: Compressor | null = null;
  /** Calls that are not answered yet. */
  #calls = 0;
  /** Of the responses not taken, the bytes that the budget counts. */
  #countedOutputBytes = 0;
  #receivedBytes = 0;
  /** This pass over the input has begun a call. */
  #hasCalled = false;
  /** The next request waits for the budget; has been given its turn; is arriving after its turn. */
  #isQueued = false;
  #hasTurn = false;
  #isAdmitted = false;
  #isReading = false;
  #isResting = false;
  #isFlushing = false;
  #isClosing = false;
  #hasAskedForSasl = false;

  /** Takes the socket over. `closed` is called when it has ended, never within this call. */
  constructor(accepted: Socket, context: ConnectionContext, closed: () => void) {
    this.#input = new FrameInput(context.spares);
    const direct = new DirectSocket(accepted, context.scratch, (bytes, length) => {
      if (this.#isClosing) return;
      this.#input.push(bytes, length, context.env.clock.monotonicMs());
      context.budget.inputBytes += length;
      this.#receivedBytes += length;
      this.#read();
    });
    const { socket } = direct;
    this.#direct = direct;
    this.#socket = socket;
    this.#context = context;
    this.#output = new FrameOutput(direct);
    this.#timer = context.env.timers.after(context.limits.setupTimeoutMs, () => this.#drop());
    socket.setNoDelay(true);
    socket.setKeepAlive(true, 60_000);
    socket.on('drain', () => {
      this.#countOutput();
      this.#resume();
    });
    socket.on('end', () => socket.end());
    socket.on('error', (error) => context.logger.debug({ err: error }, 'a connection broke'));
    socket.once('close', () => this.#closed()).once('close', closed);
    direct.start();
  }

  /** Reads no more calls; ends when those that run are answered. */
  close(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    if (this.#calls === 0) this.#finish();
  }

  /** Ends at once. */
  destroy(): void {
    this.#drop();
  }

  takeTurn(): void {
    // The requests of clients that gave up while they waited would delay the recovery.
    this.#direct.probe();
    this.#isQueued = false;
    this.#hasTurn = true;
    this.#resume();
    this.#hasTurn = false;
  }

  measureBuffers(): { bytes: number; progress: number } {
    this.#countOutput();
    // A client cannot be blamed for input that the server does not read.
    const bytes = this.#countedOutputBytes + (this.#isResting ? 0 : this.#input.size);
    return { bytes, progress: this.#receivedBytes + this.#output.progress };
  }

  dropStalled(): void {
    const { remoteAddress: from } = this.#socket;
    this.#context.logger.warn({ from }, 'dropped a stalled connection: the buffers are full');
    this.#drop();
  }

  #countOutput(): void {
    const { budget } = this.#context;
    const bytes = this.#socket.destroyed ? 0 : this.#output.pendingBytes;
    budget.outputBytes += bytes - this.#countedOutputBytes;
    this.#countedOutputBytes = bytes;
    budget.checkBuffers();
  }

  #flush(): void {
    this.#output.flush();
    this.#countOutput();
  }

  #closed(): void {
    this.#countOutput();
    this.#stopTimer();
    this.#dropInput();
    this.#ended.abort();
  }

  #drop(): void {
    this.#socket.destroy();
  }

  #dropInput(): void {
    if (!this.#isReading) this.#context.budget.inputBytes -= this.#input.size;
    this.#input.clear();
    this.#context.budget.release(this);
  }

  #finish(): void {
    this.#isClosing = true;
    this.#output.flush();
    // What the client still sends is read and dropped: an unread rest would make the system forget our last answer.
    this.#dropInput();
    this.#socket.end();
    this.#socket.resume();
    this.#stopTimer();
    const { timers } = this.#context.env;
    this.#timer = timers.after(this.#context.limits.closeTimeoutMs, () => this.#drop());
  }

  #stopTimer(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Takes what has arrived as far as it is whole. */
  #read(): void {
    if (this.#isReading || this.#isResting) return;
    this.#isReading = true;
    const before = this.#input.size;
    this.#hasCalled = false;
    try {
      while (!this.#socket.destroyed && !this.#isClosing && !this.#mustRest() && this.#step());
    } catch (error) {
      this.#refuse(error);
    } finally {
      this.#isReading = false;
      this.#context.budget.inputBytes -= before - this.#input.size;
      this.#flush();
    }
  }

  /** One step of the protocol; false if more bytes are wanted. */
  #step(): boolean {
    switch (this.#stage) {
      case AT_PREAMBLE:
        return this.#readPreamble();
      case AT_TOKEN:
        return this.#readToken();
      case AT_HEADER:
        return this.#readHeader();
      case AT_CALLS:
        return this.#readCall();
    }
  }

  #readPreamble(): boolean {
    if (this.#input.size < PREAMBLE_SIZE) return false;
    const bytes = this.#input.take(PREAMBLE_SIZE);
    const text = Buffer.from(bytes).toString('latin1');
    if (text === PREAMBLE_REGISTRY) {
      this.#answerClusterId();
      return false;
    }
    if (text === PREAMBLE_SECURITY) {
      this.#logSasl();
      const refusal = new RemoteException('SecurityNotEnabledException', 'security is not enabled');
      this.#output.raw(exceptionFrame(CALL_ID_NONE, exceptionOf(refusal)));
      return true;
    }
    if (isTlsHello(bytes)) throw new RemoteException('FatalConnectionException', TLS_IS_OFF);
    if (!text.startsWith(MAGIC)) {
      throw new RemoteException(
        'FatalConnectionException',
        `Expected HEADER=${MAGIC} but received HEADER=${hexOf(bytes.subarray(0, 4))}`,
      );
    }
    const version = bytes[4]!;
    const authentication = bytes[5]!;
    if (version !== RPC_VERSION) {
      throw new RemoteException('WrongVersionException', `Unknown version ${version}`);
    }
    if (authentication === AUTH_SIMPLE) this.#stage = AT_HEADER;
    else if (authentication === AUTH_KERBEROS || authentication === AUTH_DIGEST) {
      this.#logSasl();
      this.#output.raw(SWITCH_TO_SIMPLE);
      this.#stage = AT_TOKEN;
    } else {
      throw new RemoteException('BadAuthException', `Unknown authentication ${authentication}`);
    }
    return true;
  }

  #logSasl(): void {
    if (this.#hasAskedForSasl) return;
    this.#hasAskedForSasl = true;
    this.#context.logger.warn(
      { client: this.#socket.remoteAddress },
      'a client wants SASL (Kerberos or a token), which this server lacks: set its hbase.security.authentication to simple, or its hbase.ipc.client.fallback-to-simple-auth-allowed to true',
    );
  }

  #answerClusterId(): void {
    const header = new ProtoWriter(16);
    header.uint32(1, CALL_ID_NONE);
    const message = new ProtoWriter(64);
    message.string(1, this.#context.clusterId);
    this.#output.raw(frameOf(header.take(), message.take()));
    this.#finish();
  }

  /** The client's first SASL token: nobody needs it. */
  #readToken(): boolean {
    if (this.#takeSized() === null) return false;
    this.#stage = AT_HEADER;
    return true;
  }

  #readHeader(): boolean {
    const bytes = this.#takeSized();
    if (bytes === null) return false;
    const header = readConnectionHeader(bytes);
    const service = this.#context.services.get(header.serviceName);
    const codec = cellCodecOf(header.codecClass);
    const compressor = compressorOf(header.compressorClass);
    if (service === undefined || codec === undefined || compressor === undefined) {
      const { serviceName, codecClass, compressorClass } = header;
      this.#context.logger.warn(
        { service: serviceName, codec: codecClass, compressor: compressorClass },
        'refused a connection: its service, codec or compressor is not supported',
      );
      this.#drop(); // As HBase does: without an answer.
      return false;
    }
    const { localAddress, localPort, remoteAddress, remotePort } = this.#socket;
    const hasCells = codec !== null;
    this.#service = service;
    this.#codec = codec;
    this.#peer = {
      localAddress: localAddress ?? '',
      localPort: localPort ?? 0,
      remoteAddress: remoteAddress ?? '',
      remotePort: remotePort ?? 0,
      user: header.user,
      clientVersion: header.clientVersion,
      cellBlocks: hasCells,
      cellBlocksForGets: hasCells && readsCellsOfGets(header.clientVersion),
      cellTags: codec?.hasTags ?? false,
    };
    this.#stopTimer();
    this.#stage = AT_CALLS;
    if (compressor instanceof Promise) {
      this.#restUntilLoaded(compressor);
      return false;
    }
    this.#compressor = compressor;
    return true;
  }

  #restUntilLoaded(loading: Promise<Compressor>): void {
    this.#rest();
    loading
      .then((compressor) => {
        this.#compressor = compressor;
        this.#resume();
      })
      .catch((error: unknown) => this.#refuse(error));
  }

  /** Bytes behind a 4-byte length; null until they are there. */
  #takeSized(): Uint8Array | null {
    if (this.#input.size < 4) return null;
    const length = this.#input.peekU32();
    if (length > this.#context.limits.headerBytesMax) {
      throw new RemoteException('FatalConnectionException', `a header of ${length} bytes`);
    }
    if (this.#input.size < 4 + length) return null;
    this.#input.skip(4);
    return this.#input.take(length);
  }

  #readCall(): boolean {
    if (this.#input.size < 4) return false;
    const length = this.#input.peekU32();
    const { frameBytesMax, callBytesMax } = this.#context.limits;
    if (length > frameBytesMax) {
      return this.#refuseFrame(length, 'RequestTooBigException', frameBytesMax);
    }
    if (!this.#isAdmitted && !this.#admit(length)) return false;
    if (this.#input.size < 4 + length) {
      if (length <= SMALL_FRAME_MAX) return false;
      const { callBytes, inputBytes } = this.#context.budget;
      if (callBytes + inputBytes > callBytesMax) {
        return this.#refuseFrame(length, 'CallQueueTooBigException', callBytesMax);
      }
      if (this.#timer === null) this.#watchArrival(this.#input.size);
      return false;
    }
    if (length > SMALL_FRAME_MAX) {
      this.#stopTimer();
      if (!this.#context.budget.admitArrived(this, this.#hasTurn)) return this.#queue();
      this.#isAdmitted = false;
      this.#context.budget.release(this);
    }
    this.#input.skip(4);
    this.#call(this.#input.take(length));
    return true;
  }

  /** Returns whether the next request may be read. If not, the connection rests until it may. */
  #admit(length: number): boolean {
    const { budget } = this.#context;
    const isLarge = length > SMALL_FRAME_MAX;
    const isBulk = isLarge || this.#calls > 0 || this.#hasCalled;
    if (isBulk && !budget.admit(this, this.#hasTurn)) return this.#queue();
    if (isLarge) budget.reserve(this, length);
    this.#isAdmitted = isLarge;
    return true;
  }

  #queue(): false {
    this.#rest();
    this.#isQueued = true;
    return false;
  }

  #rest(): void {
    this.#isResting = true;
    this.#socket.pause();
  }

  /** A frame that is too large is answered, as soon as its header is there, and ends the connection. HBase does so too. */
  #refuseFrame(length: number, type: string, max: number): boolean {
    const want = Math.min(length, REFUSED_START);
    if (this.#input.size < 4 + want) return false;
    this.#input.skip(4);
    const start = this.#input.take(want);
    this.#readRequestHeader(start, true);
    const refusal = new RemoteException(
      type,
      `RPC data length of ${length} received from ${this.#peer?.remoteAddress} is greater than max allowed ${max}`,
    );
    this.#output.raw(exceptionFrame(this.#header.callId, exceptionOf(refusal)));
    this.#finish();
    return false;
  }

  /** Reads the header of the frame and gives the offset behind it. */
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

  #call(frame: Uint8Array): void {
    const header = this.#header;
    const paramAt = this.#readRequestHeader(frame, false);
    const { callId, method } = header;
    const context = this.#context;
    const deadlineMs = this.#deadline();
    const startMs = context.env.clock.monotonicMs();
    this.#hasCalled = true;
    if (deadlineMs < startMs) {
      // As HBase does: nobody waits for an answer any more.
      context.logger.debug(
        { method: header.method },
        'dropped a call that timed out while it waited',
      );
      return;
    }
    this.#calls++;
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
      call = this.#callOf(frame, paramAt, deadlineMs);
      answer = run(call);
    } catch (error) {
      this.#count(method, call, startMs, null);
      this.#failed(callId, error);
      this.#done(context.budget.callBytes - before);
      return;
    }
    if (answer instanceof Promise) {
      this.#answerLater(callId, answer, context.budget.callBytes - before, method, call, startMs);
    } else {
      this.#count(method, call, startMs, answer);
      this.#answered(callId, answer);
      this.#done(context.budget.callBytes - before);
    }
  }

  /** Counts a call; a null `answer` is a failure. Responding ends the life of the call's bytes. */
  #count(method: string, call: RpcCall | null, startMs: number, answer: RpcAnswer | null): void {
    const { requests, env } = this.#context;
    if (requests === null || answer?.operation === null) return;
    const durationMs = env.clock.monotonicMs() - startMs;
    const isKnown = call !== null || this.#service!.methods.has(method);
    const operation = answer?.operation ?? (isKnown ? method : 'unknown');
    const hasFailed = answer === null || answer.hasFailed === true;
    if (!requests.count('rpc', durationMs, operation, hasFailed)) return;
    const { remoteAddress: client, remotePort: clientPort, user } = this.#peer!;
    const region = call === null ? null : regionOfCall(method, call.param);
    const place = region ?? { table: answer?.table ?? null };
    requests.addSlow({
      protocol: 'rpc',
      operation,
      ...place,
      client,
      clientPort,
      user,
      durationMs,
    });
  }

  /** Until when the client of the call that was taken last waits; on the steady clock, Infinity for one that does not say. */
  #deadline(): number {
    const { timeoutMs } = this.#header;
    if (timeoutMs === 0) return Infinity;
    return this.#input.takenMs + Math.max(timeoutMs, TIMEOUT_MS_MIN);
  }

  #methodOf(name: string): RpcMethod {
    const method = this.#service!.methods.get(name);
    if (method === undefined) {
      throw new RemoteException(
        'DoNotRetryIOException',
        `java.lang.UnsupportedOperationException: ${name.slice(0, 200)}`,
      );
    }
    return method;
  }

  #callOf(frame: Uint8Array, paramAt: number, deadlineMs: number): RpcCall {
    const header = this.#header;
    if (!header.hasParam) {
      throw new RemoteException('DoNotRetryIOException', 'a request without a message');
    }
    const reader = this.#params;
    reader.begin(frame, paramAt, frame.length);
    const length = reader.uint32Bare();
    const { cellBlockLength } = header;
    // As HBase does: a message without cells ends with its frame, whatever length it claims (a Python client misspells those
    // above 127).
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
      signal: this.#ended.signal,
      peer: this.#peer!,
      isCongested: this.#context.budget.hasFullBuffers,
    };
  }

  #cellsOf(frame: Uint8Array, at: number, length: number): Uint8Array {
    const block = frame.subarray(at, at + length);
    const codec = this.#codec;
    if (codec === null) {
      throw new RemoteException(
        'DoNotRetryIOException',
        'a cell block on a connection without codec',
      );
    }
    const { cellBlockBytesMax } = this.#context.limits;
    const plain =
      this.#compressor === null ? block : this.#compressor.decompress(block, cellBlockBytesMax);
    // It is held until the answer, like the frame.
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
    // One promise more for each call, not four.
    answer
      .then(
        (value) => {
          this.#count(method, call, startMs, value);
          this.#settled(callId, value, null, bytes);
        },
        (error: unknown) => {
          this.#count(method, call, startMs, null);
          this.#settled(callId, null, error, bytes);
        },
      )
      .catch((error: unknown) => this.#refuse(error));
  }

  /** A call that was waited for has an answer, or failed with `error`. */
  #settled(callId: number, answer: RpcAnswer | null, error: unknown, bytes: number): void {
    try {
      if (answer === null) this.#failed(callId, error);
      else this.#answered(callId, answer);
    } catch (fault) {
      this.#refuse(fault);
    }
    this.#done(bytes);
    // No further call need come that would look at what the client has not taken.
    const isFull = this.#output.pendingBytes > this.#context.limits.outputBytesMax;
    if (isFull && !this.#isClosing && !this.#socket.destroyed) this.#mustRest();
    if (this.#calls === 0) this.#flush();
    else this.#flushSoon();
  }

  #answered(callId: number, { message, cells, sent }: RpcAnswer): void {
    if (this.#socket.destroyed) return;
    if (cells === undefined || cells.length === 0) {
      this.#output.answer(callId, message, undefined);
      return;
    }
    let pieces = this.#codec === null ? cells : this.#codec.encode(cells);
    if (this.#compressor !== null) pieces = [this.#compressor.compress(Buffer.concat(pieces))];
    this.#output.answer(callId, message, pieces);
    if (sent !== undefined) this.#output.whenSent(sent);
  }

  #failed(callId: number, error: unknown): void {
    const exception = exceptionOf(error);
    if (exception.isBug) this.#context.logger.error({ err: error }, 'a call failed unexpectedly');
    if (this.#socket.destroyed) return;
    this.#output.raw(exceptionFrame(callId, exception));
  }

  #done(bytes: number): void {
    this.#calls--;
    const { budget } = this.#context;
    budget.callCount--;
    budget.callBytes -= bytes;
    budget.wake();
    // A connection without calls is idle: a small request of it need not wait in line.
    if (this.#calls === 0) this.#isQueued = false;
    if (this.#isClosing && this.#calls === 0) this.#finish();
    else if (this.#isResting) this.#resume();
  }

  /** What the promises settled in this turn have answered leaves together. */
  #flushSoon(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    nextTick(() => {
      this.#isFlushing = false;
      this.#flush();
    });
  }

  /** The connection cannot go on: says why, if the client can still hear it, and ends. */
  #refuse(error: unknown): void {
    if (this.#socket.destroyed) return;
    const exception = exceptionOf(error);
    const { remoteAddress: from } = this.#socket;
    // Anybody can cause it: a line each, and a stack for faults of ours alone.
    const told = exception.isBug ? { from, err: error } : { from, reason: String(error) };
    this.#context.logger.warn(told, 'refused a connection');
    const callId = this.#stage === AT_CALLS ? this.#header.callId : CALL_ID_NONE;
    this.#output.raw(exceptionFrame(callId, exception));
    this.#finish();
  }

  #mustRest(): boolean {
    const { callsMax } = this.#context.limits;
    const outputBytesMax = this.#outputBytesMax();
    if (this.#output.pendingBytes > outputBytesMax) this.#flush();
    const isFull = this.#output.pendingBytes > outputBytesMax;
    if (!isFull && this.#calls < callsMax) return false;
    this.#rest();
    if (isFull) this.#watchStall();
    return true;
  }

  #outputBytesMax(): number {
    const { budget, limits } = this.#context;
    const { outputBytesMax } = limits;
    return budget.hasFullBuffers ? Math.min(outputBytesMax, SMALL_BUFFER_BYTES) : outputBytesMax;
  }

  /** A client that takes nothing of what it has asked for is let go. */
  #watchStall(): void {
    const { timers } = this.#context.env;
    const { progress } = this.#output;
    this.#stopTimer();
    this.#timer = timers.after(this.#context.limits.stalledTimeoutMs, () => {
      if (this.#output.progress > progress) this.#watchStall();
      else this.#drop();
    });
  }

  /** A client that stops within a large frame is let go: what it has sent takes room from all others. */
  #watchArrival(bytes: number): void {
    const { env, limits } = this.#context;
    this.#timer = env.timers.after(limits.stalledTimeoutMs, () => {
      if (this.#input.size > bytes) this.#watchArrival(this.#input.size);
      else this.#drop();
    });
  }

  #resume(): void {
    const { callsMax } = this.#context.limits;
    if (!this.#isResting || this.#isClosing || this.#calls >= callsMax) return;
    if (this.#isQueued) return;
    if (this.#output.pendingBytes > this.#outputBytesMax() / 2) {
      if (this.#timer === null) this.#watchStall();
      return;
    }
    this.#isResting = false;
    this.#stopTimer();
    this.#socket.resume();
    this.#read();
  }
}

const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** Clients before 1.3, or of unknown version, look for a get's cells in the message. */
function readsCellsOfGets(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > 1 || (major === 1 && minor >= 3);
}
