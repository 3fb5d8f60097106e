/**
 * One RPC connection: its socket, the framing of its calls, and back-pressure. The socket is paused
 * while too many calls are unanswered or too many bytes of responses are untaken, so a client that
 * never reads makes the server hold a bounded number of bytes.
 */
import type { Socket } from 'node:net';
import { SMALL_REQUEST_BYTES } from '../memory/index.ts';
import type { Hold } from '../memory/index.ts';
import { nextTick } from '../../io/index.ts';
import type { Timer } from '../../io/index.ts';
import { CALL_ID_NONE, exceptionFrame } from '../../protocol/hbase/index.ts';
import { SMALL_BUFFER_BYTES } from './budget.ts';
import type { BudgetUser } from './budget.ts';
import { CallRunner } from './call_runner.ts';
import type { ConnectionContext } from './context.ts';
import { DirectSocket } from './direct_socket.ts';
import { RemoteException, exceptionOf } from './exceptions.ts';
import { FrameInput } from './frame_input.ts';
import { FrameOutput } from './frame_output.ts';
import { Handshake } from './handshake.ts';
import type { Session } from './handshake.ts';

/** Bytes of a refused frame that are read for the sake of its header. */
const REFUSED_START = 1024;
/** Unfinished gets at which a connection is no longer read, until half of them are done. */
const GETS_MAX = 64;

export class RpcConnection implements BudgetUser {
  readonly #direct: DirectSocket;
  readonly #socket: Socket;
  readonly #context: ConnectionContext;
  readonly #input: FrameInput;
  readonly #output: FrameOutput;
  readonly #handshake: Handshake;
  /** The part of a large frame that has arrived. */
  readonly #frame: Hold;
  readonly #ended: AbortController = new AbortController();
  /** Null until the handshake is complete. */
  #runner: CallRunner | null = null;
  #timer: Timer | null;
  /** The bytes of unsent responses that the budget has counted. */
  #countedOutputBytes = 0;
  #receivedBytes = 0;
  /** This pass over the input has begun a call. */
  #hasCalled = false;
  /** Whether the next request waits for the budget, is first in line, or has been admitted. */
  #isQueued = false;
  #isFirstInLine = false;
  #isAdmitted = false;
  #isReading = false;
  #isPaused = false;
  #isFlushing = false;
  #isClosing = false;
  /**
   * A last frame must report that the unanswered calls did not run, so that a shared folder's
   * caller can repeat them.
   */
  #owesFarewell = false;

