/** The keys of the rows that commits write or whose cells expire, for a watch (records/watch_rows.ts). */
import type { FeedHost } from '../engine/index.ts';
import type { TouchedRows, WatchedRows } from '../../records/index.ts';
import { interruptible } from '../../io/index.ts';
import { RowExpiries } from './row_expiries.ts';

const EXPIRED_BATCH_ROWS = 1000;

/**
 * Implements `WatchSource#touchedRows`. Throws StoreClosedException, the failure of the WAL, and what
 * a scan throws.
 */
export function touchedRows(
  engine: FeedHost,
  rows: WatchedRows,
  signal?: AbortSignal,
): TouchedRows {
  engine.checkOpen();
  let remind: TouchedRows['remind'] | undefined;
  const keys = interruptible(signal, async function* (stopped) {
    if (stopped.aborted) return;
    engine.checkOpen();
    const watch = engine.watches.open(rows);
    stopped.addEventListener('abort', () => watch.close());
    const expiries = new RowExpiries(engine, rows, watch);
    remind = (key, lastMs) => {
      expiries.note(key, lastMs);
      watch.setAlarm(expiries.nextMs);
    };
    try {
      // The watch gets no keys of earlier commits, so its first read must see them.
      await engine.readPoint.whenReadable(undefined);
      await expiries.readRange();
      watch.setAlarm(expiries.nextMs);
      yield [];
      for (let written; (written = await watch.next()) !== null;) {
        await expiries.readRows(written);
        if (written.length > 0) yield written;
        const expired = watch.takeAlarm() ? expiries.takeExpired() : [];
        if (expired === null) return watch.reset();
        for (let at = 0; at < expired.length; at += EXPIRED_BATCH_ROWS) {
          const part = expired.slice(at, at + EXPIRED_BATCH_ROWS);
          await expiries.readRows(part);
          yield part;
        }
        if (expiries.needsRefill && !(await expiries.readRange())) return watch.reset();
        watch.setAlarm(expiries.nextMs);
      }
    } finally {
      watch.close();
    }
  });
  return Object.assign(keys, { remind: (key: Uint8Array, ms: number) => remind?.(key, ms) });
}
