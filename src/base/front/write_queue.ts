/**
 * The writes of a connection that take several calls. Those of one row run in the order of their
 * calls, and `close` waits for all of them, as it does for a write of one call.
 */
import { KeyedMutex } from '../../io/index.ts';

const QUEUES = new WeakMap<object, KeyedMutex>();

/** Returns the queue of a connection. */
export function writeQueueOf(db: object): KeyedMutex {
  if (!QUEUES.has(db)) QUEUES.set(db, new KeyedMutex());
  return QUEUES.get(db)!;
}

/** Gives another view of a connection the same queue, and returns that view. */
export function sharingWriteQueue<T extends object>(db: object, view: T): T {
  QUEUES.set(view, writeQueueOf(db));
  return view;
}

/** Calls `close` after the queued writes, and synchronously if there are none. */
export function afterQueuedWrites(db: object, close: () => Promise<void>): Promise<void> {
  const queue = writeQueueOf(db);
  return queue.size === 0 ? close() : queue.settled().then(close);
}
