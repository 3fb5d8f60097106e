/** Writes rows as the records of HBase's Export, each with a delimited Result (result_message.ts). */
import { KEY_AT, ROW_AT, u16 } from '../../../base/cell/index.ts';
import { putVarint, spanAt, spanLength } from '../../../base/codec/index.ts';
import type { PlainRow } from '../../../base/codec/index.ts';
import { PACKED_CELL_HEADER } from '../../../base/model/index.ts';
import type { Result, RowShape } from '../../../base/model/index.ts';
import { CellWriter, PlainCellWriter, varintSize } from '../../../protocol/hbase/index.ts';
import type { RowSink } from '../../../storage/region/index.ts';
import type { SequenceFileWriter } from './sequence_writer.ts';

const FIELD_STALE = 4;
const FIELD_PARTIAL = 5;
const LENGTH_SIZE_MAX = 5;

export class ResultRecords implements RowSink {
  readonly #file: SequenceFileWriter;
  readonly #cells: CellWriter;
  readonly #plainCells: PlainCellWriter;
  /** The offset of the open message's length. */
  #lengthAt = 0;
  /** The size of the last message's length. The next gets as much, so that it is seldom moved. */
  #lengthSize = 1;

  constructor(file: SequenceFileWriter) {
    this.#file = file;
    this.#cells = new CellWriter(file.records, true);
    this.#plainCells = new PlainCellWriter(file.records);
  }

  addPlain(row: PlainRow, shape: RowShape): void {
    const key = row.spans[0]!;
    this.#begin(row.bytes, row.words, row.entryAt + spanAt(key), spanLength(key));
    this.#plainCells.write(row, shape);
    this.#end(false);
  }

  addResult({ packed, partial }: Result): void {
    const rowLength = u16(packed, PACKED_CELL_HEADER + KEY_AT);
    this.#begin(packed, null, PACKED_CELL_HEADER + ROW_AT, rowLength);
    this.#cells.writePacked(packed);
    this.#end(partial);
  }

  #begin(buf: Uint8Array, words: DataView | null, rowAt: number, rowLength: number): void {
    const { records } = this.#file;
    this.#file.beginRecord(buf, words, rowAt, rowLength);
    records.reserve(this.#lengthSize);
    this.#lengthAt = records.at;
    records.at += this.#lengthSize;
  }

  #end(partial: boolean): void {
    const { records } = this.#file;
    records.bool(FIELD_STALE, false);
    records.bool(FIELD_PARTIAL, partial);
    records.reserve(LENGTH_SIZE_MAX);
    const from = this.#lengthAt + this.#lengthSize;
    const length = records.at - from;
    this.#lengthSize = varintSize(length);
    const to = this.#lengthAt + this.#lengthSize;
    if (to !== from) records.buf.copyWithin(to, from, records.at);
    putVarint(records.buf, this.#lengthAt, length);
    records.at = to + length;
    this.#file.endRecord();
  }
}
