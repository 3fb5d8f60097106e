/** The keys of the rows that commits write, for a watch (records/watch_rows.ts). */
import type { FeedHost } from '../engine/index.ts';
import type { WatchedRows } from '../../base/records/index.ts';
import { interruptible } from '../../io/index.ts';

/** Implements `WatchSource#touchedRows`. Throws StoreClosedException, and the failure of the WAL. */
export function touchedRows(
  engine: FeedHost,
  rows: WatchedRows,
  signal?: AbortSignal,
): AsyncGenerator<Uint8Array[], void, void> {
  engine.checkOpen();
  return interruptible(signal, async function* (stopped) {
    if (stopped.aborted) return;
    engine.checkOpen();
    const watch = engine.watches.open(rows);
    stopped.addEventListener('abort', () => watch.close());
    try {
      // The watch gets no keys of earlier commits, so its first read must see them.
      await engine.readPoint.whenReadable(undefined);
      yield [];
      for (let keys; (keys = await watch.next()) !== null;) yield keys;
    } finally {
      watch.close();
    }
  });
}
