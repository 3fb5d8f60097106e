/**
 * Writes results in the structs of both services, straight from their packed cells.
 *
 *     Thrift 1   TCell         1 value · 2 timestamp
 *                TColumn       1 family:qualifier · 2 TCell
 *                TRowResult    1 row · 2 map of family:qualifier to TCell · 3 list of TColumn
 *     Thrift 2   TColumnValue  1 family · 2 qualifier · 3 value · 4 timestamp · 6 type
 *                TResult       1 row · 2 list of TColumnValue · 3 stale · 4 partial
 */
import { TIMESTAMP_FROM_KEY_END, TIMESTAMP_SIZE, u32 } from '../../../base/cell/index.ts';
import type { Result } from '../../../base/model/index.ts';
import { writeBinaryRows } from './binary_rows.ts';
import { COLON, Cells } from './cells.ts';
import { list, written } from './codecs.ts';
import type { Codec } from './codecs.ts';
import { T_BOOL, T_BYTE, T_I64, T_LIST, T_MAP, T_STRING, T_STRUCT } from './protocols.ts';
import type { Writer } from './protocols.ts';

function writeBytes(writer: Writer, id: number, { buf }: Cells, from: number, to: number): void {
  writer.writeFieldBegin(T_STRING, id);
  writer.writeLength(to - from);
  writer.trans.copy(buf, from, to - from);
}

/** Writes the value as field `id` and the timestamp as the next one. */
function writeValue(writer: Writer, id: number, cells: Cells): void {
  const { buf, timestampAt } = cells;
  const valueAt = timestampAt + TIMESTAMP_FROM_KEY_END;
  writeBytes(writer, id, cells, valueAt, valueAt + cells.valueLength);
  writer.writeFieldBegin(T_I64, id + 1);
  writer.writeHalves(u32(buf, timestampAt), u32(buf, timestampAt + 4));
}

function endStruct(writer: Writer): void {
  writer.writeFieldStop();
  writer.writeStructEnd();
}

function writeCell(writer: Writer, cells: Cells): void {
  writer.writeStructBegin();
  writeValue(writer, 1, cells);
  endStruct(writer);
}

function writeColumnName(writer: Writer, { buf, familyAt, qualifierAt, timestampAt }: Cells): void {
  writer.writeLength(timestampAt - familyAt + 1);
  writer.trans.copy(buf, familyAt, qualifierAt - familyAt);
  writer.trans.writeByte(COLON);
  writer.trans.copy(buf, qualifierAt, timestampAt - qualifierAt);
}

/** Thrift 1 reads one version of each column here, so the keys of the map are distinct. */
function writeRow(writer: Writer, result: Result, sortsColumns: boolean): void {
  const cells = new Cells(result.packed);
  writer.writeStructBegin();
  writeBytes(writer, 1, cells, cells.rowAt, cells.familyAt - 1);
  if (sortsColumns) {
    writer.writeFieldBegin(T_LIST, 3);
    writer.writeListBegin(T_STRUCT, result.size);
    do {
      writer.writeStructBegin();
      writer.writeFieldBegin(T_STRING, 1);
      writeColumnName(writer, cells);
      writer.writeFieldBegin(T_STRUCT, 2);
      writeCell(writer, cells);
      endStruct(writer);
    } while (cells.next());
  } else {
    writer.writeFieldBegin(T_MAP, 2);
    writer.writeMapBegin(T_STRING, T_STRUCT, result.size);
    do {
      writeColumnName(writer, cells);
      writeCell(writer, cells);
    } while (cells.next());
  }
  endStruct(writer);
}

/** Thrift 1: the cells of a result as a list of TCell. */
export const CELL_LIST: Codec<never, Result | null> = written(T_LIST, (writer, result) => {
  writer.writeListBegin(T_STRUCT, result?.size ?? 0);
  if (result === null) return;
  const cells = new Cells(result.packed);
  do writeCell(writer, cells);
  while (cells.next());
});

const rowList = (sortsColumns: boolean): Codec<unknown, readonly Result[]> =>
  list(written(T_STRUCT, (writer, result: Result) => writeRow(writer, result, sortsColumns)));

const MAPPED_ROW_LIST = rowList(false);

/** Thrift 1: a list of TRowResult, with the columns in a map. */
export const ROW_LIST: Codec<unknown, readonly Result[]> = written(T_LIST, (writer, results) => {
  if (writer.isBinary) writeBinaryRows(writer, results);
  else MAPPED_ROW_LIST.write(writer, results);
});
/** The same with the columns in a list. */
export const SORTED_ROW_LIST: Codec<unknown, readonly Result[]> = rowList(true);

/** Thrift 2: a TResult, which has no row if there are no cells. Tags stay on the server. */
export const RESULT: Codec<never, Result | null> = written(T_STRUCT, (writer, result) => {
  const cells = result === null ? null : new Cells(result.packed);
  writer.writeStructBegin();
  if (cells !== null) writeBytes(writer, 1, cells, cells.rowAt, cells.familyAt - 1);
  writer.writeFieldBegin(T_LIST, 2);
  writer.writeListBegin(T_STRUCT, result?.size ?? 0);
  if (cells !== null) {
    do writeColumnValue(writer, cells);
    while (cells.next());
  }
  writer.writeFieldBegin(T_BOOL, 3);
  writer.writeBool(false);
  writer.writeFieldBegin(T_BOOL, 4);
  writer.writeBool(result?.partial ?? false);
  endStruct(writer);
});

function writeColumnValue(writer: Writer, cells: Cells): void {
  writer.writeStructBegin();
  writeBytes(writer, 1, cells, cells.familyAt, cells.qualifierAt);
  writeBytes(writer, 2, cells, cells.qualifierAt, cells.timestampAt);
  writeValue(writer, 3, cells);
  writer.writeFieldBegin(T_BYTE, 6);
  writer.writeByte(cells.buf[cells.timestampAt + TIMESTAMP_SIZE]!);
  endStruct(writer);
}
