/**
 * Names a typed table in the errors of its calls. Most checks, such as that of a number's range, serve
 * every table and do not know which one has called them.
 */
import { toError, type StoreException } from '../../io/index.ts';
import { DoNotRetryIOException, IllegalArgumentException } from './errors.ts';
import { escapeControls, type KeyedTable } from './shown_keys.ts';

/** Each call gets its own error of these classes. Others, such as a lost connection's, are shared. */
const CHECK_CLASSES: readonly unknown[] = [IllegalArgumentException, DoNotRetryIOException];

/**
 * Returns the error of a call on a typed table. An error that was made without a `table` gets it,
 * in place. Errors of other classes stay as they are.
 */
export function namingTable({ name }: KeyedTable, thrown: unknown): Error {
  const error = toError(thrown);
  const { constructor, message, stack } = error;
  if (!CHECK_CLASSES.includes(constructor) || 'mistake' in error || Object.isFrozen(error))
    return error;
  const own = error as StoreException;
  own.message = escapeControls(own.table === undefined ? `${message} (table ${name})` : message);
  own.table ??= name;
  // Node prints the stack of an uncaught error, which has a copy of the message.
  if (stack !== undefined) error.stack = stack.replace(message, () => error.message);
  return error;
}

/** Returns what `call` returns, and throws its error as `namingTable` returns it. */
export function naming<T>(table: KeyedTable, call: () => T): T {
  try {
    return call();
  } catch (error) {
    throw namingTable(table, error);
  }
}

/**
 * As `naming`, but rejects, also if the promise of `call` does. A reason that is no error, as that of
 * an abort may be, is passed on as it is.
 */
export async function namingAsync<T>(table: KeyedTable, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    namingTable(table, error);
    throw error;
  }
}
