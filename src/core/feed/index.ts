/**
 * The change feed, which reads commits from the WAL and reports them as cells or changed rows.
 *
 * Followers sleep until the WAL is synced (engine/state/followers.ts). Those that have caught up
 * share one reader and its last 4 MiB of records (record_cursor.ts). The followers of a remote
 * connection share one long poll (client/cellar/feed_waits.ts).
 *
 * The Flink source reads pages as of a leased pin, and then the row feed from the pin's TSO. Each
 * position is the TSO of a WAL record, which proves that the store has everything before it. The
 * row feed reads rows from the table's history, so the engine keeps both WAL and history for it.
 */
export { changesOf } from './change_feed.ts';
export type {
  Change,
  ChangeCell,
  ChangedTable,
  ChangesOptions,
  CommitChange,
  GapChange,
  WatermarkChange,
} from '../../base/model/change.ts';
export { FEED_FORMATS, FEED_MODES, FeedFormatter } from './formats.ts';
export type { FeedEncoding, FeedFormat, FeedMode, FormatOptions } from './formats.ts';
export { ReaderException, ttlRefusal } from './errors.ts';
export type { ReaderErrorCode } from './errors.ts';
export { LeasedPins } from './leased_pins.ts';
export { touchedRows } from './touched_rows.ts';
export { followRows } from './row_feed.ts';
export type { RowChanges, RowFeedOptions } from './row_feed.ts';
