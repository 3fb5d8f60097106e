/**
 * Copies the columns of a file's run straight from the block's bytes. Most rows have one put in
 * each column, and for those, setting a cell view and applying the rules cost more than the copy.
 */
import { KEY_AT, ROW_AT, TYPE_PUT, WORD_COPY_MAX, copyWords, sameWords } from '../../cell/index.ts';
import { VLONG_OF_EIGHT } from '../../hfile/index.ts';
import type { BlockRun } from '../../hfile/index.ts';
import { PACKED_CELL_HEADER } from '../../model/index.ts';
import type { CellBatch } from './cell_batch.ts';

/** Timestamp and type, which end a key. */
const VERSION_BYTES = 9;

/**
 * Appends the cells that follow the run's current one, for as long as each begins a column of the
 * row, is a small visible put without tags, and fits the batch's chunk. Leaves the run on the last
 * cell that it copied. The caller checks expiry and the batch's limits.
 */
export function copyPlainColumns(
  run: BlockRun,
  batch: CellBatch,
  readHigh: number,
  readLow: number,
): void {
  const { words, end, hasTags, hasWriteNumbers } = run.block!;
  const { cell, hasStamp } = run;
  const { openWords: to, cellHeaderBytes: header, chunkBytes } = batch;
  // With the lengths of row and family, as `sameRowAt` compares.
  const rowBytes = cell.rowLength + 3;
  const qualifierFrom = ROW_AT + cell.rowLength + 1;
  let { writeHigh, writeLow } = cell;
  let lastAt = cell.at;
  let lastKeyLength = words.getInt32(lastAt);
  let toAt = batch.openAt + batch.openBytes;
  let cells = batch.openCells;
  for (let at = run.nextAt; at < end; cells++) {
    const keyLength = words.getInt32(at);
    const length = KEY_AT + keyLength + words.getInt32(at + 4);
    if (length >= WORD_COPY_MAX || toAt + header + length > chunkBytes) break;
    if (words.getUint16(at + KEY_AT) !== cell.rowLength) break;
    if (!sameWords(words, at + KEY_AT, words, lastAt + KEY_AT, rowBytes)) break;
    if (words.getUint8(at + KEY_AT + keyLength - 1) !== TYPE_PUT) break;
    if (keyLength === lastKeyLength) {
      let i = KEY_AT + keyLength - VERSION_BYTES - 1;
      while (i >= qualifierFrom && words.getUint8(at + i) === words.getUint8(lastAt + i)) i--;
      if (i < qualifierFrom) break;
    }
    let next = at + length;
    if (hasTags) {
      if (words.getUint16(next) !== 0) break;
      next += 2;
    }
    if (hasWriteNumbers) {
      const first = words.getUint8(next);
      if (first !== 0 && first !== VLONG_OF_EIGHT) break;
      if (!hasStamp) {
        writeHigh = first === 0 ? 0 : words.getUint32(next + 1);
        writeLow = first === 0 ? 0 : words.getUint32(next + 5);
        if (writeHigh > readHigh || (writeHigh === readHigh && writeLow > readLow)) break;
      }
      next += first === 0 ? 1 : 9;
    }
    to.setUint32(toAt, length);
    if (header === PACKED_CELL_HEADER) {
      to.setUint32(toAt + 4, writeHigh);
      to.setUint32(toAt + 8, writeLow);
    }
    copyWords(words, at, to, toAt + header, length);
    toAt += header + length;
    lastAt = at;
    lastKeyLength = keyLength;
    at = next;
  }
  if (lastAt === cell.at) return;
  run.moveTo(lastAt);
  batch.setOpenRow(toAt - batch.openAt, cells);
}
