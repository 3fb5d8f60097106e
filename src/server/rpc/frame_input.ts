import { u32 } from '../../base/cell/index.ts';
import { READ_SIZE } from './direct_socket.ts';

const EMPTY: Uint8Array = new Uint8Array(0);
/** Small pieces share slabs of this size. */
const SLAB_SIZE: number = 16 * 1024;
/** Enough for a full buffer of HBase's client. */
const SPARES_MAX = 32;

/** Bytes that have arrived and were not read yet, in the pieces in which they came. */
export class FrameInput {
  readonly #spares: Uint8Array[];
  #chunks: Uint8Array[] = [];
  /** The arrival time of each piece. */
  #times: number[] = [];
  /** The offset of the next byte in the first piece. */
  #at = 0;
  #slab: ArrayBufferLike = EMPTY.buffer;
  #slabSize = 0;
  #slabAt = 0;
  /** The arrival time of the last byte that was taken or skipped. */
  takenMs = 0;
  /** Bytes not read yet. */
  size = 0;

  /**
   * `spares` has full-size read buffers for reuse, and all sockets of a thread may share it. It
   * saves allocations, because V8 marks its whole heap for about every 10 MB of new buffers.
   */
  constructor(spares: Uint8Array[]) {
    this.#spares = spares;
  }

  /** Adds a copy of the first `length` bytes, which arrived at the monotonic time `nowMs`. */
  push(bytes: Uint8Array, length: number, nowMs: number): void {
    if (length === 0) return;
    const chunk = (length === READ_SIZE ? this.#spares.pop() : null) ?? this.#fresh(length);
    chunk.set(bytes.subarray(0, length));
    this.#chunks.push(chunk);
    this.#times.push(nowMs);
    this.size += length;
  }

  #fresh(length: number): Uint8Array {
    if (length > this.#slabSize - this.#slabAt) {
      this.#slabSize = Math.max(length, SLAB_SIZE);
      this.#slab = Buffer.allocUnsafeSlow(this.#slabSize).buffer;
      this.#slabAt = 0;
    }
    // Not a Buffer: its views take twice as long to create, and readers would become polymorphic.
    const chunk = new Uint8Array(this.#slab, this.#slabAt, length);
    this.#slabAt += length;
    return chunk;
  }

  /** Returns the next 4 bytes as a number, without consuming them. They must have arrived. */
  peekU32(): number {
    const first = this.#chunks[0]!;
    const at = this.#at;
    if (first.length - at >= 4) return u32(first, at);
    return u32(this.#copy(4), 0);
  }

  /**
   * Consumes the next `length` bytes, which must have arrived. Returns a view if they lie in one
   * piece, and otherwise a copy.
   */
  take(length: number): Uint8Array {
    if (length === 0) return EMPTY;
    const first = this.#chunks[0]!;
    const end = this.#at + length;
    if (end <= first.length) {
      const bytes = first.subarray(this.#at, end);
      this.skip(length);
      return bytes;
    }
    const bytes = this.#copy(length);
    this.#spareWithin(length);
    this.skip(length);
    return bytes;
  }

  /**
   * Recycles the full-size pieces within the next `length` bytes. They were copied, so no view of
   * them exists.
   */
  #spareWithin(length: number): void {
    let from = -this.#at;
    for (const chunk of this.#chunks) {
      if (from + chunk.length > length || this.#spares.length === SPARES_MAX) return;
      if (from >= 0 && chunk.length === READ_SIZE) this.#spares.push(chunk);
      from += chunk.length;
    }
  }

  #copy(length: number): Uint8Array {
    const { buffer, byteOffset } = Buffer.allocUnsafe(length);
    const bytes = new Uint8Array(buffer, byteOffset, length);
    let done = 0;
    let from = this.#at;
    for (const chunk of this.#chunks) {
      const count = Math.min(length - done, chunk.length - from);
      bytes.set(chunk.subarray(from, from + count), done);
      done += count;
      if (done === length) break;
      from = 0;
    }
    return bytes;
  }

  /** Skips the next `length` bytes, which must have arrived. */
  skip(length: number): void {
    this.size -= length;
    let at = this.#at + length;
    let gone = 0;
    while (gone < this.#chunks.length && at >= this.#chunks[gone]!.length) {
      at -= this.#chunks[gone]!.length;
      gone++;
    }
    this.takenMs = this.#times[at === 0 && gone > 0 ? gone - 1 : gone]!;
    if (gone === 1) {
      this.#chunks.shift();
      this.#times.shift();
    } else if (gone > 0) {
      this.#chunks.splice(0, gone);
      this.#times.splice(0, gone);
    }
    this.#at = at;
  }

  clear(): void {
    this.#chunks = [];
    this.#times = [];
    this.#at = 0;
    this.size = 0;
  }
}
