/**
 * The fast path of Thrift 1's scans: a list of TRowResult in the binary protocol, written without a
 * call and a bounds check for each number. `results.ts` writes the same for any protocol.
 *
 *     row    STRING 1 · u32 length · row · MAP 2 · STRING · STRUCT · u32 cells · cell… · STOP
 *     cell   u32 length · family:qualifier · STRING 1 · u32 length · value · I64 2 · timestamp · STOP
 *
 * A field starts with a u8 type and a u16 id. All integers are big-endian.
 */
import {
  NO_WORDS,
  TIMESTAMP_FROM_KEY_END,
  WORD_COPY_MAX,
  copyBytes,
  copyWords,
  wordsOf,
} from '../../../base/cell/index.ts';
import type { Result } from '../../../base/model/index.ts';
import { COLON, Cells } from './cells.ts';
import { T_I64, T_MAP, T_STOP, T_STRING, T_STRUCT } from './protocols.ts';
import type { Writer } from './protocols.ts';

/** A cell is shorter here than packed, so a row is longer by at most its own fields. */
const ROW_OVERHEAD_BYTES = 17;
const WORD_COPY_MIN = 16;

/** Writes the list, with its header. */
export function writeBinaryRows(writer: Writer, results: readonly Result[]): void {
  writer.writeListBegin(T_STRUCT, results.length);
  const rows = results.map(({ packed }) => packed);
  const output = writer.trans;
  // Reserve one more byte for the STOP after the list, which would otherwise double a full buffer.
  output.reserve(rows.reduce((sum, { length }) => sum + length + ROW_OVERHEAD_BYTES, 1));
  const to = output.buf;
  const words = wordsOf(to);
  let from = NO_WORDS;
  let { at } = output;
  for (let i = 0; i < rows.length; i++) {
    const row = rows[i]!;
    if (row.buffer !== from.buffer) from = new DataView(row.buffer);
    at = writeRow(row, results[i]!.size, from, to, words, at);
  }
  output.at = at;
}

/** `from` is all the memory that `row` lies in. Returns the offset after the row. */
function writeRow(
  row: Uint8Array,
  cellCount: number,
  from: DataView,
  to: Uint8Array,
  words: DataView,
  at: number,
): number {
  const base = row.byteOffset;
  const cells = new Cells(row);
  at = writeHeader(words, at, T_STRING, 1);
  words.setUint32(at, cells.familyAt - 1 - cells.rowAt);
  at = copyName(row, cells.rowAt, cells.familyAt - 1, to, at + 4);
  at = writeHeader(words, at, T_MAP, 2);
  words.setUint16(at, (T_STRING << 8) | T_STRUCT);
  words.setUint32(at + 2, cellCount);
  at += 6;
  do {
    const { familyAt, qualifierAt, timestampAt, valueLength } = cells;
    const valueAt = timestampAt + TIMESTAMP_FROM_KEY_END;
    words.setUint32(at, timestampAt - familyAt + 1);
    at = copyName(row, familyAt, qualifierAt, to, at + 4);
    to[at] = COLON;
    at = copyName(row, qualifierAt, timestampAt, to, at + 1);
    at = writeHeader(words, at, T_STRING, 1);
    words.setUint32(at, valueLength);
    at += 4;
    if (valueLength >= WORD_COPY_MIN && valueLength < WORD_COPY_MAX) {
      copyWords(from, base + valueAt, words, at, valueLength);
    } else copyBytes(row, valueAt, to, at, valueLength);
    at = writeHeader(words, at + valueLength, T_I64, 2);
    words.setUint32(at, from.getUint32(base + timestampAt));
    words.setUint32(at + 4, from.getUint32(base + timestampAt + 4));
    to[at + 8] = T_STOP;
    at += 9;
  } while (cells.next());
  to[at] = T_STOP;
  return at + 1;
}

function writeHeader(words: DataView, at: number, type: number, id: number): number {
  words.setUint8(at, type);
  words.setUint16(at + 1, id);
  return at + 3;
}

function copyName(row: Uint8Array, from: number, end: number, to: Uint8Array, at: number): number {
  copyBytes(row, from, to, at, end - from);
  return at + end - from;
}