  /** Takes the socket over. `closed` is called when it has ended, never within this call. */
  constructor(accepted: Socket, context: ConnectionContext, closed: () => void) {
    this.#input = new FrameInput(context.spares);
    this.#frame = context.budget.frames.hold();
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
    this.#handshake = new Handshake(socket, this.#input, this.#output, context);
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

  /** Reads no further calls, and closes when the running ones are answered. */
  close(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    this.#owesFarewell = this.#context.isLocal;
    if (this.#calls() === 0) this.#finish();
  }

  /** Closes at once. */
  destroy(): void {
    this.#drop();
  }

  leaveQueue(): void {
    // Detect a client that left while it waited. Its requests would delay recovery from an
    // overload.
    this.#direct.probe();
    this.#isQueued = false;
    this.#isFirstInLine = true;
    this.#resume();
    this.#isFirstInLine = false;
  }

  measureBuffers(): { bytes: number; progress: number } {
    this.#countOutput();
    // A client cannot be blamed for input that the server does not read.
    const bytes = this.#countedOutputBytes + (this.#isPaused ? 0 : this.#input.size);
    return { bytes, progress: this.#receivedBytes + this.#output.progress };
  }

  dropStalled(): void {
    const { remoteAddress: from } = this.#socket;
    this.#context.logger.warn({ from }, 'dropped a stalled connection: the buffers are full');
    this.#drop();
  }

  /** Calls that are not answered yet. */
  #calls(): number {
    return this.#runner?.count ?? 0;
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
    this.#context.budget.forget(this.#resumeLater);
    this.#ended.abort();
  }

  #drop(): void {
    this.#socket.destroy();
  }

  #dropInput(): void {
    if (!this.#isReading) this.#context.budget.inputBytes -= this.#input.size;
    this.#input.clear();
    this.#frame.set(0);
    this.#context.budget.release(this);
  }

  #finish(): void {
    this.#isClosing = true;
    if (this.#owesFarewell && this.#calls() === 0) {
      const farewell = new RemoteException('ServerNotRunningYetException', 'the holder is closing');
      this.#output.raw(exceptionFrame(CALL_ID_NONE, exceptionOf(farewell)));
    }
    this.#output.flush();
    // Further input is read and dropped: with unread input, the kernel would reset the connection
    // and discard the last response.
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

  /** Processes the complete frames that have arrived. */
  #read(): void {
    if (this.#isReading || this.#isPaused) return;
    this.#isReading = true;
    const before = this.#input.size;
    this.#hasCalled = false;
    try {
      while (!this.#socket.destroyed && !this.#isClosing && !this.#pauseIfFull() && this.#step());
    } catch (error) {
      this.#refuse(error);
    } finally {
      this.#isReading = false;
      this.#context.budget.inputBytes -= before - this.#input.size;
      this.#flush();
    }
  }

  /** Takes one step of the protocol. Returns false if no further one can follow at present. */
  #step(): boolean {
    if (this.#runner !== null) return this.#readCall(this.#runner);
    const step = this.#handshake.step();
    if (step === 'finish') this.#finish();
    else if (step === 'drop') this.#drop();
    if (typeof step === 'string') return step === 'continue';
    this.#stopTimer();
    if (!(step instanceof Promise)) {
      this.#begin(step);
      return true;
    }
    this.#pause();
    step
      .then((session) => {
        this.#begin(session);
        this.#resume();
      })
      .catch((error: unknown) => this.#refuse(error));
    return false;
  }

  #begin(session: Session): void {
    this.#runner = new CallRunner(session, this.#context, {
      socket: this.#socket,
      output: this.#output,
      signal: this.#ended.signal,
      onCallEnded: () => this.#onCallEnded(),
      onLateResponse: () => this.#onLateResponse(),
      refuse: (error) => this.#refuse(error),
    });
  }

