/** The sockets of one connection, and the retries of its operations. */
import { copyError } from '../../base/model/conveniences.ts';
import { NO_BYTES, putU32, putU64, u64 } from '../../base/cell/index.ts';
import { COMPILED_CODE, StoreException, withCallers } from '../../io/index.ts';
import { StoreClosedException } from '../../base/model/index.ts';
import type { Nonce, KeyedTable } from '../../base/model/index.ts';
import type { RpcRequest } from '../../protocol/hbase/client/index.ts';
import { DescribedPolicies } from '../../base/calls/index.ts';
import {
  AuthenticationException,
  OutcomeUnknownException,
  TimeoutException,
  messageOf,
} from '../errors.ts';
import type { Address, ClientEnv, Limits, Settings } from '../options.ts';
import { Channel, Unanswered } from './channel.ts';
import type { Decode } from './channel.ts';

const PAUSE_FIRST_MS = 16;
const PAUSE_LONGEST_MS = 2000;
/** A server's unclassified exception is usually deterministic, such as a filter's. */
const UNCLASSIFIED_RETRIES_MAX = 2;

/**
 * Whether a call may be repeated after the server may have run it: true for a read, false for a
 * write. A `'write'` is repeated too, but a later failure leaves its outcome unknown.
 */
export type Repeatable = boolean | 'write';

export function requestOf(method: string, message: Uint8Array, priority: number = 0): RpcRequest {
  return { method: Buffer.from(method), message, cells: NO_BYTES, priority };
}

export class Session {
  readonly settings: Settings;
  readonly env: ClientEnv;
  readonly policies: DescribedPolicies;
  /** The tables that have typed tables with a key of parts. HBase's calls carry no descriptor. */
  readonly keyedTables: Map<string, KeyedTable> = new Map();
  /** Set once the server is known to be Cellar, so that Apache HBase never gets a password. */
  authorization: string | undefined;
  /** By service, then by address. */
  readonly #channels = new Map<string, Map<string, Channel>>();
  #nonceGroup = 0n;
  #serial = 0;
  readonly #nonceBytes = new Uint8Array(16);
  #running = 0;
  #closing: Promise<void> | null = null;
  #whenIdle: (() => void) | null = null;
  /** Wakes the operations that wait for a retry. */
  readonly sleepers: Set<() => void> = new Set();
  /** Set once the sockets are closed. */
  #isEnded = false;

  constructor(settings: Settings, env: ClientEnv) {
    this.settings = settings;
    this.env = env;
    this.policies = new DescribedPolicies(settings.mistakes.isStrict);
  }

  /** Returns a table with its key, if that is known. */
  keyedOf(name: string): KeyedTable {
    return this.keyedTables.get(name) ?? { name };
  }

  get isClosing(): boolean {
    return this.#closing !== null;
  }

  /** Random and the same for all nonces of the connection; 0, which means none, before the first. */
  get nonceGroup(): bigint {
    return this.#nonceGroup;
  }

  /** Returns a nonce that no other write has. */
  takeNonce(): Nonce {
    return this.nonceOf(this.takeSerial());
  }

