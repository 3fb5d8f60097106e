/**
 * The manifest's subset of MessagePack: exactly one value per payload, no maps, no extension types,
 * and floats only for integers above 2^32. msgpack-lite encodes it. The decoder is our own, to
 * bound nesting and for speed: an open may read a thousand file records of 22 fields, and
 * msgpack-lite takes almost 0.1 ms for each.
 */
import msgpack from 'msgpack-lite';
import { isBytes } from '../../io/index.ts';
import { u16, u32 } from '../../base/cell/index.ts';

/** Deeper nesting is treated as corruption. */
const DEPTH_MAX = 16;

/** Encodes and decodes payloads. Use one per manifest, because the codec has mutable state. */
export class Packer {
  readonly #codec: msgpack.Codec = msgpack.createCodec({ usemap: true });

  /** `value`: null, booleans, numbers, text, Buffers and arrays of them, as `Field#pack` gives them. */
  encode(value: unknown): Uint8Array {
    return msgpack.encode(value, { codec: this.#codec });
  }

  /**
   * Decodes a payload, copying its byte strings. Throws unless it is exactly one supported value.
   */
  decode(payload: Uint8Array): unknown {
    const reader = new Reader(payload);
    const value = reader.read(0);
    if (reader.at !== payload.length) throw new Error('bytes behind the value');
    return value;
  }
}

/** The largest encoded sizes of a number and of a length prefix, each with its type byte. */
const NUMBER_SIZE = 9;
const LENGTH_SIZE = 5;

/** Returns an upper bound of the value's encoded size, without encoding it. */
export function encodedSizeMax(value: unknown): number {
  if (typeof value === 'string') return LENGTH_SIZE + Buffer.byteLength(value);
  if (isBytes(value)) return LENGTH_SIZE + value.length;
  if (!Array.isArray(value)) return NUMBER_SIZE;
  return value.reduce((sum: number, item) => sum + encodedSizeMax(item), LENGTH_SIZE);
}

class Reader {
  at = 0;
  readonly #buf: Buffer;

  constructor(payload: Uint8Array) {
    this.#buf = Buffer.from(payload.buffer, payload.byteOffset, payload.byteLength);
  }

  read(depth: number): unknown {
    const type = this.#buf[this.#take(1)]!;
    if (type <= 0x7f) return type;
    if (type >= 0xe0) return type - 0x100;
    if (type >= 0xa0 && type <= 0xbf) return this.#text(type & 0x1f);
    if (type >= 0x90 && type <= 0x9f) return this.#list(type & 0x0f, depth);
    switch (type) {
      case 0xc0:
        return null;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xc4:
        return this.#bytes(this.#uint8());
      case 0xc5:
        return this.#bytes(this.#uint16());
      case 0xc6:
        return this.#bytes(this.#uint32());
      case 0xcb:
        return this.#buf.readDoubleBE(this.#take(8));
      case 0xcc:
        return this.#uint8();
      case 0xcd:
        return this.#uint16();
      case 0xce:
        return this.#uint32();
      case 0xd9:
        return this.#text(this.#uint8());
      case 0xda:
        return this.#text(this.#uint16());
      case 0xdb:
        return this.#text(this.#uint32());
      case 0xdc:
        return this.#list(this.#uint16(), depth);
      case 0xdd:
        return this.#list(this.#uint32(), depth);
      default:
        throw new Error(`type 0x${type.toString(16)} is not used`);
    }
  }

  /** Consumes `length` bytes and returns their offset. */
  #take(length: number): number {
    const at = this.at;
    if (at + length > this.#buf.length) throw new Error('the value is cut short');
    this.at = at + length;
    return at;
  }

  #uint8(): number {
    return this.#buf[this.#take(1)]!;
  }

  #uint16(): number {
    return u16(this.#buf, this.#take(2));
  }

  #uint32(): number {
    return u32(this.#buf, this.#take(4));
  }

  #bytes(length: number): Buffer {
    const at = this.#take(length);
    return Buffer.from(this.#buf.subarray(at, at + length));
  }

  #text(length: number): string {
    const at = this.#take(length);
    return this.#buf.toString('utf8', at, at + length);
  }

  #list(length: number, depth: number): unknown[] {
    if (depth === DEPTH_MAX) throw new Error('lists are nested too deep');
    // Each element takes at least one byte, so reject an impossible length before allocating.
    if (length > this.#buf.length - this.at) throw new Error('the value is cut short');
    const values: unknown[] = [];
    for (let i = 0; i < length; i++) values.push(this.read(depth + 1));
    return values;
  }
}
