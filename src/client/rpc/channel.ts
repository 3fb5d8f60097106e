/**
 * One socket to one service of one server, with calls multiplexed by id. The calls of one tick go
 * out in one write. The socket keeps the process alive only while a call waits for its response.
 */
import type { Socket } from 'node:net';
import { nextTick } from '../../io/index.ts';
import { NO_BYTES, u32 } from '../../base/cell/index.ts';
import type { Timer } from '../../io/index.ts';
import {
  encodeConnectionHeader,
  encodePreamble,
  readException,
  writeRequest,
} from '../../protocol/hbase/client/index.ts';
import type { RemoteFailure, RpcRequest } from '../../protocol/hbase/client/index.ts';
import {
  AUTH_KERBEROS,
  AUTH_SIMPLE,
  CALL_ID_NONE,
  MalformedMessageException,
  ProtoReader,
  ProtoWriter,
} from '../../protocol/hbase/index.ts';
import {
  AuthenticationException,
  ConnectionException,
  TimeoutException,
  errorOfFailure,
  messageOf,
} from '../errors.ts';
import type { Address, ClientEnv, Settings } from '../options.ts';
import { authenticate } from './kerberos.ts';
import { openSocket, socketError } from './stream.ts';

const OUTPUT_BYTES = 2048;
/** An output buffer that has grown beyond this is not kept. */
const OUTPUT_BYTES_KEPT: number = 1 << 20;
/** A longer first frame is the text of another protocol, such as `HTTP`. */
const FIRST_FRAME_BYTES_MAX: number = 1 << 30;
/** The first bytes of a TLS alert record. */
const TLS_ALERT = 0x1503;

/** A frame of this size or more has a buffer of its own, which its decoder may keep. */
export const OWN_FRAME_BYTES: number = 64 * 1024;

/** A `Decode` returns this if further responses to its call follow. Only Cellar's service sends any. */
export const MORE: unique symbol = Symbol('more responses');

/** Reads a response. Both arguments are valid only during the call, but see `OWN_FRAME_BYTES`. */
export type Decode<T> = (message: ProtoReader, cells: Uint8Array) => T | typeof MORE;

/** A call got no response. `isSent` is false only if the server cannot have run it. */
export class Unanswered extends Error {
  readonly reason: unknown;
  readonly isSent: boolean;

  constructor(reason: unknown, isSent: boolean) {
    super(messageOf(reason));
    this.reason = reason;
    this.isSent = isSent;
  }
}

interface Call {
  readonly id: number;
  /** Null once it was handed to the socket. */
  request: RpcRequest | null;
  decode: Decode<unknown>;
  resolve: (value: never) => void;
  reject: (error: unknown) => void;
  readonly deadlineMs: number;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

const ignore = (): void => undefined;

/** The calls that share a signal share one listener on it. */
interface Watch {
  count: number;
  readonly listener: () => void;
}

export class Channel {
  readonly #address: Address;
  readonly #settings: Settings;
  readonly #env: ClientEnv;
  readonly #calls = new Map<number, Call>();
  readonly #watches = new Map<AbortSignal, Watch>();
  readonly #closing: AbortController = new AbortController();
  readonly #reader: ProtoReader = new ProtoReader();
  /** Null until the handshake is done. */
  #socket: Socket | null = null;
  #nextId = 0;
  #out: ProtoWriter = new ProtoWriter(OUTPUT_BYTES);
  #isFlushDue = false;
  /** The start of a length that was cut, or the frame being filled. */
  #head: Uint8Array = NO_BYTES;
  #frame: Uint8Array | null = null;
  #filled = 0;
  #responses = 0;
  #timer: Timer | null = null;
  #timerDueMs = Infinity;
  isClosed = false;

  constructor(
    address: Address,
    service: string,
    settings: Settings,
    env: ClientEnv,
    authorization?: string,
  ) {
    this.#address = address;
    this.#settings = settings;
    this.#env = env;
    this.#open(service, authorization).catch((error: unknown) => this.close(error));
  }

