/** The error of a load or an import that ran out of space says what the table keeps. */
import { RegionTooBusyException } from '../../../base/model/index.ts';
import { DiskFullException } from '../../../io/index.ts';

/** Writers get RegionTooBusyException if the WAL has space, and the flushes have none. */
export const lacksSpace = (error: unknown): error is DiskFullException | RegionTooBusyException =>
  error instanceof DiskFullException || error instanceof RegionTooBusyException;

/** Returns an error of the same class whose message ends in `kept`; any other error as it is. */
export function withKept<T>(cause: T, kept: string): T | Error {
  if (!lacksSpace(cause)) return cause;
  const message = `${cause.message}. ${kept}`;
  return cause instanceof DiskFullException
    ? new DiskFullException(message, cause.path, { cause })
    : new RegionTooBusyException(message, { cause });
}
