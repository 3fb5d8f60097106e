import { DoNotRetryIOException } from '../model/index.ts';

/** A file cannot be read without guessing. The message names the file, the cause and the remedy. */
export class UnreadableFileException extends DoNotRetryIOException {
  override readonly code: string = 'UnreadableFileException';
  /** The line of the cause, from 1, if it is known. */
  declare readonly line?: number;
}