  /** Returns the decoded response. Throws the server's error, or Unanswered. */
  call<T>(
    request: RpcRequest,
    decode: Decode<T>,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const id = (this.#nextId = (this.#nextId + 1) & 0x7fffffff);
      const deadlineMs = this.#env.clock.monotonicMs() + timeoutMs;
      const call: Call = { id, request, decode, resolve, reject, deadlineMs, timeoutMs, signal };
      if (this.#calls.size === 0) this.#socket?.ref();
      this.#calls.set(id, call);
      if (signal !== undefined) this.#watch(signal);
      if (deadlineMs < this.#timerDueMs) this.#arm(deadlineMs, timeoutMs);
      if (this.#socket !== null) this.#send(call);
    });
  }

  /** Fails the waiting calls with `reason`. `ranNone`: the server refused the whole connection. */
  close(reason: unknown, ranNone: boolean = false): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#closing.abort(reason);
    this.#timer?.cancel();
    for (const call of [...this.#calls.values()]) this.#fail(call, reason, ranNone);
  }

  async #open(service: string, authorization: string | undefined): Promise<void> {
    const address = this.#address;
    const { tls, kerberos, user, dial, connectTimeoutMs, names } = this.#settings;
    const timer = this.#env.timers.after(connectTimeoutMs, () => {
      const text = `connection to ${address.key} failed: no response within ${connectTimeoutMs} ms`;
      this.close(new ConnectionException(text));
    });
    try {
      const { signal } = this.#closing;
      const socket = await (dial?.(signal) ?? openSocket(address, tls, signal, names));
      socket.on('error', (error) => this.#lost(socketError(address, error, names)));
      socket.write(encodePreamble(kerberos === null ? AUTH_SIMPLE : AUTH_KERBEROS));
      if (kerberos !== null) await authenticate(socket, address, kerberos, names);
      const closed = new ConnectionException(`${address.key} closed the connection`);
      if (socket.destroyed) throw closed;
      socket.on('close', () => this.#lost(closed));
      socket.on('data', (chunk: Buffer) => this.#receive(chunk)).resume();
      this.#out.raw(
        encodeConnectionHeader(service, kerberos === null ? user : null, authorization),
      );
      this.#socket = socket;
    } finally {
      timer.cancel();
    }
    for (const call of this.#calls.values()) this.#send(call);
  }

  /** A server that needs TLS, or a client certificate, just closes the connection. */
  #lost(error: Error): void {
    const needsHint = this.#responses === 0 && this.#settings.dial === null;
    if (!needsHint || !(error instanceof ConnectionException)) return this.close(error);
    const { tls, names } = this.#settings;
    const hint =
      tls === null
        ? `It may still be starting. If it requires TLS, pass ${names.tls}. ${this.#portHint}`
        : `If it requires a client certificate, pass ${names.clientCertificate}`;
    this.close(new ConnectionException(`${error.message} before its first response. ${hint}`));
  }

  get #portHint(): string {
    return `If this is ZooKeeper's port, use hbase+zk://${this.#address.key}`;
  }

  #send(call: Call): void {
    writeRequest(this.#out, call.id, call.request!, call.timeoutMs);
    call.request = null;
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    nextTick(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isFlushDue = false;
    if (this.isClosed) return;
    const socket = this.#socket!;
    socket.write(this.#out.take());
    // The buffer can be reused if the kernel has taken all of it.
    if (socket.writableLength === 0 && this.#out.buf.length <= OUTPUT_BYTES_KEPT) this.#out.at = 0;
    else this.#out = new ProtoWriter(OUTPUT_BYTES);
  };

  #receive(received: Uint8Array): void {
    const chunk = this.#head.length === 0 ? received : Buffer.concat([this.#head, received]);
    try {
      let at = this.#frame === null ? 0 : this.#fill(chunk, 0);
      while (at + 4 <= chunk.length && !this.isClosed) {
        const length = u32(chunk, at);
        if (this.#responses === 0) this.#checkProtocol(length);
        at += 4;
        if (at + length <= chunk.length && length < OWN_FRAME_BYTES)
          this.#respond(chunk, at, (at += length));
        else {
          this.#frame = Buffer.allocUnsafe(length);
          this.#filled = 0;
          at = this.#fill(chunk, at);
        }
      }
      this.#head = at === chunk.length ? NO_BYTES : chunk.subarray(at);
    } catch (error) {
      const text = `${this.#address.key} does not speak HBase's RPC: ${messageOf(error)}`;
      this.close(error instanceof AuthenticationException ? error : new ConnectionException(text));
    }
  }

  #checkProtocol(length: number): void {
    if (length >>> 16 === TLS_ALERT) {
      throw new AuthenticationException(
        `${this.#address.key} requires TLS: pass ${this.#settings.names.tls}`,
      );
    }
    if (length > FIRST_FRAME_BYTES_MAX) throw new MalformedMessageException(this.#portHint);
  }

  /** Copies bytes into the frame being filled, and returns the offset after them. */
  #fill(chunk: Uint8Array, at: number): number {
    const frame = this.#frame!;
    const end = Math.min(chunk.length, at + frame.length - this.#filled);
    frame.set(chunk.subarray(at, end), this.#filled);
    this.#filled += end - at;
    if (this.#filled === frame.length) {
      this.#frame = null;
      this.#respond(frame, 0, frame.length);
    }
    return end;
  }

  #respond(buf: Uint8Array, from: number, to: number): void {
    const reader = this.#reader;
    reader.begin(buf, from, to);
    narrow(reader, to);
    let id = CALL_ID_NONE;
    let failure: RemoteFailure | null = null;
    while (reader.next()) {
      if (reader.field === 1) id = reader.uint32();
      else if (reader.field === 2) failure = readException(reader.message());
      else reader.skip();
    }
    this.#responses++;
    const call = this.#calls.get(id);
    if (failure !== null && (id === CALL_ID_NONE || isSecurityRefusal(failure))) {
      // The holder of a shared folder says this last, when it has answered every call that it ran.
      const isFarewell = failure.className.endsWith('.ServerNotRunningYetException');
      return this.close(this.#refusal(failure), this.#responses === 1 || isFarewell);
    }
    if (call === undefined) return;
    if (failure !== null) call.reject(errorOfFailure(failure));
    else {
      if (reader.at < to) narrow(reader, to);
      const cells = reader.end === to ? NO_BYTES : buf.subarray(reader.end, to);
      const value = call.decode(reader, cells);
      if (value === MORE) return;
      call.resolve(value as never);
    }
    this.#remove(call);
  }

  #refusal(failure: RemoteFailure): Error {
    const text = `${this.#address.key} refused the connection: ${errorOfFailure(failure).message}`;
    if (!isSecurityRefusal(failure)) return new ConnectionException(text);
    return new AuthenticationException(
      `${text}. The cluster requires Kerberos: pass ${this.#settings.names.kerberos}`,
    );
  }

  #remove(call: Call): void {
    this.#calls.delete(call.id);
    // A busy Map's discarded tables keep their entries until a full collection, with all they refer to.
    call.decode = call.resolve = call.reject = ignore;
    if (call.signal !== undefined) this.#unwatch(call.signal);
    if (this.#calls.size > 0) return;
    // An attempt to connect would keep the process alive.
    if (this.#socket === null) this.close(new ConnectionException('no call waits any more'));
    else this.#socket.unref();
  }

  #fail(call: Call, reason: unknown, ranNone: boolean = false): void {
    call.reject(new Unanswered(reason, call.request === null && !ranNone));
    this.#remove(call);
  }

  #watch(signal: AbortSignal): void {
    const known = this.#watches.get(signal);
    if (known !== undefined) return void known.count++;
    const listener = (): void => {
      for (const call of this.#calls.values()) {
        if (call.signal === signal) this.#fail(call, signal.reason);
      }
    };
    this.#watches.set(signal, { count: 1, listener });
    signal.addEventListener('abort', listener);
  }

  #unwatch(signal: AbortSignal): void {
    const watch = this.#watches.get(signal)!;
    if (--watch.count > 0) return;
    this.#watches.delete(signal);
    signal.removeEventListener('abort', watch.listener);
  }

  /** One timer, set for the earliest deadline, serves all calls. */
  #arm(dueMs: number, afterMs: number): void {
    this.#timer?.cancel();
    this.#timerDueMs = dueMs;
    this.#timer = this.#env.timers.after(Math.ceil(afterMs), () => this.#expire());
  }

  #expire(): void {
    const nowMs = this.#env.clock.monotonicMs();
    let nextMs = Infinity;
    let isStalled = false;
    for (const call of this.#calls.values()) {
      if (call.deadlineMs > nowMs) nextMs = Math.min(nextMs, call.deadlineMs);
      else {
        const text = `no response from ${this.#address.key} within ${Math.round(call.timeoutMs)} ms`;
        isStalled ||= call.timeoutMs >= this.#settings.callTimeoutMs;
        this.#fail(call, new TimeoutException(text));
      }
    }
    this.#timerDueMs = Infinity;
    if (nextMs < Infinity) this.#arm(nextMs, nextMs - nowMs);
    // The peer may be gone without a reset, so the next call gets a new socket.
    else if (isStalled) this.close(new ConnectionException(`${this.#address.key} is silent`));
  }
}

/** Limits the reader to the delimited message at its position. */
function narrow(reader: ProtoReader, to: number): void {
  reader.end = to;
  const length = reader.uint32Bare();
  if (length > to - reader.at) throw new MalformedMessageException('a response is cut short');
  reader.end = reader.at + length;
}

function isSecurityRefusal({ className, text }: RemoteFailure): boolean {
  return /AccessDenied|BadAuth/.test(className) && /Authentication is required/i.test(text);
}