  /** As `takeNonce`, but returns only the nonce's number, which is never 0. */
  takeSerial(): number {
    if (this.#serial === 0) {
      this.#nonceGroup = (u64(this.env.random.bytes(8), 0) >> 1n) | 1n;
      putU64(this.#nonceBytes, 0, this.#nonceGroup);
    }
    return ++this.#serial;
  }

  nonceOf(serial: number): Nonce {
    return { group: this.#nonceGroup, nonce: BigInt(serial) };
  }

  /** Returns a nonce as `nonceBytes` encodes it. The next call overwrites the bytes. */
  nonceBytesOf(serial: number): Uint8Array {
    putU32(this.#nonceBytes, 8, Math.floor(serial / 2 ** 32));
    putU32(this.#nonceBytes, 12, serial >>> 0);
    return this.#nonceBytes;
  }

  /** Throws StoreClosedException. */
  checkOpen(): void {
    if (this.#closing !== null) throw closed();
  }

  /** Returns the open channel to a service, or a new one. Throws StoreClosedException. */
  channel(address: Address, service: string): Channel {
    if (this.#isEnded) throw closed();
    let channels = this.#channels.get(service);
    if (channels === undefined)
      this.#channels.set(service, (channels = new Map<string, Channel>()));
    const known = channels.get(address.key);
    if (known?.isClosed === false) return known;
    const channel = new Channel(address, service, this.settings, this.env, this.authorization);
    channels.set(address.key, channel);
    return channel;
  }

  /**
   * Runs an operation, for which `close` waits. Throws StoreClosedException, unless it `isPart` of one
   * that is running.
   */
  async run<T>(
    what: string,
    limits: Limits,
    work: (op: Operation) => Promise<T>,
    isPart: boolean = false,
  ): Promise<T> {
    if (!isPart) this.checkOpen();
    limits.signal?.throwIfAborted();
    const op = new Operation(this, what, limits);
    this.#running++;
    try {
      return await work(op);
    } catch (error) {
      throw op.isInDoubt ? op.unknown(error) : withCallers(error);
    } finally {
      if (--this.#running === 0) this.#whenIdle?.();
    }
  }

  /** Waits for the calls in flight, but retries none, and closes the sockets. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= new Promise<void>((resolve) => {
      this.#whenIdle = resolve;
      if (this.#running === 0) resolve();
    }).then(() => {
      this.#isEnded = true;
      for (const channels of this.#channels.values()) {
        for (const channel of channels.values()) channel.close(closed());
      }
      COMPILED_CODE.keep();
    });
    for (const wake of this.sleepers) wake();
    return this.#closing;
  }
}

const closed = (): Error => new StoreClosedException('the connection is closed');

/** The server did not run the call, and the region or master is elsewhere. */
const ELSEWHERE: ReadonlySet<string> = new Set([
  'NotServingRegionException',
  'RegionMovedException',
  'RegionOfflineException',
  'WrongRegionException',
  'ServerNotRunningYetException',
  'MasterNotRunningException',
  'MasterStoppedException',
]);

/** The server did not run the call, and will later. */
const LATER: ReadonlySet<string> = new Set([
  'RegionOpeningException',
  'RegionTooBusyException',
  'CallQueueTooBigException',
  'CallDroppedException',
  'RpcThrottlingException',
  'PleaseHoldException',
  'RetryImmediatelyException',
  'MultiActionResultTooLarge',
]);

/** The server went away, perhaps during the call. */
const STOPPED: ReadonlySet<string> = new Set([
  'RegionServerStoppedException',
  'RegionServerAbortedException',
  'TimeoutIOException',
  'CallTimeoutException',
]);

export const codeOf = (error: unknown): string =>
  error instanceof StoreException ? error.code : '';

/** Returns whether the failure casts doubt on the location that the call went to. */
export function isStaleLocation(error: unknown): boolean {
  // The caller's abort says nothing about the server.
  if (error instanceof Unanswered) return error.reason instanceof StoreException;
  const code = codeOf(error);
  return ELSEWHERE.has(code) || STOPPED.has(code);
}

/** One operation of the API: its deadline, its signal and its retries. */
export class Operation {
  readonly session: Session;
  /** Names the operation in errors. */
  readonly what: string;
  readonly signal: AbortSignal | undefined;
  /** An attempt of a repeated write may have been applied. */
  isInDoubt = false;
  readonly #timeoutMs: number;
  #deadlineMs: number;
  #pauses = 0;
  #unclassified = 0;
  #lastFailure: unknown = null;

  constructor(session: Session, what: string, { timeoutMs, signal }: Limits) {
    this.session = session;
    this.what = what;
    this.signal = signal;
    this.#timeoutMs = timeoutMs;
    this.#deadlineMs = session.env.clock.monotonicMs() + timeoutMs;
  }

  get leftMs(): number {
    return this.#deadlineMs - this.session.env.clock.monotonicMs();
  }

  /** Restarts the clock after progress: the time limit holds for each step of a long operation. */
  renew(): void {
    this.#deadlineMs = this.session.env.clock.monotonicMs() + this.#timeoutMs;
    this.#pauses = 0;
    this.#unclassified = 0;
  }

  /** Makes one call. Throws the server's error, or Unanswered. */
  call<T>(
    address: Address,
    service: string,
    request: RpcRequest,
    decode: Decode<T>,
    timeoutMs: number = this.session.settings.callTimeoutMs,
  ): Promise<T> {
    const { signal, leftMs } = this;
    if (signal?.aborted === true) return Promise.reject(new Unanswered(signal.reason, false));
    if (leftMs <= 0) return Promise.reject(this.#timedOut());
    const channel = this.session.channel(address, service);
    return channel.call(request, decode, Math.min(leftMs, timeoutMs), signal);
  }

  /** Returns if the failed call may be repeated; otherwise throws the error for the caller. */
  judge(failure: unknown, isRepeatable: Repeatable): void {
    const mayHaveRun = (cause: unknown): void => {
      if (isRepeatable === false) throw this.unknown(cause);
      if (isRepeatable === 'write') this.isInDoubt = true;
    };
    if (failure instanceof Unanswered) {
      const { reason } = failure;
      if (reason instanceof AuthenticationException) throw reason;
      if (failure.isSent) mayHaveRun(reason);
      this.signal?.throwIfAborted();
      // A time-out at the deadline says less than the failure that caused the retries.
      if (this.leftMs > 0 || this.#lastFailure === null) this.#lastFailure = reason;
      return;
    }
    const code = codeOf(failure);
    if (!ELSEWHERE.has(code) && !LATER.has(code)) {
      const isFinal = !(failure instanceof StoreException) || !failure.retryable;
      if (isFinal || failure instanceof TimeoutException) throw failure;
      mayHaveRun(failure);
      if (!STOPPED.has(code) && this.#unclassified >= UNCLASSIFIED_RETRIES_MAX) throw failure;
    }
    this.#lastFailure = failure;
  }

  unknown(cause: unknown): OutcomeUnknownException {
    return outcomeUnknown(this.what, cause);
  }

  /** Waits before a retry. Throws TimeoutException, StoreClosedException or the signal's reason. */
  async pause(): Promise<void> {
    const failure = this.#lastFailure;
    const code = codeOf(failure);
    const isClassified = ELSEWHERE.has(code) || LATER.has(code) || STOPPED.has(code);
    const isTransport = code === 'ConnectionException' || code === 'TimeoutException';
    if (failure !== null && !isClassified && !isTransport) this.#unclassified++;
    const isAtOnce = code === 'MultiActionResultTooLarge' || code === 'RetryImmediatelyException';
    // The first retry usually follows a stale location, and needs no pause.
    const step = isAtOnce ? 0 : this.#pauses++;
    const fullMs = step === 0 ? 0 : Math.min(PAUSE_FIRST_MS * 2 ** (step - 1), PAUSE_LONGEST_MS);
    const jitteredMs = fullMs * (0.5 + this.session.env.random.int(1000) / 2000);
    const askedMs = code === 'RpcThrottlingException' ? throttleMs(messageOf(failure)) : 0;
    await this.sleep(Math.max(jitteredMs, askedMs));
  }

  /** Sleeps, at most until the deadline. Throws as `pause` does. */
  async sleep(ms: number): Promise<void> {
    const { session } = this;
    if (ms > 0 && !session.isClosing) {
      let wake!: () => void;
      const woken = new Promise<void>((resolve) => (wake = resolve));
      const timer = session.env.timers.after(ms, wake, true);
      session.sleepers.add(wake);
      await this.within(woken).finally(() => {
        timer.cancel();
        session.sleepers.delete(wake);
      });
    }
    this.signal?.throwIfAborted();
    if (this.leftMs <= 0) throw this.#timedOut();
    session.checkOpen();
  }

  /** Waits for work that others share. Throws TimeoutException or the signal's reason. */
  within<T>(work: Promise<T>): Promise<T> {
    const { signal } = this;
    return new Promise<T>((resolve, reject) => {
      // Unlike a listener of our own, a derived signal counts against no limit of listeners.
      const own = signal === undefined ? undefined : AbortSignal.any([signal]);
      const abort = (): void => end(() => reject(signal!.reason as Error));
      const expire = (): void => end(() => reject(this.#timedOut()));
      const timer = this.session.env.timers.after(Math.max(0, this.leftMs), expire, true);
      const end = (settle: () => void): void => {
        timer.cancel();
        own?.removeEventListener('abort', abort);
        settle();
      };
      work.then(
        (value) => end(() => resolve(value)),
        (error: Error) => end(() => reject(error)),
      );
      if (signal?.aborted === true) abort();
      else own?.addEventListener('abort', abort);
    });
  }

  /** Repeats `attempt`, which must change nothing, until it succeeds or fails for good. */
  async retrying<T>(attempt: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await attempt();
      } catch (failure) {
        this.judge(failure, true);
      }
      await this.pause();
    }
  }

  #timedOut(): TimeoutException {
    return timedOut(this.what, this.#timeoutMs, this.#lastFailure);
  }
}

/** The hidden member of an error that names its operation. It makes that error for another name. */
const REMAKE = Symbol('remake');

const remakable = <E extends Error>(error: E, remake: (what: string) => E): E =>
  Object.defineProperty(error, REMAKE, { value: remake });

export function outcomeUnknown(what: string, cause: unknown): OutcomeUnknownException {
  const text = `${what} may or may not have been applied: ${messageOf(cause)}. Read before repeating it`;
  const error = new OutcomeUnknownException(text, { cause });
  return remakable(error, (other) => outcomeUnknown(other, errorFor(other, cause)));
}

function timedOut(what: string, timeoutMs: number, cause: unknown): TimeoutException {
  const text = `${what} timed out after ${timeoutMs} ms`;
  const error =
    cause === null
      ? new TimeoutException(text)
      : new TimeoutException(`${text}: ${messageOf(cause)}`, { cause });
  return remakable(error, (other) => timedOut(other, timeoutMs, errorFor(other, cause)));
}

/** Returns a new error for `what`, which is one of the operations of a call that failed with `error`. */
export function errorFor(what: string, error: unknown): unknown {
  if (!(error instanceof StoreException)) return error;
  return (error as { [REMAKE]?: (what: string) => Error })[REMAKE]?.(what) ?? copyError(error);
}

const UNIT_MS: Readonly<Record<string, number>> = {
  hrs: 3_600_000,
  mins: 60_000,
  sec: 1000,
  ms: 1,
};

/** Returns the wait that an RpcThrottlingException names, as in `wait 1mins, 2sec, 30ms`. */
export function throttleMs(message: string): number {
  const wait = message.slice(Math.max(0, message.lastIndexOf(' - wait ')));
  let total = 0;
  for (const [, amount, unit] of wait.matchAll(/([\d.]+)(hrs|mins|sec|ms)/g)) {
    total += Number(amount) * UNIT_MS[unit!]!;
  }
  return total;
}
