/**
 * The dictionary with which HBase compresses the tags of one encoded block (HBase:
 * TagCompressionContext, LRUDictionary). Each tag, without its u16 length, is stored as either
 *
 *     0xFF · varint length · bytes     a new entry
 *     u16 index                        an earlier one
 *
 * A new entry takes the next free index or, in a full dictionary, that of the least recently used.
 */
import { check, type ByteReader } from '../../base/codec/index.ts';

const ENTRIES_MAX = 127;
const NEW_ENTRY = 0xff;

export class TagDictionary {
  /** By index; iteration goes from the least to the most recently used. */
  readonly #entries = new Map<number, Uint8Array>();

  /** Reads the next tag and returns a view of its type and data. Throws FormatFault. */
  read(input: ByteReader): Uint8Array {
    const entries = this.#entries;
    const first = input.u8();
    const index = first === NEW_ENTRY ? this.#nextIndex() : (first << 8) | input.u8();
    const tag = first === NEW_ENTRY ? input.bytes(input.varint()) : entries.get(index);
    check(tag !== undefined, 'a tag is not in the dictionary of its block');
    entries.delete(index);
    entries.set(index, tag);
    return tag;
  }

  #nextIndex(): number {
    const entries = this.#entries;
    return entries.size < ENTRIES_MAX ? entries.size : entries.keys().next().value!;
  }
}
