/** Decodes a plain entry (row_block.ts) straight into a reader's output. Each key is made from the one written before it. */
import {
  KEY_AT,
  TIMESTAMP_FROM_KEY_END,
  TIMESTAMP_SIZE,
  TYPE_PUT,
  copyRange,
} from '../../cell/index.ts';
import type { CellView, RowRoom } from '../../cell/index.ts';
import {
  FAST_SAME_KEY_LENGTH,
  FAST_SAME_TYPE,
  FAST_SAME_VALUE_LENGTH,
  FAST_SHARED_TIMESTAMP,
} from '../block_decoding.ts';
import { VLONG_OF_EIGHT, VLONG_OF_EIGHT_SIZE } from '../data_block.ts';
import { varintAt, varintSize } from './row_block.ts';
import type { RowBlock } from './row_block.ts';

/**
 * Decodes the later cells in `block[from, end)` into `room`, whose last cell must be the entry's
 * `first`. The block must have write numbers. Returns false if `RowRoom#add` rejects a cell, or if
 * a write number is shorter than a TSO's eight bytes.
 */
export function copyLaterCells(
  block: RowBlock,
  from: number,
  end: number,
  first: CellView,
  room: RowRoom,
): boolean {
  const { bytes, words } = block;
  const { bytes: to, words: toWords } = room;
  const tagsBytes = block.hasTags ? 1 : 0;
  let lastAt = room.at - first.length;
  let keyLength = first.valueAt - first.at - KEY_AT;
  let { valueLength } = first;
  for (let at = from; at < end;) {
    const lastStampAt = lastAt + KEY_AT + keyLength - TIMESTAMP_FROM_KEY_END;
    const flags = bytes[at++]!;
    if ((flags & FAST_SAME_KEY_LENGTH) === 0) {
      keyLength = varintAt(bytes, at);
      at += varintSize(keyLength);
    }
    if ((flags & FAST_SAME_VALUE_LENGTH) === 0) {
      valueLength = varintAt(bytes, at);
      at += varintSize(valueLength);
    }
    const shared = varintAt(bytes, at);
    at += varintSize(shared);
    const sharedOfStamp = flags & FAST_SHARED_TIMESTAMP;
    const valueAt =
      at + keyLength - shared - sharedOfStamp - ((flags & FAST_SAME_TYPE) === 0 ? 0 : 1);
    const numberAt = valueAt + valueLength + tagsBytes;
    if (bytes[numberAt] !== VLONG_OF_EIGHT) return false;
    const cellAt = room.add(
      KEY_AT + keyLength + valueLength,
      words.getUint32(numberAt + 1),
      words.getUint32(numberAt + 5),
    );
    if (cellAt < 0) return false;
    const stampAt = cellAt + KEY_AT + keyLength - TIMESTAMP_FROM_KEY_END;
    toWords.setInt32(cellAt, keyLength);
    toWords.setInt32(cellAt + 4, valueLength);
    // The last word may reach past the shared bytes, into those that are written next.
    for (let i = KEY_AT; i < KEY_AT + shared; i += 4)
      toWords.setInt32(cellAt + i, toWords.getInt32(lastAt + i, true), true);
    for (let i = cellAt + KEY_AT + shared; i < stampAt; i++) to[i] = bytes[at++]!;
    toWords.setInt32(stampAt, toWords.getInt32(lastStampAt, true), true);
    toWords.setInt32(stampAt + 4, toWords.getInt32(lastStampAt + 4, true), true);
    for (let i = sharedOfStamp; i < TIMESTAMP_SIZE; i++) to[stampAt + i] = bytes[at++]!;
    to[stampAt + TIMESTAMP_SIZE] = TYPE_PUT;
    copyRange(bytes, words, valueAt, to, toWords, stampAt + TIMESTAMP_FROM_KEY_END, valueLength);
    lastAt = cellAt;
    at = numberAt + VLONG_OF_EIGHT_SIZE;
  }
  return true;
}
