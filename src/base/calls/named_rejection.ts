/** Names a typed table in the rejections of its operations, also within a transaction. */
import type { KeyedTable } from '../model/shown_keys.ts';
import { naming, namingAsync, namingTable } from '../model/table_errors.ts';
import { FulfilledPromise, WatchedPromise } from './watched_promise.ts';

/**
 * Returns the promise of a typed table's operation, whose error now names the table. A watched one
 * is not chained, because the time of its rejection decides whether `work` has handled that.
 */
export function namingRejection<T>(table: KeyedTable, promise: Promise<T>): Promise<T> {
  return promise instanceof FulfilledPromise
    ? (promise as Promise<T>)
    : namingLater(table, promise);
}

/** A closure in `namingRejection` would make each of its calls allocate. */
function namingLater<T>(table: KeyedTable, promise: Promise<T>): Promise<T> {
  if (!(promise instanceof WatchedPromise)) return namingAsync(table, () => promise);
  promise.beforeRejection = (error) => namingTable(table, error);
  return promise as Promise<T>;
}

/** As `naming`, and also for the rejection of an operation's promise. */
export const namingOperation = <T>(table: KeyedTable, call: () => Promise<T>): Promise<T> =>
  namingRejection(table, naming(table, call));
