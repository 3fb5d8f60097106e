/**
 * The change feed, which reads commits from the WAL and reports them as cells or changed rows.
 *
 * Followers sleep until the WAL is synced (engine/state/followers.ts). Those that have caught up
 * share one reader and its last 4 MiB of records (record_cursor.ts). The followers of a remote
 * connection share one long poll (client/cellar/feed_waits.ts).
 */
export { changesOf } from './change_feed.ts';
export type {
  Change,
  ChangeCell,
  ChangeType,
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
export type { RowChange, RowChanges, RowFeedOptions } from './row_feed.ts';
