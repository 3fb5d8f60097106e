/**
 * HBase's `Result` message, as Export writes it into SequenceFiles: cells by their fields (Client.proto: Result, Cell.proto:
 * Cell).
 *
 *     Result: 1 cell (repeated)  2 associated_cell_count  3 exists  4 stale  5 partial
 *     Cell:   1 row  2 family  3 qualifier  4 timestamp  5 cell_type  6 value  7 tags
 */
import {
  LATEST_HIGH,
  TIMESTAMP_SIZE,
  copyBytes,
  joinHalves,
  keyValueSize,
  putU32,
  writeKeyValue,
} from '../../../base/cell/index.ts';
import type { KeyValueParts } from '../../../base/cell/index.ts';
import { MalformedMessageException, ProtoReader, readCell } from '../../../protocol/hbase/index.ts';
import { BlockBuilder, CELL_OVERHEAD } from './cell_block.ts';

const FIELD_CELL = 1;

/** The message is not a valid Result. The file's reader adds the path and offset. */
export class MessageFault extends Error {
  override readonly name = 'MessageFault';
}

/** The tags of a Cell's fields: the number, and the wire type. */
const [ROW, FAMILY, QUALIFIER, TIMESTAMP, TYPE, VALUE] = [0x0a, 0x12, 0x1a, 0x20, 0x28, 0x32];

/** Converts Results into a cell block. */
export class ResultReader {
  readonly block: BlockBuilder = new BlockBuilder();
  readonly #result = new ProtoReader();
  readonly #cell = new ProtoReader();

  /** Adds the cells of a delimited Result. Throws MessageFault. */
  add(buf: Uint8Array): void {
    const result = this.#result;
    result.begin(buf, 0, buf.length);
    try {
      result.uint64Bare();
      if (result.high !== 0 || result.low !== buf.length - result.at) {
        throw new MessageFault('a Result has another length');
      }
      while (result.next()) {
        if (result.field !== FIELD_CELL) result.skip();
        else this.addCell(buf, result.enter(), result.at);
      }
    } catch (error) {
      if (!(error instanceof MalformedMessageException)) throw error;
      throw new MessageFault(error.message, { cause: error });
    }
  }

  /** Adds one Cell message. Returns whether it has just the fields 1 to 6, in their order. */
  addCell(buf: Uint8Array, end: number, from: number): boolean {
    const cell = this.#cell;
    this.#result.at = end;
    cell.begin(buf, from, end);
    if (this.#addPlain(cell)) return true;
    cell.begin(buf, from, end);
    this.block.add(keyValueOf(readCell(cell)));
    return false;
  }

  /** The fast path for a valid cell that has just the fields 1 to 6, in their order. */
  #addPlain(cell: ProtoReader): boolean {
    const { block } = this;
    const out = block.reserve(cell.end - cell.at + CELL_OVERHEAD);
    const rowEnd = copyField(cell, ROW, out, block.rowAt);
    const familyEnd = rowEnd < 0 ? -1 : copyField(cell, FAMILY, out, rowEnd + 1);
    const timestampAt = familyEnd < 0 ? -1 : copyField(cell, QUALIFIER, out, familyEnd);
    if (timestampAt < 0 || !takeTag(cell, TIMESTAMP)) return false;
    cell.uint64Bare();
    putU32(out, timestampAt, cell.high);
    putU32(out, timestampAt + 4, cell.low);
    if (cell.high > LATEST_HIGH || !takeTag(cell, TYPE)) return false;
    const type = cell.uint32Bare();
    const keyEnd = timestampAt + TIMESTAMP_SIZE + 1;
    out[keyEnd - 1] = type;
    const end = type > 255 ? -1 : copyField(cell, VALUE, out, keyEnd);
    return end >= 0 && cell.at === cell.end && block.addWritten(rowEnd, familyEnd, keyEnd, end);
  }
}

const takeTag = (cell: ProtoReader, tag: number): boolean =>
  cell.at < cell.end && cell.buf[cell.at++] === tag;

/** Copies the next field and returns the offset after the copy; -1 if it is another, or cut off. */
function copyField(cell: ProtoReader, tag: number, out: Uint8Array, to: number): number {
  if (!takeTag(cell, tag)) return -1;
  const length = cell.uint32Bare();
  if (length > cell.end - cell.at) return -1;
  copyBytes(cell.buf, cell.at, out, to, length);
  cell.at += length;
  return to + length;
}

/** The parts of a cell as a KeyValue; lengths that no cell can have throw MessageFault. */
export function keyValueOf(cell: KeyValueParts): Uint8Array {
  const { row, family, qualifier, value, tags, timestampHigh, timestampLow, type } = cell;
  if (row.length === 0 || row.length > 0x7fff)
    throw new MessageFault(`a row of ${row.length} bytes`);
  if (family.length > 127) throw new MessageFault(`a family of ${family.length} bytes`);
  if (tags.length > 0xffff) throw new MessageFault(`tags of ${tags.length} bytes`);
  if (timestampHigh > LATEST_HIGH)
    throw new MessageFault(`timestamp ${joinHalves(timestampHigh, timestampLow)} is out of range`);
  if (type < 0 || type > 255) throw new MessageFault(`cell type ${type}`);
  const size = keyValueSize(row.length, family.length, qualifier.length, value.length, tags.length);
  const buf = Buffer.allocUnsafe(size);
  writeKeyValue(buf, 0, cell);
  return buf;
}
