/**
 * Buffers the responses to a client. Small ones are copied into one buffer, so that those of one
 * iteration of the event loop take one write. Large pieces go to the socket without a copy.
 */
import type { Socket } from 'node:net';
import { putU32 } from '../../base/cell/index.ts';
import { ProtoWriter, lengthOfPieces, writeResponseHeader } from '../../protocol/hbase/index.ts';
import type { DirectSocket } from './direct_socket.ts';

/** Pieces up to this size are copied. */
const COPIED_MAX = 8 * 1024;
const BUFFER_SIZE = 16 * 1024;
/** A buffer that has grown past this is not written into again. */
const KEPT_SIZE_MAX = 64 * 1024;

export class FrameOutput {
  readonly #direct: DirectSocket;
  readonly #socket: Socket;
  #writer: ProtoWriter = new ProtoWriter(BUFFER_SIZE);
  /** The offset in the buffer up to which bytes have been passed on. */
  #from = 0;
  #pieces: Uint8Array[] = [];
  #pieceBytes = 0;
  readonly #whenSent: (() => void)[] = [];

  constructor(direct: DirectSocket) {
    this.#direct = direct;
    this.#socket = direct.socket;
  }

  /** Bytes that the client has not taken. */
  get pendingBytes(): number {
    return this.#socket.writableLength + this.#pieceBytes + this.#writer.at - this.#from;
  }

  /** A number that changes whenever the client takes bytes, also within one large response. */
  get progress(): number {
    return this.#socket.bytesWritten - this.#socket.writableLength - this.#direct.queuedBytes;
  }

  /** Adds the frame of a response. */
  answer(
    callId: number,
    message: Uint8Array | Uint8Array[],
    cells: readonly Uint8Array[] | undefined,
  ): void {
    const writer = this.#writer;
    const messageBytes = Array.isArray(message) ? lengthOfPieces(message) : message.length;
    const cellBytes = cells === undefined ? 0 : lengthOfPieces(cells);
    writer.reserve(4);
    const at = writer.at;
    writer.at += 4;
    writeResponseHeader(writer, callId, cellBytes);
    writer.uint32Bare(messageBytes);
    const total = writer.at - at - 4 + messageBytes + cellBytes;
    putU32(writer.buf, at, total);
    if (Array.isArray(message)) for (const piece of message) this.raw(piece);
    else this.raw(message);
    if (cells !== undefined) for (const piece of cells) this.raw(piece);
  }

  /** Adds bytes as they are. */
  raw(bytes: Uint8Array): void {
    if (bytes.length <= COPIED_MAX) {
      this.#writer.raw(bytes);
      return;
    }
    this.#cut();
    this.#pieces.push(bytes);
    this.#pieceBytes += bytes.length;
  }

  /** Calls `sent` once the pieces added so far are no longer referenced, perhaps at once. */
  whenSent(sent: () => void): void {
    if (this.#pieces.length === 0) sent();
    else this.#whenSent.push(sent);
  }

  #cut(): void {
    const writer = this.#writer;
    if (writer.at === this.#from) return;
    const piece = writer.buf.subarray(this.#from, writer.at);
    this.#pieces.push(piece);
    this.#pieceBytes += piece.length;
    this.#from = writer.at;
  }

  /**
   * Writes the buffer without blocking, and rewinds it if all was written. Returns whether it is
   * empty.
   */
  #writeNow(): boolean {
    const writer = this.#writer;
    const length = writer.at - this.#from;
    if (length === 0) return true;
    if (writer.buf.length > KEPT_SIZE_MAX) return false;
    const taken = this.#direct.writeNow(writer.buf, this.#from, length);
    if (taken === length) writer.at = this.#from;
    else this.#from += taken;
    return taken === length;
  }

  /** Passes all pending bytes to the socket. */
  flush(): void {
    if (this.#pieces.length === 0 && this.#writeNow()) return;
    this.#cut();
    const socket = this.#socket;
    // The socket now owns the pieces, so the part of the buffer that holds them cannot be reused.
    const { buf, at } = this.#writer;
    if (buf.length - at < COPIED_MAX || buf.length > KEPT_SIZE_MAX) {
      this.#writer = new ProtoWriter(BUFFER_SIZE);
      this.#from = 0;
    }
    const pieces = this.#pieces;
    this.#pieces = [];
    this.#pieceBytes = 0;
    const waiting = this.#whenSent.splice(0);
    if (socket.destroyed || !socket.writable) return;
    const last = pieces.pop()!;
    socket.cork();
    for (const piece of pieces) socket.write(piece);
    socket.write(last, () => waiting.forEach((sent) => sent()));
    socket.uncork();
  }
}
