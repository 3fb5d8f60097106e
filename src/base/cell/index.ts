/** Cells as bytes: HBase's KeyValue layout and order, row edits, and the `CellSource` cursor. */
export * from './bytes.ts';
export * from './crc32c.ts';
export * from './key_value.ts';
export * from './key_order.ts';
export * from './cell_source.ts';
export * from './words.ts';
export * from './halves.ts';
export * from './kept_bytes.ts';
export * from './kept_key.ts';
export * from './seek_target.ts';
export * from './string_binary.ts';
export * from './row_edit.ts';
export type * from './row_room.ts';
export * from './range_index.ts';
