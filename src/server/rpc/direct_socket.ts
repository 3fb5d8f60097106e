/**
 * Reads and writes a client's socket without Node's streams, which allocate 64 KB and take a tick
 * for each read, and make a request object for each write. It does not poll, because polling would
 * lower the latency only at the cost of half as much processor time again.
 *
 * Node reads into our buffer (`onread`) only for sockets that we construct, and exposes the
 * descriptor only through `_handle`. So the handle of an accepted socket is moved to a new socket,
 * as Node does between processes. If the handle is not as expected (Windows, another runtime,
 * another kind of socket), the socket is used as a plain stream.
 */
import { Socket, type SocketConstructorOpts } from 'node:net';
import { NO_BYTES } from '../../base/cell/index.ts';
import { RUNTIME, offerBytes } from '../../io/index.ts';
import { inheritPolling } from '../net/polled_writes.ts';

/** The size of one read. */
export const READ_SIZE: number = 64 * 1024;

/** Receives the first `length` bytes. The buffer is reused after it returns. */
type BytesListener = (bytes: Uint8Array, length: number) => void;

interface TcpHandle {
  readonly fd: number;
}

interface StreamHandle {
  readonly writeQueueSize?: number;
  readonly _parent?: StreamHandle;
}

function handleOf(socket: Socket): TcpHandle | null {
  // Deno's handles look like Node's, but do not survive the move to another socket.
  if (RUNTIME !== 'node' || socket.constructor !== Socket) return null;
  const handle: unknown = Reflect.get(socket, '_handle');
  if (typeof handle !== 'object' || handle === null || !('useUserBuffer' in handle)) return null;
  const hasDescriptor = 'fd' in handle && typeof handle.fd === 'number' && handle.fd >= 0;
  return hasDescriptor ? (handle as TcpHandle) : null;
}

export class DirectSocket {
  /** Replaces the accepted socket. Its input goes to the listener, not to 'data' events. */
  readonly socket: Socket;
  /** -1: not known. */
  readonly #descriptor: number;
  readonly #listener: BytesListener;
  /** The bytes that the accepted socket had already read. */
  #early: Buffer | null = null;

  /**
   * Takes a paused socket over. All sockets of a thread may share `scratch`. The caller must call
   * `start` synchronously.
   */
  constructor(accepted: Socket, scratch: Uint8Array, listener: BytesListener) {
    const handle = handleOf(accepted);
    this.#listener = listener;
    this.#descriptor = handle?.fd ?? -1;
    if (handle === null) {
      this.socket = accepted.on('data', (chunk: Uint8Array) => listener(chunk, chunk.length));
      return;
    }
    if (accepted.readableLength > 0) this.#early = accepted.read(accepted.readableLength) as Buffer;
    Reflect.set(accepted, '_handle', null);
    accepted.destroy();
    const callback = (length: number): boolean => {
      listener(scratch, length);
      return true;
    };
    const options = {
      handle,
      readable: true,
      writable: true,
      onread: { buffer: scratch, callback },
    };
    // The declared type of `handle` is only the public kind.
    this.socket = new Socket(options as unknown as SocketConstructorOpts);
    inheritPolling(accepted, this.socket);
  }

  /** Bytes that libuv has not given to the system. Unlike `writableLength` it falls within a write. */
  get queuedBytes(): number {
    const { _handle: handle } = this.socket as { _handle?: StreamHandle | null };
    // A TLS handle lies over the TCP handle.
    return (handle?.writeQueueSize ?? 0) + (handle?._parent?.writeQueueSize ?? 0);
  }

  /** Ends the connection if the client has reset it, which a paused socket does not notice. */
  probe(): void {
    this.writeNow(NO_BYTES, 0, 0);
  }

  /** Starts reading. The listener may be called before this returns. */
  start(): void {
    const early = this.#early;
    this.#early = null;
    this.socket.resume();
    if (early !== null) this.#listener(early, early.length);
  }

  /**
   * Writes as much of `bytes[at, at + length)` as the kernel takes without blocking, and returns
   * that count. The caller passes the rest to `socket.write`. An error destroys the socket.
   */
  writeNow(bytes: Uint8Array, at: number, length: number): number {
    const { socket } = this;
    // A closed socket's descriptor may have been reused, and queued writes must not be overtaken.
    if (this.#descriptor < 0 || socket.destroyed || !socket.writable) return 0;
    if (socket.writableLength > 0) return 0;
    try {
      return offerBytes(this.#descriptor, bytes, at, length);
    } catch (error) {
      socket.destroy(error as Error);
      return 0;
    }
  }
}
