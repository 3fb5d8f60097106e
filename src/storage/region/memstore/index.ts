/**
 * The memstore. Its edits lie in shared memory, so a worker flushes them without a copy.
 *
 * Writes and gets find a row by the Bloom filters' hash, and only scans and flushes need the tree
 * of rows. A new row enters that tree between iterations of the event loop (`BacklogIndexer`), or
 * at the next scan. An overwrite never touches it. A row in which a search passes 64 links gets a
 * B+tree of its cells.
 */
export { Memstore } from './memstore.ts';
export { MemstoreCursor } from './cursor.ts';
export { ImageCursor, imageCursor } from './image.ts';
export type { MemstoreImage } from './image.ts';
