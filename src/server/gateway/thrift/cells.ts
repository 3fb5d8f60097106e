import {
  KEY_AT,
  ROW_AT,
  TIMESTAMP_FROM_KEY_END,
  keyLengthAt,
  rowLengthAt,
  u32,
  valueLengthAt,
} from '../../../base/cell/index.ts';
import { PACKED_CELL_HEADER } from '../../../base/model/index.ts';

/** Separates family and qualifier in Thrift 1. */
export const COLON = 0x3a;

/** Steps through the packed cells of a result. It starts on the first. */
export class Cells {
  readonly buf: Uint8Array;
  rowAt = 0;
  familyAt = 0;
  qualifierAt = 0;
  timestampAt = 0;
  valueLength = 0;
  #nextAt = 0;

  constructor(packed: Uint8Array) {
    this.buf = packed;
    this.next();
  }

  /** Moves to the next cell, and returns false if there is none. */
  next(): boolean {
    const { buf } = this;
    if (this.#nextAt === buf.length) return false;
    const at = this.#nextAt + PACKED_CELL_HEADER;
    this.#nextAt = at + u32(buf, this.#nextAt);
    this.rowAt = at + ROW_AT;
    this.familyAt = this.rowAt + rowLengthAt(buf, at) + 1;
    this.qualifierAt = this.familyAt + buf[this.familyAt - 1]!;
    this.timestampAt = at + KEY_AT + keyLengthAt(buf, at) - TIMESTAMP_FROM_KEY_END;
    this.valueLength = valueLengthAt(buf, at);
    return true;
  }
}