  #readCall(runner: CallRunner): boolean {
    if (this.#input.size < 4) return false;
    const length = this.#input.peekU32();
    const { frameBytesMax, callBytesMax } = this.#context.limits;
    if (length > frameBytesMax) {
      return this.#refuseFrame(
        length,
        'RequestTooBigException',
        `is greater than max allowed ${frameBytesMax}`,
      );
    }
    if (!this.#isAdmitted && !this.#admit(length)) return false;
    if (this.#input.size < 4 + length) {
      if (length <= SMALL_REQUEST_BYTES) return false;
      const { callBytes, inputBytes } = this.#context.budget;
      this.#frame.set(this.#input.size);
      if (callBytes + inputBytes > callBytesMax || !this.#frame.mayGrow()) {
        const cause = 'does not fit beside the requests under way: try again';
        return this.#refuseFrame(length, 'CallQueueTooBigException', cause);
      }
      if (this.#timer === null) this.#watchArrival(this.#input.size);
      return false;
    }
    if (length > SMALL_REQUEST_BYTES) {
      this.#stopTimer();
      if (!this.#context.budget.admitArrived(this, this.#isFirstInLine)) return this.#queue();
      this.#isAdmitted = false;
      this.#frame.set(0);
      this.#context.budget.release(this);
    }
    this.#input.skip(4);
    this.#hasCalled = true;
    const frame = this.#input.take(length);
    runner.run(frame, this.#input.takenMs);
    return true;
  }

  /** Returns whether the next request may be read. If not, the connection pauses until it may. */
  #admit(length: number): boolean {
    const { budget } = this.#context;
    const isLarge = length > SMALL_REQUEST_BYTES;
    const isBulk = isLarge || this.#calls() > 0 || this.#hasCalled;
    if (isBulk && !budget.admit(this, this.#isFirstInLine)) return this.#queue();
    if (isLarge) budget.reserve(this, length);
    this.#isAdmitted = isLarge;
    return true;
  }

  #queue(): false {
    this.#pause();
    this.#isQueued = true;
    return false;
  }

  #pause(): void {
    this.#isPaused = true;
    this.#socket.pause();
  }

  /** Refuses a frame once its header has arrived, and closes the connection, as HBase does. */
  #refuseFrame(length: number, type: string, cause: string): boolean {
    const want = Math.min(length, REFUSED_START);
    if (this.#input.size < 4 + want) return false;
    this.#input.skip(4);
    const message = `RPC data length of ${length} received from ${this.#socket.remoteAddress} ${cause}`;
    this.#runner!.reject(this.#input.take(want), new RemoteException(type, message));
    this.#finish();
    return false;
  }

  #onCallEnded(): void {
    // A connection without calls is idle: a small request of it need not wait in line.
    if (this.#calls() === 0) this.#isQueued = false;
    if (this.#isClosing && this.#calls() === 0) this.#finish();
    else if (this.#isPaused) this.#resume();
  }

  #onLateResponse(): void {
    // The client may send no further call, whose reading would check the untaken responses.
    const isFull = this.#output.pendingBytes > this.#context.limits.outputBytesMax;
    if (isFull && !this.#isClosing && !this.#socket.destroyed) this.#pauseIfFull();
    if (this.#calls() === 0) this.#flush();
    else this.#flushSoon();
  }

  /** Sends the responses of all calls that settle in this tick together. */
  #flushSoon(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    nextTick(() => {
      this.#isFlushing = false;
      this.#flush();
    });
  }

  /** Sends the error, if the socket is still open, and closes the connection. */
  #refuse(error: unknown): void {
    if (this.#socket.destroyed) return;
    const exception = exceptionOf(error);
    const { remoteAddress: from } = this.#socket;
    // Any client can cause this, so only a bug of the server is logged with its stack.
    const fields = exception.isBug ? { from, err: error } : { from, reason: String(error) };
    this.#context.logger.warn(fields, 'refused a connection');
    const callId = this.#runner?.callId ?? CALL_ID_NONE;
    this.#output.raw(exceptionFrame(callId, exception));
    this.#finish();
  }

  #pauseIfFull(): boolean {
    const outputBytesMax = this.#outputBytesMax();
    if (this.#output.pendingBytes > outputBytesMax) this.#flush();
    const isFull = this.#output.pendingBytes > outputBytesMax;
    if (!isFull && this.#mayCall()) return false;
    this.#pause();
    if (isFull) this.#watchStall();
    return true;
  }

  #outputBytesMax(): number {
    const { budget, limits } = this.#context;
    const { outputBytesMax } = limits;
    return budget.hasFullBuffers ? Math.min(outputBytesMax, SMALL_BUFFER_BYTES) : outputBytesMax;
  }

  /** Drops a client that takes no bytes of its responses. */
  #watchStall(): void {
    const { timers } = this.#context.env;
    const { progress } = this.#output;
    this.#stopTimer();
    this.#timer = timers.after(this.#context.limits.stalledTimeoutMs, () => {
      if (this.#output.progress > progress) this.#watchStall();
      else this.#drop();
    });
  }

  /** Drops a client that stops within a large frame, whose bytes count against the shared budget. */
  #watchArrival(bytes: number): void {
    const { env, limits } = this.#context;
    this.#timer = env.timers.after(limits.stalledTimeoutMs, () => {
      if (this.#input.size > bytes) this.#watchArrival(this.#input.size);
      else this.#drop();
    });
  }

  #mayCall(): boolean {
    if ((this.#runner?.getCount ?? 0) >= (this.#isPaused ? GETS_MAX / 2 : GETS_MAX)) return false;
    return this.#context.budget.mayCall(this.#calls(), this.#resumeLater);
  }

  readonly #resumeLater = (): void => this.#resume();

  #resume(): void {
    if (!this.#isPaused || this.#isClosing || !this.#mayCall()) return;
    if (this.#isQueued) return;
    if (this.#output.pendingBytes > this.#outputBytesMax() / 2) {
      if (this.#timer === null) this.#watchStall();
      return;
    }
    this.#isPaused = false;
    this.#stopTimer();
    this.#socket.resume();
    this.#read();
  }
}
