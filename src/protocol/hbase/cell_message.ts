/**
 * The Cell message (Cell.proto): how cells travel where no cell block is agreed upon.
 *
 *     1 row · 2 family · 3 qualifier · 4 timestamp · 5 cell_type · 6 value · 7 tags
 */
import type { KeyValueParts } from '../../base/cell/index.ts';
import type { ProtoReader } from './proto_reader.ts';

const EMPTY: Uint8Array = new Uint8Array(0);
const TYPE_PUT = 4;

/** Reads the message that the reader has begun; its bytes are views. */
export function readCell(reader: ProtoReader): KeyValueParts {
  let row = EMPTY;
  let family = EMPTY;
  let qualifier = EMPTY;
  let timestampHigh = 0;
  let timestampLow = 0;
  let type = TYPE_PUT;
  let value = EMPTY;
  let tags = EMPTY;
  while (reader.next()) {
    switch (reader.field) {
      case 1:
        row = reader.bytes();
        break;
      case 2:
        family = reader.bytes();
        break;
      case 3:
        qualifier = reader.bytes();
        break;
      case 4:
        reader.uint64();
        timestampHigh = reader.high;
        timestampLow = reader.low;
        break;
      case 5:
        type = reader.uint32();
        break;
      case 6:
        value = reader.bytes();
        break;
      case 7:
        tags = reader.bytes();
        break;
      default:
        reader.skip();
    }
  }
  return { row, family, qualifier, timestampHigh, timestampLow, type, value, tags };
}
