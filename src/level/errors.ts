/** Cellar's errors under the codes that Level programs test for. */
import {
  CorruptionException,
  FolderLockedException,
  IoException,
  StoreException,
} from '../index.ts';

/** Throws `error`, wrapped if Level has a code for its kind. */
export function throwLevelError(error: unknown): never {
  if (error instanceof FolderLockedException) throw withCode('LEVEL_LOCKED', error);
  if (error instanceof CorruptionException) throw withCode('LEVEL_CORRUPTION', error);
  if (isIoFailure(error)) throw withCode('LEVEL_IO_ERROR', error);
  throw error;
}

/** Returns the error of a locked folder for a caller that expects its threads to share the database. */
export function multithreadingError(location: string, cause: FolderLockedException): Error {
  const message = `cannot open ${location}: another thread or process has it open, and Cellar does not support the option multithreading. Open the database in one thread, and let the others send it messages`;
  return withCode('LEVEL_LOCKED', cause, message);
}

/** Returns the error that `abstract-level` has for an aborted read, but does not export. */
export const abortError = (): Error =>
  Object.assign(new Error('Operation has been aborted'), {
    name: 'AbortError',
    code: 'LEVEL_ABORTED',
  });

/** A failed log or flush has the disk's error as its cause. */
const isIoFailure = (error: unknown): error is Error =>
  error instanceof IoException || (error instanceof StoreException && isIoFailure(error.cause));

const withCode = (code: string, cause: Error, message = cause.message): Error =>
  Object.assign(new Error(message, { cause }), { code });
