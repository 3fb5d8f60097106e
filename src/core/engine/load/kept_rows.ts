/** Adds to the error of a failed load or import which of its rows stay in the table. */
import { RegionTooBusyException } from '../../../base/model/index.ts';
import { DiskFullException, StoreException, shortenMessage } from '../../../io/index.ts';
import { CloseLossException } from '../background/close_policy.ts';

/** Writers get RegionTooBusyException if the WAL has space, and the flushes have none. */
export const lacksSpace = (error: unknown): error is DiskFullException | RegionTooBusyException =>
  error instanceof DiskFullException || error instanceof RegionTooBusyException;

/**
 * Returns a copy of a StoreException, with its class and members, whose message ends in `kept`; any
 * other error as it is. The original may be shared, as that of a stopped store is.
 */
export function withKept<T>(cause: T, kept: string): T {
  if (!(cause instanceof StoreException)) return cause;
  const message = shortenMessage(`${cause.message}. ${kept}`);
  const copy: unknown = Reflect.construct(Error, [message, { cause }], cause.constructor);
  return Object.assign(copy as T & object, cause, { message });
}

/** Throws a command's error. A close that loses rows replaces the command's own, and its count. */
export function throwKeptAtClose(error: unknown, command: 'load' | 'import'): never {
  if (!(error instanceof CloseLossException)) throw error;
  throw withKept(
    error,
    `The ${command} is incomplete, and the rows that it wrote before that flush stay: run it again to add the rest`,
  );
}
