/**
 * Cuts the bytes of a connection into requests. A framed request follows its length. A buffered one
 * has none, so its structure is walked, and the walk resumes where the last chunk ended.
 */
import { ApplicationError, malformed } from './errors.ts';
import { T_LIST, T_MAP, T_SET, T_STOP, T_STRING, T_STRUCT, checkDepth } from './protocols.ts';
import type { Protocol, Reader } from './protocols.ts';
import { Input, UNDERRUN } from './transports.ts';

const EMPTY: Buffer = Buffer.alloc(0);
const FRAME_HEADER_SIZE = 4;
/** Some releases of thriftpy2 give the elements of a `list<binary>` this type. */
const T_BINARY = 18;

export class RequestSplitter {
  readonly #protocol: Protocol;
  readonly #headerSize: number;
  readonly #bytesMax: number;
  /** `#buf[#from, #to)` is unconsumed. Bytes before `#to` never change: requests are views. */
  #buf = EMPTY;
  #from = 0;
  #to = 0;
  #walk: Walk | null = null;

  constructor(protocol: Protocol, options: { isFramed: boolean; bytesMax: number }) {
    this.#protocol = protocol;
    this.#headerSize = options.isFramed ? FRAME_HEADER_SIZE : 0;
    this.#bytesMax = options.bytesMax;
  }

  /** Bytes that have arrived and were not returned by `next`. */
  get size(): number {
    return this.#to - this.#from;
  }

  /** Adds a chunk, which must not be changed afterwards. */
  push(chunk: Buffer): void {
    const { size } = this;
    if (size === 0) {
      this.#buf = chunk;
      this.#from = this.#to = 0;
    } else {
      if (this.#to + chunk.length > this.#buf.length) {
        const larger = Buffer.allocUnsafe(size + Math.max(size, chunk.length));
        this.#buf.copy(larger, 0, this.#from, this.#to);
        this.#buf = larger;
        this.#from = 0;
        this.#to = size;
      }
      chunk.copy(this.#buf, this.#to);
    }
    this.#to += chunk.length;
  }

  /**
   * Returns the next request, or null until all of it has arrived. Throws ApplicationError for one
   * that is too large or has no recognisable end; nothing after it can be read.
   */
  next(): Input | null {
    if (this.size <= this.#headerSize) return null;
    const length = this.#headerSize > 0 ? this.#frameLength() : this.#walkedLength();
    if (length > this.#bytesMax) {
      throw new ApplicationError(
        `the request has ${length} bytes or more, and the limit is ${this.#bytesMax}; send smaller batches, or raise gateway_request_bytes_max`,
      );
    }
    const from = this.#from + this.#headerSize;
    if (from + length > this.#to) return null;
    const request = new Input(this.#buf, from, from + length);
    this.#from = from + length;
    this.#walk = null;
    if (this.size === 0) this.#buf = EMPTY;
    return request;
  }

  /** Returns the start of the request that `next` has refused. */
  refused(): Input {
    return new Input(this.#buf, this.#from + this.#headerSize, this.#to);
  }

  #frameLength(): number {
    return this.#buf.readUInt32BE(this.#from);
  }

  #walkedLength(): number {
    this.#walk ??= new Walk(this.#protocol);
    return this.#walk.resume(this.#buf, this.#from, this.#to);
  }
}

/** A struct (`left` is -1), or a container whose values alternate between two types. */
interface Level {
  left: number;
  readonly even: number;
  readonly odd: number;
}

/** A resumable walk over one message. Each step reads one value or header, or nothing. */
class Walk {
  readonly #input = new Input(EMPTY, 0, 0);
  readonly #reader: Reader;
  readonly #levels: Level[] = [];
  /** Bytes of the message that completed steps have read. */
  #offset = 0;

  constructor(protocol: Protocol) {
    this.#reader = new protocol.Reader(this.#input);
  }

  /** Returns the length of the message at `from` or, if it is incomplete, a lower bound beyond `to`. */
  resume(buf: Buffer, from: number, to: number): number {
    const input = this.#input;
    input.buf = buf;
    input.at = from + this.#offset;
    input.end = to;
    try {
      do {
        this.#step();
        this.#offset = input.at - from;
      } while (this.#levels.length > 0);
      return this.#offset;
    } catch (error) {
      if (error === UNDERRUN) return input.needed - from;
      throw malformed(error);
    }
  }

  #step(): void {
    const level = this.#levels.at(-1);
    if (level === undefined) {
      this.#reader.readMessageBegin();
      this.#pass(T_STRUCT);
    } else if (level.left < 0) {
      const { ftype } = this.#reader.readFieldBegin();
      if (ftype === T_STOP) this.#levels.pop();
      else this.#pass(ftype);
    } else if (level.left === 0) {
      this.#levels.pop();
    } else {
      this.#pass(level.left % 2 === 0 ? level.even : level.odd);
      level.left--;
    }
  }

  /** Passes over a scalar, or enters a struct or container. */
  #pass(type: number): void {
    const reader = this.#reader;
    if (type === T_STRUCT) {
      this.#enter(-1, T_STOP, T_STOP);
    } else if (type === T_LIST || type === T_SET) {
      const { etype, size } = reader.readListBegin();
      this.#input.countItems(size);
      this.#enter(size, etype, etype);
    } else if (type === T_MAP) {
      const { ktype, vtype, size } = reader.readMapBegin();
      this.#input.countItems(size);
      this.#enter(2 * size, ktype, vtype);
    } else {
      reader.skip(type === T_BINARY ? T_STRING : type);
    }
  }

  #enter(left: number, even: number, odd: number): void {
    checkDepth(this.#levels.push({ left, even, odd }));
  }
}
