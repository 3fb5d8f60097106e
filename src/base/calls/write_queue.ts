/**
 * Queues the writes that need several calls to the store. Writes of one row run in the order in
 * which the program made them, and `close` waits for them as for any other write.
 */
import { KeyedMutex, behindProxy } from '../../io/index.ts';

const QUEUES = new WeakMap<object, KeyedMutex>();

/** Returns the queue of a connection. */
export function writeQueueOf(db: object): KeyedMutex {
  return QUEUES.getOrInsertComputed(behindProxy(db), () => new KeyedMutex());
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
